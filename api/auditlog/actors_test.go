package auditlog

import (
	"net/url"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

// Each entry is in one group, whatever its actor is called.
func TestFilterByGroup(t *testing.T) {
	for _, c := range []struct {
		actor fsm.Actor
		act   string
		want  ActorGroup
	}{
		{fsm.Actor{Kind: fsm.ByAccount, Name: "node1"}, "key.create", People},
		{fsm.Actor{Kind: fsm.ByConsole, Name: "root"}, "key.create", People},
		{fsm.Actor{Kind: fsm.ByAccount, Name: "anna", Token: "ci.abcdefgh"}, "key.create", Programs},
		{fsm.Actor{Kind: fsm.ByClient, Name: "anna"}, fsm.ActUse, Programs},
		{fsm.Actor{Kind: fsm.ByNode, Name: "root"}, "sync.import", Nodes},
		{fsm.Actor{Kind: fsm.ByConsole, Name: "returning node"}, "seat.carry", Nodes},
	} {
		for _, group := range ActorGroups {
			f, err := ParseFilter(url.Values{"by": {string(group)}})
			if err != nil || f.Query().Get("by") != string(group) {
				t.Fatalf("%s: %+v, %v", group, f, err)
			}
			if got := f.Matches(fsm.Entry{Actor: c.actor, Act: c.act}, ""); got != (group == c.want) {
				t.Errorf("%+v is among the %s: %t", c.actor, group, got)
			}
		}
	}

	if _, err := ParseFilter(url.Values{"by": {"anna"}}); err == nil {
		t.Error("a name is accepted as a group")
	}
}
