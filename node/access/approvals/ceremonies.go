package approvals

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// CeremonyAccess says who gains access while a node handles the key of a slot's domain. The requester and the approvers read the same words.
func CeremonyAccess(node, slot string) explain.Line {
	return explain.Line{Who: "Root on " + node, How: "Could take all keys of slot " + slot + " during the ceremony, so make sure that you trust that machine"}
}

// accessPreview says who would gain access by a request. A ceremony and a role's group leave no grant in the state, so a comparison of
// states misses them. The creation of a slot is left out, because its token is such a grant.
func accessPreview(s *state.State, a model.Approval) explain.ApprovalPreview {
	preview := explain.Request(s, a)
	cmd := commands.Requested(a)

	if lines := liftedGroups(s, cmd); len(lines) > 0 {
		preview.Prepend(explain.Section{Title: "Roles that have required a group", Lines: lines})
	}

	if act, begins := cmd.(*commands.BeginAct); begins && act.Domain && act.Act != model.ActSlotCreate {
		root := CeremonyAccess(a.Node, act.Slot)
		root.How += "."
		preview.Prepend(explain.Section{Title: "All keys of slot " + act.Slot, Lines: []explain.Line{root}})
	}
	return preview
}
