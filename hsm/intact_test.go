package hsm_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// The test empties the token's file, as the login of another program does for a moment.
func TestTokenReadDuringAnotherLogin(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, dir)
	module := hsmtest.Start(t, soft)
	token := hsmtest.NewToken(t, module, "shared")
	other := hsmtest.NewForeign(t, soft, "shared", hsmtest.Code)
	files, _ := filepath.Glob(filepath.Join(dir, "*", "*", "token.object"))
	if len(files) != 1 {
		t.Fatalf("the files of tokens are %v", files)
	}

	content, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}

	write := func(content []byte) {
		t.Helper()
		if err := os.WriteFile(files[0], content, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	key, err := token.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("old"), Usage: hsm.UseSign})
	if err != nil {
		t.Fatal(err)
	}

	signer, err := token.Signer(key)
	if err != nil {
		t.Fatal(err)
	}

	write(nil)
	if _, err := module.Info(t.Context()); err != nil {
		t.Fatal(err)
	}

	write(content)
	other.Make([]byte("new"), "new", 1)
	if _, err := signer.Sign(nil, make([]byte, 32), nil); err != nil { // SoftHSM notices the new object, and gives up
		t.Fatal(err)
	}

	await.Until(t, 30*time.Second, "the token is listed again", func() bool {
		o, err := token.Objects(t.Context(), 0, true)
		if err == nil && !hasLabel(o, "new") {
			t.Fatal("the listing lacks the new key")
		}
		return err == nil
	})
	if _, err := token.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("later"), Usage: hsm.UseSign}); err != nil {
		t.Error(err)
	}
}
