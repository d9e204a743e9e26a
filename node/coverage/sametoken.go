package coverage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/internal/text"
)

// Nodes may see the same token: a partition of a network HSM, or the one token of a cloud cluster. Then they share one copy of
// each key, and a change by one affects all.

// Tokens maps each node of a slot to the sorted nodes that see its token, itself included. It omits nodes with their own
// token, so it is empty in most clusters.
type Tokens map[string][]string

// SameTokens groups the nodes by their statements in the replicated state.
func SameTokens(slot model.Slot) Tokens { return slot.SameTokens() }

// KnownTokens caches SameTokens from state to state. The seats of a State are immutable, so the same map gives the same result.
type KnownTokens struct {
	seats map[string]model.Seat
	mode  string
	same  Tokens
}

// Of returns SameTokens(slot), which it computes again only if the seats or the mode of synchronization have changed.
func (k *KnownTokens) Of(slot model.Slot) Tokens {
	if !cow.Same(k.seats, slot.Seats) || k.mode != slot.Sync.Mode {
		k.same = SameTokens(slot)
		k.seats = slot.Seats
		k.mode = slot.Sync.Mode
	}
	return k.same
}

// Others returns the other nodes that see a node's token.
func (t Tokens) Others(node string) []string {
	return slices.DeleteFunc(slices.Clone(t[node]), func(other string) bool { return other == node })
}

// Same reports whether two nodes see the same token.
func (t Tokens) Same(a, b string) bool { return a == b || slices.Contains(t[a], b) }

// Without returns nodes without those that see the token of node.
func (t Tokens) Without(node string, nodes []string) []string {
	if len(t[node]) == 0 {
		return nodes
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(other string) bool { return t.Same(node, other) })
}

// One reports whether the sorted nodes all see one token.
func (t Tokens) One(nodes []string) bool {
	return len(nodes) == 1 || (len(nodes) > 1 && holdAll(t[nodes[0]], nodes))
}

// Count returns the number of distinct tokens that nodes see.
func (t Tokens) Count(nodes []string) int {
	return countDistinct(t, nil, nodes)
}

// Groups returns the sorted groups of nodes that share a token.
func (t Tokens) Groups() [][]string {
	var list [][]string
	for _, node := range slices.Sorted(maps.Keys(t)) {
		if t[node][0] == node {
			list = append(list, t[node])
		}
	}
	return list
}

// Holder returns another node that sees a node's token and has reported a key on it, or "".
func (t Tokens) Holder(held map[string]model.Inventory, node, fp string) string {
	for _, other := range t[node] {
		if held[other].List().Has(fp) && other != node {
			return other
		}
	}
	return ""
}

// OnlyOn says that a key is on the token of a node, and on no other.
func (t Tokens) OnlyOn(node string) string {
	if len(t[node]) > 1 {
		return ListOf(t[node]) + " see the same token, which alone holds the key"
	}
	return node + " alone holds the key"
}

// A removal describes a key that was removed from a token. node is the one on which users decide about it.
type removal struct {
	model.Gone
	node     string
	seen     []string // nodes that see the token; none where it is the node's own
	released bool     // it may be copied back through that node
}

// removed reports whether a key was removed from a node's token. All nodes that see the token report it; the first report
// counts, so that users decide only once. On the node for which it was released, it no longer counts as removed.
func (t Tokens) removed(held map[string]model.Inventory, node, fp string) (first removal, is bool) {
	if gone, here := held[node].Gone[fp]; here {
		first = removal{Gone: gone, node: node, seen: t[node]}
		is = true
	}

	for _, other := range t[node] {
		gone, there := held[other].Gone[fp]
		if there && (!is || gone.At.Before(first.At) || (gone.At.Equal(first.At) && other < first.node)) {
			first = removal{Gone: gone, node: other, seen: t[node]}
			is = true
		}
	}

	for _, other := range t[node] {
		if at, may := held[other].Released[fp]; is && may && !at.Before(first.At) {
			return removal{Gone: first.Gone, node: other, seen: t[node], released: true}, other != node
		}
	}
	return first, is
}

// from says where the key was removed, and when.
func (r removal) from() string {
	where := "on " + r.node
	if len(r.seen) > 0 {
		where = "from the token that " + ListOf(r.seen) + " see,"
	}
	return where + " at " + r.At.UTC().Format("2006-01-02 15:04:05 UTC")
}

// elsewhere describes the removal for the other nodes that see the token.
func (r removal) elsewhere() string {
	if r.released {
		return fmt.Sprintf("it is copied back to the token that %s see, through %s", ListOf(r.seen), r.node)
	}
	return fmt.Sprintf("it was removed %s; restore it on %s, and it is back on all of them", r.from(), r.node)
}

// Destructions returns the orders to destroy keys everywhere, the newest first. A destruction that one node reports also counts
// for those that see the same token, unless they list the key with their slot open.
func Destructions(s *state.State) []model.Destruction {
	list := slices.SortedFunc(maps.Values(s.Destroyed), func(a, b model.Destruction) int {
		return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Key.Fingerprint, b.Key.Fingerprint))
	})

	for i, d := range list {
		slot := s.Slots[d.Slot]
		held := s.Keys[d.Slot]
		// If all nodes or none have reported the destruction, there is no report to pass on.
		if d.Open() == 0 || d.Open() == len(d.Nodes) {
			continue
		}

		same := SameTokens(slot)
		list[i].Nodes = maps.Clone(d.Nodes)
		for node, n := range d.Nodes {
			shown := held[node].List().Has(d.Key.Fingerprint)
			if !n.Time.IsZero() || (shown && slot.Seats[node].State == model.Active) {
				continue
			}
			for _, other := range same[node] {
				if done := d.Nodes[other]; !done.Time.IsZero() {
					list[i].Nodes[node] = done
				}
			}
		}
	}

	return list
}

// SameToken lists the other nodes that see the token which a node has in a slot, in order.
func SameToken(slot model.Slot, node string) []string { return SameTokens(slot).Others(node) }

// SameTokenWords explains what it means that some nodes see the same token.
func SameTokenWords(nodes []string) string {
	return fmt.Sprintf("%s see the same token: this is one copy, as far as Keyferry can tell", ListOf(nodes))
}

// SeeWord begins a sentence about one node, or about several.
func SeeWord(nodes []string, one, several string) string {
	if len(nodes) == 1 {
		return nodes[0] + " " + one
	}
	return ListOf(nodes) + " " + several
}

// ListOf names nodes in a sentence.
func ListOf(nodes []string) string { return text.And(nodes) }
