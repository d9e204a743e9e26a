package situation

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestKeysOfRemovedTokensAreNoted(t *testing.T) {
	removed := model.RemovedParts{Keys: map[string]model.RemovedKey{
		"a": {Label: "issuing"}, "b": {Label: "deleted", Deleted: true}, "c": {Label: "vanished"}, "d": {Label: "back"}}}
	s := &state.State{Slots: map[string]model.Slot{"ca": {Label: "ca", Removed: removed}, "web": {Label: "web"}},
		Vanished: map[string]model.Vanished{"c ca": {Slot: "ca", Key: model.Held{Fingerprint: "c"}}},
		Keys:     map[string]map[string]model.Inventory{"ca": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{"d": {Fingerprint: "d"}})}}}

	list := (&Situation{State: s}).removedKeyProblems()
	if len(list) != 1 || list[0].Severity != Info || list[0].Text != "Slot ca lacks 1 key that only its removed tokens had: issuing." {
		t.Errorf("%+v", list)
	}
}
