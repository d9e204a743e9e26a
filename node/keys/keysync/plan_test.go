package keysync

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// TestChooseReceivers: a package is only for nodes to which it brings a key.
func TestChooseReceivers(t *testing.T) {
	p := coverage.Plan{Receivers: []coverage.Receiver{{Node: "node2", Lacks: 1}, {Node: "node3", Lacks: 2}}, Keys: []coverage.PlannedKey{
		{Key: coverage.KeyName{Fingerprint: "pq"}, For: []string{"node2"}},
		{Key: coverage.KeyName{Fingerprint: "sealed"}, For: []string{"node3"}, Problem: "it is not extractable"},
	}}
	receivers, keys, err := choose(p, false)
	if err != nil || receiverNames(receivers) != "node2" || !slices.Equal(keys, []string{"pq"}) {
		t.Errorf("%q for %s: %v", keys, receiverNames(receivers), err)
	}
}

// TestSameTypes: no package brings a node a key that its HSM cannot take.
func TestSameTypes(t *testing.T) {
	pq := model.Inventory{}.WithKeys(map[string]model.Held{"pq": {Type: pubkey.MLDSA65}, "ec": {Type: "EC P-256"}})
	s := &state.State{
		Nodes: map[string]model.Node{"node1": {Protocol: model.Protocol}},
		Slots: map[string]model.Slot{"ca": {Seats: map[string]model.Seat{"node2": {Wrapping: model.Wrapping{MLDSA: pubkey.MLDSA65}}}}},
		Keys:  map[string]map[string]model.Inventory{"ca": {"node1": pq, "node4": pq}},
	}

	for _, c := range []struct{ other, keys, says string }{
		{"node3", "ec", ""},
		{"node3", "ec pq", "one package for node2, and one for node3"},
		{"node4", "ec pq", ""}, // it has the key
	} {
		err := checkSameTypes(s, "ca", "node1", []coverage.Receiver{{Node: "node2"}, {Node: c.other}}, strings.Fields(c.keys))
		if (err == nil) != (c.says == "") || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestWrappingKeyNeedsItsOwnPackage(t *testing.T) {
	slot := model.Slot{WrappingKeys: []model.WrappingKey{{ID: "1"}}, Seats: map[string]model.Seat{
		"source": {Wrapping: model.Wrapping{WrappingKey: "1"}}, "able": {Wrapping: model.Wrapping{WrappingKey: "1"}}, "other": {},
		"limited": {Wrapping: model.Wrapping{WrappingKey: "1", Opens: coverage.TellSchemes(nil)}}}}
	if got := fmt.Sprint(byScheme(slot, "source", []string{"able", "limited", "other"}, false)); got != "[[able other] [limited]]" {
		t.Error(got)
	}
}
