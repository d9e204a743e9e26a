package hsm_test

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

func openCryptokiToken(t *testing.T, cfg hsm.Config, label string) *hsm.Token {
	t.Helper()
	m := hsmtest.Start(t, cfg)
	info, err := m.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	i := slices.IndexFunc(info.Tokens, func(t hsm.TokenInfo) bool { return t.Label == label })
	if i < 0 {
		t.Fatalf("%+v", info)
	}

	tok := m.Token(info.Tokens[i].Serial)
	if err := tok.Login(t.Context(), []byte(hsmtest.OpenCryptokiCode), false); err != nil {
		t.Fatal(err)
	}
	return tok
}

// TestOpenCryptoki runs on openCryptoki, a module that has CKM_RSA_AES_KEY_WRAP as well as the two mechanisms that it is made of. Keys go
// to NSS and back by both of the schemes for RSA.
func TestOpenCryptoki(t *testing.T) {
	tok := openCryptokiToken(t, hsmtest.OpenCryptoki(t, "payroll"), "payroll")
	tested, err := tok.SelfTest(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got := answers(tested); got != "yes no yes yes yes yes yes yes yes no yes yes yes yes" { // it encodes Ed25519 in its own way
		t.Errorf("%s: %+v", got, tested)
	}

	nss := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.NSS(t, t.TempDir())), "payroll")
	places := []*hsm.Token{tok, nss}
	ruled := []hsm.Rules{hsm.NotModifiable | hsm.NotDestroyable, hsm.NotCopyable | hsm.NotPrivate, hsm.NotModifiable}
	for from, source := range places {
		keys := []hsm.Key{generate(t, source, kinds[0], 1), generate(t, source, kinds[3], 2), generate(t, source, kinds[4], 3)}
		to := newRSAReceiver(t, places[1-from])
		for n, scheme := range []string{hsm.SchemeRSA, hsm.SchemeWhole} {
			if source == nss && scheme == hsm.SchemeWhole { // which it does not have
				continue
			}

			to.scheme = scheme
			envelope, incoming := send(t, source, to, keys...)
			for i := range incoming {
				incoming[i].ID = []byte{byte(from), byte(n), byte(i), 1}
				incoming[i].PublicStored.ID = incoming[i].ID
				if source == nss {
					incoming[i].Rules = ruled[i]
				}
			}

			for i, a := range receive(t, to, envelope, incoming) {
				if a.Err != nil || !a.Final {
					t.Errorf("%s by %s: %+v", incoming[i].Kind(), scheme, a)
				}
			}
		}
	}

	for _, k := range objects(t, tok).Keys { // it unwraps every key as one that can be read
		if !k.Sensitive {
			t.Errorf("%s is not sensitive", k.Name())
		}
		if len(k.ID) == 4 && k.Rules != ruled[k.ID[2]] {
			t.Errorf("%s has the rules %v", k.Name(), k.Rules.Names())
		}
	}
}
