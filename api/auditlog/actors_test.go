package auditlog

import (
	"net/url"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// Each entry is in one group, whatever its actor is called.
func TestFilterByGroup(t *testing.T) {
	for _, c := range []struct {
		actor model.Actor
		act   string
		want  ActorGroup
	}{
		{model.Actor{Kind: model.ByAccount, Name: "node1"}, "key.create", People},
		{model.Actor{Kind: model.ByConsole, Name: "root"}, "key.create", People},
		{model.Actor{Kind: model.ByAccount, Name: "anna", Token: "ci.abcdefgh"}, "key.create", Programs},
		{model.Actor{Kind: model.ByClient, Name: "anna"}, model.ActUse, Programs},
		{model.Actor{Kind: model.ByNode, Name: "root"}, "sync.import", Nodes},
		{model.Actor{Kind: model.ByConsole, Name: "returning node"}, "seat.carry", Nodes},
	} {
		for _, group := range ActorGroups {
			f, err := ParseFilter(url.Values{"by": {string(group)}})
			if err != nil || f.Query().Get("by") != string(group) {
				t.Fatalf("%s: %+v, %v", group, f, err)
			}
			if got := f.Matches(model.Entry{Actor: c.actor, Act: c.act}, ""); got != (group == c.want) {
				t.Errorf("%+v is among the %s: %t", c.actor, group, got)
			}
		}
	}

	if _, err := ParseFilter(url.Values{"by": {"anna"}}); err == nil {
		t.Error("a name is accepted as a group")
	}
}
