package alertcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
)

func TestVotesOfARemovedNode(t *testing.T) {
	s := api.Status{Removed: time.Now(), Nodes: []api.NodeStatus{{Name: "node1", Voter: true, Answers: true}, {Name: "node2", Voter: true}}}
	if got := votesText(s); !strings.HasPrefix(got, "not known") {
		t.Errorf("got %q", got)
	}
}
