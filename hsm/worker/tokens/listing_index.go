// This file indexes the cached objects of a token by CKA_ID, CKA_LABEL and public key. With it, the work after a change depends on
// the number of related objects, and not on the size of the token.

package worker

import (
	"bytes"
	"maps"
	"slices"

	"github.com/miekg/pkcs11"
)

// An objectName is a value by which objects are looked up, and which several can share: an ID, a label or a public key.
type objectName struct {
	attribute uint
	value     string
}

func byID(id []byte) objectName       { return objectName{pkcs11.CKA_ID, string(id)} }
func byLabel(label string) objectName { return objectName{pkcs11.CKA_LABEL, label} }
func byPublic(public []byte) objectName {
	return objectName{pkcs11.CKA_PUBLIC_KEY_INFO, string(public)}
}

func (o object) names() [3]objectName {
	return [3]objectName{byID(o.values[pkcs11.CKA_ID]), byLabel(label(o)), byPublic(o.public)}
}

// links returns the names that tie an object to others with which it is listed: its ID and its public key. An empty ID is a link
// too, because keys without an ID may be indistinguishable from each other (markKeysKnownByName).
func (o object) links() []objectName {
	if len(o.public) == 0 {
		return []objectName{byID(o.values[pkcs11.CKA_ID])}
	}
	return []objectName{byID(o.values[pkcs11.CKA_ID]), byPublic(o.public)}
}

// An objectIndex holds objects, and finds them by objectName.
type objectIndex struct {
	objects objectMap                            // only put and remove modify it
	named   map[objectName][]pkcs11.ObjectHandle // clones share these slices, so they are only appended to or replaced
}

func (x objectIndex) clone() objectIndex {
	return objectIndex{maps.Clone(x.objects), maps.Clone(x.named)}
}

// lookup returns the objects that have a name. The caller must not modify the result.
func (x objectIndex) lookup(n objectName) []pkcs11.ObjectHandle { return x.named[n] }

// lookup is like objectIndex.lookup, but goes through all objects.
func (v objectMap) lookup(n objectName) (list []pkcs11.ObjectHandle) {
	value := []byte(n.value)
	for h, o := range v {
		has := o.public
		if n.attribute != pkcs11.CKA_PUBLIC_KEY_INFO {
			has = o.values[n.attribute]
		}
		if bytes.Equal(has, value) {
			list = append(list, h)
		}
	}
	return list
}

func (x objectIndex) put(h pkcs11.ObjectHandle, o object) {
	was, known := x.objects[h]
	before := was.names()
	for i, n := range o.names() {
		if known && n == before[i] {
			continue
		}
		if known {
			x.removeName(h, before[i])
		}
		x.named[n] = append(x.named[n], h)
	}
	x.objects[h] = o
}

func (x objectIndex) remove(h pkcs11.ObjectHandle) {
	for _, n := range x.objects[h].names() {
		x.removeName(h, n)
	}
	delete(x.objects, h)
}

func (x objectIndex) removeName(h pkcs11.ObjectHandle, n objectName) {
	rest := slices.DeleteFunc(slices.Clone(x.named[n]), func(other pkcs11.ObjectHandle) bool { return other == h })
	x.named[n] = rest
	if len(rest) == 0 {
		delete(x.named, n)
	}
}

// linked returns the objects that have one of the names, and all that share an ID or public key with these, directly or through
// others. No other object affects how they are listed.
func (x objectIndex) linked(names map[objectName]bool) objectMap {
	next := slices.Collect(maps.Keys(names))
	group := objectMap{}
	seen := maps.Clone(names)
	for ; len(next) > 0; next = next[1:] {
		for _, h := range x.lookup(next[0]) {
			group[h] = x.objects[h]
			for _, n := range group[h].links() {
				if !seen[n] {
					seen[n] = true
					next = append(next, n)
				}
			}
		}
	}

	return group
}
