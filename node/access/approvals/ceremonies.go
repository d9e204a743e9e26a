package approvals

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// CeremonyAccess says who gains access while a node handles the key of a slot's domain. The requester and the approvers read the same words.
func CeremonyAccess(node, slot string) explain.Line {
	return explain.Line{Who: "Root on " + node, How: "Could take all keys of slot " + slot + " during the ceremony, so make sure that you trust that machine"}
}

// accessPreview says who would gain access by a request. A ceremony leaves no grant in the state, so a comparison of states misses it.
// The creation of a slot is left out, because its token is such a grant.
func accessPreview(s *state.State, a model.Approval) explain.ApprovalPreview {
	preview := explain.Request(s, a)
	act, begins := commands.Requested(a).(*commands.BeginAct)
	if !begins || !act.Domain || act.Act == model.ActSlotCreate {
		return preview
	}

	others := 0
	for _, section := range preview.Sections {
		others += len(section.Lines)
	}

	root := CeremonyAccess(a.Node, act.Slot)
	root.How += "."
	preview.Sections = slices.Insert(preview.Sections, 0, explain.Section{Title: "All keys of slot " + act.Slot, Lines: []explain.Line{root}})
	preview.Summary = root.Who
	if others > 0 {
		preview.Summary += fmt.Sprintf(", and %d more", others)
	}
	return preview
}
