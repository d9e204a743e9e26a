package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// An export gives a key to another system, wrapped for that system's RSA public key. It is closed until a security officer opens it for
// some keys, one recipient and a period. This file says which keys can be exported, and authorizes the act. keys_exported.go has the
// lasting records.

// ExportName returns the key of an export in State.Exports.
func ExportName(slot, recipient string) string { return recipient + " " + slot }

// OpenExports returns the exports that are open at a time, ordered by slot and recipient.
func OpenExports(s *State, now time.Time) []model.Export {
	list := []model.Export{}
	for _, e := range s.Exports {
		if now.Before(e.Until) {
			list = append(list, e)
		}
	}

	slices.SortFunc(list, func(a, b model.Export) int {
		return slices.Compare([]string{a.Slot, a.Recipient}, []string{b.Slot, b.Recipient})
	})
	return list
}

// LeavesLevel returns the security level whose protection a key loses by an export from a slot, or 0.
func LeavesLevel(s *State, slot string) int {
	if high := s.Slots[slot].HighestLevel(); model.LowersLevel(high, 0) {
		return high
	}
	return 0
}

// CheckExportable returns why no export can have a key of a slot, or nil.
func CheckExportable(s *State, label, fp string) error {
	holders := s.HoldersOf(label, fp)
	if len(holders) == 0 {
		return model.Refuse("export-no-key", model.Clip(fp), label)
	}

	slot := s.Slots[label]
	key := s.Keys[label][holders[0]].List().Get(fp)
	name := model.Clip(key.Label)
	if name == "" {
		name = model.Clip(fp)
	}

	family, _, _ := strings.Cut(key.Type, " ")
	_, master := s.Escrow.Masters[fp]
	_, destroyed := s.Destruction(label, fp)
	_, sealed := SealOrderOf(s, label, key)
	switch {
	case master:
		return model.Refuse("export-master", name)
	case destroyed:
		return model.Refuse("export-destroyed", name)
	case slot.Domain.ID != "" && key.Class == model.PrivateKey:
		return model.Refuse("export-domain", name, label)
	case sealed:
		return model.Refuse("export-sealed", name)
	case s.HasSealedCopy(label, fp):
		return model.Refuse("export-not-extractable", name)
	case Promised(s, label, fp):
		return model.Refuse("export-promised", name)
	case !slices.Contains([]string{"RSA", "EC", "AES"}, family):
		return model.Refuse("export-type", name, key.Type)
	case !key.Identified():
		return model.Refuse("export-unverified", name)
	}
	return slot.Refuses(model.Actor{}, model.UsesOfKey(s.KeyKind(label, fp))...)
}

// MayExport refuses an act of export, unless an export of its key is open for its recipient at the time of the log entry. The key is checked
// again, because it may have been sealed or protected since the opening.
func (s *State) MayExport(c *commands.BeginAct, m model.Meta) error {
	if err := Authorize(s, m.Actor, m.Node, model.MayManageKeys, c.Slot); err != nil { // the permission that the sender names is not enough
		return err
	}

	keys := c.Keys.Items()
	if len(keys) != 1 || c.Object != "slot/"+c.Slot {
		return model.Refuse("export-one-key")
	}
	fp := keys[0].Fingerprint
	if err := CheckExportable(s, c.Slot, fp); err != nil {
		return err
	}

	e := s.Exports[ExportName(c.Slot, c.Recipient)]
	if !m.Time.Before(e.Until) || !slices.Contains(e.Keys, fp) {
		return s.refuseExport(c.Slot, keys[0], m.Time)
	}
	return model.Check(s.checkExporter(e, m.Actor), s.CheckRoomToExport(fp, e.Fingerprint))
}

// refuseExport says why a key cannot be exported to a recipient for whom no export of it is open.
func (s *State) refuseExport(slot string, key model.ActKey, now time.Time) error {
	name := model.Clip(cmp.Or(key.Label, key.Fingerprint))
	hasKey := func(e model.Export) bool { return e.Slot == slot && slices.Contains(e.Keys, key.Fingerprint) }
	if slices.ContainsFunc(OpenExports(s, now), hasKey) {
		return model.Refuse("export-other", name, slot)
	}
	return model.Refuse("export-closed", name, slot)
}

// checkExporter refuses the account that has opened an export without approvals, its API tokens, and an account whose password it knows.
// The console is exempt, as from all roles: root can reach an active token without Keyferry.
func (s *State) checkExporter(e model.Export, actor model.Actor) error {
	if e.Approved || actor.Kind != model.ByAccount {
		return nil
	}
	if opener := model.By(e.By); actor.Owner() == opener || s.Accounts[actor.Name].KnownTo(opener) {
		return model.Refuse("export-alone", opener.Name)
	}
	return nil
}

// ExportsBySlot returns the exports of each slot in a form that can be compared.
func (s *State) ExportsBySlot() map[string]any {
	slots := map[string]any{}
	for _, e := range s.Exports {
		same := maps.Clone(s.Exports)
		maps.DeleteFunc(same, func(_ string, other model.Export) bool { return other.Slot != e.Slot })
		slots[e.Slot] = same
	}
	return slots
}
