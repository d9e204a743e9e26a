package keysync

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
)

// TestTallyWords: many keys are summed up in a line that the cluster takes.
func TestTallyWords(t *testing.T) {
	all := tally{}
	for range 5000 {
		all.add([]string{"certificates"})
		for _, a := range coverage.Attributes(model.Held{}) {
			all.add([]string{a.Name})
		}
	}
	text := strings.Join(all.describe("did not preserve", 5000), "")
	if len(text) > model.MaxUnkept {
		t.Errorf("%d bytes: %s", len(text), text)
	}
}
