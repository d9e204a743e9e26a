package webconf

import (
	"testing"

	"github.com/keyferry/keyferry/node/status/situation"
)

func TestAlone(t *testing.T) {
	if got := (situation.AloneOnNode{Nodes: []string{"node1"}, Keys: []string{"a", "b", "c", "d", "e"}}).Named(); got != "a, b, c and 2 more." {
		t.Error(got)
	}
	if got := (situation.AloneOnNode{Nodes: []string{"node1"}, Keys: []string{"a"}}).Sentence(); got != "1 key exists only on node1." {
		t.Error(got)
	}
}
