package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyPutSeat(c *commands.PutSeat, s *state.State, m model.Meta) error {
	old, seated := s.Slots[c.Slot].Seats[m.Node]
	slot, seat, err := placeSeat(c, s, m)
	if err != nil {
		return err
	}
	seat.Adopted = s.IsAdopted(c.Slot, seat, old, m)
	seat.Waits = (!seated || old.Serial != seat.Serial || old.Waits) && (s.MustWait(slot, seat, m) || s.WouldDisclose(c.Slot, seat))
	seat.Waits = seat.Waits || c.WentBack && seated && seat.Mode != old.Mode && !s.ChoosesMode(c.Slot, m.Node)
	if seat.Mode != model.Shared && old.Mode == model.Shared {
		slot.Leaves(m.Node)
	}
	if s.KeepOfficer(&slot, m.Node, c.Officer); seat.Waits {
		putSeat(s, slot, seat)
	} else {
		putAdmittedSeat(s, slot, seat)
	}
	return nil
}

// placeSeat returns the seat as it is to be, and its slot, which does not have it yet.
func placeSeat(c *commands.PutSeat, s *state.State, m model.Meta) (model.Slot, model.Seat, error) {
	seat := c.Seat
	seat.Node, seat.Since, seat.By, seat.Level, seat.Adopted = m.Node, m.Time, m.Actor.String(), 0, false
	seat.Consent, seat.KnownTo = "", model.List[string]{}
	slot, there := s.Slots[c.Slot]
	for _, label := range cow.SortedKeys(s.Slots) {
		if other, ok := s.Slots[label].Seats[m.Node]; ok && label != c.Slot && other.Serial == seat.Serial {
			return slot, seat, model.Refuse("token-elsewhere", other.Serial, label)
		}
	}
	if !there && len(s.Slots) >= model.MaxSlots {
		return slot, seat, model.Refuse("slots-full", len(s.Slots))
	}
	old, seated := slot.Seats[m.Node]
	seat.OldCode = old.OldCode && old.Serial == seat.Serial && old.CodeSince.Equal(seat.CodeSince)
	if seated && old.State == seat.State {
		seat.Since = old.Since
	}
	if seated && old.Serial == seat.Serial {
		seat.Level, seat.From, seat.Adopted = old.Level, old.From, old.Adopted
		seat.Consent, seat.KnownTo = old.Consent, old.KnownTo
		if len(slot.Seats) == 1 {
			restrictSlot(s, &slot, c.Restrictions, m)
		}
		return slot, seat, nil
	}
	created, _ := s.CreatingAct(c.Slot, m.Node)
	seat.From = model.ListOf(slices.Compact(slices.Sorted(slices.Values(append(seat.From.Items(), created.From.Items()...))))...)
	origins := s.SlotsWithIDs(seat.From.Items())
	if !there {
		slot = newSlot(s, c.Slot, origins, m)
		if !slices.ContainsFunc(origins, func(o model.Slot) bool { return o.Label != c.Slot }) { // whose guards it would not inherit then
			restrictSlot(s, &slot, c.Restrictions, m)
		}
		narrows := c.Sync == model.ByHand && slot.Sync.Mode != "" && slot.Created.Equal(m.Time) // the policy of an origin with another label
		free := !s.GuardsTravel() && len(slot.Policies) == 0
		if c.Sync != "" && c.Sync != slot.Sync.Mode && (narrows || free) { // else it begins by hand, and another way is asked for
			slot.Sync = model.SyncPolicy{Mode: c.Sync, Set: m.Time, By: m.Actor.String(), Version: s.Index}
		}
	}
	if seated { // what the other token held was not removed from this one
		if !s.Replays(earlier.RemovedTokensForgotten) {
			slot = s.WithSeatRetired(slot, m.Node, m)
		}
		dropInventory(s, c.Slot, m.Node)
	} else {
		resumeInventory(s, c.Slot, m.Node, seat.Serial)
	}
	inheritVacancy(s, &slot, &seat)
	restoreTokenHistory(s, &slot, &seat, origins, created)
	return slot, seat, nil
}

// newSlot returns the slot that a first token creates. If a removed slot has the label, that slot leaves State.Removed and continues.
// Otherwise the slot is new, and has the synchronization settings of the token's first origin.
func newSlot(s *state.State, label string, origins []model.Slot, m model.Meta) model.Slot {
	if last := s.Labeled(label); last.Label != "" {
		origins = append([]model.Slot{last}, origins...)
	}

	slot := model.Slot{Label: label, Created: m.Time, Isolated: s.IsIsolated(label)} // the audit log knows slots only by label
	slot.DeliveryEnded = s.LastDelivery(origins, m)
	for _, origin := range slices.Backward(origins) {
		if origin.Label != label {
			slot.Sync = origin.Sync
			continue
		}
		s.Removed = model.OrNil(cow.Without(s.Removed, origin.ID()))
		for _, other := range s.Slots {
			if name := origin.Settings.Name; other.Label == name || other.Settings.Name == name {
				origin.Settings.Name = ""
			}
		}
		origin.Isolated = origin.Isolated || slot.Isolated
		return origin
	}

	return slot
}

// putSeat stores seat in slot.
func putSeat(s *state.State, slot model.Slot, seat model.Seat) {
	slot.Seats = cow.With(slot.Seats, seat.Node, s.Rated(slot.WithoutFormerApps(seat)))
	if len(slot.Custody) > 0 {
		s.ForgetSplits(&slot)
	}
	s.Slots = cow.With(s.Slots, slot.Label, slot)
}

func applyReportSeat(c *commands.ReportSeat, s *state.State, m model.Meta) error {
	slot, seat, err := s.FindSeat(c.Slot, m.Node)
	if err != nil {
		return err
	}
	old := seat
	seat.State, seat.Reason, seat.CodeFacts, seat.Wrapping, seat.Next = c.State, c.Reason, c.CodeFacts, c.Wrapping, c.Next
	seat.Software, seat.NoDestroy = seat.Software || c.Software, seat.NoDestroy || c.NoDestroy
	seat.NoSeal = seat.NoSeal || c.NoSeal
	if !s.Replays(earlier.KeptCodesNeedNoAdmission) {
		if seat.Kept && !old.Kept && !s.ChoosesMode(c.Slot, m.Node) {
			seat.Waits = true
		}
	}
	if c.Manual && seat.Mode == model.Manual && c.CodeSince.Before(old.CodeSince) { // a snapshot may have brought a replaced code back
		seat.Waits = true
	}
	if c.Manual && seat.Mode == model.Manual && c.CodeSince.After(old.CodeSince) {
		if seat.OldCode = false; !old.OldCode { // else it has caught up
			slot.MarkOldCodes(m.Node)
		}
	}
	if c.Next > 0 {
		if _, ok := slot.Generation(c.Next); !ok { // before the token has a code that nobody could rebuild
			return model.Refuse("generation-gone", c.Slot, c.Next)
		}
	}
	if c.Receiver != "" {
		seat.Receiver = c.Receiver
	}
	if seat == old {
		return nil
	}
	if seat.CodeRefused && !old.CodeRefused {
		trail.Record(s, m, model.Entry{Act: model.NoteCodeDiffers, Object: "slot/" + c.Slot, Result: model.Failed,
			Detail: "the token of node " + m.Node + " does not take the stored code: another program has changed it; it is not tried again"})
	}
	if seat.State != old.State {
		seat.Since = m.Time
		detail := string(old.State) + " to " + string(seat.State)
		if seat.Reason != "" {
			detail += ": " + seat.Reason
		}
		trail.Record(s, m, model.Entry{Act: c.Kind(), Object: "slot/" + c.Slot, Result: model.Done, Detail: detail})
	}
	putSeat(s, slot, seat)
	return nil
}

// putAdmittedSeat stores an admitted token. The token fills a vacancy, if there is one, and is no longer a former token.
func putAdmittedSeat(s *state.State, slot model.Slot, seat model.Seat) {
	if !s.StandsIn(slot, seat.Node) {
		slot.FillVacancy(seat.Node)
	}
	slot.Removed.Tokens = slot.Removed.Without(seat.Node, seat.Serial)
	seat.Waits = false
	putSeat(s, slot, seat)
	dropRegainedKeys(s, slot.Label, seat.Node)
}

func applyAdmitSeat(c *commands.AdmitSeat, s *state.State) error {
	slot, seat, err := s.FindSeat(c.Slot, c.Node)
	if err != nil {
		return err
	}
	switch {
	case seat.Serial != c.Serial:
		return model.Refuse("token-replaced", c.Node, c.Slot)
	case !seat.Waits:
		return model.Refuse("takes-part", c.Node, c.Slot)
	}
	seat.Adopted = false
	putAdmittedSeat(s, slot, seat)
	return nil
}

// putLabeled stores a slot that Labeled has returned.
func putLabeled(s *state.State, slot model.Slot) {
	if s.IsCurrent(slot) {
		s.Slots = cow.With(s.Slots, slot.Label, slot)
	} else {
		s.Removed = cow.With(s.Removed, slot.ID(), slot)
	}
}
