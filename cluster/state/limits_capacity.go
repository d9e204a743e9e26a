package state

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// The lists in the State are bounded. This file reports how full they are, so that people learn of a limit before commands are refused,
// and keeps a part of some lists free for people.

// WithoutReserve returns how much of a list programs may fill. The last tenth is for people.
func WithoutReserve(limit int) int { return limit * 9 / 10 }

// Capacities returns the lists that can fill up unnoticed. TestEachLimitHasAWayOut names the others.
func (s *State) Capacities() []model.Capacity {
	var orders, tokens, requests int
	for _, d := range s.Destroyed {
		if !s.SpareOrder(d) {
			orders++
		}
	}

	for _, a := range s.Accounts {
		tokens += len(a.APITokens)
	}

	for _, a := range s.Approvals {
		if a.StateAt(s.LastTime()) == model.ApprovalWaiting {
			requests++
		}
	}

	crls := s.ActiveCRLs()
	_, mostRevoked := s.RevocationLimits()
	list := []model.Capacity{
		{Refusal: "crls-full", Slot: "", Name: "keys with CRLs", Used: len(crls), Limit: model.MaxCRLs, WayOut: "Switch off the CRLs that are no longer used."},
		{Refusal: "destroyed-full", Slot: "", Name: "destroyed keys", Used: orders, Limit: model.MaxDestroyed,
			WayOut: `Activate the slots on the nodes that have yet to destroy keys. ` +
				`A security officer can forget old orders with "keyferry keys forget-destroyed".`},
		{Refusal: "", Slot: "", Name: "vanished keys", Used: len(s.Vanished), Limit: model.MaxVanished, WayOut: "Restore them, or confirm their loss."},
		{Refusal: "accepted-full", Slot: "", Name: "accepted keys", Used: len(s.Accepted), Limit: model.MaxAccepted,
			WayOut: "Destroy the keys that are no longer used, or withdraw their acceptance."},
		{Refusal: "escrow-full", Slot: "", Name: "keys in escrow", Used: len(s.Escrow.Keys), Limit: commands.MaxEscrowed,
			WayOut: "Remove the keys from escrow that are no longer needed."},
		{Refusal: "exported-full", Slot: "", Name: "records of exported keys", Used: len(s.Exported), Limit: maxExported,
			WayOut: "They are never removed, so no further key can be exported then."},
		{Refusal: "nodes-full", Slot: "", Name: "nodes", Used: len(s.Nodes), Limit: model.MaxNodes, WayOut: "Remove the nodes that are no longer used."},
		{Refusal: "stolen-full", Slot: "", Name: "stolen nodes", Used: len(s.Stolen), Limit: model.MaxStolen,
			WayOut: "Once it is full, remove such nodes without declaring them stolen."},
		{Refusal: "slots-full", Slot: "", Name: "slots", Used: len(s.Slots), Limit: model.MaxSlots, WayOut: "Remove the slots that are no longer used."},
		{Refusal: "removed-full", Slot: "", Name: "removed slots", Used: len(s.Removed), Limit: model.MaxRemoved,
			WayOut: `A security officer can forget some with "keyferry slots forget".`},
		{Refusal: "accounts-full", Slot: "", Name: "accounts", Used: len(s.Accounts), Limit: model.MaxAccounts,
			WayOut: "Remove the accounts of people who have left."},
		{Refusal: "api-tokens-full", Slot: "", Name: "API tokens", Used: tokens, Limit: model.MaxAPITokens, WayOut: "Revoke the API tokens that are no longer used."},
		{Refusal: "requests-full", Slot: "", Name: "open requests for approval", Used: requests, Limit: model.MaxApprovals,
			WayOut: "Approve, reject or withdraw them."},
		{Refusal: "apps-full", Slot: "", Name: "applications", Used: len(s.Apps), Limit: model.MaxApps, WayOut: "Remove the applications that are no longer used."},
		{Refusal: "signing-full", Slot: "", Name: "clients", Used: len(s.Clients), Limit: model.MaxClients,
			WayOut: "Revoke the clients that are no longer used."},
		{Refusal: "cards-full", Slot: "", Name: "smart cards for backups", Used: len(s.Backup.Cards.Known), Limit: model.MaxBackupCards,
			WayOut: "Remove the cards that are no longer used."},
		{Refusal: "actions-full", Slot: "", Name: "running actions", Used: len(s.Acts), Limit: model.MaxActs,
			WayOut: "Start the nodes that have stopped during actions, or remove them."},
	}

	for _, label := range cow.SortedKeys(s.Slots) {
		var keys, changes int
		for _, inv := range s.Keys[label] {
			changes = max(changes, inv.OrderBytes()>>10)
			keys = max(keys, inv.List().Len())
		}

		revocations := 0
		for _, l := range crls {
			if l.Slot == label {
				revocations = max(revocations, len(l.Revocations))
			}
		}

		former := s.Slots[label].Removed
		const forget = `A security officer can forget them with "keyferry slots forget".`
		list = append(list,
			model.Capacity{Refusal: "keys-full", Slot: label, Name: "keys", Used: keys, Limit: model.MaxKeys,
				WayOut: "Destroy the keys that are no longer used, or create new keys in another slot."},
			model.Capacity{Refusal: "orders-full", Slot: label, Name: "KiB of waiting changes to certificates and keys", Used: changes,
				Limit: model.MaxOrderBytes >> 10, WayOut: "Activate the slot on all its nodes."},
			model.Capacity{Refusal: "revocations-full", Slot: label, Name: "certificates that one CA key has revoked", Used: revocations, Limit: mostRevoked,
				WayOut: "Let a CA program continue that CRL, and switch it off in Keyferry."},
			model.Capacity{Refusal: "former-full", Slot: label, Name: "removed tokens", Used: len(former.Tokens), Limit: model.MaxRemovedTokens, WayOut: forget},
			model.Capacity{Refusal: "former-full", Slot: label, Name: "keys of removed tokens", Used: len(former.Keys), Limit: model.MaxRemovedKeys, WayOut: forget})
	}

	return list
}

// CheckReserve refuses an act of a program that would use the reserve of a list.
func (s *State) CheckReserve(c *commands.BeginAct, m model.Meta) error {
	if s.Replays(earlier.ListsLackReserve) {
		return nil
	}
	if model.EnderOf(m.Actor) == model.EndedByPerson {
		return nil
	}
	if len(s.Acts) >= WithoutReserve(model.MaxActs) {
		return model.Refuse("reserved", "running actions")
	}
	if (c.Act == commands.ActKeyCreate || c.Act == commands.ActKeyImport) && s.Keys[c.Slot][m.Node].List().Len() >= WithoutReserve(model.MaxKeys) {
		return model.Refuse("reserved", "keys in slot "+c.Slot)
	}
	return nil
}
