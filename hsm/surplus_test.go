package hsm_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
)

// SoftHSM never finds an object whose file it has read before the last buffer was written. The test cuts the files of a new
// key for one look, as a writer that is interrupted there would leave them.
func TestObjectReadTooEarly(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, dir)

	token := hsmtest.NewToken(t, hsmtest.Start(t, soft), "early")
	shown := func() bool {
		o, err := token.Scan(t.Context(), 0, hsm.ScanAll)
		if err != nil {
			t.Fatal(err)
		}
		return hasLabel(o, "new")
	}

	shown()
	hsmtest.NewForeign(t, soft, "early", hsmtest.Code).Make([]byte("new"), "new", 1)
	files, _ := filepath.Glob(filepath.Join(dir, "*", "*", "*-*.object"))
	if len(files) != 2 {
		t.Fatalf("the files of the key pair: %v", files)
	}

	var whole [][]byte
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		whole = append(whole, b)
	}

	write := func(missing int) {
		for i, b := range whole {
			if err := os.WriteFile(files[i], b[:len(b)-missing], 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}

	write(1)
	if shown() {
		t.Fatal("a key with incomplete files is listed")
	}
	write(0)
	await.Until(t, time.Minute, "the key is listed", shown)
}
