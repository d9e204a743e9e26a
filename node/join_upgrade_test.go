package node

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestJoinRefusesAnEarlyCluster(t *testing.T) {
	n := &Node{cfg: Config{Name: "node2"}}
	answer := joinAnswer{Members: []model.Node{{Name: "node1", Protocol: model.MinProtocol - 1}}}

	err := n.accept(new(identityRecord), answer, nil)
	if err == nil || !strings.Contains(err.Error(), "node node1 runs a version before 1.2.0") {
		t.Errorf("got %v", err)
	}
}
