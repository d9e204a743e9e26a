package hsm_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// TestDataKeysAcrossModules has NSS use what SoftHSM has wrapped, although they give RFC 5649 different numbers.
func TestDataKeysAcrossModules(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	must := func(b []byte, err error) []byte {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}

	soft := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "source")
	nss := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.NSS(t, t.TempDir())), "target")
	create := func(id byte, spec hsm.KeySpec) hsm.Key {
		spec.Label = spec.Usage.String()
		spec.ID = []byte{id}
		spec.Extractable = true
		k, err := soft.Generate(ctx, spec)
		must(nil, err)
		return k
	}

	disk := create(1, hsm.KeySpec{Type: pubkey.EC, Curve: "P-384", Usage: hsm.UseDerive})
	master := create(2, hsm.KeySpec{Type: hsm.AES, Bits: 256, Usage: hsm.UseWrap | hsm.UseUnwrap})
	data := create(3, hsm.KeySpec{Type: hsm.AES, Bits: 192, Usage: hsm.UseEncrypt})

	to := newReceiver(t, nss)
	envelope, incoming := send(t, soft, to, disk, master)
	for _, r := range receive(t, to, envelope, incoming) {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}

	copies := objects(t, nss).Keys
	copyOf := func(k hsm.Key) hsm.Key {
		return copies[slices.IndexFunc(copies, func(c hsm.Key) bool { return bytes.Equal(c.ID, k.ID) })]
	}

	if passed, err := nss.DataKeyMechanisms(ctx); len(passed) != 3 || copyOf(master).Usage != master.Usage || len(copyOf(master).Check) == 0 {
		t.Errorf("NSS passes %q (%v), and has the wrapping key %+v", passed, err, copyOf(master))
	}

	point := pubkey.NewPartner("P-384").Point()
	if !bytes.Equal(must(soft.Derive(ctx, disk, point)), must(nss.Derive(ctx, copyOf(disk), point))) {
		t.Error("the modules derive different secrets")
	}

	op := hsm.SecretOp{Mechanism: hsm.AESCBC, IV: make([]byte, 16), Data: []byte("a block of a key")}
	for _, m := range []hsm.Mechanism{hsm.AESKW, hsm.AESKWP} {
		blob := must(soft.WrapDataKey(ctx, master, m, data))
		if !bytes.Equal(must(soft.UseSecret(ctx, data, op)), must(nss.UseDataKey(ctx, copyOf(master), m, blob, op))) {
			t.Errorf("%s: NSS has unwrapped another key", m)
		}
		blob[0] ^= 1
		if _, err := nss.UseDataKey(ctx, copyOf(master), m, blob, op); !errors.Is(err, hsm.BadWrapped) {
			t.Errorf("%s with a damaged key: %v", m, err)
		}
	}

	if left := objects(t, nss).Keys; len(left) != len(copies) {
		t.Errorf("NSS has %d keys instead of %d", len(left), len(copies))
	}

	data.Ref = disk.Ref // as if the module had reused a handle
	if _, err := soft.WrapDataKey(ctx, master, hsm.AESKWP, data); !errors.Is(err, hsm.NoKey) {
		t.Errorf("wrapping through the handle of another key: %v", err)
	}
}
