package restore

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestPasskeysMustWork(t *testing.T) {
	s := &state.State{Nodes: map[string]model.Node{"node1": {WebURL: "https://node1.hsm.example.org"}}, Policies: map[string]model.Policy{"key.destroy": {}}}
	if err := checkPasskeyDomain(s, ""); err != nil {
		t.Errorf("without signed approvals: %v", err)
	}
	s.Policies["account.put"] = model.Policy{Signed: true}
	for domain, works := range map[string]bool{"": false, "example.com": false, "hsm.example.org": true} {
		if err := checkPasskeyDomain(s, domain); works != (err == nil) {
			t.Errorf("with the domain %q: %v", domain, err)
		}
	}
}
