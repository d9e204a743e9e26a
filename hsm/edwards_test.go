package hsm_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// An Ed25519 key is marked NoWrap exactly if the module fails to copy one. TestKindsTravel copies them where it can.
func TestEd25519DependsOnModule(t *testing.T) {
	tok := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "edwards")
	k := generate(t, tok, hsm.KeySpec{Type: "Ed25519"}, 1)
	abilities, err := tok.SelfTest(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	wraps := slices.ContainsFunc(abilities, func(a hsm.Ability) bool {
		return strings.HasSuffix(a.Name, "Ed25519") && (a.OK || a.Only == hsm.OnlySend)
	})
	if k.NoWrap == wraps || wraps != hsmtest.SoftHSM27(t) {
		t.Errorf("NoWrap is %v, and the self-test finds %+v", k.NoWrap, abilities)
	}
}
