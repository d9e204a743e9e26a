package slots

import (
	"errors"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

// Of two nodes that create a slot at the same time, one sets its purposes second. That fails only if they differ.
func TestPurposesThatAnotherNodeHasJustSet(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.create(model.Generated, "web")

	for range 2 {
		if err := m.setFirstUses(t.Context(), nodetest.Console, "web", []string{model.UseOther, model.UseNewOther}); err != nil {
			t.Fatalf("the same purposes: %v", err)
		}
	}

	err := m.setFirstUses(t.Context(), nodetest.Console, "web", []string{model.UseCA})
	if !errors.Is(err, model.Changed) {
		t.Errorf("other purposes: %v", err)
	}
}
