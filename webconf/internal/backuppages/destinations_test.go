package backuppages

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/outbound"
)

func TestReplacedDestinationNamesItsReplacement(t *testing.T) {
	s := &state.State{Destinations: map[string]model.Destination{
		"nas":   {Name: "nas", Address: "/mnt/old"},
		"vault": {Name: "vault", Address: "/mnt/vault"},
	}}
	fixed := outbound.Fixed{Name: "nas", Address: "/mnt/nas"}

	list := DestinationViews(s, []outbound.Fixed{fixed}, nil)
	if len(list) != 2 {
		t.Fatalf("the destinations are %+v", list)
	}
	if got := list[0].Replacement; got == nil || *got != fixed {
		t.Errorf("nas is replaced by %v", got)
	}
	if got := list[1].Replacement; got != nil {
		t.Errorf("vault is replaced by %v", got)
	}
}
