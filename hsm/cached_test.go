package hsm_test

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

func keyLabels(t *testing.T, tok *hsm.Token) (labels []string) {
	t.Helper()
	for _, k := range objects(t, tok).Keys {
		labels = append(labels, k.Label)
	}
	slices.Sort(labels)
	return labels
}

// createOnTPM has another program create a key. A software TPM has room for three objects of all programs together, and EC keys stay
// there once they have proved themselves, so most keys here are RSA.
func createOnTPM(t *testing.T, cfg hsm.Config, kind, label string) {
	t.Helper()
	pkcs11Tool(t, cfg, "ca", "--keypairgen", "--key-type", kind, "--id", hex.EncodeToString([]byte(label)), "--label", label)
}

// awaitKeys waits for a new list of keys, and accepts nothing else than the old one until then.
func awaitKeys(t *testing.T, tok *hsm.Token, before, want []string) {
	t.Helper()
	await.Until(t, time.Minute, fmt.Sprint("the keys are ", want), func() bool {
		got := keyLabels(t, tok)
		if !slices.Equal(got, before) && !slices.Equal(got, want) {
			t.Fatalf("listed: %v, want %v", got, want)
		}
		return slices.Equal(got, want)
	})
}

// tpm2-pkcs11 reads its objects once. What another program creates and deletes is noticed anyway, and the token stays open. Under
// the name of a maker that is not known to cache, the behavior is detected.
func TestCachingModule(t *testing.T) {
	t.Parallel()
	for _, maker := range []string{"tpm2", "Utimaco"} {
		t.Run(maker, func(t *testing.T) {
			t.Parallel()
			tpm := hsmtest.TPM(t, t.TempDir())
			cfg := hsmtest.MadeBy(t, maker, tpm)
			cfg.Changed = func(e hsm.Event) {
				if !e.Up || e.Err != nil {
					t.Errorf("%+v", e)
				}
			}

			m := hsmtest.Start(t, cfg)
			tok := hsmtest.NewToken(t, m, "ca")
			createOnTPM(t, tpm, "rsa:1024", "a")
			awaitKeys(t, tok, nil, []string{"a"})
			createOnTPM(t, tpm, "rsa:1024", "b")
			awaitKeys(t, tok, []string{"a"}, []string{"a", "b"})
			pkcs11Tool(t, tpm, "ca", "--delete-object", "--type", "privkey", "--label", "a") // only a login shows that
			awaitKeys(t, tok, []string{"a", "b"}, []string{"b"})
			createOnTPM(t, tpm, "EC:secp256r1", "c") // more restarts than the TPM has sessions
			awaitKeys(t, tok, []string{"b"}, []string{"b", "c"})
			keys := objects(t, tok).Keys
			signer, err := tok.Signer(keys[slices.IndexFunc(keys, func(k hsm.Key) bool { return k.Label == "c" })])
			if err != nil {
				t.Fatal(err)
			}
			checkSigner(t, signer)
		})
	}
}

// A code that another program has changed is tried once, and the token stays open. Keys are noticed again with the new code.
func TestCachingModuleWithChangedCode(t *testing.T) {
	t.Parallel()
	tpm := hsmtest.TPM(t, t.TempDir())
	cfg, counted := hsmtest.NewFaulty(t, t.TempDir(), tpm)
	var refusals atomic.Int32
	cfg.Changed = func(e hsm.Event) {
		if e.Up && errors.Is(e.Err, hsm.WrongCode) {
			refusals.Add(1)
		}
	}

	m := hsmtest.Start(t, cfg)
	tok := hsmtest.NewToken(t, m, "ca")
	pkcs11Tool(t, tpm, "ca", "--change-pin", "--new-pin", "another code")
	await.Until(t, time.Minute, "the module says why keys may be missing", func() bool { return strings.Contains(m.Unnoticed(), "new authentication code") })
	logins := counted.Logins(t)
	objects(t, tok) // still open
	pkcs11Tool(t, tpm, "ca", "--pin", "another code", "--keypairgen", "--key-type", "rsa:1024", "--label", "late")
	if err := m.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if open, _ := tok.Holds([]byte(hsmtest.Code)); open || counted.Logins(t) != logins || refusals.Load() != 1 {
		t.Errorf("after a restart: open %v, %d more logins, %d refusals", open, counted.Logins(t)-logins, refusals.Load())
	}

	if err := tok.Login(t.Context(), []byte("another code"), true); err != nil {
		t.Fatal(err)
	}
	if got := keyLabels(t, tok); !slices.Equal(got, []string{"late"}) || m.Unnoticed() != "" {
		t.Errorf("with the new code: %v, %q", got, m.Unnoticed())
	}
}

// A restart waits for other work on the token, and the module says so.
func TestCachingModuleInUse(t *testing.T) {
	t.Parallel()
	cfg := hsmtest.TPM(t, t.TempDir())
	m := hsmtest.Start(t, cfg)
	tok := hsmtest.NewToken(t, m, "ca")
	createOnTPM(t, cfg, "rsa:1024", "a")
	pid := m.PID()

	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	work.Go(func() {
		for ctx.Err() == nil {
			if _, err := tok.Sweep(t.Context(), nil, 10*time.Millisecond); err != nil {
				t.Error(err)
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
	defer work.Wait()
	defer stop()

	await.Until(t, time.Minute, "the restart is postponed", func() bool { return strings.Contains(m.Unnoticed(), "in use") })
	if m.PID() != pid {
		t.Error("the module was restarted")
	}

	stop()
	awaitKeys(t, tok, nil, []string{"a"})
	await.Until(t, time.Minute, "nothing is unnoticed", func() bool { return m.Unnoticed() == "" })
}

// A module that shows what others create is neither restarted nor given a code for the comparison.
func TestModuleWithoutCache(t *testing.T) {
	t.Parallel()
	soft := hsmtest.SoftHSM(t, t.TempDir())
	cfg, counted := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.MadeBy(t, "Utimaco", soft))
	var listings atomic.Int32
	cfg.Fault = func(op string, call func() error) error {
		if op == hsm.OpContents {
			listings.Add(1)
		}
		return call()
	}

	m := hsmtest.Start(t, cfg)
	hsmtest.NewToken(t, m, "ca")
	pid := m.PID()
	logins := counted.Logins(t)
	pkcs11Tool(t, soft, "ca", "--keypairgen", "--key-type", "EC:secp256r1", "--label", "a")
	await.Until(t, time.Minute, "a second comparison begins", func() bool {
		m.Fresh(t.Context()) // as "Refresh" does
		return listings.Load() > 2
	})

	if m.PID() != pid || counted.Logins(t) != logins || m.Unnoticed() != "" {
		t.Errorf("process %d, was %d; %d more logins; %q", m.PID(), pid, counted.Logins(t)-logins, m.Unnoticed())
	}
}

// No second process is started for a card, so the module and the probe say that new keys are not noticed.
func TestCardSaysThatItCaches(t *testing.T) {
	t.Parallel()
	m := hsmtest.Start(t, hsmtest.MadeBy(t, "www.CardContact.de", hsmtest.TPM(t, t.TempDir())))
	if _, err := m.Info(t.Context()); err != nil {
		t.Fatal(err)
	}
	p, err := m.Probe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if want := (hsm.Finding{What: "Notice new keys of other programs", Answer: hsm.Fails, Why: m.Unnoticed()}); want.Why == "" ||
		!slices.Contains(p.Findings, want) {
		t.Errorf("%+v lacks %+v", p.Findings, want)
	}
}

// nShield's variable is set unless the configuration has its own value.
func TestNShieldVariable(t *testing.T) {
	t.Parallel()
	const name = "CKNFAST_ASSUME_SINGLE_PROCESS"
	for configured, want := range map[string]string{"": "0", "1": "1"} {
		cfg := hsmtest.SoftHSM(t, t.TempDir())
		seen := filepath.Join(t.TempDir(), "seen")
		if configured != "" {
			cfg.Env[name] = configured
		}
		cfg.Command = []string{"sh", "-c", `printf %s "$` + name + `" >"$1"; exec "$0" hsm-worker`, os.Args[0], seen}
		if _, err := hsmtest.Start(t, cfg).Info(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(seen); err != nil || string(got) != want {
			t.Errorf("configured %q: the worker has %q, %v", configured, got, err)
		}
	}
}

// Without Quirks.RacySessions, some of these sessions are invalid or not logged in.
func TestConcurrentSessionsOnTPM(t *testing.T) {
	t.Parallel()
	tok := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.TPM(t, t.TempDir())), "ca")
	var work sync.WaitGroup
	for range 8 {
		work.Go(func() {
			for range 3000 {
				if _, err := tok.Objects(t.Context(), 0, false); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}

	work.Wait()
}

// An answer from a second ago can lack a token that the restarted module shows. That token would then seem to be deleted.
func TestFreshNowIsNotCached(t *testing.T) {
	t.Parallel()
	soft := hsmtest.SoftHSM(t, t.TempDir())
	m := hsmtest.Start(t, soft)
	other := soft
	other.Lock = t.TempDir() + "/lock"
	program := hsmtest.Start(t, other)

	if _, err := m.Fresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	hsmtest.NewToken(t, program, "new")

	info, err := m.FreshNow(t.Context())
	if err != nil || !slices.ContainsFunc(info.Tokens, func(token hsm.TokenInfo) bool { return token.Label == "new" }) {
		t.Errorf("the tokens are %+v: %v", info.Tokens, err)
	}
}
