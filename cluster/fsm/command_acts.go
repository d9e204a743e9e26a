package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// An act, such as creating a key, runs outside the state machine. This file records its beginning and its end.

// beginActAllowed asks for the same right in the slot whose key signs. It refuses to recover a key where that cannot be approved, and to
// remove one that keys in escrow need.
func beginActAllowed(c *commands.BeginAct, s *state.State, m model.Meta) error {
	if c.Signer != "" {
		if err := state.Authorize(s, m.Actor, m.Node, c.Permission, c.Signer); err != nil {
			return err
		}
	}
	if err := model.Check(s.CheckDomainAct(c, m), s.CheckActDisclosure(c)); err != nil {
		return err
	}
	if c.Revokes != (model.ActRevocation{}) {
		_, err := RevokedByAct(c, s, m)
		return err
	}
	switch c.Act {
	case model.ActSlotCreate:
		return model.Check(s.MayCreate(c, m), rules.CheckOriginAccess(s, c, m), mayPlace(s, c, m))
	case model.ActBackupRestore:
		return rules.CheckOriginAccess(s, c, m)
	case model.ActEscrowRecover:
		return model.Check(rules.CheckOriginAccess(s, c, m), s.MayRecover(c, m))
	case model.ActExport:
		return s.MayExport(c, m)
	case model.ActKeyRemoveHere:
		for _, k := range c.Keys.Items() {
			if err := s.CheckMasterUnused(k.Fingerprint); err != nil {
				return err
			}
			if err := s.CheckListed(c.Slot, k.Fingerprint); err != nil && c.Last {
				return err
			}
		}
	}
	return nil
}

func applyBeginAct(c *commands.BeginAct, s *state.State, m model.Meta) error {
	if err := model.Check(s.CheckReserve(c, m), claimForAct(c, s, m)); err != nil {
		return err
	}
	act := runningActOf(c, s, m)
	if !s.Replays(earlier.ActsOmitPolicies) {
		if m.Actor.Kind != model.ByNode { // a node passes policies without anybody's approval
			var passed []string
			for _, p := range policiesOn(s, c, m) {
				passed = append(passed, p.Act)
			}
			act.Passed = model.ListOf(passed...)
		}
	}
	if c.Act == model.ActExport {
		act.Exports = beginExport(s, c, m)
	}
	if err := beginAct(c, s, m, act, ""); err != nil {
		return err
	}
	if err := revokeInAct(c, s, m); err != nil {
		return err
	}
	whereabouts.ExpectRemoval(s, c, m)
	whereabouts.BeginRemoval(s, c, m)
	beginCreation(s, c, m.Node)
	if slot, there := s.Slots[c.Slot]; there && c.Act != model.ActSlotCreate && act.From != (model.List[string]{}) {
		s.Slots = cow.With(s.Slots, c.Slot, s.WithInheritedGuards(slot, s.SlotsWithIDs(act.From.Items())))
	}
	return nil
}

// runningActOf is the record of an act that was authorized.
func runningActOf(c *commands.BeginAct, s *state.State, m model.Meta) model.Act {
	act := model.Act{ID: c.ID, Node: m.Node, Actor: m.Actor, Act: c.Act, Object: c.Object, Started: m.Time,
		From: model.ListOf(state.OriginsOfAct(c, s)...), Reclaims: c.Reclaims, Token: c.Token, Claims: model.ListOf(c.AllClaims()...), Domain: c.Domain}
	if c.Act == model.ActEscrowRecover {
		act.Recovers = c.Keys.Items()[0].Fingerprint
	}
	if !s.Replays(earlier.ActsOmitKeyChanges) {
		act.Changes = c.KeyChange()
	}
	act.Master, act.Escrows = escrowCopyOfAct(c, s)
	return act
}

// maxUnabridged keeps an entry, whose detail is twice in a syslog message, within the 8 KiB that servers accept by default.
const maxUnabridged = 3500

func beginAct(c *commands.BeginAct, s *state.State, m model.Meta, act model.Act, alert string) error {
	if _, ok := s.Acts[c.ID]; ok {
		return model.Refuse("action-exists", c.ID)
	}
	if len(s.Acts) >= model.MaxActs {
		return model.Refuse("actions-full", len(s.Acts))
	}
	detail := c.Detail
	if c.Unabridged && c.Whole != "" {
		detail = model.ClipTo(c.Whole, maxUnabridged)
	}
	e := model.Entry{Act: c.Act, Object: c.Object, Result: model.Started, Detail: detail, ActID: c.ID, Alert: alert, Scope: rules.ScopeOf(s, c)}
	act.Scope = rules.RecordedScope(s, e, m)
	s.Acts = cow.With(s.Acts, c.ID, act)
	trail.Record(s, m, e)
	return nil
}

func applyEndAct(c *commands.EndAct, s *state.State, m model.Meta) error {
	act, ok := s.Acts[c.ID]
	if !ok {
		return model.Refuse("no-action", c.ID)
	}
	if m.Node != act.Node || (m.Actor != act.Actor && m.Actor.Kind != model.ByNode) {
		return model.Refuse("action-of-others", c.ID, act.Actor, act.Node)
	}
	s.Acts = cow.Without(s.Acts, c.ID)
	dropParts(s)
	settleApproval(s, c, m)
	finishExport(s, act, c.Result)
	trail.Record(s, m, model.Entry{Act: act.Act, Object: act.Object, Result: c.Result, Detail: c.Detail, ActID: c.ID, Scope: act.Scope.With(nil, c.Key)})
	return nil
}

func applyRecordAct(c *commands.RecordAct, s *state.State, m model.Meta) error {
	if c.Actor.Kind == model.ByNode && c.Actor.Name != m.Node {
		return model.Refuse("speaks-for-another", m.Node, c.Actor.Name)
	}
	m.Actor = c.Actor
	if c.End != nil {
		return applyEndAct(c.End, s, m)
	}
	alert := ""
	if state.Authorize(s, c.Actor, m.Node, c.Begin.Permission, c.Begin.Slot) != nil || rules.CheckUses(s, c.Begin, c.Actor) != nil {
		alert = model.AlertDenied
	}
	b := c.Begin
	return beginAct(b, s, m, model.Act{ID: b.ID, Node: m.Node, Actor: m.Actor, Act: b.Act, Object: b.Object, Started: m.Time}, alert)
}
