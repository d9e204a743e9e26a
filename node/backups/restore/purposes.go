// This file finds out what the keys in a backup are for, such as CA or OCSP, so that they keep their purpose when they are restored.

package restore

import (
	"slices"
	"sync"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/syncpkg"
)

// purposes finds the purposes of the keys in a backup. No attribute stores a purpose, and the cluster forgets it with the last token
// that had the key, but the state in the backup has it.
type purposes struct {
	now  *state.State
	then func() (*state.State, error) // read only where it is needed
}

func newPurposes(now *state.State, from *backup.File, code *backup.Code) purposes {
	return purposes{now, sync.OnceValues(func() (*state.State, error) {
		if !slices.ContainsFunc(from.Manifest.Parts, func(p backup.Part) bool { return p.Kind == backup.KindState }) {
			return new(state.State), nil // the format allows a backup of keys alone
		}
		return readState(from, code)
	})}
}

// add sets the purposes of a slot's keys: from their certificates, the current state, or the state in the backup.
func (p purposes) add(slot Slot, pkg *syncpkg.Package) error {
	kinds := map[string]string{}
	for _, k := range pkg.Content.Keys {
		kinds[k.Fingerprint()] = keyforms.Kinds(p.now, slot.Slot, []syncpkg.Key{k})[0]
	}

	for i, k := range slot.Keys {
		kind := kinds[k.Key.Fingerprint]
		if kind == model.UseOther && k.Action != keysync.ActionSkip {
			then, err := p.then()
			if err != nil {
				return err
			}
			if was := then.KeyKind(slot.Slot, k.Key.Fingerprint); was != model.UseEscrow { // only this cluster says which keys open its escrow
				kind = was
			}
		}

		if kind != model.UseEscrow && k.Action != keysync.ActionSkip { // the key may have become a CA key since, in a slot that was removed
			kind = keyforms.StrictestKind(p.now, k.Key.Fingerprint, kind)
		}
		slot.Keys[i].Use = kind
	}

	return nil
}

// usesOf returns the kinds of the chosen keys of a slot, and the purposes for the record of their package.
func usesOf(slot string, prints []string, wanted map[slotKey]Key) (kinds []string, uses map[string]string) {
	uses = map[string]string{}
	found := map[string]bool{}
	for _, fp := range prints {
		use := wanted[slotKey{slot, fp}].Use
		found[use] = true
		if use == model.UseCA || use == model.UseOCSP {
			uses[fp] = use
		}
	}
	if len(uses) == 0 {
		uses = nil
	}
	return slices.DeleteFunc(model.HeldKinds(), func(kind string) bool { return !found[kind] }), uses
}
