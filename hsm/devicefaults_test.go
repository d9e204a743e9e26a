package hsm_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestDeviceFaults: whatever is wrong with a token of an HSM or with the code for it has a name, and the right code opens it as soon as
// it can.
func TestDeviceFaults(t *testing.T) {
	device := func(name string) hsmtest.Device {
		return hsmtest.Devices[slices.IndexFunc(hsmtest.Devices, func(d hsmtest.Device) bool { return d.Name == name })]
	}

	try := func(t *testing.T, tok *hsm.Token, code string, want error) {
		t.Helper()
		if err := tok.Login(t.Context(), []byte(code), false); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", code, err, want)
		}
	}

	start := func(t *testing.T, d hsmtest.Device) (tok *hsm.Token, dir string) {
		dir = t.TempDir()
		cfg, info := d.Start(t, dir, "payroll")
		return hsmtest.Start(t, cfg).Token(info.Serial), dir
	}

	t.Run("a code of another length", func(t *testing.T) {
		d := device("luna")
		tok, _ := start(t, d)
		try(t, tok, "short", hsm.CodeLength)
		try(t, tok, d.Code, nil)
	})

	t.Run("a code of another form", func(t *testing.T) {
		d := device("cloudhsm")
		tok, _ := start(t, d)
		try(t, tok, "no colon in it", hsm.WrongCode)
		try(t, tok, d.Code, nil)
	})

	t.Run("a locked token", func(t *testing.T) {
		d := device("sc-hsm")
		tok, _ := start(t, d)
		for range 3 {
			try(t, tok, "123456", hsm.WrongCode)
		}
		try(t, tok, d.Code, hsm.CodeLocked)
	})

	t.Run("a token that somebody has replaced", func(t *testing.T) {
		d := device("nshield")
		tok, dir := start(t, d)
		other := t.TempDir()
		_, another := d.Start(t, other, "payroll")
		err := os.RemoveAll(filepath.Join(dir, "tokens"))
		if err = errors.Join(err, os.Rename(filepath.Join(other, "tokens"), filepath.Join(dir, "tokens"))); err != nil {
			t.Fatal(err)
		}
		if another.Serial == tok.Serial {
			t.Fatal("it is the same token")
		}
		try(t, tok, d.Code, hsm.NoToken)
	})
}
