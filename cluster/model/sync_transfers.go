package model

import (
	"slices"
	"time"
)

// No node coordinates the copying of keys. This file derives from the recorded packages whether a key is on its way to a node, and how
// often its transfer has failed.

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
	Packages []*TrackedPackage
	By       map[string][]*TrackedPackage // by fingerprint
	Held     map[string]Inventory         // by node
}

// A TrackedPackage is a package, with those of its keys that the caller asked for.
type TrackedPackage struct {
	Read time.Time // how current its content is: it lacks the changes that were reported after this time
	Keys []string
	To   map[string]Trip // by receiver

	Receipts map[string]Receipt // by receiver
}

// To returns the status of the transfer of a key to a node that lacks the key or its certificates. Packages whose content is older than
// since do not count. For certificates, since is the time of their last change; for a missing key, it is zero.
func (t Trips) To(node, fp string, since time.Time) (trip Trip) {
	for _, p := range t.By[fp] {
		if one, is := p.To[node]; is && !p.Read.Before(since) {
			trip.add(one)
		}
	}
	return trip
}

// Again is like To for a key that was released or restored for a node at the time released. A package in transit always counts. One that
// has ended counts as a failure only if it ended after that time, and was not for an earlier copy of the key.
func (t Trips) Again(node, fp string, released time.Time) (trip Trip) {
	for _, p := range t.By[fp] {
		if one, is := p.To[node]; is && (one.Package != "" || (one.Last.After(released) && !t.servedEarlierCopy(p, node, fp))) {
			trip.add(one)
		}
	}
	return trip
}

// servedEarlierCopy reports whether a node took a package without a failure, and the key has appeared somewhere since,
// as it does when it is restored after its destruction.
func (t Trips) servedEarlierCopy(p *TrackedPackage, node, fp string) bool {
	r, answered := p.Receipts[node]
	if !answered || r.Failed+r.Conflicts > 0 {
		return false
	}
	for _, inv := range t.Held {
		if inv.List().Get(fp).Since.After(r.Time) {
			return true
		}
	}
	return false
}

// Update returns the transfer of names and certificates to a node that has the key. A package is in transit until the node answers,
// even an outdated one. The node reports before it answers, so a package has failed if no copy has changed since it was created.
func (t Trips) Update(node, fp string, changed time.Time) (trip Trip) {
	for _, p := range t.By[fp] {
		one, is := p.To[node]
		if r, answered := p.Receipts[node]; answered {
			one = Trip{Tries: 1, Last: r.Time, Reason: r.Summary()}
		}
		if is && (one.Package != "" || !p.Read.Before(changed)) {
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
	for _, p := range t.Packages {
		for node, trip := range p.To {
			if trip.Package != "" && slices.ContainsFunc(p.Keys, func(fp string) bool { return lacks(node, fp) }) {
				count[node]++
			}
		}
	}
	return count
}

// TransferStatus reports whether a package is in transit to a node, or how its transfer ended.
func (p *Package) TransferStatus(node string, inv Inventory, now time.Time) (live bool, ended time.Time, reason string) {
	if r, ok := p.Receipts[node]; ok {
		// The node has taken the package, but has not reported its keys since. They stay in transit for a while, so that nobody sends them
		// again.
		if r.Time.After(inv.Reported) && now.Sub(r.Time) < reportGrace && r.Failed+r.Conflicts == 0 {
			return true, time.Time{}, ""
		}
		return false, r.Time, r.Summary()
	}
	if r, ok := p.Refusals[node]; ok {
		return false, r.Time, r.Reason
	}
	if !now.Before(p.Expires) {
		return false, p.Expires, "the package expired before the node took it"
	}
	return true, time.Time{}, ""
}
