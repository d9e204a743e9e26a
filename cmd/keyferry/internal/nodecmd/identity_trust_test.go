package nodecmd

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/identity"
)

// TestPairs: a node and itself are no pair of a list.
func TestPairs(t *testing.T) {
	a, b := identity.View{Name: "a"}, identity.View{Name: "b"}
	want := []TrustEdge{{Trusting: "a", Trusted: "b"}, {Trusting: "b", Trusted: "a"}}
	if got, err := pairs([]identity.View{a, b}, []identity.View{a, b}); err != nil || !slices.Equal(got, want) {
		t.Errorf("all and all: %v, %v", got, err)
	}
	if got, err := pairs([]identity.View{a}, []identity.View{a}); err == nil {
		t.Errorf("towards itself: %v", got)
	}
}
