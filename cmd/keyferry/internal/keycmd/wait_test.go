package keycmd

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/node/coverage"
)

func TestWaitSaysWhetherNodesOrTokensAreTooFew(t *testing.T) {
	r := coverage.Readiness{Key: coverage.KeyName{Label: "ca", Fingerprint: "f1"}, Nodes: []string{"node1", "node2"}}
	for wanted, want := range map[int]string{2: "on 2 nodes, but on too few tokens", 3: "on 2 nodes, but 3 are required"} {
		r.Wanted = wanted
		if got := lackWords(r, time.Minute); !strings.Contains(got, want) {
			t.Errorf("%d nodes are required: %s", wanted, got)
		}
	}
}
