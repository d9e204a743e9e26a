package reconcile

// Earlier is what protocol 3 knows of a copy.
type Earlier struct {
	Latest  bool     // somebody changed it after its first report, and no other copy later
	Changed bool     // it has changed since its last report
	Removed []string // digests of certificates that were removed from it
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
	for _, digest := range was.Removed[max(0, len(was.Removed)-maxRemoved):] {
		if !seen.Object(digest).Held() && !seen.HasIssuer(digest) { // protocol 3 does not say which of the two it was
			e.Put(Object{Digest: digest, Removed: max(version, inherited), Replaced: replaced})
			e.Dropped = append(e.Dropped, Issuer{Digest: digest})
		}
	}
	g.remember(&e)
	return e
}
