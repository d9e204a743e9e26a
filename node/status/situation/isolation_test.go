package situation

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// Another node reports its problems as text, which can name keys without their slot.
func TestFindingsOfHiddenSlot(t *testing.T) {
	state := &fsm.State{Nodes: map[string]fsm.Node{"a": {}, "b": {}}, Slots: map[string]fsm.Slot{"team": {Label: "team", Isolated: true}}}
	there := &Situation{Now: time.Now(), Node: "b", State: state, AdminOpen: true, localOnly: true, Status: cluster.Status{Quorum: true},
		Tasks: []issuing.Task{{Slot: "team", Label: "secret", Fingerprint: "01"}}}
	found := there.findings()
	for actor, want := range map[fsm.Actor]int{{Kind: fsm.ByAccount, Name: "otto"}: 0, {Kind: fsm.ByConsole, Name: "root"}: 1} {
		here := &Situation{Node: "a", State: new(fsm.Views).For(state, actor),
			Seen: map[string]acts.Seen{"b": {Answers: true, Health: acts.Health{Findings: found}}}}
		here.conceal()
		if list := here.withPeers(nil); len(list) != want {
			t.Errorf("%s sees %+v", actor, list)
		}
	}
}
