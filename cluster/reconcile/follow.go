package reconcile

import "slices"

// Follow returns what the entry mine becomes by the import of a package with the entry offered. Only parts that agree with the goal are taken,
// so an outdated package does no harm. A sender calls Follow to learn whether its package would help, and a receiver to learn what to write to
// its token.
func (g Goal) Follow(mine, offered Entry) Entry {
	to := mine.clone()
	to.ID = follow(mine.ID, g.ID, offered.ID)
	to.Label = follow(mine.Label, g.Label, offered.Label)
	if mine.Crowded || offered.Crowded {
		return to
	}

	// Entries have only digests, so the text of a label must come from an object on the token or in the package. relabel gives an object the
	// label that the goal wants if that text is at hand, and the object's own label is the same or older.
	labels := slices.Concat(mine.held(), offered.held())
	relabel := func(o, want Object) Object {
		if (o.Label.Digest == want.Label.Digest || want.Label.after(o.Label)) && slices.ContainsFunc(labels, func(l Object) bool {
			return l.Label.Digest == want.Label.Digest || Aside+l.Label.Digest == want.Label.Digest
		}) {
			o.Label = want.Label
			o.Origin = want.Origin
		}
		o.Added = want.Added
		return o
	}

	// Rename the objects that the token already has.
	for _, want := range g.held() {
		if o := mine.Object(want.Digest); o.Held() {
			to.Put(relabel(o, want))
		}
	}

	// Add the objects that the package brings, except those that were deleted from this token.
	for _, want := range g.held() {
		brought := offered.Object(want.Digest)
		had := mine.Object(want.Digest)
		if !brought.Held() || had.Held() || deleted(had, want) {
			continue
		}
		if o := relabel(Object{Digest: want.Digest, By: want.By, Label: g.unchanged(brought), Origin: want.Origin}, want); !g.clashes(to, o) {
			to.Put(o)
		}
	}

	g.remove(&to, offered)
	lacking, _ := g.issuers(to)
	for _, i := range lacking {
		if offered.HasIssuer(i.Digest) && to.needs(i) {
			to.Issuers = append(to.Issuers, i)
		}
	}
	return to
}

// follow returns want, the name in the goal, if it is later than mine and its text is on the token or in the package. Otherwise it returns
// mine.
func follow(mine, want, offered Name) Name {
	if want.after(mine) && (want.Digest == offered.Digest || want.Digest == mine.Digest) {
		return want
	}
	return mine
}

// clashes reports whether the new object o would share its label with an object of e, although the goal keeps their labels apart. Such an
// object is not added until a package brings the right labels.
func (g Goal) clashes(e Entry, o Object) bool {
	mine := g.Object(o.Digest).Label
	return !o.Label.aside() && slices.ContainsFunc(e.held(), func(other Object) bool {
		want := g.Object(other.Digest)
		return other.Label.Digest == o.Label.Digest && want.Held() && (want.Label.Digest != mine.Digest || mine.aside())
	})
}

// deleted reports whether an object was deleted on its token, and has not been added anywhere since.
func deleted(mine, want Object) bool { return mine.Removed != 0 && mine.Removed >= want.Added }

// remove takes the certificates out that the goal and the sender no longer have. A replaced certificate stays until the
// token has a current one.
func (g Goal) remove(to *Entry, offered Entry) {
	current := slices.ContainsFunc(to.certificates(), func(o Object) bool { return g.Object(o.Digest).Held() })
	for _, gone := range g.Objects {
		held := to.Object(gone.Digest).Held()
		switch {
		case gone.Held() || offered.Object(gone.Digest).Held():
		case gone.Replaced && held && current:
			to.Put(gone)
		case !gone.Replaced && held: // not remembered, so that it returns if its deletion is undone
			to.forget(gone.Digest)
		}
	}
}

// A Part identifies the part of an entry that differs.
type Part int

// The parts of an entry.
const (
	PartID Part = iota
	PartLabel
	PartPublic
	PartCertificate
	PartIssuer
)

// A Kind says how a part differs.
type Kind int

// The kinds of differences.
const (
	Lacking  Kind = iota // the object is not on the token
	Renamed              // its name was changed on another node
	Disputed             // it has had different names from the start, so no node follows another
	Obsolete             // the certificate was replaced or deleted on another node
	Deleted              // the object was deleted from this token, and is not copied back
)

// A Difference is one way in which a copy differs from the goal.
type Difference struct {
	Part   Part
	Kind   Kind
	Digest string // of a certificate
}

// Follows reports whether a package can remove the difference.
func (d Difference) Follows() bool { return d.Kind != Disputed && d.Kind != Deleted }

// Compare returns how a copy differs from the goal.
func (g Goal) Compare(mine Entry) (list []Difference) {
	name := func(part Part, digest string, have, want Name) {
		switch {
		case have.Digest == want.Digest:
		case want.after(have):
			list = append(list, Difference{part, Renamed, digest})
		default:
			list = append(list, Difference{part, Disputed, digest})
		}
	}

	name(PartID, "", mine.ID, g.ID)
	name(PartLabel, "", mine.Label, g.Label)
	if mine.Crowded {
		return list
	}

	to := g.Follow(mine, Entry{Objects: g.Objects})
	for _, want := range g.Objects {
		part := PartCertificate
		o := mine.Object(want.Digest)
		if !want.certificate() {
			part = PartPublic
		}

		switch then := to.Object(want.Digest); {
		case o.Held() && !then.Held():
			list = append(list, Difference{part, Obsolete, want.Digest})
		case !want.Held():
		case o.Held():
			name(part, want.Digest, o.Label, want.Label)
		case then.Held():
			list = append(list, Difference{part, Lacking, want.Digest})
		default:
			list = append(list, Difference{part, Deleted, want.Digest})
		}
	}

	lacking, deleted := g.issuers(to)
	for _, i := range lacking {
		list = append(list, Difference{PartIssuer, Lacking, i.Digest})
	}

	for _, i := range deleted {
		list = append(list, Difference{PartIssuer, Deleted, i.Digest})
	}
	return list
}
