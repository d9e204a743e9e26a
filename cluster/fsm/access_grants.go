package fsm

import (
	"slices"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// This file derives from the State who can use or obtain the keys of a slot. Each way to do so is an access.Grant. Pages show the grants,
// and authorization compares them before and after a command (access_widening.go).

// accessInputs holds all that grants are derived from, apart from the slot itself. If neither these inputs nor the slot have changed, the
// grants are the same.
type accessInputs struct {
	accounts map[string]Account
	policies map[string]Policy
	apps     map[string]App
	clients  map[string]SigningClient
	code     RecoveryCode
	cards    BackupCards
	trust    map[string][]Edge

	removed bool // the label no longer stands for the slot, so roles and signing clients for it do not count
}

func (s *State) accessInputs() accessInputs {
	return accessInputs{accounts: s.Accounts, policies: s.Policies, apps: s.Apps, clients: s.SigningClients,
		code: s.Backup.Code, cards: s.Backup.Cards, trust: s.Trust}
}

// accessInputsOf returns the inputs for a current or removed slot.
func (s *State) accessInputsOf(slot Slot) accessInputs {
	g := s.accessInputs()
	now := s.Labeled(slot.Label)
	g.removed = now.Label == "" || !now.Created.Equal(slot.Created)
	return g
}

// all returns the grants and limits of a slot. If key is set, signing clients count only if they may use it.
func (g accessInputs) all(slot Slot, key *keyFacts) []access.Grant {
	return slices.Concat(g.holderGrants(slot, key), g.placeGrants(slot), slot.formerPlaces())
}

// holderGrants returns the people and programs with access to a slot on any node, and the slot's limits.
func (g accessInputs) holderGrants(slot Slot, key *keyFacts) []access.Grant {
	return inSlot(slot.Label, slices.Concat(g.accountGrants(slot), g.appGrants(slot), g.signerGrants(slot, key), g.backupGrants(),
		slot.Domain.spareGrants(), slot.wrappingGrants(), slot.limits()))
}

// inSlot sets the slot of the grants, in place, and returns them.
func inSlot(label string, grants []access.Grant) []access.Grant {
	for i := range grants {
		grants[i].Slot = label
	}
	return grants
}

// approvals returns the highest number of approvals that the cluster's policies on the acts require.
func (g accessInputs) approvals(acts ...string) (most int) {
	for _, act := range acts {
		most = max(most, g.policies[act].Needs)
	}
	return most
}

// accountGrants returns the accounts that work with the keys, and the accounts that can give themselves access. Each account is followed
// by its API tokens, including expired ones.
//
// A grant has the number of approvals on the account's easiest way to the keys. A crypto officer signs with a key by issuing a
// certificate. A security officer can take a token's code, replace the recovery code, bring in a node, or act as a crypto officer.
func (g accessInputs) accountGrants(slot Slot) (grants []access.Grant) {
	signing := g.approvals(certificateIssue)
	deciding := min(g.approvals(slotSetMode), g.approvals(inviteAdd, trustSet), max(g.approvals(accountPut), signing))
	signing = max(signing, slot.Policies[certificateIssue].Needs)
	for _, name := range sorted(g.accounts) {
		a := g.accounts[name]
		if a.Disabled {
			continue
		}

		add := func(roles []RoleGrant, officer, role access.Way, grant access.Grant) {
			for _, r := range roles {
				switch {
				case r.Role == SecurityOfficer:
					grant.Way = officer
					grant.Approvals = deciding
					grant.Barred = false
				case slot.Isolated && !isOfficerOf(a.Roles, slot.Label): // neither the account nor its API tokens reach the slot
					continue
				case r.Role == CryptoOfficer && (len(r.Slots) == 0 || (!g.removed && slices.Contains(r.Slots, slot.Label))):
					grant.Way = role
					grant.Approvals = signing
					grant.Barred = !slot.Partition.Admits(name)
				default:
					continue
				}

				grants = append(grants, grant)
			}
		}

		add(a.Roles, access.Officer, access.Role, access.Grant{Name: name})
		for _, t := range a.APITokens {
			add(a.RolesWith(t), access.APIOfficer, access.APIRole, access.Grant{Name: t.ID, Members: []string{name}, Until: t.Expires})
		}
	}

	return grants
}

// BarredAccounts returns the grants of the crypto officers whom only a slot's list of accounts keeps out, and those of their API tokens.
func (s *State) BarredAccounts(label string) []access.Grant {
	grants := inSlot(label, s.accessInputs().accountGrants(s.Slots[label]))
	return slices.DeleteFunc(grants, func(g access.Grant) bool { return !g.Barred })
}

// orAll returns names sorted, or access.All if there are none.
func orAll(names []string) []string {
	if len(names) == 0 {
		return []string{access.All}
	}
	return slices.Sorted(slices.Values(names))
}

// appGrants returns the applications that get codes of a slot, including on nodes that have no token yet.
func (g accessInputs) appGrants(slot Slot) (grants []access.Grant) {
	for _, name := range sorted(g.apps) {
		a := g.apps[name]
		if !a.Delivery.Delivers() || !slices.Contains(a.Slots, slot.Label) {
			continue
		}
		d := a.Delivery.filled()
		grant := access.Grant{Way: access.App, Name: name, Members: orAll(a.Nodes),
			Terms: encodeTerms(d.Kind, d.Owner, d.Group, d.Mode, a.Restart.Kind, a.Restart.Target)}
		grants = append(grants, grant)
		grant.Way = access.AppManual
		if d.Manual {
			grants = append(grants, grant)
		}
	}

	return grants
}

// encodeTerms encodes several strings as one, for comparisons such as that of Grant.Terms.
func encodeTerms(parts ...string) string { return ListOf(parts...).encoded }

// signerGrants returns the signing clients of a slot, including expired ones and those that are closed on purpose.
func (g accessInputs) signerGrants(slot Slot, key *keyFacts) (grants []access.Grant) {
	for _, name := range sorted(g.clients) {
		c := g.clients[name]
		if !g.removed && c.Slot == slot.Label && !c.InDoubt() && (key == nil || key.signsFor(c, slot)) {
			var end time.Time
			if c.InPeriod() {
				end = c.OpenUntil
			}
			grants = append(grants, access.Grant{Way: access.Client, Name: name, Until: c.Until, Rights: c.Rights, KeyNames: c.Keys, Uses: c.Uses,
				Replicas: c.Replicas, OnNodes: c.OnNodes, Owner: c.Owner, Record: c.Record, Terms: c.Token + c.Certificate + c.Code.Hash, Closed: c.Suspended, OpenUntil: end})
		}
	}
	return grants
}

// backupGrants returns who can open the backups that are created from now on.
func (g accessInputs) backupGrants() (grants []access.Grant) {
	if digest := g.code.Digest(); digest != "" {
		grants = append(grants, access.Grant{Way: access.RecoveryCode, Name: CheckValue(digest), Terms: digest})
		if len(g.code.Lock) > 0 {
			grants = append(grants, access.Grant{Way: access.BackupKey, Name: CheckValue(digest), Terms: string(g.code.Lock)})
		}
	}

	if g.cards.Need > 0 {
		holders := map[string]bool{}
		for _, card := range g.cards.Known {
			if card.Share > 0 {
				holders[card.Holder] = true
			}
		}
		grants = append(grants, access.Grant{Way: access.Cards, Members: sorted(holders), Together: g.cards.Need, Terms: string(g.cards.Lock)})
	}

	return grants
}

// limits returns, as grants, the purposes and accounts that a slot allows, and the key families that are copied without a person's
// release.
func (s Slot) limits() (grants []access.Grant) {
	if p := s.Partition; !p.restricted() || len(p.Selected) > 0 {
		grants = append(grants, access.Grant{Way: access.Accounts, Members: orAll(p.Selected)})
	}

	for _, use := range Uses() {
		if s.Partition.Allows(use) {
			grants = append(grants, access.Grant{Way: access.Use, Name: use})
		}
	}

	for _, family := range KeyFamilies() {
		if s.Sync.Mode == Automatic && s.Sync.Moves(Held{Type: family}) {
			grants = append(grants, access.Grant{Way: access.Travel, Name: family, Members: orAll(s.Sync.Nodes), Terms: strconv.Itoa(s.Sync.Most)})
		}
	}
	return grants
}

// placeGrants returns the tokens of a slot, who has their codes, and between which of them keys are copied automatically.
func (g accessInputs) placeGrants(slot Slot) []access.Grant {
	return append(slot.tokens(), g.copyGrants(slot)...)
}

// tokens returns the tokens of a slot, and who has their codes.
func (s Slot) tokens() (grants []access.Grant) {
	for _, node := range sorted(s.Seats) {
		seat := s.Seats[node]
		token := tokenGrants(FormerToken{Node: node, Serial: seat.Serial, Mode: seat.Mode, Kept: seat.Kept, Adopted: seat.Adopted, Waited: seat.Waits})
		if s.hasSharedCode(seat) {
			token = token[:1] // keep only the node's grant: the custodians are added below
		}
		token[0].Waits = !s.isAdmitted(seat)
		grants = append(grants, token...)
	}

	for _, p := range s.Custody {
		grants = append(grants, access.Grant{Way: access.Custodians, Name: strconv.Itoa(p.Generation),
			Members: p.Holders(), Together: p.Threshold, Cards: p.Cards, Terms: p.Check})
	}
	return inSlot(s.Label, grants)
}

// isAdmitted reports whether a token is admitted, or will be as soon as it has the custodians' code.
func (s Slot) isAdmitted(seat Seat) bool {
	newest, _ := s.Newest()
	return !seat.Waits || slices.Contains(newest.Nodes, seat.Node)
}

// copyGrants returns the nodes to which keys of a slot are copied automatically, each with its senders.
func (g accessInputs) copyGrants(slot Slot) (grants []access.Grant) {
	if slot.Sync.Mode != Automatic {
		return nil
	}

	nodes := slices.DeleteFunc(sorted(slot.Seats), func(node string) bool { return !slot.Sync.Takes(node) || !slot.isAdmitted(slot.Seats[node]) })
	levels := make([]int, len(nodes))
	for i, node := range nodes {
		levels[i] = slot.Seats[node].Level
	}

	for to, node := range nodes {
		edges := g.trust[node]
		senders := make([]string, 0, len(edges))
		from := 0
		for i := range edges { // both are sorted by name
			for from < len(nodes)-1 && nodes[from] < edges[i].Node {
				from++
			}
			if nodes[from] == edges[i].Node && edges[i].Holds() && !lowers(levels[from], levels[to]) {
				senders = append(senders, nodes[from])
			}
		}

		if len(senders) > 0 {
			grants = append(grants, access.Grant{Way: access.Copy, Slot: slot.Label, Node: node, Members: senders})
		}
	}

	return grants
}

// formerPlaces returns the tokens that have left a slot, and who has their codes.
func (s Slot) formerPlaces() (grants []access.Grant) {
	for _, t := range s.Former.Tokens {
		grants = append(grants, tokenGrants(t)...)
	}
	for i := range grants {
		grants[i].Removed = true
	}
	return inSlot(s.Label, grants)
}

// tokenGrants returns the grants of one token. The first is for its node, and the others say who has its code.
func tokenGrants(t FormerToken) (grants []access.Grant) {
	ways := []access.Way{access.Node}
	switch {
	case t.Mode == Manual || t.Adopted:
		ways = append(ways, access.Code)
	case t.Mode == Shared:
		ways = append(ways, access.Custodians)
	}

	if t.Mode == Generated || t.Kept {
		ways = append(ways, access.Unattended)
	}

	for _, way := range ways {
		grants = append(grants, access.Grant{Way: way, Node: t.Node, Token: t.Serial, Waits: t.Waited})
	}
	return grants
}

// SlotAccess returns who can use or obtain keys of a slot at the time now, and the limits of the slot.
func (s *State) SlotAccess(label string, now time.Time) []access.Grant {
	slot, there := s.Slots[label]
	if !there {
		return nil
	}
	grants := effectiveGrants(append(s.withTokenLocations(slot, s.accessInputs().all(slot, nil)), slot.lostPlaces()...), now)
	for i, g := range grants {
		if len(g.KeyNames) > 0 {
			grants[i] = s.withClientKeys(g)
		}
	}
	return append(grants, effectiveGrants(s.slotExportGrants(slot), now)...)
}

// RemovedAccess is SlotAccess for the removed slots with a label.
func (s *State) RemovedAccess(label string, now time.Time) (grants []access.Grant) {
	for _, id := range sorted(s.Removed) {
		if slot := s.Removed[id]; slot.Label == label {
			grants = slices.Concat(grants, s.withTokenLocations(slot, s.accessInputsOf(slot).all(slot, nil)), slot.lostPlaces(), s.slotExportGrants(slot))
		}
	}
	return effectiveGrants(asRemoved(grants), now)
}

// asRemoved marks the grants as Removed, in place, and returns them.
func asRemoved(grants []access.Grant) []access.Grant {
	for i := range grants {
		grants[i].Removed = true
	}
	return grants
}

// lostPlaces returns the tokens that a slot lost before a restore, and who has their codes.
func (s Slot) lostPlaces() (grants []access.Grant) {
	for _, v := range s.Vacant {
		for _, g := range tokenGrants(FormerToken{Node: v.Node, Mode: v.Mode, Kept: v.Kept}) {
			g.Slot = s.Label
			g.Removed = true
			g.Lost = true
			grants = append(grants, g)
		}
	}
	return grants
}

// withTokenLocations sets NowIn in the grants of a slot's removed tokens: the label of the slot that has the token now.
func (s *State) withTokenLocations(slot Slot, grants []access.Grant) []access.Grant {
	for _, t := range slot.Former.Tokens {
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
// and through escrow.
func (s *State) KeyAccess(fingerprint string, now time.Time) (grants []access.Grant) {
	for _, slot := range s.allSlots() {
		if s.knows(slot, fingerprint) || (s.isCurrent(slot) && s.knowsKey(slot.Label, fingerprint)) {
			grants = append(grants, s.accessIn(slot, fingerprint)...)
		}
	}

	e, kept := s.Escrow.Keys[fingerprint]
	if len(grants) == 0 { // the key's slot is forgotten, but backups and escrow may still bring the key back
		g := s.accessInputs()
		g.removed = true
		grants = asRemoved(inSlot(e.Slot, append(g.accountGrants(Slot{}), g.backupGrants()...)))
	}

	grants = append(grants, s.exportGrants(func(_, fp string) bool { return fp == fingerprint })...)
	if !kept {
		return effectiveGrants(grants, now)
	}
	grants = append(grants, s.escrowGrant(e.Slot, e.Master))
	return effectiveGrants(append(grants, s.EscrowHolders(e.Master)...), now)
}

// EscrowHolders returns who can open the copies in escrow for a master escrow key without approval. Anyone with the code of a token that
// has the master key can unwrap the copies on that token.
func (s *State) EscrowHolders(master string) (grants []access.Grant) {
	for _, slot := range s.allSlots() {
		if s.knows(slot, master) {
			for _, g := range s.accessIn(slot, master) {
				g.ViaEscrow = true
				if g.Token != "" || g.Lost || g.Way == access.Custodians || g.Way == access.App || g.Way == access.AppManual {
					grants = append(grants, g)
				}
			}
		}
	}
	return grants
}

// accessIn returns the grants of a slot as they apply to one key.
func (s *State) accessIn(slot Slot, fp string) []access.Grant {
	g := s.accessInputsOf(slot)
	key := s.keyFacts(slot, fp)
	grants := s.withTokenLocations(slot, g.all(slot, &key))
	lost := s.lostBy(slot)
	if _, had := lost[fp]; had || lost == nil { // the backups of older releases do not list the keys
		grants = append(grants, slot.lostPlaces()...)
	}

	for i := range grants {
		grant := &grants[i]
		if grant.Removed = grant.Removed || !s.isCurrent(slot); !grant.Removed && grant.Node != "" {
			has := s.Keys[slot.Label][grant.Node].List().Has(fp)
			grant.Lacks = !has
		}
	}
	return slices.DeleteFunc(grants, func(g access.Grant) bool { return g.Waits && g.Lacks })
}

// escrowGrant returns who can approve the recovery of a key that is in escrow for a master escrow key.
func (s *State) escrowGrant(label, master string) access.Grant {
	g := access.Grant{Way: access.Escrow, Slot: label, Name: s.Escrow.Masters[master].Label, Terms: master}
	if p, set := s.Policies[escrowRecover]; set {
		g.Approvals = p.Needs
		g.Members = slices.DeleteFunc(sorted(s.Accounts), func(name string) bool { return !s.eligible(s.Accounts[name], Approval{Slot: label}, p.Role) })
	}
	return g
}
