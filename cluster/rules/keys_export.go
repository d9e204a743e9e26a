package rules

import (
	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func openExportRules(c *commands.OpenExport) Rules {
	return personal(ofSlot(c.Slot, c.Keys...), effects{Access: forCommand(c, openExportAddedAccess), alsoNow: exportActs(c.Slot), forTwo: model.ActExportOpen})
}

// openExportAddedAccess returns the recipient, for each key. Opening always widens access, even for a recipient who has had the key before.
func openExportAddedAccess(c *commands.OpenExport, _ *state.State) (changes []access.Change) {
	grant := model.Export{Slot: c.Slot, Recipient: c.Recipient, Fingerprint: model.RecipientFingerprint(c.Public)}.Grant()
	for _, fp := range c.Keys {
		changes = append(changes, access.Change{Grant: grant, Key: fp})
	}
	return changes
}

// exportActs returns a function for effects.alsoNow. It adds the policy on security levels where keys never go to a token without one:
// nobody has rated the recipient.
func exportActs(slot string) func(*state.State, model.Meta) []string {
	return func(s *state.State, _ model.Meta) []string {
		if state.LeavesLevel(s, slot) > 0 {
			return []string{model.ActSeatLevel}
		}
		return nil
	}
}

func openExportAllowed(c *commands.OpenExport, s *state.State, m model.Meta) error {
	if _, err := s.FindSlot(c.Slot); err != nil {
		return err
	}

	open := state.OpenExports(s, m.Time)
	fingerprint := model.RecipientFingerprint(c.Public)
	for _, e := range open {
		if e.Slot == c.Slot && (e.Fingerprint == fingerprint || e.Recipient == c.Recipient) {
			return model.Refuse("export-open", c.Slot, e.Recipient)
		}
	}
	if len(open) >= model.MaxOpenExports {
		return model.Refuse("exports-full", len(open))
	}

	return model.CheckEach(c.Keys, func(fp string) error {
		return model.Check(state.CheckExportable(s, c.Slot, fp), s.CheckRoomToExport(fp, fingerprint))
	})
}

func closeExportRules(c *commands.CloseExport) Rules { return scriptable(ofSlot(c.Slot), noEffects) }

func adoptExportedRules(c *commands.AdoptExported) Rules { return report(naming(c.Slot)) }
