package coverage

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
)

// UnverifiedReasonOf returns why a node has reported a key as unverified. Older programs report none: they trusted the ID.
func UnverifiedReasonOf(h model.Held) (d hsm.UnverifiedReason, reported bool) {
	code, reported := h.UnverifiedReason()
	return hsm.UnverifiedReason{Code: hsm.UnverifiedCode(code)}, reported
}

// Certain reports whether a node has reported a key as identified beyond doubt. Irreversible automatic actions require it.
func Certain(h model.Held) bool {
	_, reported := h.UnverifiedReason()
	return reported && h.Identified()
}

// WhyUnidentified explains why a key is not identified, and what to do.
func WhyUnidentified(h model.Held) hsm.UnverifiedReason {
	if d, reported := UnverifiedReasonOf(h); reported {
		return d
	}
	return hsm.UnverifiedReason{Code: hsm.UnverifiedNames}
}

// Shares reports whether another node is known to have the key that a node holds as mine. The fingerprint is enough only if the
// key is identified on both nodes, or if they see the same token. To count copies, use state.Copies.
func (t Tokens) Shares(held map[string]model.Inventory, node string, mine model.Held, other string) bool {
	theirs, has := held[other].List().Lookup(mine.Fingerprint)
	return has && other != node && (t.Same(node, other) || (mine.Identified() && theirs.Identified()))
}

// Sharers lists, in order, the other nodes that are known to have the key that a node holds as mine.
func (t Tokens) Sharers(held map[string]model.Inventory, node string, mine model.Held) []string {
	nodes := []string{}
	for other := range held {
		if t.Shares(held, node, mine, other) {
			nodes = append(nodes, other)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// countCopies sets Unverified and Alone.
func (c *comparison) countCopies(k *KeyCoverage) {
	if !c.same.One(k.Holders) {
		for _, node := range k.Holders {
			if !c.held[node].List().Get(k.Key.Fingerprint).Identified() {
				k.Unverified = append(k.Unverified, node)
			}
		}
	}
	k.unusable = c.unusable
	k.Alone = c.alone(k.Counted())
}

// alone reports whether the holders are not known to have two tokens between them. It is false in a cluster of one node.
func (c *comparison) alone(holders []string) bool {
	return countDistinct(c.same, c.alike, holders) < 2 && len(c.state.Nodes) > 1
}

// Counted returns the holders that are known to have one and the same key, without those whose tokens cannot be used.
func (k KeyCoverage) Counted() []string { return working(except(k.Holders, k.Unverified), k.unusable) }

// working returns the holders whose tokens can be used. If none can, the key depends on all of them.
func working(holders, unusable []string) []string {
	if rest := except(holders, unusable); len(rest) > 0 {
		return rest
	}
	return holders
}

func except(nodes, others []string) []string {
	if len(others) == 0 {
		return nodes
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return slices.Contains(others, node) })
}

// Offline returns the other nodes of a slot that do not answer. A removal does not rely on their copies.
func Offline(slot model.Slot, self string, seen func(string) acts.Seen) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(slot.Seats)), func(node string) bool { return node == self || seen(node).Answers })
}

// LastCopies lists the tokens with which the key would be lost, each as the nodes that see it. There are several if only names
// match: each token may then have a different key.
func (k KeyCoverage) LastCopies() (tokens [][]string) {
	if !k.Single() {
		return nil
	}
	if verified := k.Counted(); len(verified) > 0 {
		return [][]string{verified}
	}

	for _, node := range k.Holders {
		i := slices.IndexFunc(tokens, func(token []string) bool {
			return slices.ContainsFunc(k.Same, func(same []string) bool { return slices.Contains(same, node) && slices.Contains(same, token[0]) })
		})
		if i < 0 {
			i = len(tokens)
			tokens = append(tokens, nil)
		}
		tokens[i] = append(tokens[i], node)
	}

	return tokens
}

// UnverifiedWords explains that a match by name does not count as a copy. It is empty if all holders are known to have the same key.
func (k KeyCoverage) UnverifiedWords() string {
	switch len(k.Unverified) {
	case 0:
		return ""
	case len(k.Holders):
		return fmt.Sprintf("%s have keys that match by name only and may be different keys, so each counts as a last copy", ListOf(k.Unverified))
	}
	return fmt.Sprintf("the key on %s matches by name only, so it does not count as a copy", ListOf(k.Unverified))
}

// unverified returns why a key that a node reports does not count as present there.
func (c *comparison) unverified(k *KeyCoverage, node string) string {
	d := WhyUnidentified(c.held[node].List().Get(k.Key.Fingerprint))
	if d.Code == hsm.UnverifiedNames {
		return fmt.Sprintf("%s has a key with this label and ID, but nothing else identifies it: "+
			"it may be a different key on each node, so each counts as a last copy", node)
	}
	return fmt.Sprintf("%s has a key that may be this one: %s", node, d)
}
