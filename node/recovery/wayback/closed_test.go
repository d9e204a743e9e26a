package wayback

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/coverage"
)

func TestKeyInClosedSlot(t *testing.T) {
	k := coverage.KeyCoverage{Holders: []string{"node1"}, Nodes: map[string]coverage.Presence{"node1": coverage.SlotDown}}
	if c := Choose(Facts{Held: &k}); c.Way != None || !strings.HasPrefix(c.Why, "The slot is closed.") {
		t.Errorf("%+v", c)
	}
}
