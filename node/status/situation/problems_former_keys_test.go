package situation

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestKeysOfRemovedTokensAreNoted(t *testing.T) {
	former := fsm.Former{Keys: map[string]fsm.FormerKey{
		"a": {Label: "issuing"}, "b": {Label: "deleted", Deleted: true}, "c": {Label: "vanished"}, "d": {Label: "back"}}}
	s := &fsm.State{Slots: map[string]fsm.Slot{"ca": {Label: "ca", Former: former}, "web": {Label: "web"}},
		Vanished: map[string]fsm.Vanished{"c ca": {Slot: "ca", Key: fsm.Held{Fingerprint: "c"}}},
		Keys:     map[string]map[string]fsm.Inventory{"ca": {"node1": fsm.Inventory{}.WithKeys(map[string]fsm.Held{"d": {Fingerprint: "d"}})}}}

	list := (&Situation{State: s}).formerKeyProblems()
	if len(list) != 1 || list[0].Severity != Info || list[0].Text != "Slot ca lacks 1 key that only its removed tokens had: issuing." {
		t.Errorf("%+v", list)
	}
}
