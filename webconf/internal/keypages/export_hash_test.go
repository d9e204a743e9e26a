package keypages

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/webconf/internal/base"
)

func TestOnlySHA256IsProposed(t *testing.T) {
	both := hashInput("node1", []string{"sha256", "sha1"})
	if want := []base.Choice{{Value: "sha256", Words: "SHA-256", Chosen: true}, {Value: "sha1", Words: "SHA-1"}}; !slices.Equal(both.Choices, want) {
		t.Errorf("got %+v, want %+v", both.Choices, want)
	}

	weak := hashInput("node1", []string{"sha1"})
	if want := []base.Choice{{Words: "Choose a hash"}, {Value: "sha1", Words: "SHA-1"}}; !slices.Equal(weak.Choices, want) {
		t.Errorf("got %+v, want %+v", weak.Choices, want)
	}
	if !strings.Contains(weak.Hint, "node1 has no RSA-OAEP with SHA-256. Choose SHA-1") {
		t.Errorf("the hint is %q", weak.Hint)
	}
}
