package readiness

import (
	"encoding/json"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/node/access/approvals"
)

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
