package hsm_test

import (
	"crypto/ecdh"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/miekg/pkcs11"
)

// A storing token belongs to an unknown HSM that stores session objects.
type storing struct {
	*hsm.Token
	module *hsm.Module
	faulty *hsmtest.Faulty
	tool   func() *hsmtest.Foreign // a new program that sees the token without the stand-in
}

func newStoring(t *testing.T, limits string) storing {
	t.Helper()
	dir := t.TempDir()
	d := hsmtest.Device{Name: "unknown", Code: hsmtest.Code, Limits: "manufacturer Example\nmodel Card\n" + limits}
	cfg, info := d.Start(t, dir, "payroll")
	cfg, faulty := hsmtest.NewFaulty(t, dir, cfg)
	m := hsmtest.Start(t, cfg)
	tok := m.Token(info.Serial)
	if err := tok.Login(t.Context(), []byte(d.Code), false); err != nil {
		t.Fatal(err)
	}
	return storing{tok, m, faulty, func() *hsmtest.Foreign { return hsmtest.NewForeign(t, hsmtest.SoftHSM(t, dir), "payroll", d.Code) }}
}

// stored lists the label and ID of each object on a token.
func stored(tool *hsmtest.Foreign) (names []string) {
	for _, o := range tool.Objects() {
		names = append(names, fmt.Sprintf("%s, %q", o[pkcs11.CKA_LABEL], o[pkcs11.CKA_ID]))
	}
	slices.Sort(names)
	return names
}

func (s storing) wantsOnly(t *testing.T, after string, want []string) {
	t.Helper()
	if got := stored(s.tool()); !slices.Equal(got, want) {
		t.Errorf("after %s, the token has %q, want %q", after, got, want)
	}
}

func selfTest(t *testing.T, tok *hsm.Token) []hsm.Ability {
	t.Helper()
	tested, err := tok.SelfTest(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return tested
}

// TestNothingStays does everything that needs temporary objects, on a token that stores them all.
func TestNothingStays(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	s := newStoring(t, "stores-session-keys all\n")
	key := generate(t, s.Token, hsm.KeySpec{Type: "EC", Curve: "P-256"}, 1)
	to := newReceiver(t, s.Token)
	before := stored(s.tool())

	if got := answers(selfTest(t, s.Token)); got != "yes yes no yes yes yes yes yes no yes" {
		t.Errorf("the self-test says %s", got)
	}
	s.wantsOnly(t, "the self-test", before)

	holder, points := holders(t, ecdh.P521())
	lock, err := s.MakeLock(t.Context(), 1, points)
	if err == nil {
		err = openWith(t, s.Token, lock, holder[0])
	}
	if err != nil {
		t.Fatal(err)
	}
	s.wantsOnly(t, "a backup key", before)

	envelope, incoming := send(t, s.Token, to, key)
	s.wantsOnly(t, "an export", before)
	incoming[0].ID = []byte("2")
	incoming[0].Label = "copy"
	incoming[0].PublicObject = false
	if arrived := receive(t, to, envelope, incoming); arrived[0].Err != nil {
		t.Fatal(arrived[0].Err)
	}
	s.wantsOnly(t, "an import", slices.Sorted(slices.Values(append(before, `copy, "2"`))))
}

// TestLeftovers: the next login removes the keys of a test that crashed, and no key that only resembles them.
func TestLeftovers(t *testing.T) {
	t.Parallel()
	s := newStoring(t, "stores-session-keys\n")
	for id, label := range map[string]string{"1": "Private Key", "2": hsm.Temporary, hsm.Temporary + "/1": "ca", hsm.Temporary + "-ca": hsm.Temporary} {
		if _, err := s.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte(id), Label: label, Usage: hsm.UseSign}); err != nil {
			t.Fatal(err)
		}
	}

	before := stored(s.tool())
	s.faulty.Set(t, hsmtest.Fault{Call: "C_DeriveKey", Do: hsmtest.Crash}, hsmtest.Fault{Call: "C_Login", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR})
	if _, err := s.SelfTest(t.Context()); err == nil {
		t.Fatal("the module has not crashed")
	}
	if len(stored(s.tool())) == len(before) {
		t.Fatal("the crash has left nothing")
	}

	s.faulty.Set(t)
	if err := s.Login(t.Context(), []byte(hsmtest.Code), true); err != nil {
		t.Fatal(err)
	}
	s.wantsOnly(t, "a restart", before)
}

// TestKeysThatStay: a token that keeps test keys is reported, is trusted with nothing, and gets no more of them.
func TestKeysThatStay(t *testing.T) {
	t.Parallel()
	for limit, cause := range map[string]string{"missing C_DestroyObject": "CKR_FUNCTION_NOT_SUPPORTED", "keeps-objects": "still has it"} {
		t.Run(limit, func(t *testing.T) {
			t.Parallel()
			s := newStoring(t, "stores-session-keys all\n"+limit+"\n")
			for range 2 {
				tested := selfTest(t, s.Token)
				if why := hsm.Travels(tested, hsm.OnlySend); answers(tested) != "no no" || !strings.Contains(why, cause) || !strings.Contains(why, hsm.Temporary) {
					t.Errorf("%+v", tested)
				}
				if left := stored(s.tool()); len(left) != 2 {
					t.Errorf("the token has %q, want the two keys of the first test", left)
				}
			}
		})
	}
}

// TestCardGetsNoTestKeys: a SmartCard-HSM is recognized behind OpenSC, so that no key is created on it.
func TestCardGetsNoTestKeys(t *testing.T) {
	for _, maker := range []string{"www.CardContact.de", "Pol Henarejos"} {
		if p := hsm.ProfileOf(hsm.Info{Manufacturer: "OpenSC Project", Tokens: []hsm.TokenInfo{{Manufacturer: maker, Model: "PKCS#15 emulated"}}}); !p.NoOwnKeys {
			t.Errorf("%s: %+v", maker, p)
		}
	}
}
