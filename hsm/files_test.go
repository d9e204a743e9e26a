package hsm_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/miekg/pkcs11"
)

// Whatever another program does to a token is told at once, also to one that was made after the module was started.
func TestFilesAreWatched(t *testing.T) {
	config := hsmtest.SoftHSM(t, t.TempDir())
	written := make(chan string, 1)
	config.Written = func(serial string) {
		select {
		case written <- serial:
		default:
		}
	}

	m := hsmtest.Start(t, config)
	tok := hsmtest.NewToken(t, m, "watched")
	if !m.Watched() {
		t.Fatal("the files of SoftHSM are not watched")
	}

	other := hsmtest.NewForeign(t, config, "watched", hsmtest.Code)
	objects(t, tok)
	for what, change := range map[string]func(){
		"a key": func() { other.Make([]byte("key"), "key", 1) },
		"a certificate": func() {
			other.Create(hsmtest.Object{pkcs11.CKA_CLASS: hsmtest.Number(pkcs11.CKO_CERTIFICATE), pkcs11.CKA_CERTIFICATE_TYPE: hsmtest.Number(pkcs11.CKC_X_509),
				pkcs11.CKA_SUBJECT: "0\x00", pkcs11.CKA_VALUE: "0\x00", pkcs11.CKA_ID: "certificate"})
		},
	} {
		for quiet := false; !quiet; { // what came before has its events, too
			select {
			case <-written:
			case <-time.After(200 * time.Millisecond):
				quiet = true
			}
		}

		change()
		select {
		case serial := <-written:
			if serial != tok.Serial {
				t.Errorf("%s is reported for token %q, want %q", what, serial, tok.Serial)
			}
		case <-time.After(10 * time.Second):
			t.Errorf("nobody has told of %s", what)
		}
	}

	if o, err := tok.Scan(t.Context(), 0, hsm.ScanFound); err != nil || len(o.Keys) != 1 || len(o.Certificates) != 1 {
		t.Errorf("a look finds %d keys and %d certificates: %v", len(o.Keys), len(o.Certificates), err)
	}
}

// A folder that was replaced, as by a restore, reports nothing any more. The module must not count as watched then.
func TestFolderIsMoved(t *testing.T) {
	dir := t.TempDir()
	config := hsmtest.SoftHSM(t, dir)
	config.Written = func(string) {}
	m := hsmtest.Start(t, config)
	await.Until(t, time.Minute, "the files are watched", m.Watched)
	if err := os.Rename(filepath.Join(dir, "tokens"), filepath.Join(dir, "old")); err != nil {
		t.Fatal(err)
	}
	await.Until(t, time.Minute, "the files are no longer watched", func() bool { return !m.Watched() })
}

// A token whose files are gone is absent, and not empty. It is found again when they return.
func TestFilesVanishAndReturn(t *testing.T) {
	dir := t.TempDir()
	m := hsmtest.Start(t, hsmtest.SoftHSM(t, dir))
	tok := hsmtest.NewToken(t, m, "vanishes")
	hsmtest.NewForeign(t, hsmtest.SoftHSM(t, dir), "vanishes", hsmtest.Code).Make([]byte("key"), "key", 1)
	if len(objects(t, tok).Keys) != 1 {
		t.Fatal("the key is not listed")
	}

	folders, _ := filepath.Glob(filepath.Join(dir, "tokens", "*"))
	away := filepath.Join(dir, "away")
	if err := os.Rename(folders[0], away); err != nil {
		t.Fatal(err)
	}
	if o, err := tok.Scan(t.Context(), 0, hsm.ScanNames); err == nil && len(o.Keys) == 0 {
		t.Error("the token is reported as empty")
	}

	tok.Forget()
	if err := m.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := tok.Login(t.Context(), []byte(hsmtest.Code), false); hsm.CodeOf(err) != hsm.NoToken {
		t.Fatalf("login without the files: %v", err)
	}
	if err := os.Rename(away, folders[0]); err != nil {
		t.Fatal(err)
	}
	await.Until(t, time.Minute, "the token opens", func() bool { return tok.Login(t.Context(), []byte(hsmtest.Code), false) == nil })
}
