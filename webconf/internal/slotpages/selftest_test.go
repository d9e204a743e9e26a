package slotpages

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/hsms/modules"
)

func TestSelfTestNamesFailedKinds(t *testing.T) {
	rsa := hsm.Ability{Name: "export and import RSA 2048", OK: true}
	ec := hsm.Ability{Name: "export and import EC P-256", Note: "CKR_KEY_NOT_WRAPPABLE from C_WrapKey"}

	all := slotTest{modules.SlotTest{Abilities: []hsm.Ability{rsa}}}
	if strings.Contains(all.Result(), "cannot") || len(all.Failed()) > 0 {
		t.Errorf("all kinds work: %s", all.Result())
	}

	some := slotTest{modules.SlotTest{Abilities: []hsm.Ability{rsa, ec}}}
	if failed := some.Failed(); !strings.Contains(some.Result(), "Some types of keys cannot") || len(failed) != 1 || failed[0] != ec {
		t.Errorf("EC keys fail: %s %v", some.Result(), failed)
	}
}
