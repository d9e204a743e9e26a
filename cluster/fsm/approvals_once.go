package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file lets a script request the creation of something again, or on all nodes at once, while its first request waits. A second request
// would have another password or code, and would replace the first one or compete with it.

// checkFirstRequest refuses if anybody's request for the same thing can still be approved.
func checkFirstRequest(s *state.State, cmd commands.Command, m model.Meta) error {
	if cmd.Kind() == model.ActKindBeginAct { // it has no secret, and only its requester can use the approval
		return nil
	}

	for _, id := range cow.SortedKeys(s.Approvals) {
		a := s.Approvals[id]
		if a.Kind != cmd.Kind() || a.Slot != rules.SlotOf(cmd) || a.StateAt(m.Time) != model.ApprovalWaiting {
			continue
		}

		earlier := commands.Requested(a)
		if earlier != nil && requestedThing(earlier) == requestedThing(cmd) && !RequestOutdated(s, a) {
			return model.Refuse("requested-earlier", a.ID)
		}
	}
	return nil
}

// requestedThing names what a command is about, apart from its secret. Its object alone can be too wide: that of a CRL, a master escrow key
// or a slot's policy is the slot.
func requestedThing(cmd commands.Command) string {
	r := rules.Of(cmd)
	object, _ := cmd.Describe()
	thing := cmp.Or(r.Renews, object)
	if token, is := cmd.(*commands.CreateAPIToken); is { // each account names its own
		thing = token.Account + "/" + thing
	}
	return strings.Join(slices.Concat([]string{thing}, r.OwnPolicies, r.Keys), "\n")
}
