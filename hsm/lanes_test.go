package hsm_test

import (
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

func TestCallsForASignature(t *testing.T) {
	dir := t.TempDir()
	cfg, network := hsmtest.NewNetwork(t, dir, hsmtest.SoftHSM(t, dir))
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "remote")
	key := generate(t, tok, hsm.KeySpec{Type: "EC", Curve: "P-256", Usage: hsm.UseSign}, 1)
	for range 2 { // the first opens a session
		network.Take()
		if _, err := tok.Prove(key, challenge); err != nil {
			t.Fatal(err)
		}
	}
	if got := network.Take(); got.Calls != 2 {
		t.Errorf("a signature takes %v", got.By)
	}
}
