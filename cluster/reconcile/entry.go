// Package reconcile decides what the copies of a key are called and which certificates they have. It is pure: it sees digests and
// versions, never a token, a clock or the network. DESIGN.md explains the rule.
package reconcile

import (
	"slices"
	"strings"
)

// Terms of this package:
//
// A copy is a key on the token of one node. Its entry describes it by parts: ID, label, public key object and certificates. Each part has a
// digest of its value, and a version that orders its changes. The goal merges the entries of all copies, and is what each copy should become.
// An object is held while it is on the token; an entry also remembers some that were removed.

// A Version is the index of the log entry that reported a change. Zero means that the part has not changed since it was first seen.
type Version uint64

// Versions that are not the index of a report: the first entries of a log create the cluster.
const (
	superseded Version = 1         // a name from an old package, of which it is only known that it was changed again
	inherited  Version = 2         // the last change before protocol 4
	Pending    Version = 1<<53 - 1 // a change that is not in the log yet; see Stamp
)

// A Name is an ID or a label.
type Name struct {
	Digest  string  `json:"digest"`
	Version Version `json:"version,omitempty"`
}

// after reports whether n replaces other: the later version wins, and the digest breaks a tie. Of two names that were never changed, neither
// replaces the other.
func (n Name) after(other Name) bool {
	return n.Version > other.Version || (n.Version == other.Version && n.Version > 0 && n.Digest > other.Digest)
}

// Public is the Digest of the public key object.
const Public = "public"

// An Object is the public key object of a key, or one of its own certificates.
type Object struct {
	Digest string `json:"digest"`
	By     string `json:"by,omitempty"` // digest of the name of its issuer; empty if it is self-signed
	Label  Name   `json:"label,omitzero"`
	// Origin is the initial Label. Certificates that were given the same label share it, and are renamed together.
	Origin   Name    `json:"origin,omitzero"`
	Added    Version `json:"added,omitempty"`
	Removed  Version `json:"removed,omitempty"`  // zero while it is on the token
	Replaced bool    `json:"replaced,omitempty"` // it was removed in favor of another certificate, so all nodes remove it
}

// Held reports whether the object is on the token.
func (o Object) Held() bool { return o.Digest != "" && o.Removed == 0 }

func (o Object) certificate() bool { return o.Digest != Public }

// An Issuer is a certificate in the chain of a key. Keys share issuers, so these are only ever added, and their names do not count.
type Issuer struct {
	Digest  string `json:"digest"`
	Subject string `json:"subject,omitempty"` // digest; a renewed issuer has the same
	By      string `json:"by,omitempty"`      // digest of the name of its issuer; empty if it is self-signed
	Beside  bool   `json:"beside,omitempty"`  // it has the ID of the key, and goes with it whatever it has issued
}

// An Entry holds the names and objects by which programs find a key on one token, with the version of each part.
type Entry struct {
	ID      Name     `json:"id"`
	Label   Name     `json:"label"`
	Objects []Object `json:"objects,omitempty"` // ordered by digest; includes removed ones
	Issuers []Issuer `json:"issuers,omitempty"` // the nearest first
	Dropped []Issuer `json:"dropped,omitempty"` // issuers that were deleted from the token, oldest first
	// Crowded is set if the key has more certificates than a package holds. Objects and Issuers are then not kept current.
	Crowded bool `json:"crowded,omitempty"`
}

// Object returns the object with a digest, or the zero Object.
func (e Entry) Object(digest string) Object {
	if i, found := e.search(digest); found {
		return e.Objects[i]
	}
	return Object{}
}

// Put adds an object, or replaces the one with its digest.
func (e *Entry) Put(o Object) {
	if i, found := e.search(o.Digest); found {
		e.Objects[i] = o
	} else {
		e.Objects = slices.Insert(e.Objects, i, o)
	}
}

func (e *Entry) forget(digest string) {
	if i, found := e.search(digest); found {
		e.Objects = slices.Delete(e.Objects, i, i+1)
	}
}

func (e Entry) search(digest string) (int, bool) {
	return slices.BinarySearchFunc(e.Objects, digest, func(o Object, digest string) int { return strings.Compare(o.Digest, digest) })
}

// HasIssuer reports whether a certificate is in the chain of the key.
func (e Entry) HasIssuer(digest string) bool { return contains(e.Issuers, digest) }

func contains(list []Issuer, digest string) bool {
	return slices.ContainsFunc(list, func(i Issuer) bool { return i.Digest == digest })
}

// held returns the objects that are on the token. The caller must not change them.
func (e Entry) held() []Object {
	removed := func(o Object) bool { return !o.Held() }
	if !slices.ContainsFunc(e.Objects, removed) { // as usual
		return e.Objects
	}
	return slices.DeleteFunc(slices.Clone(e.Objects), removed)
}

// certificates returns the key's own certificates that are on the token.
func (e Entry) certificates() []Object {
	return slices.DeleteFunc(slices.Clone(e.Objects), func(o Object) bool { return !o.Held() || !o.certificate() })
}

// Certified reports whether the key has a certificate of its own on the token.
func (e Entry) Certified() bool {
	return slices.ContainsFunc(e.Objects, func(o Object) bool { return o.Held() && o.certificate() })
}

// needs reports whether an issuer would go with the key if it were on the token: it has the ID of the key, or is part of its chain.
func (e Entry) needs(i Issuer) bool { return i.Beside || e.inChain(i) }

// inChain reports whether an issuer has issued one of the key's own certificates, or another certificate of the chain.
func (e Entry) inChain(i Issuer) bool {
	return i.Subject != "" && (slices.ContainsFunc(e.Objects, func(o Object) bool { return o.Held() && o.By == i.Subject }) ||
		slices.ContainsFunc(e.Issuers, func(lower Issuer) bool { return lower.By == i.Subject }))
}

// Misses reports whether a dropped issuer leaves a gap in the key's chain. One that only had the key's ID does not, and it may still be on
// the token under another ID.
func (e Entry) Misses(digest string) bool {
	return slices.ContainsFunc(e.Dropped, func(i Issuer) bool { return i.Digest == digest && e.inChain(i) })
}

// Same reports whether two entries describe the same objects under the same names, whatever their versions.
func (e Entry) Same(other Entry) bool {
	return e.ID.Digest == other.ID.Digest && e.Label.Digest == other.Label.Digest &&
		slices.EqualFunc(e.held(), other.held(), func(a, b Object) bool { return a.Digest == b.Digest && a.Label.Digest == b.Label.Digest }) &&
		len(e.Issuers) == len(other.Issuers) && !slices.ContainsFunc(e.Issuers, func(i Issuer) bool { return !other.HasIssuer(i.Digest) })
}

func (e Entry) clone() Entry {
	e.Objects, e.Issuers, e.Dropped = slices.Clone(e.Objects), slices.Clone(e.Issuers), slices.Clone(e.Dropped)
	return e
}

// versions returns the addresses of all versions in the entry.
func (e *Entry) versions() []*Version {
	list := []*Version{&e.ID.Version, &e.Label.Version}
	for i := range e.Objects {
		o := &e.Objects[i]
		list = append(list, &o.Label.Version, &o.Origin.Version, &o.Added, &o.Removed)
	}
	return list
}

// Stamp returns the entry with no version later than now.
func (e Entry) Stamp(now Version) Entry {
	e = e.clone()
	for _, v := range e.versions() {
		*v = min(*v, now)
	}
	return e
}

// Latest returns the last version that is not Pending.
func (e Entry) Latest() (latest Version) {
	for _, v := range e.versions() {
		if *v != Pending {
			latest = max(latest, *v)
		}
	}
	return latest
}

// Undelete returns the entry without the deletions that were made on its token, so that the objects are copied back.
func (e Entry) Undelete() Entry {
	e = e.clone()
	e.Objects = slices.DeleteFunc(e.Objects, func(o Object) bool { return !o.Held() && !o.Replaced })
	e.Dropped = nil
	return e
}
