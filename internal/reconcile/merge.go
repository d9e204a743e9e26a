package reconcile

import "slices"

// A Copy is the entry of a key on one node.
type Copy struct {
	Entry
	// Bare is set once the other nodes are to follow the deletion of all certificates on this one.
	Bare bool
}

// A Goal is what all copies of a key are to become.
type Goal struct {
	Entry // its removed objects are those that every node removes

	copies []Copy
}

// Merge returns the goal of some copies: for each part, the latest version. Of names that nobody has changed, the first copy's counts.
func Merge(copies ...Copy) Goal {
	g := Goal{copies: copies}
	var removed Entry
	for _, c := range copies {
		g.ID, g.Label = later(g.ID, c.ID), later(g.Label, c.Label)
		if c.Crowded {
			continue
		}
		for _, o := range c.Objects {
			if o.Held() {
				g.Put(mergeHeld(g.Object(o.Digest), o))
			} else if (o.Replaced || c.Bare && o.certificate()) && o.Removed > removed.Object(o.Digest).Removed {
				removed.Put(Object{Digest: o.Digest, Removed: o.Removed, Replaced: o.Replaced})
			}
		}
	}
	g.renameTogether()
	for _, o := range removed.Objects {
		if o.Removed >= g.Object(o.Digest).Added {
			g.Put(o)
		}
	}
	return g
}

func later(a, b Name) Name {
	if a.Digest == "" || b.after(a) {
		return b
	}
	return a
}

func mergeHeld(a, b Object) Object {
	added := max(a.Added, b.Added)
	if a.Digest == "" || b.Label.after(a.Label) {
		a = b
	}
	a.Added = added
	return a
}

// renameTogether gives certificates with one origin the latest of their labels. So a certificate that was renewed on one node
// gets the label that its predecessor was given on another: Java takes that label as the alias of the key.
func (g *Goal) renameTogether() {
	latest := map[Name]Name{}
	for _, o := range g.Objects {
		latest[o.Origin] = later(latest[o.Origin], o.Label)
	}
	for i, o := range g.Objects {
		g.Objects[i].Label = later(o.Label, latest[o.Origin])
	}
}

// Outdated reports whether some node has replaced an issuer by one with the same subject.
func (g Goal) Outdated(issuer string) bool {
	return slices.ContainsFunc(g.copies, func(c Copy) bool {
		i := slices.IndexFunc(c.Dropped, func(d Issuer) bool { return d.Digest == issuer })
		return i >= 0 && c.Dropped[i].Subject != "" && slices.ContainsFunc(c.Issuers, func(now Issuer) bool { return now.Subject == c.Dropped[i].Subject })
	})
}

// issuers returns the issuers that mine lacks, and those that were deleted from it. Only the chains of certificates that mine has
// count, and only up to a deleted issuer: the others would not be part of its chain.
func (g Goal) issuers(mine Entry) (lacking, deleted []Issuer) {
	for _, c := range g.copies {
		if c.Crowded || !mine.Keeps(c.Entry) {
			continue
		}
		for _, i := range c.Issuers {
			if mine.HasIssuer(i.Digest) || contains(lacking, i.Digest) || g.Outdated(i.Digest) {
				continue
			}
			if contains(mine.Dropped, i.Digest) {
				if !contains(deleted, i.Digest) {
					deleted = append(deleted, i)
				}
				break
			}
			lacking = append(lacking, i)
		}
	}
	return lacking, deleted
}

// unchanged returns the version of a label that an object arrives with, which is no change.
func (g Goal) unchanged(o Object) Name {
	label := known(o.Label, g.Object(o.Digest).Label)
	for _, c := range g.copies { // a copy that has deleted the object may know of a later label
		label.Version = max(label.Version, known(o.Label, c.Object(o.Digest).Label).Version)
	}
	return label
}

// known returns a name that is no change, with the version that follows from the latest one.
func known(seen, latest Name) Name {
	if seen.Digest == latest.Digest {
		return latest
	}
	return Name{seen.Digest, min(latest.Version, superseded)}
}

// lingers reports whether some copy still has an object.
func (g Goal) lingers(digest string) bool {
	return slices.ContainsFunc(g.copies, func(c Copy) bool { return c.Object(digest).Held() })
}
