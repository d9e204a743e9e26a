package readiness

import (
	"encoding/json"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/status/paths"
)

// orRequest returns the advice a, unless somebody has already requested its act for one of the facts. It then leads to that request.
// found is the part of the detail that stays true.
func (s *survey) orRequest(a Advice, found, act string, open []fact) Advice {
	for _, f := range open {
		for _, request := range approvals.WaitingOnNode(s.State, act, f.name, s.Now) {
			if f.slot != "" && f.slot != request.Slot {
				continue
			}

			progress := "waits for approval."
			if approvals.HasApprovals(s.State, request) {
				progress = "is approved, and " + request.Asker.Name + " still has to run it."
			}
			return Advice{Detail: found + " The request for " + f.name + " " + progress, Action: "Open request", Path: paths.Approval(request.ID), Command: a.Command}
		}
	}
	return a
}

// ForApprovers words a request to accept a risk, whose recorded detail is clipped and names its item only by the ID.
// It returns other requests unchanged, and also those for an item of a later release.
func ForApprovers(v approvals.View) approvals.View {
	var c commands.AcceptRisk
	if v.Act != c.Kind() || json.Unmarshal([]byte(v.Exactly), &c) != nil {
		return v
	}

	k, err := findKind(c.Risk.Item)
	if err != nil {
		return v
	}

	v.Detail = "“" + k.title + "”"
	v.Notes = slices.Concat([]string{"What could happen: " + k.risk, "What was found: " + c.Finding, "Reason for accepting it: " + c.Reason}, v.Notes)
	return v
}
