package slots

import (
	"errors"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestLabelMustBeReachable(t *testing.T) {
	for label, refused := range map[string]bool{".": true, "..": true, "...": false, "a/../b": false, ".ca": false} {
		if err := checkReachable(&state.State{}, label); errors.Is(err, model.Invalid) != refused {
			t.Errorf("%q: %v", label, err)
		}
	}

	if err := checkReachable(&state.State{Slots: map[string]model.Slot{"..": {}}}, ".."); err != nil {
		t.Errorf("a slot that exists gets no further token: %v", err)
	}
}
