package hsm_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestWhole sends keys from and to a token that has CKM_RSA_AES_KEY_WRAP and nothing else for it, and no session objects. What it
// needs for a moment does not stay, also where a process was killed meanwhile.
func TestWhole(t *testing.T) {
	i := slices.IndexFunc(hsmtest.Devices, func(d hsmtest.Device) bool { return d.Name == "yubihsm2" })
	device := hsmtest.Devices[i]
	cfg, info := device.Start(t, t.TempDir(), "payroll")
	m := hsmtest.Start(t, cfg)
	tok := m.Token(info.Serial)
	if err := tok.Login(t.Context(), []byte(device.Code), false); err != nil {
		t.Fatal(err)
	}

	left := func() (ids []string) {
		for _, k := range objects(t, tok).Keys {
			ids = append(ids, string(k.ID))
		}
		public, err := tok.Public(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, k := range public.Keys {
			ids = append(ids, string(k.ID))
		}
		return slices.DeleteFunc(ids, func(id string) bool { return !strings.HasPrefix(id, hsm.Temporary) })
	}

	to := newRSAReceiver(t, tok)
	to.scheme = hsm.SchemeWhole
	keys := []hsm.Key{generate(t, tok, hsm.KeySpec{Type: "EC", Curve: "P-256"}, 1), generate(t, tok, hsm.KeySpec{Type: "RSA", Bits: 2048}, 2)}
	envelope, incoming := send(t, tok, to, keys...)
	for i := range incoming {
		incoming[i].ID = append([]byte("copy of "), incoming[i].ID...)
		incoming[i].PublicStored.ID = incoming[i].ID
	}

	swapped := slices.Clone(incoming)
	swapped[0].Head, swapped[0].Blob, swapped[1].Blob = incoming[1].Head, incoming[1].Blob, bytes.Clone(incoming[1].Blob)
	swapped[1].Blob[40] ^= 1
	for i, a := range receive(t, to, envelope, swapped) {
		if a.Err == nil {
			t.Errorf("a blob that is not of key %d was taken for it", i)
		}
	}

	if n := len(objects(t, tok).Keys); n != 3 {
		t.Errorf("%d keys on the token after keys that were refused", n)
	}

	for i, a := range receive(t, to, envelope, incoming) {
		if a.Err != nil || !a.Final || hsm.VerifyProof(keys[i].Public, challenge, a.Proof) != nil {
			t.Errorf("%s: %+v", keys[i].Kind(), a)
		}
	}

	for _, k := range objects(t, tok).Keys {
		if bytes.HasPrefix(k.ID, []byte("copy of ")) && (k.Public == nil || !k.PublicObject) {
			t.Errorf("the copy has no public key: %+v", k)
		}
	}

	if ids := left(); len(ids) > 0 {
		t.Errorf("%d objects stayed that were needed for a moment", len(ids))
	}

	if _, err := tok.Generate(t.Context(), hsm.KeySpec{
		Type:  "EC",
		Curve: "P-256",
		ID:    []byte(hsm.Temporary),
		Label: hsm.Temporary,
		Usage: hsm.UseSign,
	}); err != nil {
		t.Fatal(err)
	}
	if len(left()) == 0 {
		t.Fatal("the test leaves nothing to find")
	}
	if err := m.Restart(t.Context()); err != nil { // as after the process was killed
		t.Fatal(err)
	}
	if ids := left(); len(ids) > 0 {
		t.Errorf("%d objects of a process that was killed are still there", len(ids))
	}

	exp, err := tok.ExportBy(t.Context(), hsm.SchemeWhole)
	if err != nil {
		t.Fatal(err)
	}
	defer exp.Close()
	if _, err := exp.Address(t.Context(), hsm.Receiver{Transport: to.point}); err != nil {
		t.Error(err)
	}
	if _, err := exp.Address(t.Context(), hsm.Receiver{Transport: to.point}); hsm.CodeOf(err) != hsm.BadInput {
		t.Errorf("a second receiver: %v", err)
	}
}
