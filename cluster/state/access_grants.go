package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file derives from the State who can use or obtain the keys of a slot. Each way to do so is an access.Grant. Pages show the grants,
// and authorization compares them before and after a command (access_widening.go).

// AccessInputs holds all that grants are derived from, apart from the slot itself. If neither these inputs nor the slot have changed, the
// grants are the same.
type AccessInputs struct {
	Accounts map[string]model.Account
	Policies map[string]model.Policy
	Apps     map[string]model.App
	Clients  map[string]model.Client
	code     model.RecoveryCode
	cards    model.BackupCards
	Trust    map[string][]model.Edge

	removed bool // the label no longer stands for the slot, so roles and signing clients for it do not count
}

// AccessInputs returns the inputs for all current slots.
func (s *State) AccessInputs() AccessInputs {
	return AccessInputs{Accounts: s.Accounts, Policies: s.Policies, Apps: s.Apps, Clients: s.Clients,
		code: s.Backup.Code, cards: s.Backup.Cards, Trust: s.Trust}
}

// accessInputsOf returns the inputs for a current or removed slot.
func (s *State) accessInputsOf(slot model.Slot) AccessInputs {
	g := s.AccessInputs()
	now := s.Labeled(slot.Label)
	g.removed = now.Label == "" || !now.Created.Equal(slot.Created)
	return g
}

// all returns the grants and limits of a slot. If key is set, signing clients count only if they may use it.
func (g AccessInputs) all(slot model.Slot, key *KeyFacts) []access.Grant {
	return slices.Concat(g.HolderGrants(slot, key), g.PlaceGrants(slot), slot.RemovedPlaces())
}

// HolderGrants returns the people and programs with access to a slot on any node, and the slot's limits.
func (g AccessInputs) HolderGrants(slot model.Slot, key *KeyFacts) []access.Grant {
	return model.GrantsInSlot(slot.Label, slices.Concat(g.accountGrants(slot), g.appGrants(slot), g.SignerGrants(slot, key), g.backupGrants(),
		slot.Domain.SpareGrants(), slot.WrappingGrants(), slot.LimitGrants()))
}

// approvals returns the highest number of approvals that the cluster's policies on the acts require.
func (g AccessInputs) approvals(acts ...string) (most int) {
	for _, act := range acts {
		most = max(most, g.Policies[act].Needs)
	}
	return most
}

// accountGrants returns the accounts that work with the keys, and the accounts that can give themselves access. Each account is followed
// by its API tokens, including expired ones.
//
// A grant has the number of approvals on the account's easiest way to the keys. A crypto officer signs with a key by issuing a
// certificate. A security officer can take a token's code, replace the recovery code, bring in a node, or act as a crypto officer.
func (g AccessInputs) accountGrants(slot model.Slot) (grants []access.Grant) {
	signing := g.approvals(model.ActCertificateIssue)
	deciding := min(g.approvals(model.ActSlotSetMode), g.approvals(model.ActInviteAdd, model.ActTrustSet), max(g.approvals(model.ActAccountPut), signing))
	signing = max(signing, slot.Policies[model.ActCertificateIssue].Needs)
	for _, name := range cow.SortedKeys(g.Accounts) {
		a := g.Accounts[name]
		if a.Disabled {
			continue
		}

		add := func(roles []model.RoleGrant, officer, role access.Way, grant access.Grant) {
			for _, r := range roles {
				switch {
				case r.Role == model.SecurityOfficer:
					grant.Way = officer
					grant.Approvals = deciding
					grant.Barred = false
				case slot.Isolated && !IsOfficerOf(a.Roles, slot.Label): // neither the account nor its API tokens reach the slot
					continue
				case r.Role == model.CryptoOfficer && (len(r.Slots) == 0 || (!g.removed && slices.Contains(r.Slots, slot.Label))):
					grant.Way = role
					grant.Approvals = signing
					grant.Barred = !slot.Settings.Admits(name)
				default:
					continue
				}

				grants = append(grants, grant)
			}
		}

		add(a.Roles, access.Officer, access.Role, access.Grant{Name: name})
		for _, t := range a.APITokens {
			if t.Client == "" { // a token for one client reaches no key
				add(a.RolesWith(t), access.APIOfficer, access.APIRole, access.Grant{Name: t.ID, Members: []string{name}, Until: t.Expires})
			}
		}
	}

	return grants
}

// BarredAccounts returns the grants of the crypto officers whom only a slot's list of accounts keeps out, and those of their API tokens.
func (s *State) BarredAccounts(label string) []access.Grant {
	grants := model.GrantsInSlot(label, s.AccessInputs().accountGrants(s.Slots[label]))
	return slices.DeleteFunc(grants, func(g access.Grant) bool { return !g.Barred })
}

// appGrants returns the applications that get codes of a slot, including on nodes that have no token yet.
func (g AccessInputs) appGrants(slot model.Slot) (grants []access.Grant) {
	for _, name := range cow.SortedKeys(g.Apps) {
		a := g.Apps[name]
		if !a.Delivery.Delivers() || !slices.Contains(a.Slots, slot.Label) {
			continue
		}
		d := a.Delivery.Filled()
		grant := access.Grant{Way: access.App, Name: name, Members: model.OrAll(a.Nodes),
			Terms: model.EncodeTerms(d.Kind, d.Owner, d.Group, d.Mode, a.Restart.Kind, a.Restart.Target)}
		grants = append(grants, grant)
		grant.Way = access.AppManual
		if d.Manual {
			grants = append(grants, grant)
		}
	}

	return grants
}

// SignerGrants returns the signing clients of a slot, including expired ones and those that are closed on purpose.
func (g AccessInputs) SignerGrants(slot model.Slot, key *KeyFacts) (grants []access.Grant) {
	for _, name := range cow.SortedKeys(g.Clients) {
		c := g.Clients[name]
		if !g.removed && c.Slot == slot.Label && !c.InDoubt() && (key == nil || key.SignsFor(c, slot)) {
			var end time.Time
			if c.InPeriod() {
				end = c.OpenUntil
			}
			grants = append(grants, access.Grant{Way: access.Client, Name: name, Until: c.Until, Rights: c.Rights, KeyNames: c.Keys, Uses: c.Uses,
				Replicas: c.Replicas, OnNodes: c.OnNodes, Owner: c.Owner, Record: c.Record, Terms: c.Token + c.Certificate + c.Code.Hash,
				Closed: c.Closed, OpenUntil: end, OwnKeys: c.OwnKeys})
		}
	}
	return grants
}

// backupGrants returns who can open the backups that are created from now on.
func (g AccessInputs) backupGrants() (grants []access.Grant) {
	if digest := g.code.Digest(); digest != "" {
		grants = append(grants, access.Grant{Way: access.RecoveryCode, Name: model.CheckValue(digest), Terms: digest})
		if len(g.code.Lock) > 0 {
			grants = append(grants, access.Grant{Way: access.BackupKey, Name: model.CheckValue(digest), Terms: string(g.code.Lock)})
		}
	}

	if g.cards.Need > 0 {
		holders := map[string]bool{}
		for _, card := range g.cards.Known {
			if card.Share > 0 {
				holders[card.Holder] = true
			}
		}
		grants = append(grants, access.Grant{Way: access.Cards, Members: cow.SortedKeys(holders), Together: g.cards.Need, Terms: string(g.cards.Lock)})
	}

	return grants
}

// PlaceGrants returns the tokens of a slot, who has their codes, and between which of them keys are copied automatically.
func (g AccessInputs) PlaceGrants(slot model.Slot) []access.Grant {
	return append(slot.TokenGrants(), g.CopyGrants(slot)...)
}

// CopyGrants returns the nodes to which keys of a slot are copied automatically, each with its senders.
func (g AccessInputs) CopyGrants(slot model.Slot) (grants []access.Grant) {
	if slot.Sync.Mode != model.Automatic {
		return nil
	}

	nodes := slices.DeleteFunc(cow.SortedKeys(slot.Seats), func(node string) bool { return !slot.Sync.Takes(node) || !slot.IsAdmitted(slot.Seats[node]) })
	seats := make([]model.Seat, len(nodes))
	for i, node := range nodes {
		seats[i] = slot.Seats[node]
	}

	for to, node := range nodes {
		edges := g.Trust[node]
		senders := make([]string, 0, len(edges))
		from := 0
		for i := range edges { // both are sorted by name
			for from < len(nodes)-1 && nodes[from] < edges[i].Node {
				from++
			}
			if nodes[from] == edges[i].Node && edges[i].Holds() && (from == to || !seats[from].Lowers(seats[to])) {
				senders = append(senders, nodes[from])
			}
		}

		if len(senders) > 0 {
			grants = append(grants, access.Grant{Way: access.Copy, Slot: slot.Label, Node: node, Members: senders})
		}
	}

	return grants
}

// SlotAccess returns who can use or obtain keys of a slot at the time now, and the limits of the slot.
func (s *State) SlotAccess(label string, now time.Time) []access.Grant {
	slot, there := s.Slots[label]
	if !there {
		return nil
	}
	grants := effectiveGrants(append(s.withTokenLocations(slot, s.AccessInputs().all(slot, nil)), slot.LostPlaces()...), now)
	for i, g := range grants {
		if len(g.KeyNames) > 0 || g.OwnKeys {
			grants[i] = s.WithClientKeys(g)
		}
	}
	return slices.Concat(grants, s.formerAppGrants(label), effectiveGrants(s.slotExportGrants(slot), now), s.SlotImportGrants(label))
}

// RemovedAccess is SlotAccess for the removed slots with a label.
func (s *State) RemovedAccess(label string, now time.Time) (grants []access.Grant) {
	for _, id := range cow.SortedKeys(s.Removed) {
		if slot := s.Removed[id]; slot.Label == label {
			grants = slices.Concat(grants, s.withTokenLocations(slot, s.accessInputsOf(slot).all(slot, nil)), slot.LostPlaces(), s.slotExportGrants(slot))
		}
	}
	return append(effectiveGrants(asRemoved(grants), now), s.SlotImportGrants(label)...)
}

// asRemoved marks the grants as Removed, in place, and returns them.
func asRemoved(grants []access.Grant) []access.Grant {
	for i := range grants {
		grants[i].Removed = true
	}
	return grants
}

// withTokenLocations sets NowIn in the grants of a slot's removed tokens: the label of the slot that has the token now.
func (s *State) withTokenLocations(slot model.Slot, grants []access.Grant) []access.Grant {
	for _, t := range slot.Removed.Tokens {
		label := s.NowIn(slot, t)
		for i, g := range grants {
			if g.Removed && g.Node == t.Node && g.Token == t.Serial {
				grants[i].NowIn = label
			}
		}
	}
	return grants
}

// effectiveGrants drops the grants that give no access at the time now, and marks the clients whose period is over as closed.
func effectiveGrants(grants []access.Grant, now time.Time) []access.Grant {
	for i, g := range grants {
		if !g.OpenUntil.IsZero() && !now.Before(g.OpenUntil) {
			grants[i].Closed = true
			grants[i].OpenUntil = time.Time{}
		}
	}
	return slices.DeleteFunc(grants, func(g access.Grant) bool { return g.Barred || (!g.Until.IsZero() && !now.Before(g.Until)) })
}

// KeyAccess returns who can use or obtain a key at the time now: in each current or removed slot that has or had it, by an export,
// through escrow, and with an import key.
func (s *State) KeyAccess(fingerprint string, now time.Time) (grants []access.Grant) {
	for _, slot := range s.AllSlots() {
		if s.Knows(slot, fingerprint) || (s.IsCurrent(slot) && s.KnowsKey(slot.Label, fingerprint)) {
			grants = append(grants, s.accessIn(slot, fingerprint)...)
		}
		if s.IsCurrent(slot) && s.KnowsKey(slot.Label, fingerprint) {
			grants = append(grants, s.formerAppGrants(slot.Label)...)
		}
	}

	e, kept := s.Escrow.Keys[fingerprint]
	if len(grants) == 0 { // the key's slot is forgotten, but backups and escrow may still bring the key back
		g := s.AccessInputs()
		g.removed = true
		grants = asRemoved(model.GrantsInSlot(e.Slot, append(g.accountGrants(model.Slot{}), g.backupGrants()...)))
	}

	grants = append(grants, s.exportGrants(func(_, fp string) bool { return fp == fingerprint })...)
	if kept {
		grants = append(grants, s.EscrowGrant(e.Slot, e.Master))
		grants = append(grants, s.EscrowHolders(e.Master)...)
	}
	return append(effectiveGrants(grants, now), s.KeyImportGrants(fingerprint)...)
}

// accessIn returns the grants of a slot as they apply to one key.
func (s *State) accessIn(slot model.Slot, fp string) []access.Grant {
	g := s.accessInputsOf(slot)
	key := s.KeyFacts(slot, fp)
	grants := s.withTokenLocations(slot, g.all(slot, &key))
	lost := s.LostBy(slot)
	if _, had := lost[fp]; had || lost == nil { // the backups of older releases do not list the keys
		grants = append(grants, slot.LostPlaces()...)
	}

	for i := range grants {
		grant := &grants[i]
		if grant.Removed = grant.Removed || !s.IsCurrent(slot); !grant.Removed && grant.Node != "" {
			has := s.Keys[slot.Label][grant.Node].List().Has(fp)
			grant.Lacks = !has
		}
	}
	return slices.DeleteFunc(grants, func(g access.Grant) bool { return g.Waits && g.Lacks })
}
