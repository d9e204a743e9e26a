package hsm_test

import (
	"crypto"
	"errors"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"golang.org/x/sys/unix"
)

// A limit on the size of files stands in for a disk on which another program takes each block that is freed.
func TestWritesWithoutRoom(t *testing.T) {
	t.Parallel()
	m := hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir()))
	ctx := t.Context()
	closed := hsmtest.NewToken(t, m, "closed")
	open := hsmtest.NewToken(t, m, "open")
	spec := hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{1}, Label: "root", Usage: hsm.UseSign, Extractable: true}
	key, err := open.Generate(ctx, spec)
	if err := errors.Join(err, closed.Logout(ctx), unix.Prlimit(m.PID(), unix.RLIMIT_FSIZE, &unix.Rlimit{}, nil)); err != nil {
		t.Fatal(err)
	}

	spec.ID = []byte{2}
	spec.Label = "other"
	_, err = open.Generate(ctx, spec)
	for call, err := range map[string]error{"new key": err, "rename": open.Rename(ctx, key, spec.ID, spec.Label),
		"login": closed.Login(ctx, []byte(hsmtest.Code), false)} {
		if !errors.Is(err, hsm.DiskFull) {
			t.Errorf("%s: %v", call, err)
		}
	}

	if err := errors.Join(m.Restart(ctx), closed.Login(ctx, []byte(hsmtest.Code), true)); err != nil {
		t.Fatal(err)
	}
	if o, err := open.Objects(ctx, 0, true); err != nil || len(o.Keys) != 1 || o.Keys[0].Label != "root" {
		t.Errorf("with room again: %+v, %v", o.Keys, err)
	}
}

func TestOpenTokenSignsOnFullDisk(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	dir := t.TempDir()
	ctx := t.Context()
	disk := hsmtest.NewDisk(t, dir, 4)
	m := hsmtest.Start(t, hsmtest.SoftHSM(t, dir))
	token := hsmtest.NewToken(t, m, "open")
	key, err := token.Generate(ctx, hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{1}, Label: "root", Usage: hsm.UseSign})
	if err != nil {
		t.Fatal(err)
	}

	disk.Fill(t)
	_, err = m.InitToken(ctx, "new", []byte(hsmtest.OfficerCode), []byte(hsmtest.Code))
	for call, err := range map[string]error{"new token": err, "restart": m.Restart(ctx), "second login": token.TryCode(ctx, []byte(hsmtest.Code)),
		"new code": token.SetCode(ctx, []byte(hsmtest.Code), []byte("another-code"))} {
		if !errors.Is(err, hsm.DiskFull) {
			t.Errorf("%s: %v", call, err)
		}
	}

	signer, err := token.Signer(key)
	if err == nil {
		_, err = signer.Sign(nil, make([]byte, 32), crypto.SHA256)
	}

	disk.Free(t)
	if err := errors.Join(err, token.TryCode(ctx, []byte(hsmtest.Code))); err != nil {
		t.Error(err)
	}
}
