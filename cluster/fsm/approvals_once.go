// This file lets a script request the creation of something again, or on all nodes at once, while its first request waits. A second request
// would have another password or code, and would replace the first one or compete with it.

package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// RequestedEarlier is the Reason with which a RequestApproval with Once is refused.
const RequestedEarlier = "requested-earlier"

// checkFirstRequest refuses if anybody's request for the same thing can still be approved.
func (s *State) checkFirstRequest(cmd Command, m Meta) error {
	if cmd.Kind() == kindBeginAct { // it has no secret, and only its requester can use the approval
		return nil
	}

	for _, id := range sorted(s.Approvals) {
		a := s.Approvals[id]
		if a.Kind != cmd.Kind() || a.Slot != slotOf(cmd) || a.StateAt(m.Time) != ApprovalWaiting {
			continue
		}

		earlier := a.Asks()
		if earlier != nil && requestedThing(earlier) == requestedThing(cmd) && !s.Outdated(a) {
			return refuse("requested-earlier", a.ID)
		}
	}
	return nil
}

// requestedThing names what a command is about, apart from its secret. Its object alone can be too wide: that of a CRL, a master escrow key
// or a slot's policy is the slot.
func requestedThing(cmd Command) string {
	r := cmd.rules()
	object, _ := cmd.describe()
	thing := cmp.Or(r.renews, object)
	if token, is := cmd.(*CreateAPIToken); is { // each account names its own
		thing = token.Account + "/" + thing
	}
	return strings.Join(slices.Concat([]string{thing}, r.ownPolicies, r.keys), "\n")
}
