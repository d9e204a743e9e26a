package reconcile

import (
	"cmp"
	"slices"
	"strings"
)

// A Copy is the entry of a key on one node.
type Copy struct {
	Entry
	// Bare is set once the other nodes are to follow the deletion of all certificates on this one.
	Bare bool
}

// A Goal is the state to which all copies of a key converge.
type Goal struct {
	Entry // its removed objects are those that every node removes; its issuers are those of all copies

	copies []Copy
}

// Merge returns the goal of some copies: for each part, the latest version. For names that were never changed, the first copy wins.
func Merge(copies ...Copy) Goal {
	g := Goal{copies: copies}
	var removed Entry
	for _, c := range copies {
		g.ID = later(g.ID, c.ID)
		g.Label = later(g.Label, c.Label)
		if c.Crowded {
			continue
		}

		for _, i := range c.Issuers {
			if !g.HasIssuer(i.Digest) && !g.Outdated(i.Digest) {
				g.Issuers = append(g.Issuers, i)
			}
		}

		for _, o := range c.Objects {
			if o.Held() {
				g.Put(mergeHeld(g.Object(o.Digest), o))
			} else if (o.Replaced || (c.Bare && o.certificate())) && o.Removed > removed.Object(o.Digest).Removed {
				removed.Put(Object{Digest: o.Digest, Removed: o.Removed, Replaced: o.Replaced})
			}
		}
	}

	g.renameTogether()
	// A removal counts unless the object was added again later.
	left := g.clone()
	for _, o := range removed.Objects {
		if o.Removed >= g.Object(o.Digest).Added {
			left.Put(o)
		}
	}

	for _, o := range left.Objects {
		if !o.Replaced || left.Certified() { // else the certificates that replaced it are gone, too
			g.Put(o)
		}
	}
	g.separate()
	return g
}

// WasReplaced reports whether a copy has replaced a certificate since it was last added, even if the successor is gone too.
func (g Goal) WasReplaced(digest string) bool {
	return slices.ContainsFunc(g.copies, func(c Copy) bool {
		o := c.Object(digest)
		return o.Replaced && o.Removed >= g.Object(digest).Added
	})
}

// Aside marks the digest of a label that a certificate has lost to a later one.
const Aside = "~"

func (n Name) aside() bool { return strings.HasPrefix(n.Digest, Aside) }

// separate makes labels unique where different nodes have added certificates under one label, as after two renewals. The latest certificate
// keeps the label, and the others get it with the mark Aside. Java finds no key by an alias that two certificates have.
func (g *Goal) separate() {
	certs := g.certificates()
	if len(certs) < 2 {
		return
	}
	certs = slices.DeleteFunc(certs, func(o Object) bool { return o.Label.aside() || g.sharesLabel(o.Digest) })
	slices.SortStableFunc(certs, func(a, b Object) int { return cmp.Compare(b.Added, a.Added) })
	for i, o := range certs {
		if j := slices.IndexFunc(certs[:i], func(later Object) bool { return later.Label.Digest == o.Label.Digest }); j >= 0 {
			o.Label = Name{Aside + o.Label.Digest, min(max(certs[j].Added, o.Label.Version+1), Pending)}
			o.Origin = o.Label
			g.Put(o)
		}
	}
}

// sharesLabel reports whether a program has given the label of a certificate to another one on the same token.
func (g Goal) sharesLabel(digest string) bool {
	return slices.ContainsFunc(g.copies, func(c Copy) bool {
		o := c.Object(digest)
		return o.Held() && slices.ContainsFunc(c.Objects, func(other Object) bool {
			return other.Held() && other.Digest != digest && other.Label.Digest == o.Label.Digest
		})
	})
}

// Without returns the goal without some issuers.
func (g Goal) Without(issuers []string) Goal {
	g.Issuers = slices.DeleteFunc(slices.Clone(g.Issuers), func(i Issuer) bool { return slices.Contains(issuers, i.Digest) })
	return g
}

func later(a, b Name) Name {
	if a.Digest == "" || b.after(a) {
		return b
	}
	return a
}

// mergeHeld merges two copies of one object: it takes the later label and the later addition. a may be the zero Object.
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

// Accepts reports whether a certificate can be added from elsewhere, such as a backup, without undoing a change.
func (g Goal) Accepts(digest string, label Name) bool {
	o := g.Object(digest)
	return !g.Outdated(digest) && (o.Digest == "" || (o.Held() && o.Label.Digest == label.Digest))
}

// Outdated reports whether some node has replaced an issuer by one with the same subject.
func (g Goal) Outdated(issuer string) bool {
	return slices.ContainsFunc(g.copies, func(c Copy) bool {
		i := slices.IndexFunc(c.Dropped, func(d Issuer) bool { return d.Digest == issuer })
		return i >= 0 && c.Dropped[i].Subject != "" && slices.ContainsFunc(c.Issuers, func(now Issuer) bool { return now.Subject == c.Dropped[i].Subject })
	})
}

// issuers returns the issuers that the chain of mine lacks, the nearest first, and those that were deleted from it.
func (g Goal) issuers(mine Entry) (lacking, deleted []Issuer) {
	mine.Issuers = slices.Clip(mine.Issuers)
	for more := true; more; {
		more = false
		for _, i := range g.Issuers {
			switch {
			case mine.HasIssuer(i.Digest) || contains(deleted, i.Digest) || !mine.needs(i):
			case contains(mine.Dropped, i.Digest):
				deleted = append(deleted, i)
			default:
				lacking = append(lacking, i)
				mine.Issuers = append(mine.Issuers, i)
				more = true
			}
		}
	}

	return lacking, deleted
}

// unchanged returns the label of an object that arrives on a token, with a version at which it does not count as a new change.
func (g Goal) unchanged(o Object) Name {
	label := known(o.Label, g.Object(o.Digest).Label)
	for _, c := range g.copies { // a copy that has removed the object may know of a later label, or have forgotten it
		theirs := c.Object(o.Digest)
		label.Version = max(label.Version, known(o.Label, theirs.Label).Version)
		if theirs.Replaced {
			label.Version = max(label.Version, superseded)
		}
	}
	return label
}

// known gives a version to a name that is not a new change. If seen is the latest name, it gets that version. Otherwise its version is at most
// superseded, so it never replaces a name that a node has reported as changed.
func known(seen, latest Name) Name {
	if seen.Digest == latest.Digest {
		return latest
	}
	return Name{seen.Digest, min(latest.Version, superseded)}
}

// anyCopyHas reports whether some copy still has an object.
func (g Goal) anyCopyHas(digest string) bool {
	return slices.ContainsFunc(g.copies, func(c Copy) bool { return c.Object(digest).Held() })
}
