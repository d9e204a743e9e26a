package hsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

// unknownDevice is a stand-in for an HSM of which Keyferry has no profile.
func unknownDevice(t *testing.T, limits string) *hsm.Token {
	return openDevice(t, hsmtest.Device{Name: "unknown", Code: hsmtest.Code, Limits: "manufacturer Example\nmodel HSM\n" + limits + "\n"})
}

func TestKeysArriveWithoutOptionalAttributes(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	from := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "source")
	key := generate(t, from, kinds[0], 1)

	for name, limits := range map[string]string{
		"no CKA_UNWRAP_TEMPLATE, as Kryoptic":    "refuses C_UnwrapKey 40000212",
		"no CKA_UNWRAP_TEMPLATE, as wolfPKCS11":  "refuses C_UnwrapKey 40000212 13",
		"no CKA_UNWRAP_TEMPLATE, with any error": "refuses C_UnwrapKey 40000212 5",
		"a CKA_UNWRAP_TEMPLATE that no key fits": "forces C_UnwrapKey/3 103=0",
		"session keys that always decrypt":       "forces */4 105=1",
		"two usages that it does not know":       "refuses */4 108\nrefuses */4 10A",
		"unwrapping only to a session":           "refuses C_UnwrapKey 1=1 D1",
	} {
		t.Run(name, func(t *testing.T) {
			to := newReceiver(t, unknownDevice(t, limits))
			envelope, incoming := send(t, from, to, key)
			if err := receive(t, to, envelope, incoming)[0].Err; err != nil {
				t.Fatal(err)
			}

			k := newest(t, to.tok, key.ID)
			if k.Label != key.Label || k.Usage != key.Usage || !k.Sensitive || !k.PublicObject {
				t.Errorf("the copy is %+v", k)
			}
		})
	}
}

// What is optional for a session key protects a key that the module stores, and a key domain.
func TestProtectionsAreNotLeftOut(t *testing.T) {
	t.Parallel()
	from := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "source")
	key := generate(t, from, kinds[0], 1)

	for _, c := range []struct{ limits, domain, attribute string }{
		{"refuses C_UnwrapKey 40000212", "00112233445566778899aabbccddeeff", "CKA_UNWRAP_TEMPLATE"},
		{"forces C_UnwrapKey/4 105=1\nstores-session-keys all\nignores-changes", "", "CKA_DECRYPT protects the key"},
	} {
		to := newReceiver(t, unknownDevice(t, c.limits))
		envelope, _ := send(t, from, to, key)

		imp, err := to.tok.In(c.domain).Import(t.Context(), envelope)
		if err == nil {
			imp.Close()
		}
		if text := fmt.Sprint(err); !strings.Contains(text, c.attribute) || !strings.Contains(text, "C_UnwrapKey") {
			t.Errorf("%q: %v", c.limits, err)
		}
	}
}

func TestSelfTestNamesAttributes(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)

	t.Run("optional", func(t *testing.T) {
		t.Parallel()
		tested := need(unknownDevice(t, "refuses C_UnwrapKey 40000212").SelfTest(t.Context()))(t)
		if why := hsm.Travels(tested, hsm.OnlyReceive); why != "" {
			t.Error(why)
		}

		says := func(a hsm.Ability) bool {
			return a.OK && strings.Contains(a.Note, "leaves out CKA_UNWRAP_TEMPLATE there")
		}
		if !slices.ContainsFunc(tested, says) {
			t.Errorf("the self-test does not name it: %+v", tested)
		}
		if slices.ContainsFunc(tested, func(a hsm.Ability) bool { return a.Name == hsm.KeepDomain && a.OK }) {
			t.Error("the token could join a key domain")
		}
	})

	t.Run("essential", func(t *testing.T) {
		t.Parallel()
		tok := unknownDevice(t, "refuses C_UnwrapKey/3 103 13")
		why := hsm.Travels(need(tok.SelfTest(t.Context()))(t), hsm.OnlyReceive)
		if !strings.Contains(why, "from C_UnwrapKey. The module refuses CKA_SENSITIVE there. CKA_SENSITIVE protects the key") {
			t.Errorf("the self-test says: %s", why)
		}
		if left := objects(t, tok).Keys; len(left) > 0 {
			t.Errorf("keys have stayed: %+v", left)
		}
	})
}

// An AES key that may not sign is the same key on a module with C_CopyObject and on one without, also for the next worker.
func TestCheckValueSurvivesTheCopy(t *testing.T) {
	t.Parallel()
	copying := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "ca")
	other := unknownDevice(t, "missing C_CopyObject")

	for i, way := range [][2]*hsm.Token{{copying, other}, {other, copying}} {
		to := newReceiver(t, way[1])
		from := way[0]
		spec := hsm.KeySpec{Type: hsm.AES, Bits: 256, ID: []byte{byte(i + 1)}, Label: fmt.Sprint("data ", i), Usage: hsm.UseEncrypt, Extractable: true}
		key := need(from.Generate(t.Context(), spec))(t)

		envelope, incoming := send(t, from, to, key)
		if err := receive(t, to, envelope, incoming)[0].Err; err != nil {
			t.Fatal(err)
		}
		if err := to.tok.Module().Restart(t.Context()); err != nil {
			t.Fatal(err)
		}

		arrived := newest(t, to.tok, key.ID)
		if len(key.Check) == 0 || !slices.Equal(arrived.Check, key.Check) {
			t.Errorf("the check value %x has become %x", key.Check, arrived.Check)
		}
		if changed := need(to.tok.DestroyKeys(t.Context(), []hsm.Key{arrived}))(t); changed[0].Err != nil {
			t.Errorf("the copy does not prove itself: %v", changed[0].Err)
		}
	}
}
