package situation

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
)

// SlotCopies counts the keys of a slot that nodes lack, and suggests a package for them.
type SlotCopies struct {
	Slot       string
	Policy     cluster.SyncPolicy
	Keys       int
	Missing    int       // keys that a node lacks
	Accepted   int       // like Missing, but accepted by a user
	Incomplete int       // keys that a node has with other names or certificates
	Unknown    int       // keys with a node that is offline, or whose slot is closed
	Absent     SomeNodes // that do not have the slot
	Offer      Offer
}

// An Offer is a package that can be created now. It is zero if there is none.
type Offer struct {
	From string
	To   []string
	Keys int
}

// Mark returns a mark that is green only if every participating node is known to have every key.
func (s SlotCopies) Mark() words.Mark {
	switch {
	case s.Missing > 0:
		return words.Mark{Tone: words.Warn, Icon: "missing", Word: words.Plural(s.Missing, "key") + " missing"}
	case s.Incomplete > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: words.Plural(s.Incomplete, "key") + " incomplete"}
	case s.Unknown > 0:
		return words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Not known"}
	case s.Accepted > 0:
		return words.Mark{Tone: words.Mute, Icon: "check", Word: "Gaps accepted"}
	case s.Keys == 0:
		return words.Mark{Tone: words.Mute, Icon: "none", Word: "No keys"}
	case len(s.Absent) > 0:
		return words.Mark{Tone: words.Mute, Icon: "info", Word: "Slot not on " + s.Absent.String()}
	}
	return words.Mark{Tone: words.OK, Icon: "ok", Word: "Complete"}
}

// Copies returns all slots, those that lack the most keys first.
func (v *Situation) Copies() []SlotCopies {
	keys := map[string][]*coverage.KeyCoverage{}
	for i := range v.Coverage {
		k := &v.Coverage[i]
		keys[k.Slot] = append(keys[k.Slot], k)
	}
	var list []SlotCopies
	for label, slot := range v.State.Slots {
		s := SlotCopies{Slot: label, Policy: slot.Sync, Keys: len(keys[label])}
		s.Absent = slices.DeleteFunc(v.Names(), func(name string) bool { _, has := slot.Seats[name]; return has })
		offers := map[string]Offer{}
		for _, k := range keys[label] {
			s.count(k, v.Unconfirmed(k))
			v.offer(offers, k)
		}
		for _, name := range append([]string{v.Node}, slices.Sorted(maps.Keys(offers))...) { // this node wins a tie
			if offers[name].Keys > s.Offer.Keys {
				s.Offer = offers[name]
			}
		}
		slices.Sort(s.Offer.To)
		list = append(list, s)
	}
	slices.SortFunc(list, func(a, b SlotCopies) int {
		return cmp.Or(b.Missing-a.Missing, b.Incomplete-a.Incomplete, cmp.Compare(a.Slot, b.Slot))
	})
	return list
}

// Unconfirmed reports whether a node that has the slot of a key cannot tell now whether it has the key, or no node has the slot.
func (v *Situation) Unconfirmed(k *coverage.KeyCoverage) bool {
	if !k.Has(coverage.Unknown, coverage.SlotDown) {
		return false
	}
	seats := v.State.Slots[k.Slot].Seats
	for name := range seats {
		if p := k.Nodes[name]; p == coverage.Unknown || p == coverage.SlotDown {
			return true
		}
	}
	return len(seats) == 0
}

func (s *SlotCopies) count(k *coverage.KeyCoverage, unconfirmed bool) {
	gap := k.Has(coverage.Missing, coverage.Differs, coverage.NotExtractable, coverage.Removed)
	switch {
	case gap && k.Accepted == nil:
		s.Missing++
	case k.Incomplete():
		s.Incomplete++
	case unconfirmed:
		s.Unknown++
	case gap:
		s.Accepted++
	}
}

// offer adds a key to the offer of each node that can export it. Package files also serve receivers that are offline or closed,
// so their last report counts.
func (v *Situation) offer(offers map[string]Offer, k *coverage.KeyCoverage) {
	if k.Complete() {
		return
	}
	seats, reports := v.State.Slots[k.Slot].Seats, v.State.Keys[k.Slot]
	var to []string
	for name, p := range k.Nodes {
		if p != coverage.Missing && p != coverage.Unknown && p != coverage.SlotDown {
			continue
		}
		if _, has := reports[name].Keys[k.Key.Fingerprint]; !has && seats[name].Receiver != "" {
			to = append(to, name)
		}
	}
	if len(to) == 0 {
		return
	}
	for _, from := range k.Holders {
		if seats[from].State != cluster.Active || !v.Seen[from].Answers || reports[from].Keys[k.Key.Fingerprint].Obstacle != "" {
			continue
		}
		o := offers[from]
		o.From, o.Keys = from, o.Keys+1
		for _, name := range to {
			if !slices.Contains(o.To, name) {
				o.To = append(o.To, name)
			}
		}
		offers[from] = o
	}
}

// A Lack counts the keys that a new backup of one node would not contain.
type Lack struct {
	Keys   int
	Closed []string // slots with some of them that are closed on that node
}

// BackupLacks returns the Lack of each node, according to the last reports.
func (v *Situation) BackupLacks() map[string]Lack {
	all, hindered := map[string]int{}, map[string][]string{}
	for i := range v.Coverage {
		k := &v.Coverage[i]
		if all[k.Slot]++; !k.Unhindered() {
			hindered[k.Slot] = append(hindered[k.Slot], k.Key.Fingerprint)
		}
	}
	lacks := map[string]Lack{}
	for _, label := range slices.Sorted(maps.Keys(all)) {
		for name := range v.State.Nodes {
			l := lacks[name]
			switch seat, seated := v.State.Slots[label].Seats[name]; {
			case seat.State == cluster.Active:
				l.Keys += max(0, all[label]-exportable(v.State.Keys[label][name].Keys, hindered[label]))
			case seated:
				l.Closed = append(l.Closed, label)
				fallthrough
			default:
				l.Keys += all[label]
			}
			lacks[name] = l
		}
	}
	return lacks
}

// exportable counts the keys without an obstacle. Only the keys in hindered can have one.
func exportable(keys map[string]cluster.Held, hindered []string) int {
	n := len(keys)
	for _, fp := range hindered {
		if keys[fp].Obstacle != "" {
			n--
		}
	}
	return n
}
