package review

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage"
)

// This file says what other synchronization settings do to the keys that nodes lack.

// WayOutside is the state of a missing key whose receiver does not participate.
const WayOutside coverage.WayState = "does not take part"

// maxSyncLines limits the lines about missing keys.
const maxSyncLines = 20

// A MissingCopy is a key that a node lacks, with the way in which it gets there under the new settings.
type MissingCopy struct {
	coverage.Way
	Name coverage.KeyName
	Was  coverage.WayState // under the current settings
}

// CompareSync returns the keys of a slot that nodes lack after a change of its settings, starting with those whose state changes. It
// also counts those that they lack before it, by state. Its cost is linear in keys times nodes.
func CompareSync(before, after *state.State, label string, now time.Time) (copies []MissingCopy, current map[coverage.WayState]int) {
	current = map[coverage.WayState]int{}
	was := map[model.Pair]coverage.WayState{}
	for _, w := range allWays(before, label, now) {
		was[model.Pair{Key: w.Key, Node: w.Node}] = w.State
		current[w.State]++
	}

	names := coverage.KeyNames(after.Keys[label])
	for _, w := range allWays(after, label, now) {
		copies = append(copies, MissingCopy{Way: w, Name: names[w.Key], Was: was[model.Pair{Key: w.Key, Node: w.Node}]})
	}

	slices.SortFunc(copies, func(a, b MissingCopy) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.Name.Label, b.Name.Label), cmp.Compare(a.Key, b.Key), cmp.Compare(a.Node, b.Node))
	})
	return copies, current
}

// rank sorts changes first, starting with the keys that are copied immediately.
func (m MissingCopy) rank() int {
	switch {
	case m.Was == m.State:
		return 3
	case m.State == coverage.WayDue:
		return 0
	case m.State == coverage.WayReleases:
		return 1
	}
	return 2
}

// allWays is coverage.Ways, plus the keys that nodes lack which the settings leave out.
func allWays(s *state.State, label string, now time.Time) []coverage.Way {
	p := s.Slots[label].Sync
	list := coverage.Ways(s, label, p, now)
	if len(p.Nodes) == 0 {
		return list
	}

	everywhere := p
	everywhere.Nodes = nil
	for _, w := range coverage.Ways(s, label, everywhere, now) {
		if !p.Takes(w.Node) {
			list = append(list, coverage.Way{Key: w.Key, Node: w.Node, State: WayOutside, Certs: w.Certs,
				Reason: w.Node + " is left out by the synchronization settings of the slot"})
		}
	}
	return list
}

// compareSync lists the effects of a change of a slot's synchronization settings.
func (c *comparison) compareSync(label string) {
	if _, sets := c.Command.(*commands.SetSync); !sets || label != c.Slot {
		return
	}

	if c.After.Slots[label].Sync.Certificates && !c.Before.Slots[label].Sync.Certificates {
		c.add(Keys, "Certificates without a key in slot "+label, "Existing and future ones are copied to all participating nodes, where programs may trust them.")
	}

	type line struct {
		kind    Kind
		node    string
		outcome string
		certs   bool
	}

	var lines []line
	keys := map[line]map[string]string{}
	copies, _ := CompareSync(c.Before.Whole(), c.After, label, c.now)
	for _, m := range copies {
		l := line{kind: m.kind(), node: m.Node, outcome: m.outcome(), certs: m.Certs}
		if keys[l] == nil {
			lines = append(lines, l)
			keys[l] = map[string]string{}
		}
		keys[l][m.Key] = cmp.Or(m.Name.Label, m.Name.ID, m.Key)
	}

	for _, l := range lines[:min(len(lines), maxSyncLines)] {
		what := someKeys(keys[l])
		if l.certs {
			what = "The certificates of " + what
		}
		c.add(l.kind, "Missing on "+l.node, "%s %s.", what, l.outcome)
	}

	if more := len(lines) - maxSyncLines; more > 0 {
		c.add(Next, "Other missing keys", "%s of them are not listed.", text.Plural(more, "further group"))
	}
}

// kind is Keys if the node would have got the key under the current settings, and no longer does.
func (m MissingCopy) kind() Kind {
	if underWay(m.Was) && !underWay(m.State) {
		return Keys
	}
	return Next
}

// outcome completes a sentence whose subject is the key.
func (m MissingCopy) outcome() string {
	reason := strings.TrimSuffix(cmp.Or(m.Reason, string(m.State)), ".")
	switch m.State {
	case coverage.WayDue, coverage.WayGoing:
		return "will be copied there now"
	case coverage.WayReleases:
		return "will wait for release"
	case coverage.WayByHand:
		return "will need a package file"
	case coverage.WayByDevice:
		return "will be left to the HSMs to copy"
	case coverage.WayWaits:
		return "cannot be copied there yet: " + reason
	}
	return "will not be copied there: " + reason
}
