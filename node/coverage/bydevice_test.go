package coverage

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// clustered is a slot whose tokens have these serial numbers on node1, node2 and node3. Their HSM does not take Keyferry's transport key.
func clustered(mode string, held map[string][]string, serials ...string) *state.State {
	s := heldBy(held)
	slot := s.Slots["ca"]
	slot.Sync.Mode = mode
	for i, serial := range serials {
		name := fmt.Sprintf("node%d", i+1)
		seat := slot.Seats[name]
		seat.Serial = serial
		slot.Seats[name] = seat
	}
	s.Slots["ca"] = slot
	return s
}

// TestCopiedByDevice: one HSM cluster that three nodes see is one token, of whose copies nothing is known. What a device has not brought
// yet is a gap, which no package closes.
func TestCopiedByDevice(t *testing.T) {
	everywhere := map[string][]string{"node1": {"ca 01 f1"}, "node2": {"ca 01 f1"}, "node3": {"ca 01 f1"}}
	onOne := map[string][]string{"node1": {"ca 01 f1"}}
	for _, c := range []struct {
		name    string
		state   *state.State
		tokens  int // that the three nodes see
		single  bool
		hidden  bool
		missing int
		seem    string
	}{
		{"nobody has said so", clustered(model.ByHand, everywhere, "7", "7", "7"), 1, true, false, 0, "node1 node2 node3"},
		{"separate devices", clustered(model.ByHand, everywhere, "7", "8", "9"), 3, false, false, 0, ""},
		{"separate transport keys", seeing(clustered(model.ByHand, everywhere, "7", "7", "7"), "node1", "node2", "node3"), 3, false, false, 0,
			"node1 node2 node3"},
		{"one cluster", clustered(model.ByDevice, everywhere, "7", "7", "7"), 1, false, true, 0, ""},
		{"an HA group", clustered(model.ByDevice, everywhere, "7", "8", "9"), 3, false, false, 0, ""},
		{"an HA group that is behind", clustered(model.ByDevice, onOne, "7", "8", "9"), 3, true, false, 2, ""},
		{"one serial number and other keys", clustered(model.ByHand, onOne, "0", "0", "0"), 1, true, false, 2, ""},
	} {
		slot := c.state.Slots["ca"]
		k := Of(c.state, allAnswer, time.Now())[0]
		missing := 0
		for _, p := range k.Nodes {
			if p == Missing {
				missing++
			}
		}

		if n := CountTokens(slot, []string{"node1", "node2", "node3"}); n != c.tokens || k.Single() != c.single || k.Hidden != c.hidden || missing != c.missing {
			t.Errorf("%s: %d tokens, single %v, hidden %v, %d missing", c.name, n, k.Single(), k.Hidden, missing)
		}
		if seem := strings.Join(SeemReplicated(c.state, slot), " "); seem != c.seem {
			t.Errorf("%s: %q seem to be replicated", c.name, seem)
		}
		if slot.Sync.Mode != model.ByDevice || missing == 0 {
			continue
		}
		if !strings.Contains(k.Reasons["node2"], "check the replication of the HSM") || k.Stays {
			t.Errorf("%s: %s", c.name, k.Reasons["node2"])
		}

		if ways := Ways(c.state, "ca", slot.Sync, time.Now()); len(ways) != missing || slices.ContainsFunc(ways, func(w Way) bool { return w.State != WayByDevice }) {
			t.Errorf("%s: %+v", c.name, ways)
		}
	}
}
