package node

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// legacyCode is shorter than a code that people may choose.
const legacyCode = "1234"

// A legacyCluster has three nodes. Another program has created a token in the HSM of the first one.
type legacyCluster struct {
	*testing.T
	members []*Member
	serial  string
}

func newLegacyCluster(t *testing.T) legacyCluster {
	var soft hsm.Config
	members := newCluster(t, 3, func(c *Config) {
		if c.Name == "node1" {
			soft = hsm.Config{Name: "application", Path: c.Modules[0].Path, Env: c.Modules[0].Env, Lock: t.TempDir() + "/lock"}
		}
	})

	token, err := hsmtest.Start(t, soft).InitToken(t.Context(), "legacy", []byte("87654321"), []byte(legacyCode))
	if err != nil {
		t.Fatal(err)
	}
	return legacyCluster{t, members, token.Serial}
}

// takeover returns the request that takes over the token on its node, and extends the slot on the others.
func (c legacyCluster) takeover(mode, code string) slots.NewSlot {
	return slots.NewSlot{Label: "legacy", Mode: mode, Serial: c.serial, OrNew: true, Code: []byte(code)}
}

func storedToken(code string) slots.NewSlot {
	return slots.NewSlot{Label: "legacy", Mode: slots.Kept, Code: []byte(code)}
}

// creates gives a node the slot, and waits until all nodes know that.
func (c legacyCluster) creates(m *Member, caller callers.Caller, n slots.NewSlot) {
	c.Helper()
	if err := m.Slots.Create(c.Context(), caller, n); err != nil {
		c.Fatalf("creating the slot on %s: %v", m.Name(), err)
	}
	for _, other := range c.members {
		nodetest.Eventually(c.T, other.Name()+" knows the token", func() bool { return other.State().Slots["legacy"].Seats[m.Name()].State == model.Active })
	}
}

func (c legacyCluster) refuses(m *Member, n slots.NewSlot, why string) {
	c.Helper()
	code := string(n.Code)
	if err := m.Slots.Create(c.Context(), console, n); !acts.IsRefusal(err) || !strings.Contains(err.Error(), why) {
		c.Fatalf("the code %q on %s: got %v, want a refusal with %q", code, m.Name(), err, why)
	}
	if _, err := m.Slots.One("legacy"); err == nil {
		c.Fatalf("%s has a token with the code %q", m.Name(), code)
	}
}

// A takeover that is repeated for another node creates a token only with the code of the token that was taken over.
func TestTakeoverExtendsOnlyWithItsCode(t *testing.T) {
	t.Parallel()
	c := newLegacyCluster(t)
	first, second, third := c.members[0], c.members[1], c.members[2]
	const wrong = `is not that of slot "legacy" on node1`
	c.creates(first, console, c.takeover(model.Manual, legacyCode))

	c.refuses(second, c.takeover(model.Manual, "4321"), wrong)
	c.refuses(second, c.takeover(model.Manual, "long enough, but mistyped"), wrong)

	if err := first.Slots.Deactivate(t.Context(), console, "legacy"); err != nil {
		t.Fatal(err)
	}
	c.refuses(second, c.takeover(model.Manual, legacyCode), "activate it there")
	if err := first.Slots.Activate(t.Context(), console, "legacy", []byte(legacyCode)); err != nil {
		t.Fatal(err)
	}
	c.creates(second, console, c.takeover(model.Manual, legacyCode))

	// The token counts none of these attempts, so its node must.
	for _, guess := range []string{"0000", "0001", "0002"} {
		c.refuses(third, c.takeover(model.Manual, guess), wrong)
	}
	c.refuses(third, c.takeover(model.Manual, legacyCode), "too many wrong")
}

// A further token in stored mode needs no serial number, and any node with such a token can confirm its code.
func TestStoredSlotExtendsOnlyWithItsCode(t *testing.T) {
	t.Parallel()
	c := newLegacyCluster(t)
	first, second, third := c.members[0], c.members[1], c.members[2]
	c.creates(first, console, c.takeover(slots.Kept, legacyCode))

	for _, guess := range []string{"long enough, but mistyped", "0000", "0001", "0002"} {
		c.refuses(second, storedToken(guess), `is not that of slot "legacy" on node1`)
	}
	c.creates(second, console, storedToken(legacyCode))

	// After this fifth wrong code, only node2 still compares.
	c.refuses(third, storedToken("0003"), `is not that of slot "legacy" on node1 and node2`)
	c.refuses(third, storedToken("0004"), `is not that of slot "legacy" on node2`)
	c.creates(third, console, c.takeover(slots.Kept, legacyCode))
}

// A removed token that comes back gets the entered code, like a new one.
func TestReturningTokenNeedsTheCodeOfATakeover(t *testing.T) {
	t.Parallel()
	c := newLegacyCluster(t)
	first, second := c.members[0], c.members[1]
	c.creates(first, console, c.takeover(slots.Kept, legacyCode))

	c.creates(second, console, slots.NewSlot{Label: "legacy", Mode: model.Generated, OpenAlone: true})
	if _, err := nodetest.RemoveSlot(t.Context(), second.Slots, console, "legacy"); err != nil {
		t.Fatal(err)
	}
	nodetest.Settle(t, c.members...)

	c.refuses(second, storedToken("long enough, but mistyped"), "cannot come back in stored mode")
	c.refuses(second, c.takeover(model.Manual, "long enough, but mistyped"), `is not that of slot "legacy" on node1`)
}

// A dry run restarts no module. It must still review the same action that follows the restart, or nobody could confirm that.
func TestTakeoverPassesItsReview(t *testing.T) {
	t.Parallel()
	c := newLegacyCluster(t)

	// The running module of the first node does not show the token yet, and that of the second never will.
	for _, m := range c.members[:2] {
		dryRun := review.Gate{Node: m.Name(), Peers: m.Peers, Log: m, DryRun: true}
		err := m.Slots.Create(t.Context(), dryRun.Guard(console), c.takeover(slots.Kept, legacyCode))
		r, stopped := review.Of(err)
		if !stopped || r.Action != "slot.create" {
			t.Fatalf("the dry run on %s: got %+v (%v), want a review of the new token", m.Name(), r, err)
		}

		confirmed := review.Gate{Node: m.Name(), Peers: m.Peers, Log: m, Seen: r.Digest}
		c.creates(m, confirmed.Guard(console), c.takeover(slots.Kept, legacyCode))
	}
}
