package hsm_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

// networkForDomains returns a network HSM that can have key domains. A domain key allows only SoftHSM's own number for RFC 5649, and
// the stand-in does not translate that attribute.
func networkForDomains(t *testing.T, limits ...string) (hsm.Config, *hsmtest.Network) {
	t.Helper()
	dir := hsmtest.InMemory(t)
	cfg, network := hsmtest.NewNetwork(t, dir, hsmtest.SoftHSM(t, dir), limits...)

	file := filepath.Join(dir, "limits")
	untranslated := strings.Replace(string(need(os.ReadFile(file))(t)), "calls 210B 210A\n", "", 1)
	if err := os.WriteFile(file, []byte(untranslated), 0o600); err != nil {
		t.Fatal(err)
	}
	return cfg, network
}

// onOverlap returns the limit by which a function "fails" or "crashes" while another call is in progress.
func onOverlap(does, function string) string {
	return fmt.Sprintf("overlap-%s %X", does, slices.Index(hsm.Functions, function))
}

// The attempts on a key domain run in lanes, and the lanes change no result.
func TestDomainAttemptsInLanes(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	for _, c := range []struct {
		name   string
		limits []string
		note   string
	}{
		{name: "a sound device"},
		{name: "it crashes only in lanes", limits: []string{onOverlap("crashes", "C_EncryptInit")}},
		{
			name:   "failures in lanes hide a hole",
			limits: []string{"ignores-changes", onOverlap("fails", "C_SetAttributeValue")},
			note:   "a user can change the domain key",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cfg, network := networkForDomains(t, c.limits...)
			token := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "remote")
			network.Delay(2 * time.Millisecond)

			tested := selfTest(t, token)
			if a := abilityNamed(t, tested, hsm.KeepDomain); a.OK != (c.note == "") || a.Note != c.note {
				t.Errorf("%+v, want the note %q", a, c.note)
			}
			if a := abilityNamed(t, tested, hsm.HoldCertificates); !a.OK {
				t.Errorf("%+v", a)
			}
		})
	}
}

// No attempt runs twice for nothing, and lanes do not read each other's keys.
func TestCallsOfSelfTest(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	cfg, network := networkForDomains(t)
	token := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "remote")
	network.Delay(2 * time.Millisecond)
	network.Take()

	selfTest(t, token)
	const most = 2800
	if traffic := network.Take(); traffic.Calls > most || traffic.AtOnce < 2 {
		t.Errorf("%d calls, and %d at once; want at most %d, and several at once: %v", traffic.Calls, traffic.AtOnce, most, traffic.By)
	}
}

// On an empty token, only the searches by class can overlap.
func TestClassesAreSearchedAtOnce(t *testing.T) {
	t.Parallel()
	r := newRemote(t, 0)
	r.Delay(20 * time.Millisecond)

	traffic := r.calls(func() { need(r.Objects(t.Context(), 0, true))(t) })
	if traffic.AtOnce < 2 {
		t.Errorf("no calls overlap: %v", traffic.By)
	}
}
