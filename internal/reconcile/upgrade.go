package reconcile

import "slices"

// Earlier is what protocol 3 knows of a copy.
type Earlier struct {
	Latest       bool     // somebody changed it after its first report, and no other copy later
	Changed      bool     // it has changed since its last report
	Certificates []string // digests of all that it has had, the latest last
}

// Upgrade returns the first entry of a copy that was listed under protocol 3. A change that other nodes had not followed by then
// still counts.
func (g Goal) Upgrade(seen Entry, was Earlier) Entry {
	var version Version
	if was.Changed {
		version = Pending
	} else if was.Latest {
		version = inherited
	}
	e := seen.clone()
	e.ID.Version, e.Label.Version = version, version
	for i := range e.Objects {
		e.Objects[i].Label.Version = version
	}
	replaced := version > 0 && len(seen.certificates()) > 0
	removed := slices.DeleteFunc(slices.Clone(was.Certificates), func(d string) bool { return seen.Crowded || seen.Object(d).Held() || seen.HasIssuer(d) })
	for _, digest := range removed[max(0, len(removed)-maxRemoved):] { // protocol 3 does not say which were issuers
		e.Put(Object{Digest: digest, Removed: max(version, inherited), Replaced: replaced})
		e.Dropped = append(e.Dropped, Issuer{Digest: digest})
	}
	g.remember(&e)
	return e
}
