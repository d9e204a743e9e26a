package slotpages

import (
	"testing"

	"github.com/keyferry/keyferry/node/members/forward"
)

func TestWorkThatContinuesIsNotCalledDone(t *testing.T) {
	var results []forward.Result
	for _, node := range []string{"node1", "node2"} {
		results = append(results, forward.Result{Node: node, Lines: []string{continuesNote("The HSM test of slot ca", node)}})
	}

	const want = "The HSM test of slot ca continues on node1 and node2. Follow it there under “Jobs”."
	if got := forward.Summary(results); got != want {
		t.Errorf("%q, not %q", got, want)
	}
}
