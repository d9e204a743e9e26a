package situation

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestUpgradeProblem(t *testing.T) {
	for _, c := range []struct {
		protocol         int
		severity, remedy string
	}{
		{fsm.MinProtocol, Warn, "Everything works as before."},
		{fsm.MinProtocol - 1, Bad, "Nothing can be changed"},
	} {
		s := &fsm.State{Nodes: map[string]fsm.Node{"node1": {Protocol: fsm.Protocol}, "node2": {Protocol: c.protocol}}}
		v := &Situation{Node: "node1", State: s}
		if p := v.upgradeProblem(s.Older()); p.Severity != c.severity || !strings.HasPrefix(p.Remedy, c.remedy) {
			t.Errorf("protocol %d: %+v", c.protocol, p)
		}
	}
}
