package node

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots/cardworker"
	_ "github.com/keyferry/keyferry/tools/pivcard" // this binary is the card worker
)

// TestOwnTokensAreNoCards reloads a configuration whose library for cards shows the node's own tokens.
func TestOwnTokensAreNoCards(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	newSlot(t, []*Member{m}, "payments", model.Generated)
	if m.Readers.Enabled() {
		t.Error("readers are on without a configuration")
	}

	cfg := m.node.currentConfig()
	cfg.Cards = cardworker.Config{Module: cfg.Modules[0].Path, Env: cfg.Modules[0].Env}
	if cards, err := cardworker.New(cfg.Cards).Cards(t.Context()); err != nil || len(cards) != 2 {
		t.Fatalf("the library shows %+v, not the admin token and that of the slot: %v", cards, err)
	}

	m.node.Reconfigure(cfg)
	if cards, err := m.Readers.Cards(t.Context()); err != nil || len(cards) != 0 {
		t.Errorf("the node shows %+v: %v", cards, err)
	}
}
