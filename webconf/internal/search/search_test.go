package search

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/query"
)

func TestVanishedKeysAreFound(t *testing.T) {
	s := &state.State{Vanished: map[string]model.Vanished{
		"1": {Slot: "ca", Key: model.Held{Fingerprint: "01", Label: "root-2026"}},
		"2": {Slot: "ca", Key: model.Held{Fingerprint: "02", Label: "web"}},
	}}
	if hits := vanishedHits(s, query.Parse("Root")); len(hits) != 1 || hits[0].Path != paths.Key("ca", "01") {
		t.Errorf("the hits are %+v", hits)
	}
}
