package review

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/internal/text"
)

// keysOn yields the fingerprint and name of each key that a node has, and is not about to remove.
func keysOn(s *state.State, label, node string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		inv := s.Keys[label][node]
		for fp, h := range inv.List().All() {
			if _, ordered := s.Destruction(label, fp); !ordered && inv.Removing[fp] == "" && !yield(fp, cmp.Or(h.Label, h.ID, fp)) {
				return
			}
		}
	}
}

func someKeys(names map[string]string) string {
	return text.Plural(len(names), "key") + " (" + text.Some(slices.Sorted(maps.Values(names)), maxNames) + ")"
}

// sameKeys reports whether the action certainly leaves the keys of a slot as they are. It reads no key, so it is quick for any slot.
func (c *comparison) sameKeys(label string) bool {
	before := c.Before.Whole()
	return cow.Same(before.Keys[label], c.After.Keys[label]) && (cow.Same(before.Destroyed, c.After.Destroyed) || label != c.Slot)
}

// listLosses lists the keys that the action leaves without a usable copy on a token, and those that lose their copy in escrow.
func (c *comparison) listLosses() {
	if c.Loss != nil {
		c.review.Loss = c.Loss.Loss
		c.review.Warning = strings.TrimSpace(c.review.Warning + " " + strings.ToUpper(c.Loss.Message[:1]) + c.Loss.Message[1:] + ".")
		c.shown = append(c.shown, "loss") // its ID binds the answer to its keys
	}

	var saved, gone []string
	carried := map[string][]string{} // by the person who has recorded the backup
	for _, k := range c.Lost {
		name := k.Slot + "/" + k.Name
		switch {
		case k.Restorable:
			saved = append(saved, name)
		case k.OnWordOf != "":
			carried[k.OnWordOf] = append(carried[k.OnWordOf], name)
		default:
			gone = append(gone, name)
		}
	}

	c.listLost("No usable copy and no backup", gone)
	c.listLost("Only in a backup or in escrow", saved)
	for _, who := range sorted(carried) {
		c.listLost("Only in a carried backup, on the word of "+who, carried[who])
	}

	for _, fp := range sorted(c.Before.Escrow.Keys) {
		if _, stays := c.After.Escrow.Keys[fp]; !stays {
			c.add(Keys, "Key "+c.Before.Escrow.Keys[fp].Label, "Loses its copy in escrow.")
		}
	}
}

func (c *comparison) listLost(subject string, names []string) {
	slices.Sort(names)
	switch {
	case len(names) == 0:
	case c.Loss != nil:
		c.add(Keys, subject, "%s.", fleeting(text.Some(names, maxNames)))
	default:
		c.add(Keys, subject, "%s.", text.Some(names, maxNames))
	}
}

func (c *comparison) compareCopies(label string) {
	if c.sameKeys(label) {
		return
	}

	var nodes []string
	lost := map[string]string{}
	for _, node := range sorted(c.Before.Keys[label]) {
		gone := maps.Collect(keysOn(c.Before, label, node))
		for fp := range keysOn(c.After, label, node) {
			delete(gone, fp)
		}
		maps.Copy(lost, gone)
		if len(gone) > 0 {
			nodes = append(nodes, node)
		}
	}

	if len(lost) > 0 {
		c.add(Keys, "Slot "+label, "Loses the copies of %s on %s.", fleeting(someKeys(lost)), text.Some(nodes, maxNames))
	}
}

// compareUnlisted warns if a token leaves a slot, and may have keys that no other consequence can name.
func (c *comparison) compareUnlisted(label string) {
	for _, node := range sorted(c.Before.Slots[label].Seats) {
		_, stays := c.After.Slots[label].Seats[node]
		if !stays && c.Before.Keys[label][node].Incomplete {
			c.add(Keys, "Slot "+label, "The HSM of %s does not list all objects, so its token may have further keys that exist nowhere else.", node)
		}
	}
}

// listUncopied names the keys whose token closes before a second node has them.
func (c *comparison) listUncopied() {
	slot := c.Before.Slots[c.Slot]
	if c.Act != "slot.deactivate" || len(slot.Seats) < 2 {
		return
	}

	copies := c.Before.Copies(c.Slot)
	single := map[string]string{}
	for _, node := range c.Nodes {
		for fp, name := range keysOn(c.Before, c.Slot, node) {
			if h := c.Before.Keys[c.Slot][node].List().Get(fp); h.Extractable && slot.Seats[node].State == model.Active && len(copies.Others(node, h)) == 0 {
				single[fp] = name
			}
		}
	}

	if len(single) > 0 {
		c.add(Keys, "Slot "+c.Slot, "Only one node has %s, and nothing is copied while the slot is closed.", someKeys(single))
	}
}
