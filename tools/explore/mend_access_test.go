package explore

import (
	"testing"

	"github.com/keyferry/keyferry/tools/explore/world"
)

func TestMendingAcceptsOnlyNeededAccess(t *testing.T) {
	var (
		token   = task{Slot: "ca", Name: "Root on node2", Text: "Can use the keys at any time."}
		copied  = task{Slot: "ca", Name: "Root on node3", Text: "Can use the keys whenever the slot is active there. This applies to key1."}
		officer = task{Slot: "ca", Name: "As crypto officer: anna", Text: "Can work with the keys through Keyferry."}
		purpose = task{Slot: "ca", Name: "Additional purposes: decrypting"}
	)

	for name, c := range map[string]struct {
		step     world.Step
		before   []task
		added    task
		unneeded bool
	}{
		"the new token":             {world.Step{Action: "add-slot", Node: "node2"}, nil, token, false},
		"the token of another node": {world.Step{Action: "add-slot", Node: "node3"}, nil, token, true},
		"an account with a node":    {world.Step{Action: "add-node", Node: "node2"}, nil, officer, true},
		"an account from before":    {world.Step{Action: "add-node", Node: "node2"}, []task{officer}, officer, false},
		"a key that is copied":      {world.Step{Action: "open-slot", Node: "node1"}, nil, copied, false},
		"a token by opening":        {world.Step{Action: "open-slot", Node: "node2"}, nil, token, true},
		"a purpose that is allowed": {world.Step{Action: "set-uses", Node: "node1"}, nil, purpose, false},
		"a purpose by renewing":     {world.Step{Action: "renew", Node: "node1"}, nil, purpose, true},
	} {
		if got := unneededAccess(c.step, c.before, []task{c.added}); (len(got) > 0) != c.unneeded {
			t.Errorf("%s: the unneeded tasks are %+v", name, got)
		}
	}
}
