package listing

import (
	"slices"
	"testing"
)

func TestCompareNames(t *testing.T) {
	got := slices.SortedFunc(slices.Values([]string{"Web", "root", "api", "Root"}), CompareNames)
	if want := []string{"api", "Root", "root", "Web"}; !slices.Equal(got, want) {
		t.Errorf("the order is %q, want %q", got, want)
	}
}
