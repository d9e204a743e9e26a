// A change counts as done only when enough HSMs have it. This file computes how many that is, refuses a change that could not reach
// them, and waits for them.

package objects

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// copyTimeout allows for one package that fails and is sent again.
const copyTimeout = 15 * time.Second

// requiredCopies returns the number of tokens that a change must reach.
func (v *clientView) requiredCopies() int {
	if ready := v.slot.Sync.Ready; ready > 0 {
		return min(ready, v.countTokens(coverage.TakesPart(v.slot)))
	}
	return 2
}

// countTokens returns the number of distinct tokens that the nodes have.
func (v *clientView) countTokens(nodes []string) int { return coverage.CountTokens(v.slot, nodes) }

// participants returns the participating nodes for which f is true.
func (v *clientView) participants(f func(node string) bool) []string {
	return slices.DeleteFunc(coverage.TakesPart(v.slot), func(node string) bool { return !f(node) })
}

// nodeHasKey reports whether a node has reported a key.
func (v *clientView) nodeHasKey(node, fingerprint string) bool {
	has := v.inventories()[node].List().Has(fingerprint)
	return has
}

// unavailableReason returns the reason why a node can change nothing now, or "" if it can.
func (c *change) unavailableReason(node string) string {
	switch {
	case node == c.node:
	case !c.o.deps.Answers(node):
		return node + " is offline"
	case c.slot.Seats[node].State != model.Active:
		return "the slot is closed on " + node
	}
	return ""
}

// copiesForNewKey returns the number of tokens that a new key must reach, or refuses to create it. It simulates the
// synchronization of such a key.
func (c *change) copiesForNewKey(key model.Held) (int, error) {
	key.Fingerprint = "new"
	if !key.Extractable { // because of the HSM, whatever the program has asked for
		return 1, c.checkSingleCopy(key, []string{fmt.Sprintf("the HSM of %s cannot wrap %s keys", c.node, key.Type)})
	}

	// Build a state in which the new key, on this node, is the only one.
	trial := *c.state
	held := map[string]model.Inventory{}
	for node, inv := range c.inventories() {
		held[node] = model.Inventory{Reported: inv.Reported}
	}
	held[c.node] = model.Inventory{Reported: held[c.node].Reported}.WithKeys(map[string]model.Held{key.Fingerprint: key})
	trial.Keys = map[string]map[string]model.Inventory{c.client.Slot: held}

	now := []string{c.node}  // the nodes that would get the key at once
	ever := []string{c.node} // those, and the ones that would get it later
	var waits []string       // why those would get it only later
	var lasting []string     // why the others would never get it
	for _, w := range coverage.Ways(&trial, c.client.Slot, c.slot.Sync, c.o.h.Now()) {
		automatic := c.slot.Sync.Mode == model.Automatic && c.slot.Sync.Moves(key) && c.slot.Seats[w.Node].Receiver != ""
		switch why := cmp.Or(c.unavailableReason(w.Node), w.Reason); {
		case w.State == coverage.WayDue && why == "":
			now = append(now, w.Node)
			ever = append(ever, w.Node)
		case w.State == coverage.WayDue || (w.State == coverage.WayWaits && automatic):
			ever = append(ever, w.Node)
			waits = append(waits, why)
		default:
			lasting = append(lasting, w.Reason)
		}
	}

	need := c.requiredCopies()
	// A key that would never reach enough tokens needs the right for single copies. Two tokens are the minimum, even if the slot waits for
	// fewer.
	if c.countTokens(ever) < max(need, 2) {
		if err := c.checkSingleCopy(key, lasting); err != nil {
			return 0, err
		}
		need = min(need, c.countTokens(ever))
	}

	if c.countTokens(now) < need {
		return 0, p11client.Errorf(p11client.Unavailable, "no key was created, because it must be on %d HSMs: %s", need, strings.Join(waits, "; "))
	}
	return need, nil
}

// checkSingleCopy refuses a change that would reach fewer tokens than the slot requires, unless the client has the right for that. reasons
// say why the other nodes would not get the change.
func (c *change) checkSingleCopy(key model.Held, reasons []string) error {
	// Unsupported lets the agent try another node, whose HSM may be able to send the key. A cause that holds for the whole slot is final.
	code := p11client.Unsupported
	why := strings.Join(slices.Compact(reasons), "; ")
	switch sync := c.slot.Sync; {
	case c.client.May(model.RightSingleCopies):
		return nil
	case c.countTokens(coverage.TakesPart(c.slot)) < 2:
		code = p11client.RightDenied
		why = "the slot has only one HSM"
	case sync.Mode != model.Automatic || !sync.Moves(key):
		code = p11client.RightDenied
		why = "the slot does not copy such keys automatically"
	}

	return p11client.Errorf(code, "nothing was done, because it would not reach %d HSMs of slot %q: %s. "+
		"A crypto officer can change that, or give the client %s the right %q",
		max(c.requiredCopies(), 2), c.client.Slot, why, c.client.Name, p11client.RightSingleCopies)
}

// copiesForRename returns the number of tokens that a key's new names must reach, or refuses to rename it.
func (c *change) copiesForRename(k *key) (int, error) {
	h, _ := c.reportedKey(k.fingerprint)
	holders := c.participants(func(node string) bool { return c.nodeHasKey(node, k.fingerprint) })
	// following are the holders that get the new names without a person's help.
	following := c.participants(func(node string) bool {
		return node == c.node || (c.nodeHasKey(node, k.fingerprint) && c.acceptsChanges(node, c.node) && c.slot.Sync.ByItself() && c.slot.Sync.Moves(h))
	})

	need := min(c.requiredCopies(), c.countTokens(holders))
	// As for a new key, two tokens are the minimum, but only tokens that have the key count.
	if c.countTokens(following) < max(need, min(2, c.countTokens(holders))) {
		if err := c.checkSingleCopy(h, []string{"the other nodes with the key take no changes from " + c.node}); err != nil {
			return 0, err
		}
		need = min(need, c.countTokens(following))
	}

	var waits []string
	following = slices.DeleteFunc(following, func(node string) bool {
		why := c.unavailableReason(node)
		if why != "" {
			waits = append(waits, why)
		}
		return why != ""
	})
	if c.countTokens(following) < need {
		return 0, p11client.Errorf(p11client.Unavailable, "the key was not renamed, because the change must be on %d HSMs: %s", need, strings.Join(waits, "; "))
	}
	return need, nil
}

// await waits until done is true for this node and for need tokens in total, and returns the last view of the state.
func (c *change) await(ctx context.Context, need int, limit time.Duration, done func(v *clientView, node string) bool) (last *clientView, ok bool) {
	acts.AwaitState(ctx, c.o.h.Cluster, limit, func(s *state.State) bool {
		last = c.o.newClientView(s, c.client, c.objectIndex)
		nodes := last.participants(func(node string) bool { return done(last, node) })
		ok = slices.Contains(nodes, c.node) && last.countTokens(nodes) >= need
		return ok
	})
	return last, ok
}

// awaitKey waits until need tokens have the key with its current names.
func (c *change) awaitKey(ctx context.Context, fingerprint string, need int) error {
	last, ok := c.await(ctx, need, c.o.CopyLimit, func(v *clientView, node string) bool { return v.isUpToDate(node, fingerprint) })
	if ok {
		return nil
	}
	causes := map[string]string{}
	now := c.o.h.Now()
	for _, w := range coverage.Ways(last.state, c.client.Slot, last.slot.Sync, now) {
		if w.Key == fingerprint {
			causes[w.Node] = cmp.Or(c.unavailableReason(w.Node), w.Words(now))
		}
	}
	cause := strings.Join(slices.Sorted(maps.Values(causes)), "; ")
	return fmt.Errorf("it did not reach %d HSMs within %s (%s)", need, c.o.CopyLimit, cmp.Or(cause, "the cluster does not list it"))
}
