package restore

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestPasskeysMustWork(t *testing.T) {
	s := &fsm.State{Nodes: map[string]fsm.Node{"node1": {WebURL: "https://node1.hsm.example.org"}}, Policies: map[string]fsm.Policy{"key.destroy": {}}}
	if err := checkPasskeyDomain(s, ""); err != nil {
		t.Errorf("without signed approvals: %v", err)
	}
	s.Policies["account.put"] = fsm.Policy{Signed: true}
	for domain, works := range map[string]bool{"": false, "example.com": false, "hsm.example.org": true} {
		if err := checkPasskeyDomain(s, domain); works != (err == nil) {
			t.Errorf("with the domain %q: %v", domain, err)
		}
	}
}
