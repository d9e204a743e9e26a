package fsm

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyReportUnmet(c *commands.ReportUnmet, s *state.State, m model.Meta) error {
	act, err := s.RunningAct(c.Act, c.Slot, m, commands.ActKeyCreate)
	if err != nil {
		return err
	}

	// The key must be new. Otherwise any key could be sealed, or given to the client.
	unreported := len(c.Attributes) == 0 && len(s.HoldersOf(c.Slot, c.Key)) == 0
	if act.Actor.Kind != model.ByClient || !(unreported || s.HeldOnlySince(c.Slot, c.Key, act.Started)) {
		return model.Refuse("no-action", c.Act)
	}

	if c.Own {
		s.AddOwnKey(act.Actor.Name, c.Slot, c.Key)
	}
	if len(c.Attributes) == 0 {
		return nil
	}

	asked := slices.Contains(c.Attributes, model.NotExtractable)
	u := model.Unmet{Slot: c.Slot, Key: c.Key, Client: act.Actor.Name, Attributes: c.Attributes}
	u.Promised = asked && s.Protocol() >= model.ProtocolPromises
	u.Sealable = u.Promised || (asked && !c.NoSeal) // an order knows which tokens cannot seal

	s.Unmet = cow.With(s.Unmet, model.DestructionName(c.Slot, c.Key), u)
	if len(s.Unmet) > model.KeptUnmet {
		maps.DeleteFunc(s.Unmet, func(_ string, u model.Unmet) bool { return u.Slot == c.Slot && !s.NeedsUnmet(u) })
	}
	return nil
}

// promiseOriginal gives a non-extractable key a promise when an act begins to import its file, and so before it has an extractable copy.
func promiseOriginal(s *state.State, c *commands.BeginAct, m model.Meta) {
	if c.Act != commands.ActKeyImport || s.Protocol() < model.ProtocolPromises {
		return
	}

	for _, key := range c.Keys.Items() {
		fp := key.Fingerprint
		if !state.OnlySealed(s, c.Slot, fp) || state.Promised(s, c.Slot, fp) {
			continue
		}

		u := model.Unmet{Slot: c.Slot, Key: fp, Attributes: []string{model.NotExtractable}, Sealable: true, Promised: true, ImportedBy: m.Actor.String()}
		s.Unmet = cow.With(s.Unmet, model.DestructionName(c.Slot, fp), u)
	}
}

// endDeliveries notes the slots whose codes an application no longer gets. It still knows each code until that is replaced.
func endDeliveries(s *state.State, was, is model.App, m model.Meta) {
	if s.Protocol() < model.ProtocolPromises {
		return
	}

	for _, label := range was.Slots {
		if slot, ends := state.AfterDelivery(s.Labeled(label), was, is, m.Time); ends {
			putLabeled(s, slot)
		}
	}
}

// recallDeliveries sets DeliveryEnded in all slots, if the step from before to s is the one to ProtocolPromises.
func recallDeliveries(s, before *state.State) {
	if before.Protocol() >= model.ProtocolPromises || s.Protocol() < model.ProtocolPromises {
		return
	}

	ends := s.PastDeliveries()
	for _, slot := range s.AllSlots() {
		var last time.Time
		for _, end := range ends {
			if end.Concerns(slot) && end.Time.After(last) {
				last = end.Time
			}
		}

		if last.After(slot.DeliveryEnded) {
			putLabeled(s, s.AfterUnnamedDelivery(slot, last))
		}
	}
}

// inheritPromises passes promises on to a slot, for the keys that a token has brought from other slots.
func inheritPromises(s *state.State, report *commands.ReportKeys, node string) {
	for _, origin := range s.SlotsWithIDs(s.Slots[report.Slot].Seats[node].From.Items()) {
		for _, key := range report.Put {
			u := s.Unmet[model.DestructionName(origin.Label, key.Fingerprint)]
			name := model.DestructionName(report.Slot, key.Fingerprint)
			if _, recorded := s.Unmet[name]; u.Promised && !recorded {
				u.Slot = report.Slot
				s.Unmet = cow.With(s.Unmet, name, u)
			}
		}
	}
}

// withdrawPromise records a person's decision that a key may be taken.
func withdrawPromise(s *state.State, label, fp string) {
	name := model.DestructionName(label, fp)
	if u := s.Unmet[name]; u.Promised {
		u.Promised = false
		s.Unmet = cow.With(s.Unmet, name, u)
	}
}
