package situation

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestUpgradeProblem(t *testing.T) {
	for _, c := range []struct {
		protocol         int
		severity, remedy string
	}{
		{model.MinProtocol, Warn, "Everything works as before."},
		{model.MinProtocol - 1, Bad, "Nothing can be changed"},
	} {
		s := &state.State{Nodes: map[string]model.Node{"node1": {Protocol: model.Protocol}, "node2": {Protocol: c.protocol}}}
		v := &Situation{Node: "node1", State: s}
		if p := v.upgradeProblem(s.Older()); p.Severity != c.severity || !strings.HasPrefix(p.Remedy, c.remedy) {
			t.Errorf("protocol %d: %+v", c.protocol, p)
		}
	}
}
