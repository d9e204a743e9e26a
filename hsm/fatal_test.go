package hsm_test

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

// newFaultyToken returns an open token with one key.
func newFaultyToken(t *testing.T) (*hsm.Module, *hsm.Token, *hsmtest.Faulty) {
	t.Helper()
	cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.SoftHSM(t, t.TempDir()))
	m := hsmtest.Start(t, cfg)
	tok := hsmtest.NewToken(t, m, "fatal")
	generate(t, tok, kinds[0], 1)
	return m, tok, faulty
}

func abilityNamed(t *testing.T, tested []hsm.Ability, name string) hsm.Ability {
	t.Helper()
	i := slices.IndexFunc(tested, func(a hsm.Ability) bool { return a.Name == name })
	if i < 0 {
		t.Fatalf("%q is not in %+v", name, tested)
	}
	return tested[i]
}

func TestFatalCallIsNamed(t *testing.T) {
	t.Parallel()
	_, tok, faulty := newFaultyToken(t)
	for _, c := range []struct {
		fault hsmtest.Fault
		says  string
	}{
		{hsmtest.Fault{Do: hsmtest.Crash}, "crashed in C_GenerateRandom"},
		{hsmtest.Fault{Do: hsmtest.Exit, Value: 3}, "crashed in C_GenerateRandom"},
		{hsmtest.Fault{Do: hsmtest.Return, Value: math.MaxUint}, "lost its connection in C_GenerateRandom"},
	} {
		c.fault.Call = "C_GenerateRandom"
		faulty.Set(t, c.fault)
		if _, err := tok.Random(t.Context(), 8); !errors.Is(err, hsm.Down) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v, want %q", c.fault.Do, err, c.says)
		}
		works(t, "after "+c.fault.Do, tok)
	}
}

// The server of Caml Crush dies in C_DeriveKey. Only the steps that need the function fail.
func TestFatalStepsFail(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	_, tok, faulty := newFaultyToken(t)
	faulty.Set(t, hsmtest.Fault{Call: "C_DeriveKey", Do: hsmtest.Return, Value: math.MaxUint})

	tested := selfTest(t, tok)
	for _, name := range []string{hsm.AgreeInside, hsm.HoldIdentity} {
		if a := abilityNamed(t, tested, name); a.OK || !a.Crashed || a.Only != "" || !strings.Contains(a.Note, "lost its connection in C_DeriveKey") {
			t.Errorf("%+v", a)
		}
	}
	if !abilityNamed(t, tested, hsm.HoldCertificates).OK || abilityNamed(t, tested, hsm.KeepDomain).OK {
		t.Errorf("%+v", tested)
	}

	if again, err := tok.Recheck(t.Context()); err != nil || len(again) > 0 {
		t.Errorf("the daily check would end the module each day: %+v, %v", again, err)
	}
	works(t, "after the tests", tok)
}

func TestFatalStepBehindP11Kit(t *testing.T) {
	t.Parallel()
	behind, faulty := hsmtest.NewFaulty(t, t.TempDir(), softToken(t, "remote"))
	tok := openLabeled(t, hsmtest.Start(t, hsmtest.P11KitServer(t, behind)), "remote")
	faulty.Set(t, hsmtest.Fault{Call: "C_CreateObject", Do: hsmtest.Crash})

	if a := abilityNamed(t, selfTest(t, tok), hsm.HoldCertificates); a.OK || a.Note != "the module lost its connection in C_CreateObject" {
		t.Errorf("%+v", a)
	}
	createAndSign(t, tok)
}

// A key that may only derive proves its identity in each listing, by key agreement if the module survives that.
func TestListingAvoidsFatalDerive(t *testing.T) {
	t.Parallel()
	m, tok, faulty := newFaultyToken(t)
	key, err := tok.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-521", ID: []byte("transport"), Label: "transport", Usage: hsm.UseDerive})
	if err != nil {
		t.Fatal(err)
	}
	faulty.Set(t, hsmtest.Fault{Call: "C_DeriveKey", Do: hsmtest.Crash})
	if err := m.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}

	if _, err := tok.Objects(t.Context(), 0, true); err == nil || !strings.Contains(err.Error(), "crashed in C_DeriveKey") {
		t.Errorf("the first listing: %v", err)
	}
	if listed := keyLabeled(t, tok, "transport"); listed.Unverified.Code != 0 || !slices.Equal(listed.Public, key.Public) {
		t.Errorf("the second listing has %+v", listed)
	}
}

func TestOneCrashFailsNoStep(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	_, tok, faulty := newFaultyToken(t)
	faulty.Set(t, hsmtest.Fault{Call: "C_DeriveKey", Do: hsmtest.Crash, Once: true})

	if a := abilityNamed(t, selfTest(t, tok), hsm.AgreeInside); !a.OK || !faulty.Happened() {
		t.Errorf("%+v", a)
	}
}

func TestProbeNamesFatalAndNullFunctions(t *testing.T) {
	t.Parallel()
	m, _, faulty := newFaultyToken(t)
	faulty.Set(t, hsmtest.Fault{Call: "C_WrapKey", Do: hsmtest.Crash}, hsmtest.Fault{Call: "C_GetMechanismList", Do: hsmtest.Crash},
		hsmtest.Fault{Call: "C_SetPIN", Do: hsmtest.Null}, hsmtest.Fault{Call: "C_Finalize", Do: hsmtest.Null})

	p, err := m.Probe(t.Context())
	if want := []string{"C_Finalize", "C_SetPIN", "C_WrapKey", "C_GetMechanismList"}; err != nil || !slices.Equal(p.Missing, want) {
		t.Fatalf("%v are missing, want %v: %v", p.Missing, want, err)
	}
	if !slices.ContainsFunc(p.Findings, func(f hsm.Finding) bool { return strings.Contains(f.Why, "crashed in C_WrapKey") }) {
		t.Errorf("%+v", p.Findings)
	}

	faulty.Set(t, hsmtest.Fault{Call: "C_GetInfo", Do: hsmtest.Null}, hsmtest.Fault{Call: "C_Initialize", Do: hsmtest.Null})
	if _, err := m.Probe(t.Context()); !errors.Is(err, hsm.ModuleNotLoaded) || !strings.Contains(err.Error(), "no C_Initialize and no C_GetInfo") {
		t.Errorf("without essential functions: %v", err)
	}

	faulty.Set(t, hsmtest.Fault{Call: "C_Initialize", Do: hsmtest.Crash})
	if _, err := m.Probe(t.Context()); !errors.Is(err, hsm.Down) || !strings.Contains(err.Error(), "crashed in C_Initialize") {
		t.Errorf("with a crash at the start: %v", err)
	}
}

func TestNullFunctionIsUnsupported(t *testing.T) {
	t.Parallel()
	m, tok, faulty := newFaultyToken(t)
	faulty.Set(t, hsmtest.Fault{Call: "C_GenerateRandom", Do: hsmtest.Null})
	if err := m.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}

	if _, err := tok.Random(t.Context(), 8); !errors.Is(err, hsm.Unsupported) {
		t.Error(err)
	}
	if err := sign(t, tok); err != nil {
		t.Error(err)
	}
}
