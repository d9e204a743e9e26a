package state

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestDomainIsNotOfferedToALaterNode(t *testing.T) {
	now := time.Now()
	slot := model.Slot{Label: "ca", Domain: model.Domain{ID: "d1", Node: "node1", Created: now}}
	for joined, offered := range map[time.Duration]bool{-time.Minute: true, time.Minute: false} {
		s := &State{Slots: map[string]model.Slot{"ca": slot}, Nodes: map[string]model.Node{"node1": {}, "node2": {Joined: now.Add(joined)}}}
		if got := s.DomainOfferWords("ca", now.Add(2*time.Minute)); (got != "") != offered {
			t.Errorf("a node that has joined %v after the domain was created: %q", joined, got)
		}
	}
}
