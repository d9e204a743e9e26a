package fsm

import (
	"slices"
	"time"
)

// No node coordinates the copying of keys. This file derives from the recorded packages whether a key is on its way to a node, and how
// often its transfer has failed. It refuses a second package for a key that is already on its way.

// A Pair is a key, by its fingerprint, and a node that lacks it.
type Pair struct{ Key, Node string }

// A Trip is the status of the transfer of a key to a node that lacks it.
type Trip struct {
	Package string    // in transit now; "" if none is
	Tries   int       // packages that delivered nothing
	Last    time.Time // when the last of them ended
	Reason  string    // why, if the node reported it
}

// reportGrace limits how long after its receipt a node may report the key.
const reportGrace = 30 * time.Second

// Trips holds the transfers of some keys of a slot by automatically sent packages.
type Trips struct {
	packages []*trackedPackage
	by       map[string][]*trackedPackage // by fingerprint
	held     map[string]Inventory         // by node
}

// A trackedPackage is a package, with those of its keys that the caller asked for.
type trackedPackage struct {
	read time.Time // how current its content is: it lacks the changes that were reported after this time
	keys []string
	to   map[string]Trip // by receiver

	receipts map[string]Receipt // by receiver
}

// Trips finds the packages with the given keys. Its cost is linear in the keys of the slot's recorded packages, not per node.
func (s *State) Trips(slot string, keys []string, now time.Time) Trips {
	trips := Trips{by: map[string][]*trackedPackage{}, held: s.Keys[slot]}
	asked := make(map[string]bool, len(keys))
	for _, fp := range keys {
		asked[fp] = true
	}

	for id, p := range s.Packages {
		if len(keys) == 0 || p.Slot != slot || !p.Auto {
			continue
		}

		t := &trackedPackage{read: p.Created, to: map[string]Trip{}, receipts: p.Receipts}
		if !p.Listed.IsZero() && p.Listed.Before(p.Created) {
			t.read = p.Listed
		}

		for _, fp := range p.Keys {
			if asked[fp] {
				t.keys, trips.by[fp] = append(t.keys, fp), append(trips.by[fp], t)
			}
		}

		if len(t.keys) == 0 {
			continue
		}

		trips.packages = append(trips.packages, t)
		for _, node := range p.Receivers {
			if s.forEarlierNode(&p, node) {
				continue
			}
			if live, ended, reason := p.transferStatus(node, s.Keys[slot][node], now); live {
				t.to[node] = Trip{Package: id}
			} else {
				t.to[node] = Trip{Tries: 1, Last: ended, Reason: reason}
			}
		}
	}

	return trips
}

// forEarlierNode reports whether a package was for an earlier node with the name of a member.
func (s *State) forEarlierNode(p *Package, node string) bool {
	if s.replays(packagesOutliveNodes) {
		return false
	}
	return p.Created.Before(s.Nodes[node].Joined)
}

// Unanswered reports whether a package is in transit to a node that has sent no receipt yet.
func (s *State) Unanswered(p *Package, node string, now time.Time) bool {
	if _, answered := p.Receipts[node]; answered || !slices.Contains(p.Receivers, node) || s.forEarlierNode(p, node) {
		return false
	}
	live, _, _ := p.transferStatus(node, Inventory{}, now) // the inventory matters only after a receipt
	return live
}

// To returns the status of the transfer of a key to a node that lacks the key or its certificates. Packages whose content is older than
// since do not count. For certificates, since is the time of their last change; for a missing key, it is zero.
func (t Trips) To(node, fp string, since time.Time) (trip Trip) {
	for _, p := range t.by[fp] {
		if one, is := p.to[node]; is && !p.read.Before(since) {
			trip.add(one)
		}
	}
	return trip
}

// Again is like To for a key that was released or restored for a node at the time released. A package in transit always counts. One that
// has ended counts as a failure only if it ended after that time, and was not for an earlier copy of the key.
func (t Trips) Again(node, fp string, released time.Time) (trip Trip) {
	for _, p := range t.by[fp] {
		if one, is := p.to[node]; is && (one.Package != "" || (one.Last.After(released) && !t.servedEarlierCopy(p, node, fp))) {
			trip.add(one)
		}
	}
	return trip
}

// servedEarlierCopy reports whether a node took a package without a failure, and the key has appeared somewhere since,
// as it does when it is restored after its destruction.
func (t Trips) servedEarlierCopy(p *trackedPackage, node, fp string) bool {
	r, answered := p.receipts[node]
	if !answered || r.Failed+r.Conflicts > 0 {
		return false
	}
	for _, inv := range t.held {
		if inv.List().Get(fp).Since.After(r.Time) {
			return true
		}
	}
	return false
}

// Update returns the transfer of names and certificates to a node that has the key. A package is in transit until the node answers,
// even an outdated one. The node reports before it answers, so a package has failed if no copy has changed since it was created.
func (t Trips) Update(node, fp string, changed time.Time) (trip Trip) {
	for _, p := range t.by[fp] {
		one, is := p.to[node]
		if r, answered := p.receipts[node]; answered {
			one = Trip{Tries: 1, Last: r.Time, Reason: r.summary()}
		}
		if is && (one.Package != "" || !p.read.Before(changed)) {
			trip.add(one)
		}
	}
	return trip
}

// add merges the status of one more package into t.
func (t *Trip) add(one Trip) {
	if one.Package != "" && (t.Package == "" || one.Package < t.Package) { // the lowest ID, so that all nodes choose the same
		t.Package = one.Package
	}
	t.Tries += one.Tries
	if one.Last.After(t.Last) {
		t.Last = one.Last
		t.Reason = one.Reason
	}
}

// Waiting counts, for each node, the packages in transit with a key that it lacks.
func (t Trips) Waiting(lacks func(node, fp string) bool) map[string]int {
	count := map[string]int{}
	for _, p := range t.packages {
		for node, trip := range p.to {
			if trip.Package != "" && slices.ContainsFunc(p.keys, func(fp string) bool { return lacks(node, fp) }) {
				count[node]++
			}
		}
	}
	return count
}

// transferStatus reports whether a package is in transit to a node, or how its transfer ended.
func (p *Package) transferStatus(node string, inv Inventory, now time.Time) (live bool, ended time.Time, reason string) {
	if r, ok := p.Receipts[node]; ok {
		// The node has taken the package, but has not reported its keys since. They stay in transit for a while, so that nobody sends them
		// again.
		if r.Time.After(inv.Reported) && now.Sub(r.Time) < reportGrace && r.Failed+r.Conflicts == 0 {
			return true, time.Time{}, ""
		}
		return false, r.Time, r.summary()
	}
	if r, ok := p.Refusals[node]; ok {
		return false, r.Time, r.Reason
	}
	if !now.Before(p.Expires) {
		return false, p.Expires, "the package expired before the node took it"
	}
	return true, time.Time{}, ""
}

// checkTransfer refuses an automatically sent package whose keys are already on the receiver, were removed there, or are in
// transit. So only one node at a time sends a key to another.
func (s *State) checkTransfer(p *Package, m Meta) error {
	slot := s.Slots[p.Slot]
	policy := slot.Sync
	if !policy.ByItself() {
		return refuse("not-synchronized", p.Slot)
	}

	mine := s.Keys[p.Slot][m.Node].List()
	trips := s.Trips(p.Slot, p.Keys, m.Time)
	for _, node := range p.Receivers {
		inv := s.Keys[p.Slot][node]
		switch {
		case !slot.Takes(node):
			return refuse("left-out", node, p.Slot)
		case !s.Trusts(node, m.Node):
			return refuse("no-trust-now", node, m.Node)
		}

		for _, fp := range p.Keys {
			h, has := inv.List().Lookup(fp)
			_, gone := inv.Gone[fp]
			// The receiver lacks either the key, or changes to its copy. Names and certificates are compared by Held.Entry if the receiver
			// reports one, and otherwise by Held.Behind.
			lacks := true
			trip := trips.To(node, fp, time.Time{})
			if !h.Entry.IsZero() {
				trip = trips.Update(node, fp, m.Time)
				lacks = h.Entry != mine.Get(fp).Entry
			} else if has {
				lacks = h.Behind(mine.Get(fp))
				trip = trips.To(node, fp, mine.Get(fp).Touched())
			}

			if _, ordered := s.Destruction(p.Slot, fp); ordered {
				return refuse("key-destroyed", clip(fp), p.Slot)
			}
			if !lacks || gone {
				return refuse("key-there", clip(fp), p.Slot, node)
			}
			if trip.Package != "" {
				return refuse("key-under-way", clip(fp), p.Slot, node, trip.Package)
			}
			if _, released := inv.Released[fp]; policy.Mode == OnApproval && !released && !has {
				return refuse("key-unreleased", clip(fp), p.Slot, node)
			}
		}
	}

	return nil
}

// lostSendRace reports whether a package was refused because another node was faster. Nodes agree on the sender in this way,
// so the refusal needs no attention.
func (s *State) lostSendRace(why *Error) bool {
	if s.replays(sendRacesLogged) {
		return false
	}
	return why.Reason == "key-there" || why.Reason == "key-under-way"
}
