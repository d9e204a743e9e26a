package hsm_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

func wrapError(t *testing.T, tok *hsm.Token, k hsm.Key) *hsm.Error {
	t.Helper()
	exp, err := tok.Export(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer exp.Close()
	wrapped, err := exp.Wrap(t.Context(), []hsm.Ref{k.Ref})
	if err != nil {
		t.Fatal(err)
	}
	return wrapped[0].Err
}

// TestStatefulKeysStay asks the worker directly, on a stand-in whose stateful keys are extractable.
func TestStatefulKeysStay(t *testing.T) {
	dir := t.TempDir()
	cfg := hsmtest.SoftHSM(t, dir)
	log := filepath.Join(dir, "log")
	cfg.Env["STATEFUL_MODULE"] = cfg.Path
	cfg.Env["STATEFUL_LOG"] = log
	cfg.Path = filepath.Join(dir, "stateful.so")
	if out, err := exec.Command(hsmtest.Tool(t, "gcc"), "-Wall", "-Wextra", "-Werror", "-shared", "-fPIC", "-o", cfg.Path, "testdata/stateful.c", "-ldl").
		CombinedOutput(); err != nil {
		t.Fatalf("gcc: %v\n%s", err, out)
	}

	to := newReceiver(t, hsmtest.NewToken(t, hsmtest.Start(t, cfg), "stateful"))
	refused := func(what string, err *hsm.Error) {
		t.Helper()
		if err == nil || err.Code != hsm.Unsupported || !strings.Contains(err.Detail, "one-time signatures") {
			t.Errorf("%s: %v", what, err)
		}
	}

	k, err := to.tok.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{1}, Label: "stateful", Usage: hsm.UseSign, Extractable: true})
	if err != nil || k.Kind() != "HSS/LMS" || !k.Extractable || k.Public != nil {
		t.Fatalf("%+v, %v", k, err)
	}

	refused("wrapping", wrapError(t, to.tok, k))
	if _, err := to.tok.Prove(k, challenge); err == nil {
		t.Error("it has signed a proof")
	}

	envelope, incoming := send(t, to.tok, to, generate(t, to.tok, kinds[0], 2))
	for _, typ := range []string{"0x46", "0x47", "0x48"} {
		announced := incoming[0]
		announced.Type = typ
		refused("a key announced as "+typ, receive(t, to, envelope, []hsm.Incoming{announced})[0].Err)
	}
	incoming[0].ID = []byte{3}
	incoming[0].Label = "stateful"
	refused("a key that is stateful once it is unwrapped", receive(t, to, envelope, incoming)[0].Err)

	const created = "copy " // Generate copies the EC key to the token; Keyferry creates no stateful keys
	if used, _ := os.ReadFile(log); string(used) != created || len(objects(t, to.tok).Keys) != 3 {
		t.Errorf("the key was used (%s), or a copy is left", used)
	}
}
