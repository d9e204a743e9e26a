package hsm_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestGlanceAtNothingNew: where nothing changes, no glance says so, also none of those that read an object whole.
func TestGlanceAtNothingNew(t *testing.T) {
	each(t, func(t *testing.T, _ *hsm.Module, tok *hsm.Token) {
		for i, s := range kinds {
			k := generate(t, tok, s, byte(i+1))
			if i == 0 {
				if err := tok.StoreCertificates(t.Context(), []hsm.Certificate{certificate(t, tok, k)}); err != nil {
					t.Fatal(err)
				}
			}
		}

		// After writes, Keyferry touches a SoftHSM token with an object of its own, which a glance may see come and go.
		// So the count begins again after such a change. 70 glances in a row read each object whole.
		const mostChanges = 6
		first := objects(t, tok)
		generation, changes := first.Generation, 0
		for unchanged := 0; unchanged < 70; unchanged++ {
			o, err := tok.Glance(t.Context(), generation)
			if err != nil || o.Effort.CPU <= 0 || o.Effort.Time <= 0 {
				t.Fatalf("effort %+v, %v", o.Effort, err)
			}
			if o.Unchanged {
				continue
			}

			changes++
			if changes > mostChanges || !reflect.DeepEqual(o.Keys, first.Keys) || len(o.Data) > 0 {
				t.Fatalf("nothing changed, but change %d shows: %+v", changes, o)
			}
			generation, unchanged = o.Generation, -1
		}
	})
}

// TestGlanceWhileOthersWrite: while another program writes objects again and again, SoftHSM shows some of them torn or
// not at all. No key must seem deleted or broken for that.
func TestGlanceWhileOthersWrite(t *testing.T) {
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "busy")
	other := hsmtest.NewForeign(t, cfg, "busy", hsmtest.Code)
	id := []byte("key")
	const keys, writes = 10, 200
	other.Make(id, "old", keys)
	var writer sync.WaitGroup
	var written atomic.Bool
	objects(t, tok)
	writer.Go(func() {
		defer written.Store(true)
		for i := range writes {
			other.Relabel(hsmtest.MadeID(id, i%keys), fmt.Sprint("label ", i))
		}
	})
	for !written.Load() {
		o, err := tok.ScanWithin(t.Context(), 0, hsm.ScanAll, time.Minute) // as after a write
		if err != nil {
			t.Error(err)
			break
		}
		for _, k := range o.Keys {
			if len(k.Public) == 0 || !k.PublicObject || !k.Extractable || k.Label == "" || k.Usage&hsm.UseSign == 0 {
				t.Errorf("a key has lost attributes: %+v", k)
			}
		}
		if len(o.Keys) != keys || o.Loose != 0 {
			t.Errorf("%d keys and %d loose objects, want %d keys", len(o.Keys), o.Loose, keys)
		}
	}
	writer.Wait()
	for i := range keys {
		want := fmt.Sprint("label ", writes-keys+i)
		if o, err := tok.Glance(t.Context(), 0); err != nil || !slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return k.Label == want }) {
			t.Errorf("no key is called %q, %v", want, err)
		}
	}
}

// TestMakeWhileWatched: SoftHSM writes to objects that it reads while another process makes them. Programs must not notice
// that this one looks at the token.
func TestMakeWhileWatched(t *testing.T) {
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "watched")
	objects(t, tok)
	const keys = 50
	var looks sync.WaitGroup
	var made atomic.Bool
	looks.Go(func() {
		for !made.Load() {
			if _, err := tok.ScanWithin(t.Context(), 0, hsm.ScanAll, time.Minute); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for i := range keys {
		pkcs11Tool(t, cfg, "watched", "--keypairgen", "--key-type", "EC:prime256v1", "--id", fmt.Sprintf("%04x", i), "--label", "made",
			"--extractable", "--usage-sign")
	}
	made.Store(true)
	looks.Wait()
	o := objects(t, tok)
	for _, k := range o.Keys {
		if !k.Extractable || k.Usage&hsm.UseSign == 0 || len(k.Public) == 0 || k.Label != "made" {
			t.Errorf("key %x is not what was made: label %q, extractable %v, usage %v, %d bytes of public key", k.ID, k.Label, k.Extractable, k.Usage, len(k.Public))
		}
	}
	if len(o.Keys) != keys || o.Loose != 0 {
		t.Errorf("%d keys and %d loose objects, want %d keys", len(o.Keys), o.Loose, keys)
	}
}

// pkcs11Tool is another program that works with an open token.
func pkcs11Tool(t *testing.T, cfg hsm.Config, token string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), hsmtest.Tool(t, "pkcs11-tool"),
		append([]string{"--module", cfg.Path, "--token-label", token, "--login", "--pin", "env:CODE"}, args...)...)
	cmd.Env = append(os.Environ(), "CODE="+hsmtest.Code)
	for k, v := range cfg.Env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("pkcs11-tool %v: %v\n%s", args, err, out)
	}
	return string(out)
}

// A generation from before a token was closed must not stand for another listing after it is opened again.
func TestGenerationAfterLogin(t *testing.T) {
	tok := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "reopened")
	before := objects(t, tok)
	if err := errors.Join(tok.Logout(t.Context()), tok.Login(t.Context(), []byte(hsmtest.Code), false)); err != nil {
		t.Fatal(err)
	}
	generate(t, tok, kinds[0], 1)
	if o, err := tok.Glance(t.Context(), before.Generation); err != nil || len(o.Keys) != 1 {
		t.Errorf("unchanged: %v, %d keys, %v", o.Unchanged, len(o.Keys), err)
	}
}
