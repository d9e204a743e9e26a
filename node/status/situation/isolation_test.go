package situation

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// Another node reports its problems as text, which can name keys without their slot.
func TestFindingsOfHiddenSlot(t *testing.T) {
	state := &state.State{Nodes: map[string]model.Node{"a": {}, "b": {}}, Slots: map[string]model.Slot{"team": {Label: "team", Isolated: true}}}
	there := &Situation{Now: time.Now(), Node: "b", State: state, AdminOpen: true, localOnly: true, Status: cluster.Status{Quorum: true},
		Tasks: []issuing.Task{{Slot: "team", Label: "secret", Fingerprint: "01"}}}
	found := there.findings()
	for actor, want := range map[model.Actor]int{{Kind: model.ByAccount, Name: "otto"}: 0, {Kind: model.ByConsole, Name: "root"}: 1} {
		here := &Situation{Node: "a", State: new(views.Cache).For(state, actor),
			Seen: map[string]acts.Seen{"b": {Answers: true, Health: acts.Health{Findings: found}}}}
		here.conceal()
		if list := here.withPeers(nil); len(list) != want {
			t.Errorf("%s sees %+v", actor, list)
		}
	}
}
