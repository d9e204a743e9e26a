package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// An act on an HSM changes the State only later, through the reports of its node. Applying its BeginAct to a copy of the State would
// therefore show no new access. So this file derives the intended result from the act's fields, and returns the access that it adds.

// UnknownToken is the placeholder for the serial number of a token that is not created yet.
const UnknownToken = "new"

// RestoredKeyAccess returns the access that is added to keys from a backup or from escrow.
func RestoredKeyAccess(c *commands.BeginAct, s *state.State, slot model.Slot, node string) (changes []access.Change) {
	origins := s.SlotsWithIDs(state.OriginsOfAct(c, s))
	var key *state.KeyFacts
	if keys := c.Keys.Items(); c.Act == model.ActEscrowRecover && len(keys) == 1 {
		fp := keys[0].Fingerprint
		e := s.Escrow.Keys[fp]
		key = &state.KeyFacts{Kinds: []string{e.Use}}
		if len(origins) == 0 && !s.Knows(slot, fp) { // the key's slot is forgotten, so no token is known to be good enough
			origins = []model.Slot{{Label: e.Slot}}
		}
		for _, origin := range origins {
			if use := s.UseIn(origin, fp); use != "" && use != e.Use {
				changes = append(changes, access.Change{Grant: purposeLimit(slot.Label, e.Use), Key: fp, From: origin.Label})
			}
		}
	}

	if c.Act == model.ActBackupRestore || c.Act == model.ActEscrowRecover {
		changes = append(changes, s.BelowRemovedLevel(slot, slot.Seats[node], c.Keys.Items())...)
		changes = append(changes, s.WeakenedKeys(slot, node, c.Keys.Items())...)
	}

	slot = s.WithInheritedGuards(slot, origins)
	for _, origin := range origins {
		origin.Removed = origin.Removed.WithoutSerials(func(model.RemovedToken) bool { return true }) // the origin's former tokens were not admitted for these keys
		changes = append(changes, s.AccessBeyondOrigin(origin, slot, slot.Seats[node], key)...)
	}
	return changes
}

// ChangedKeyAccess returns the access that is added to a key that gets other names, another purpose, or a copy in escrow or from its file.
func ChangedKeyAccess(c *commands.BeginAct, s *state.State, slot model.Slot) (changes []access.Change) {
	fp := ""
	if keys := c.Keys.Items(); len(keys) > 0 {
		fp = keys[0].Fingerprint
	}
	if c.Escrow != "" {
		changes = s.AccessByEscrow(slot, fp, c.Escrow)
	}
	if c.Act == commands.ActKeyImport {
		changes = append(changes, s.AccessByImport(slot.Label, fp)...)
	}
	if fp == "" || !slices.Contains([]string{commands.ActKeyRename, model.ActCertificateIssue, commands.ActCertificateImport, model.ActEscrowRecover}, c.Act) {
		return changes
	}

	before := s.KeyFacts(slot, fp)
	after := before
	switch kinds := c.Kinds.Items(); {
	case c.Act == commands.ActKeyRename:
		after.Names = append(slices.Clip(before.Names), c.Renamed.Label, c.Renamed.ID)
	case c.Act == model.ActEscrowRecover && !s.Knows(slot, fp):
		return changes
	case c.Act == model.ActEscrowRecover: // the key comes back with the certificate that it had when it was put in escrow
		after.Kinds = []string{s.Escrow.Keys[fp].Use}
	case len(kinds) > 0:
		after.Kinds = kinds
	default: // the act may affect any purpose
		after.Kinds = model.KeyKinds()
	}

	var limits []access.Grant
	for _, kind := range after.Kinds {
		if s.ChangesPurpose(slot.Label, fp, kind) {
			limits = append(limits, purposeLimit(slot.Label, kind))
		}
	}
	return append(changes, s.KeyAccessAdded(slot, fp, before, after, limits...)...)
}

// ReturningKeyAccess returns the signing clients that gain a key which an act brings back from a backup or from escrow. The key may
// return under an earlier name, or under a label that another key has now.
func ReturningKeyAccess(c *commands.BeginAct, s *state.State, slot model.Slot) (changes []access.Change) {
	if s.Replays(earlier.ApprovalsIgnoreClientKeys) {
		return nil
	}
	if c.Act != model.ActBackupRestore && c.Act != model.ActEscrowRecover {
		return nil
	}

	for _, k := range c.Keys.Items() {
		last, absent := s.AbsentKey(slot.Label, k.Fingerprint)
		if !absent && !s.ListsKey(slot.Label, k.Fingerprint) {
			continue
		}
		before := s.KeyFacts(slot, k.Fingerprint)
		before.Names = append(before.Names, last.Label, last.ID)
		if absent && s.HasLabel(slot.Label, k.Label) { // clients with that label may have been approved for the other key only
			before.Names = slices.DeleteFunc(before.Names, func(name string) bool { return name == k.Label })
		}
		after := state.KeyFacts{Names: append(slices.Clip(before.Names), k.Label, k.ID), Kinds: before.Kinds, Like: before.Like}
		changes = append(changes, s.KeyAccessAdded(slot, k.Fingerprint, before, after)...)
	}

	return changes
}

// purposeLimit returns the grant that says that a key of a slot can get a purpose.
func purposeLimit(label, kind string) access.Grant {
	return access.Grant{Way: access.Purpose, Name: kind, Slot: label}
}
