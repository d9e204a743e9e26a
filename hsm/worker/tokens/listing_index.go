// This file indexes the cached objects of a token by CKA_ID, CKA_LABEL and public key. With it, the work after a change depends on
// the number of related objects, and not on the size of the token.

package tokens

import (
	"bytes"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// An ObjectName is a value by which objects are looked up, and which several can share: an ID, a label or a public key.
type ObjectName struct {
	attribute uint
	value     string
}

func byID(id []byte) ObjectName       { return ObjectName{pkcs11.CKA_ID, string(id)} }
func byLabel(label string) ObjectName { return ObjectName{pkcs11.CKA_LABEL, label} }
func ByPublic(public []byte) ObjectName {
	return ObjectName{pkcs11.CKA_PUBLIC_KEY_INFO, string(public)}
}

func namesOf(o p11.Object) [3]ObjectName {
	return [3]ObjectName{byID(o.Values[pkcs11.CKA_ID]), byLabel(p11.LabelOf(o)), ByPublic(o.Public)}
}

// linksOf returns the names that tie an object to others with which it is listed: its ID and its public key. An empty ID is a link
// too, because keys without an ID may be indistinguishable from each other (markKeysKnownByName).
func linksOf(o p11.Object) []ObjectName {
	if len(o.Public) == 0 {
		return []ObjectName{byID(o.Values[pkcs11.CKA_ID])}
	}
	return []ObjectName{byID(o.Values[pkcs11.CKA_ID]), ByPublic(o.Public)}
}

// An ObjectIndex holds objects, and finds them by ObjectName.
type ObjectIndex struct {
	Objects p11.ObjectMap                        // only put and remove modify it
	named   map[ObjectName][]pkcs11.ObjectHandle // clones share these slices, so they are only appended to or replaced
}

func (x ObjectIndex) Clone() ObjectIndex {
	return ObjectIndex{maps.Clone(x.Objects), maps.Clone(x.named)}
}

// Lookup returns the objects that have a name. The caller must not modify the result.
func (x ObjectIndex) Lookup(n ObjectName) []pkcs11.ObjectHandle { return x.named[n] }

// HasKeyWithID reports whether a private or secret key has an ID.
func (x ObjectIndex) HasKeyWithID(id []byte) bool {
	return slices.ContainsFunc(x.Lookup(byID(id)), func(h pkcs11.ObjectHandle) bool { return x.Objects[h].IsKey() })
}

// lookupIn is like ObjectIndex.Lookup, but goes through all objects.
func lookupIn(v p11.ObjectMap, n ObjectName) (list []pkcs11.ObjectHandle) {
	value := []byte(n.value)
	for h, o := range v {
		has := o.Public
		if n.attribute != pkcs11.CKA_PUBLIC_KEY_INFO {
			has = o.Values[n.attribute]
		}
		if bytes.Equal(has, value) {
			list = append(list, h)
		}
	}
	return list
}

func (x ObjectIndex) put(h pkcs11.ObjectHandle, o p11.Object) {
	was, known := x.Objects[h]
	before := namesOf(was)
	for i, n := range namesOf(o) {
		if known && n == before[i] {
			continue
		}
		if known {
			x.removeName(h, before[i])
		}
		x.named[n] = append(x.named[n], h)
	}
	x.Objects[h] = o
}

func (x ObjectIndex) remove(h pkcs11.ObjectHandle) {
	for _, n := range namesOf(x.Objects[h]) {
		x.removeName(h, n)
	}
	delete(x.Objects, h)
}

func (x ObjectIndex) removeName(h pkcs11.ObjectHandle, n ObjectName) {
	rest := slices.DeleteFunc(slices.Clone(x.named[n]), func(other pkcs11.ObjectHandle) bool { return other == h })
	x.named[n] = rest
	if len(rest) == 0 {
		delete(x.named, n)
	}
}

// linked returns the objects that have one of the names, and all that share an ID or public key with these, directly or through
// others. No other object affects how they are listed.
func (x ObjectIndex) linked(names map[ObjectName]bool) p11.ObjectMap {
	next := slices.Collect(maps.Keys(names))
	group := p11.ObjectMap{}
	seen := maps.Clone(names)
	for ; len(next) > 0; next = next[1:] {
		for _, h := range x.Lookup(next[0]) {
			group[h] = x.Objects[h]
			for _, n := range linksOf(group[h]) {
				if !seen[n] {
					seen[n] = true
					next = append(next, n)
				}
			}
		}
	}

	return group
}
