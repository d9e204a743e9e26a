// Package catalog decides which stored backup restores each key, when another backup is needed, and which ones may be deleted. It
// is pure: it sees the replicated state and catalogs, never a file or a token. DESIGN.md explains the rules.
package catalog

import (
	"bytes"
	"hash/fnv"
	"iter"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// A keyID is a short hash of a key's fingerprint, by which the records of backups list the key. It is not its CKA_ID.
type keyID = model.KeyMarkID

// An edition is a checksum of a key's names, certificates and purpose. The zero edition is not known, and matches none.
type edition [model.KeyMarkSize - len(keyID{})]byte

func editionOf(h model.Held) edition {
	if h.Fingerprint == "" {
		return edition{}
	}
	sum := fnv.New32a()
	sum.Write([]byte(h.Stored + "\x00" + string(h.Certs) + "\x00" + h.Use))
	e := edition(sum.Sum(nil))
	e[0] |= 1 // never the zero edition
	return e
}

// A keyMark identifies a key and its edition in a backup.
type keyMark struct {
	id      keyID
	edition edition
}

// Keys are the keys of one slot in a backup: marks in the order of their IDs, as model.StoredBackup has them.
type Keys []byte

// KeysOf lists keys that were written to a backup. listed is the node's inventory in the state that the backup contains.
func KeysOf(fingerprints []string, listed map[string]model.Held) Keys {
	marks := make([]keyMark, len(fingerprints))
	for i, fp := range fingerprints {
		marks[i] = keyMark{model.MarkID(fp), editionOf(listed[fp])}
	}
	return sortedKeys(marks)
}

func sortedKeys(marks []keyMark) Keys {
	slices.SortFunc(marks, func(a, b keyMark) int { return bytes.Compare(a.id[:], b.id[:]) })
	var keys Keys
	for _, m := range slices.Compact(marks) {
		keys = keys.add(m)
	}
	return keys
}

func (k Keys) add(m keyMark) Keys { return append(append(k, m.id[:]...), m.edition[:]...) }

// Len counts the keys.
func (k Keys) Len() int { return len(k) / model.KeyMarkSize }

func (k Keys) at(i int) keyMark {
	b := k[i*model.KeyMarkSize:]
	return keyMark{keyID(b), edition(b[len(keyID{}):])}
}

func (k Keys) all() iter.Seq[keyMark] {
	return func(yield func(keyMark) bool) {
		for i := range k.Len() {
			if !yield(k.at(i)) {
				return
			}
		}
	}
}

func (k Keys) find(id keyID) (edition, bool) {
	i, found := id.Find(k)
	if !found {
		return edition{}, false
	}
	return k.at(i).edition, true
}
