package reconcile

import (
	"cmp"
	"slices"
)

// The functions here turn what a node sees on its token into an entry with versions. Their parameter seen is the entry as it was read from the
// token, so it has no versions and no removed objects. base is the entry that the copy had before.

// First returns the entry of a copy that the node has not listed before. It may come from an old package or a backup, so nothing
// in it counts as a change.
func (g Goal) First(seen Entry) Entry {
	e := seen.clone()
	e.ID = known(seen.ID, g.ID)
	e.Label = known(seen.Label, g.Label)
	for i, o := range e.Objects {
		if want := g.Object(o.Digest); want.Held() {
			e.Objects[i].Added = want.Added
			e.Objects[i].Origin = want.Origin
		}
		e.Objects[i].Label = g.unchanged(o)
	}
	g.remember(&e)
	return e
}

// Observe returns the entry of a copy that was base before. Each part that has changed is Pending, unless it has become like
// the goal.
func (g Goal) Observe(base, seen Entry) Entry {
	e := base.clone()
	e.ID = observe(base.ID, seen.ID, g.ID)
	e.Label = observe(base.Label, seen.Label, g.Label)
	e.Crowded = seen.Crowded
	if seen.Crowded {
		return e
	}

	// Record the objects that are on the token. renewed says that a program has added a certificate that is new to the goal.
	renewed := false
	for _, s := range seen.Objects {
		o := base.Object(s.Digest)
		want := g.Object(s.Digest)
		undone := o.Replaced && want.Added <= o.Removed // a replaced certificate is back, and no other node has added it since
		if o.Digest == "" || o.Replaced {
			o = Object{Digest: s.Digest, By: s.By, Added: Pending}
		}
		o.Removed = 0 // programs delete an object and create it again to rename it; that is no later addition
		if want.Held() && !undone && (o.Added == Pending || want.Added > o.Added) {
			o.Added = want.Added
		}
		renewed = renewed || (o.certificate() && o.Added == Pending && !base.Object(s.Digest).Held())
		e.Put(o)
	}

	g.observeLabels(&e, base, seen)
	certified := seen.Certified()
	// Record the objects that are gone. A certificate counts as replaced if the key has another one now, and otherwise as deleted.
	for i, o := range e.Objects {
		followed := g.Object(o.Digest).Removed != 0 && !g.Object(o.Digest).Replaced // until the key has a certificate again
		switch {
		case seen.Object(o.Digest).Held() || o.Replaced:
		case o.certificate() && certified && (o.Held() || renewed || followed):
			e.Objects[i] = Object{Digest: o.Digest, Removed: Pending, Replaced: true}
		case o.Held():
			e.Objects[i].Removed = Pending
		}
	}

	e.observeIssuers(base, seen)
	g.remember(&e)
	return e
}

// observe returns the name seen with its version: that of the goal if the token has caught up with it, the old one if nothing has changed, and
// Pending if a program has changed the name.
func observe(base, seen, want Name) Name {
	switch {
	case seen.Digest == want.Digest && (want.after(base) || base.Digest == ""):
		return want
	case seen.Digest == base.Digest:
		return base
	}
	return Name{seen.Digest, Pending}
}

// observeLabels sets the labels of the objects on the token. Objects with one origin always have the same label.
func (g Goal) observeLabels(e *Entry, base, seen Entry) {
	before := base.certificates()
	if len(before) == 0 { // a renewal may begin with the deletion
		before = base.Objects
	}

	labels := map[Name]string{} // by origin
	var changed []Object
	for _, s := range seen.Objects {
		o := e.Object(s.Digest)
		want := g.Object(s.Digest)
		// A new object with the label of an earlier one inherits that label's version and origin, as a renewed certificate does.
		if i := slices.IndexFunc(before, func(b Object) bool { return b.Label.Digest == s.Label.Digest }); i >= 0 && o.Label.Digest == "" {
			o.Label = before[i].Label
			o.Origin = before[i].Origin
		}

		switch label := observe(o.Label, s.Label, want.Label); {
		case label.Version == Pending && label.Digest != o.Label.Digest:
			o.Label = label
			changed = append(changed, o)
			continue
		case label != o.Label:
			o.Label = label
			o.Origin = want.Origin
		}

		labels[o.Origin] = o.Label.Digest
		e.Put(o)
	}

	// Renamed objects come first, so that a new one with their new label joins them.
	slices.SortStableFunc(changed, func(a, b Object) int { return cmp.Compare(len(b.Origin.Digest), len(a.Origin.Digest)) })
	for i, o := range changed {
		if j := slices.IndexFunc(changed[:i], func(c Object) bool { return c.Label == o.Label }); j >= 0 && o.Origin.Digest == "" {
			o.Origin = changed[j].Origin
		}
		// An object starts an origin of its own if it has none, or if the other objects of its origin now have another label.
		if other, taken := labels[o.Origin]; o.Origin.Digest == "" || (taken && other != o.Label.Digest) {
			o.Origin = o.Label
		}
		labels[o.Origin] = o.Label.Digest
		changed[i] = o
		e.Put(o)
	}
}

// observeIssuers notes which issuers were deleted. One that the chain no longer needs may still be on the token.
func (e *Entry) observeIssuers(base, seen Entry) {
	e.Issuers = seen.Issuers
	for _, i := range base.Issuers {
		if seen.needs(i) {
			e.Dropped = append(e.Dropped, i)
		}
	}
	e.Dropped = slices.DeleteFunc(e.Dropped, func(i Issuer) bool { return seen.HasIssuer(i.Digest) })
	e.Dropped = e.Dropped[max(0, len(e.Dropped)-maxRemoved):]
}

// remember adds the certificates that were replaced on other nodes, so that this one can pass the replacement on. Where room runs
// out, it keeps those that some node still has, and then the latest.
func (g Goal) remember(e *Entry) {
	certified := e.Certified()
	for _, gone := range g.Objects {
		switch o := e.Object(gone.Digest); {
		case !gone.Replaced || o.Held():
		case o.Digest != "" && !o.Replaced && !certified: // a program may be about to create it again, under another label
		case !o.Replaced || o.Removed == Pending || o.Removed < gone.Removed:
			e.Put(gone)
		}
	}

	removed := slices.DeleteFunc(slices.Clone(e.Objects), Object.Held)
	if len(removed) <= maxRemoved {
		return
	}

	need := func(o Object) Version {
		if g.anyCopyHas(o.Digest) {
			return Pending + 1
		}
		return o.Removed
	}

	slices.SortStableFunc(removed, func(a, b Object) int { return cmp.Compare(need(b), need(a)) })
	for _, o := range removed[maxRemoved:] {
		e.forget(o.Digest)
	}
}

// A Change holds the writes that a node makes to its token in order to follow other nodes. The node stores it first, so that it does
// not mistake its own writes for those of a program, also after a crash.
type Change struct {
	From Entry `json:"from"`
	To   Entry `json:"to"`
}

// Reached returns how far the change has come, as the base for Observe. Anything else in seen was changed by a program.
// stored reports whether a certificate is on the token under any ID.
func (c Change) Reached(seen Entry, stored func(digest string) bool) Entry {
	return c.reached(seen, stored, false)
}

// ReadBack is Reached right after the writes. A name that is neither the old nor the new one is then the module's normalization of the
// new one. It keeps the old version, so that it is not copied to other nodes.
func (c Change) ReadBack(seen Entry, stored func(digest string) bool) Entry {
	return c.reached(seen, stored, true)
}

// reached implements Reached and ReadBack. Each part gets its intended state if seen shows that the write has happened, and otherwise keeps
// the state from before the change.
func (c Change) reached(seen Entry, stored func(string) bool, readBack bool) Entry {
	from := c.From
	to := c.To
	name := func(old, intended, is Name) Name {
		switch {
		case is.Digest == intended.Digest:
			return intended
		case readBack && old.Digest != intended.Digest:
			return Name{is.Digest, old.Version}
		}
		return cmp.Or(old, intended)
	}

	e := from.clone()
	e.ID, e.Label = name(from.ID, to.ID, seen.ID), name(from.Label, to.Label, seen.Label)
	if seen.Crowded {
		return e
	}

	moved := from.ID.Digest != to.ID.Digest // an object may have another ID than the key: it is copied again then
	for _, o := range slices.Concat(from.Objects, to.Objects) {
		old := from.Object(o.Digest)
		intended := to.Object(o.Digest)
		is := seen.Object(o.Digest)
		switch {
		case intended.Held() && is.Held():
			if !old.Held() {
				old = Object{}
			}
			if label := name(old.Label, intended.Label, is.Label); label != intended.Label {
				intended.Label = label
				intended.Origin = cmp.Or(old.Origin, label)
			}
			e.Put(intended)
		case !old.Held() || is.Held():
		case intended.Replaced:
			e.Put(intended)
		case !intended.Held() || (moved && (!o.certificate() || stored(o.Digest))):
			e.forget(o.Digest)
		}
	}

	if moved && seen.ID.Digest != to.ID.Digest {
		e.Issuers = seen.Issuers
	}
	return e
}
