package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

// A network HSM may keep its handles when it is restored. A poll then finds an old name before it finds the old mark.
func TestOldCopyOfAPolledTokenFollows(t *testing.T) {
	t.Parallel()
	const slot = "ca"
	var networks []*hsmtest.Network
	var programs []*hsmtest.Foreign
	var serials []string
	members := newCluster(t, 2, func(c *Config) {
		network, program, serial := addNetworkHSM(t, c, slot)
		networks = append(networks, network)
		programs = append(programs, program)
		serials = append(serials, serial)
	})

	for i, m := range members {
		takeNetworkToken(t, m, slot, serials[i])
	}

	first := members[0]
	await.Until(t, 3*time.Minute, "both tokens are tested, and have a transport key", func() bool {
		return !slices.ContainsFunc(members, func(m *Member) bool {
			seat := first.State().Slots[slot].Seats[m.Name()]
			return seat.Sends == coverage.Untested || seat.Receiver == ""
		})
	})

	travellers(t, first, slot, model.SyncPolicy{Mode: model.Automatic})
	key := newKey(t, first, slot, ecKey("old"))
	fp := keyforms.Fingerprint(key)
	travelled(t, members, slot, 1)

	mark := ""
	awaitNewNameAndMark := func() {
		t.Helper()
		before := mark
		nodetest.Eventually(t, "all nodes have the new name, and node1 has another mark", func() bool {
			m, _ := store.Get[struct{ Text, Next string }](first.node.store, store.Marks, slot) // there may be none yet
			mark = m.Text
			lacksName := func(n *Member) bool { return first.State().Keys[slot][n.Name()].List().Get(fp).Label != "new" }
			return m.Next == "" && mark != "" && mark != before && !slices.ContainsFunc(members, lacksName)
		})
	}

	if err := first.Keys.Rename(t.Context(), console, slot, fp, inventory.NewNames{Label: "new"}); err != nil {
		t.Fatal(err)
	}
	awaitNewNameAndMark()
	nodetest.Settle(t, members...)

	networks[0].Delay(2 * time.Second) // so that the node cannot act between the two changes
	programs[0].Relabel([]byte(strings.Fields(mark)[0]), "an earlier mark")
	programs[0].Relabel(key.ID, "old")
	networks[0].Delay(0)

	token := need(first.Slots.Token(slot))(t)
	need(token.Reread(t.Context(), []hsm.Ref{key.Ref}))(t)
	if err := first.Keys.Report(t.Context(), slot); err != nil {
		t.Fatal(err)
	}
	awaitNewNameAndMark()
}
