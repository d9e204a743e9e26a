package transfer

import (
	"slices"
	"testing"
)

func TestIndependentAttemptsAreAll(t *testing.T) {
	groups := IndependentAttempts()
	for _, group := range groups {
		if !slices.IsSorted(group) {
			t.Errorf("a group is out of order: %v", group)
		}
	}

	together := slices.Concat(groups...)
	slices.Sort(together)
	if !slices.Equal(together, AllAttempts()) {
		t.Errorf("the groups have %v, want %v", together, AllAttempts())
	}
}
