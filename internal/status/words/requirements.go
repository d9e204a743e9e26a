package words

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster"
)

// officersDecide are the ways to widen access that are left to security officers, by the act of the policy on them.
var officersDecide = map[string]string{
	"slot.set-mode":  "who gets the code of a token",
	"custody.put":    "who the custodians are",
	"seat.level":     "whether keys may be on a token of a lower security level",
	"slot.partition": "what keys may be used for, and by which accounts",
	"account.put":    "which people work with keys",
}

// Requirement says why a request needs approval, and by whom.
func Requirement(r cluster.Requirement) string {
	who := fmt.Sprintf("%s by the role %s", Plural(r.Needs, "approval"), RoleWord(r.Role))
	if r.Signed {
		who += ", signed with a passkey"
	}
	if !r.Officer {
		return fmt.Sprintf("%s, under the policy on “%s”.", who, PolicyWord(r.Act))
	}
	what, known := officersDecide[r.Act]
	if !known {
		what = "who can obtain keys"
	}
	return fmt.Sprintf("%s, even without a policy: security officers decide %s.", who, what)
}
