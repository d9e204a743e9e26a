package state

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// Nothing takes an exported key back, so the record of an export is never removed. It belongs to the key's fingerprint, not to a slot or
// token, and so also applies after the key was destroyed and imported again, and in each other slot.

// maxExported limits the records. When it is reached, exports are refused: evicting a record would hide a recipient.
const maxExported = 20_000

// ExportAdds reports whether s lacks the record, or has a less certain one.
func ExportAdds(e model.Exported, s *State) bool {
	return e.Outweighs(s.Exported[e.Name()])
}

// ExportedKeys returns the records of a key, or those of all keys if the fingerprint is empty. The oldest is first.
func ExportedKeys(s *State, fingerprint string) []model.Exported {
	list := []model.Exported{}
	for _, e := range s.Exported {
		if fingerprint == "" || e.Key == fingerprint {
			list = append(list, e)
		}
	}

	slices.SortFunc(list, func(a, b model.Exported) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Name(), b.Name())) })
	return list
}

// CheckRoomToExport refuses an export that needs a new record when there is no room for one.
func (s *State) CheckRoomToExport(key, recipient string) error {
	if _, recorded := s.Exported[model.ExportedName(key, recipient)]; !recorded && len(s.Exported) >= maxExported {
		return model.Refuse("exported-full", len(s.Exported))
	}
	return nil
}

// NewExported returns the record of a key that leaves by an export, without its time and result.
func (s *State) NewExported(e model.Export, fp string) model.Exported {
	return model.Exported{Key: fp, Label: s.LastKnown(e.Slot, "", fp).Label, Slot: e.Slot, Recipient: e.Recipient, Fingerprint: e.Fingerprint}
}

// exportGrants returns the recipients of some keys, and those for whom an export of one of them is open. Each grant lists its keys.
func (s *State) exportGrants(which func(slot, fp string) bool) (grants []access.Grant) {
	add := func(g access.Grant, fp string) {
		if !which(g.Slot, fp) {
			return
		}

		i := slices.IndexFunc(grants, func(other access.Grant) bool {
			return other.Way == g.Way && other.Slot == g.Slot && other.Name == g.Name && other.Recipient == g.Recipient && other.Unconfirmed == g.Unconfirmed
		})
		if i < 0 {
			i = len(grants)
			grants = append(grants, g)
		}
		grants[i].Keys = append(grants[i].Keys, fp)
	}

	for _, e := range ExportedKeys(s, "") {
		add(e.Grant(), e.Key)
	}
	for _, name := range cow.SortedKeys(s.Exports) {
		for _, fp := range s.Exports[name].Keys {
			add(s.Exports[name].Grant(), fp)
		}
	}
	return grants
}

// slotExportGrants is exportGrants for the keys that a slot has or had.
func (s *State) slotExportGrants(slot model.Slot) []access.Grant {
	return s.exportGrants(func(from, fp string) bool { return from == slot.Label || s.Knows(slot, fp) })
}

// HideExported marks the records that a view lacks: those of a hidden slot, unless a visible slot has the same key.
func (s *State) HideExported(h access.Hidden) {
	for _, e := range s.Exported {
		if h.Slot(e.Slot) {
			shown := func(slot model.Slot) bool { return !h.Slot(slot.Label) && s.Knows(slot, e.Key) }
			h.Objects["exported/"+e.Name()] = !slices.ContainsFunc(s.AllSlots(), shown)
		}
	}
}
