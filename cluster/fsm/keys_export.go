package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyOpenExport(c *commands.OpenExport, s *state.State, m model.Meta) error {
	e := model.Export{Slot: c.Slot, Keys: c.Keys, Recipient: c.Recipient, Fingerprint: model.RecipientFingerprint(c.Public),
		Public: c.Public, Reason: c.Reason, By: m.Actor.String(), Opened: m.Time, Until: m.Time.Add(c.Period()),
		Approved: len(policiesOn(s, c, m)) > 0}
	endExpiredExports(s, m)
	s.Exports = cow.With(s.Exports, state.ExportName(e.Slot, e.Fingerprint), e)
	return nil
}

// applyCloseExport succeeds if nothing is open, unless the command names a recipient: a mistyped name must not look like success.
func applyCloseExport(c *commands.CloseExport, s *state.State, m model.Meta) error {
	if _, err := s.FindSlot(c.Slot); err != nil {
		return err
	}

	found := false
	closes := func(slot, recipient string) bool {
		named := slot == c.Slot && (c.Recipient == "" || recipient == c.Recipient)
		found = found || named
		return named
	}

	dropExports(s, func(e model.Export) bool { return closes(e.Slot, e.Recipient) })
	withdrawRequests(s, m, "the export was closed by "+m.Actor.String(), func(a model.Approval) bool {
		open, opens := commands.Requested(a).(*commands.OpenExport)
		return opens && closes(open.Slot, open.Recipient)
	})

	if !found && c.Recipient != "" {
		return model.Refuse("no-export", c.Slot, c.Recipient)
	}
	return nil
}

// dropExports removes some exports, and returns them in order.
func dropExports(s *state.State, which func(model.Export) bool) (dropped []model.Export) {
	for _, name := range cow.SortedKeys(s.Exports) {
		if e := s.Exports[name]; which(e) {
			dropped = append(dropped, e)
			s.Exports = model.OrNil(cow.Without(s.Exports, name))
		}
	}
	return dropped
}

// endExports closes some exports as a side effect of another command, and records why.
func endExports(s *state.State, m model.Meta, why string, which func(model.Export) bool) {
	for _, e := range dropExports(s, which) {
		trail.Record(s, m, model.Entry{Act: model.ActExportClose, Object: "slot/" + e.Slot, Result: model.Done, Scope: model.NewScope(nil, e.Keys...),
			Detail: model.ClipTo("for "+commands.DescribeRecipient(e.Recipient, e.Fingerprint)+", because "+why, model.MaxText)})
	}
}

// endExpiredExports follows each command. It removes an export once the log has passed its end, so that a clock which is set back does not
// open it again. An export also ends with its slot, so that a new slot of that label inherits none.
func endExpiredExports(s *state.State, m model.Meta) {
	if len(s.Exports) == 0 {
		return
	}

	m.Actor = model.Actor{Kind: model.ByNode, Name: m.Node}
	endExports(s, m, "its period has ended", func(e model.Export) bool { return !m.Time.Before(e.Until) })
	endExports(s, m, "its slot was removed", func(e model.Export) bool { return s.Slots[e.Slot].Label == "" })
}

// closeExports is the CredentialRule.Apply that closes exports.
func closeExports(s *state.State, in state.Incident) {
	endExports(s, in.Meta, in.Why, func(e model.Export) bool { return in.Concerns(model.By(e.By)) })
}
