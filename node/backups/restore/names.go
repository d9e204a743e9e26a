// This file gives the keys in a backup the names that they had when their cluster was lost. A key that was made non-extractable and then
// renamed is only in backups with its earlier name, which another key may have by now.

package restore

import (
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// giveLastNames renames the keys of a package that a restore of the cluster waits for. It leaves the names in a backup that may be later
// than all that the cluster knows.
func giveLastNames(s *state.State, m backup.Manifest, p *syncpkg.Package) {
	after := s.Backup.After
	if after == nil || m.Cluster.ID != s.Cluster.ID || m.Cluster.Generation == s.Cluster.Generation {
		return
	}

	slot := p.Head.Header.Slot
	lost := after.Slots[slot]
	earlier := includes(s, m) || m.Audit.Seq <= lost.AsOf
	for i, k := range p.Content.Keys {
		fp := k.Fingerprint()
		want := lost.Keys[fp]
		awaited := s.Unfinished() || !s.KeyRestored(slot, fp)
		if awaited && (earlier || want.Offered) && catalog.Renames(want.Latest, m, slot) {
			p.Content.Keys[i] = withNames(k, want.Latest.Label, want.Latest.ID)
		}
	}
}

// withNames returns a key with another label and ID. Its public key object and certificates follow where they had the same as the key. A key
// without a label stays so if a certificate names it, as in Java.
func withNames(k syncpkg.Key, label, id string) syncpkg.Key {
	oldLabel := keyforms.Label(k)
	oldID := k.ID
	if hsm.Shown(oldLabel) == label && oldID == id {
		return k
	}

	follow := func(n *syncpkg.Names) *syncpkg.Names {
		if n == nil {
			return nil
		}

		renamed := *n
		if n.ID == oldID {
			renamed.ID = id
		}
		if string(n.Label) == oldLabel {
			renamed.Label = []byte(label)
		}
		return &renamed
	}

	if k.Label != "" || oldLabel == "" {
		k.Label = label
	}
	k.ID = id
	k.Exact = nil
	if len(id) > 2*syncpkg.MaxID {
		k.ID = id[:2*syncpkg.MaxID]
		k.Exact = &syncpkg.Names{ID: id, Label: []byte(k.Label)}
	}

	if k.PublicObject != nil {
		public := *k.PublicObject
		public.Exact = follow(public.Exact)
		k.PublicObject = &public
	}

	k.Certificates = slices.Clone(k.Certificates)
	for i, c := range k.Certificates {
		if c.Label == oldLabel && (c.Exact == nil || c.Exact.ID == oldID) { // an issuer has another ID
			k.Certificates[i].Label = label
			k.Certificates[i].Exact = follow(c.Exact)
		}
	}
	return k
}
