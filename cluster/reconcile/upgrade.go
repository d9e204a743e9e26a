package reconcile

import "slices"

// Legacy holds the data that protocol 3 records for a copy.
type Legacy struct {
	Latest bool // it was changed after its first report, and no other copy was changed later
	Oldest bool // the other copies were made from it

	NewID, NewLabel bool     // since its last report
	Listed          []string // digests of the certificates in its last report
	Removed         []string // digests of those that were removed before, the latest last
}

// Upgrade returns the first entry of a copy that was listed under protocol 3. A change that other nodes had not followed by then
// still counts.
func (g Goal) Upgrade(seen Entry, was Legacy) Entry {
	version := func(changed bool) Version {
		switch {
		case changed:
			return Pending
		case was.Latest:
			return inherited
		}
		return 0
	}

	e := seen.clone()
	e.ID.Version, e.Label.Version = version(was.NewID), version(was.NewLabel)
	for i, o := range e.Objects {
		e.Objects[i].Label.Version = e.Label.Version
		if !o.certificate() && was.Oldest { // the first release did not copy the label and the subject of a public key object
			e.Objects[i].Label.Version = max(e.Label.Version, superseded)
		}
	}

	removed := slices.DeleteFunc(slices.Concat(was.Removed, was.Listed), func(d string) bool { return seen.Crowded || seen.Object(d).Held() || seen.HasIssuer(d) })
	for _, digest := range removed[max(0, len(removed)-maxRemoved):] { // protocol 3 does not say which were issuers
		at := version(slices.Contains(was.Listed, digest))
		e.Put(Object{Digest: digest, Removed: max(at, inherited), Replaced: at > 0 && seen.Certified()})
		e.Dropped = append(e.Dropped, Issuer{Digest: digest})
	}
	g.remember(&e)
	return e
}
