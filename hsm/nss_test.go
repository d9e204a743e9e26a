package hsm_test

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestKeysLeaveNSSAgain sends keys through NSS, which wraps an EC key with the point that it was given at the import.
func TestKeysLeaveNSSAgain(t *testing.T) {
	from := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "source")
	var keys []hsm.Key
	for i, s := range kinds {
		keys = append(keys, generate(t, from, s, byte(i+1)))
	}

	nss := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.NSS(t, t.TempDir())), "between")
	target := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "target")
	for _, tok := range []*hsm.Token{nss, target} {
		to := newReceiver(t, tok)
		envelope, incoming := send(t, from, to, keys...)
		for i, r := range receive(t, to, envelope, incoming) {
			if r.Err != nil {
				t.Fatalf("%s: %v", keys[i].Kind(), r.Err)
			}
		}
		from = tok
		keys = slices.DeleteFunc(objects(t, tok).Keys, func(k hsm.Key) bool { return k.Label == "transport" })
		if len(keys) != len(kinds) {
			t.Fatalf("%d of %d keys have arrived", len(keys), len(kinds))
		}
	}
}

func TestNSSTokenWithAnotherLabel(t *testing.T) {
	cfg := hsmtest.NSS(t, t.TempDir())
	cfg.InitArgs = "dbTokenDescription='Payroll' cryptoTokenDescription='Computing' " + cfg.InitArgs
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "ignored")
	if tok.Serial != "label:Payroll" {
		t.Errorf("the token has the address %q", tok.Serial)
	}

	generate(t, tok, hsm.KeySpec{Type: "EC", Curve: "P-256", Usage: hsm.UseSign}, 1)
	if keys := objects(t, tok).Keys; len(keys) != 1 {
		t.Errorf("the token has %d keys", len(keys))
	}
}
