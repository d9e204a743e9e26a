package state

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A restore records who had access to each slot of the lost cluster. This file compares that with the access now, so that the checklist can
// show each widening. New tokens and credentials are expected after a restore, so serial numbers and secrets do not count.

// LostAccessOf returns the access to a slot, as a restore of s would record it. An unfinished restore passes on what it has recorded,
// and where the slot has been closed since.
func LostAccessOf(s *State, label string) (a model.LostAccess) {
	slot := s.Slots[label]
	if earlier := s.LostSlot(label).Access; s.Unfinished() && len(earlier.Tokens) > 0 {
		earlier.Interim = s.interimTokens(slot)
		return earlier
	}

	for _, node := range cow.SortedKeys(slot.Seats) {
		if !slot.Seats[node].Waits {
			a.Tokens = append(a.Tokens, s.lostTokenOn(slot, node))
		}
	}
	for _, v := range slot.Vacant {
		a.Tokens = append(a.Tokens, model.LostToken{Node: v.Node, Mode: v.Mode, Kept: v.Kept, Level: v.Level, Closed: s.closesVacancy(slot, v)})
	}

	for _, g := range s.lastingGrants(slot) {
		a.Grants = append(a.Grants, lostGrantOf(g))
	}
	a.Grants = append(a.Grants, s.limitedTrust(slot)...)
	return a
}

// lostTokenOn returns a node's token in a slot, as a restore of s would record it.
func (s *State) lostTokenOn(slot model.Slot, node string) model.LostToken {
	seat := slot.Seats[node]
	return model.LostToken{Node: node, Mode: seat.Mode, Kept: seat.Kept, Adopted: seat.Adopted, Level: seat.Level, Closed: s.closesSeat(slot, seat)}
}

// lastingGrants returns the grants of a slot that are not about one token. API tokens are left out: they end with a restore, and have no
// more access than their accounts.
func (s *State) lastingGrants(slot model.Slot) []access.Grant {
	grants := append(s.AccessInputs().HolderGrants(slot, nil), slot.TokenGrants()...)
	for _, master := range s.MastersOf(slot.Label) {
		grants = append(grants, s.EscrowGrant(slot.Label, master))
	}
	grants = slices.Concat(grants, s.slotExportGrants(slot), s.SlotImportGrants(slot.Label))

	return slices.DeleteFunc(grants, func(g access.Grant) bool {
		past := g.Removed || g.Way == access.Exported
		return g.Node != "" || g.Barred || past || g.Way == access.APIRole || g.Way == access.APIOfficer
	})
}

// lostGrantOf drops from a grant what identifies a secret. What a client may do becomes its members, so that access.Widened compares it.
func lostGrantOf(g access.Grant) model.LostGrant {
	members := slices.Clone(g.Members)
	switch g.Way {
	case access.RecoveryCode, access.BackupKey, access.SpareCode, access.Cards, access.Custodians:
		g.Name = ""
		g.Terms = ""
	case access.Escrow: // those who approve a recovery have grants of their own
		members = nil
		g.Approvals = 0
	case access.Client:
		members = slices.Concat(g.Rights, g.Uses)
		g.Terms = model.EncodeTerms(g.KeyNames...)
		if g.OwnKeys {
			g.Terms = model.EncodeTerms("") // no key has an empty name
		}
	}

	if g.Way == access.Client && len(g.Rights) == 0 {
		members = append(members, model.RightSign)
	}
	if g.Way == access.Client && !g.Record {
		members = append(members, "without a record")
	}
	if g.Way == access.Client && !g.Closed && g.OpenUntil.IsZero() {
		members = append(members, "open without an end")
	}
	if g.Owner != "" {
		members = append(members, "user "+g.Owner)
	}
	if g.OnNodes {
		members = append(members, "on the nodes")
	}
	if g.Replicas {
		members = append(members, "any replica")
	}
	if g.Way == access.Custodians && !g.Cards {
		members = append(members, "without cards")
	}
	if g.Terms != "" {
		g.Terms = shortDigest(g.Terms)
	}

	slices.Sort(members)
	return model.LostGrant{Way: string(g.Way), Name: g.Name, Members: model.ListOf(members...), Together: g.Together, Approvals: g.Approvals, Terms: g.Terms}
}

func shortDigest(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// replacedTokens returns, by node, the lost token that each token of a slot stands for: that of the node with the same name, or else one that
// is left. Of those, it prefers one with the same guards, and then the strictest. Nodes choose in the order in which they have joined, so
// that a token beyond the number of the lost ones is that of the newest node. It also returns the lost tokens that nothing stands for.
func (s *State) replacedTokens(slot model.Slot, lost []model.LostToken) (pairs map[string]model.LostToken, left []model.LostToken) {
	pairs = map[string]model.LostToken{}
	for _, t := range lost {
		if _, seated := slot.Seats[t.Node]; seated && pairs[t.Node].Node == "" {
			pairs[t.Node] = t
		} else {
			left = append(left, t)
		}
	}

	slices.SortStableFunc(left, func(a, b model.LostToken) int { return cmp.Or(b.Strictness()-a.Strictness(), b.Level-a.Level) })
	nodes := cow.SortedKeys(slot.Seats)
	slices.SortStableFunc(nodes, func(a, b string) int { return s.Nodes[a].Joined.Compare(s.Nodes[b].Joined) })
	for _, exactly := range []bool{true, false} {
		for _, node := range nodes {
			seat := slot.Seats[node]
			at := slices.IndexFunc(left, func(t model.LostToken) bool { return !exactly || (t.Mode == seat.Mode && t.Level == seat.Level) })
			if at >= 0 && pairs[node].Node == "" {
				pairs[node] = left[at]
				left = slices.Delete(left, at, at+1)
			}
		}
	}
	return pairs, left
}

// Widenings returns the access to a slot that is wider than in the lost cluster, and that nobody has accepted.
func (s *State) Widenings(label string) []access.Change {
	s = s.Whole()
	changes := s.widerInSlot(label)
	masters := s.MastersOf(label)
	for _, other := range cow.SortedKeys(s.Slots) {
		if !slices.ContainsFunc(masters, func(master string) bool { return s.hasMaster(other, master) }) {
			continue
		}
		further := s.ThroughEscrow(s.widerInSlot(other))
		changes = append(changes, slices.DeleteFunc(further, func(c access.Change) bool { return c.Slot != label })...)
	}

	accepted := s.LostSlot(label).Accepted
	return slices.DeleteFunc(s.Guarded(changes), func(c access.Change) bool {
		unknown := !s.GuardsAllAccess() && (c.Way == access.Escrow || c.Way == access.Export) // older nodes do not compare these after a restore
		return unknown || slices.Contains(accepted, wideningID(c))
	})
}

// widerInSlot compares a slot with the lost one.
func (s *State) widerInSlot(label string) []access.Change {
	lost := s.LostSlot(label)
	slot, there := s.Slots[label]
	if !there || len(lost.Access.Tokens) == 0 {
		return nil
	}

	pairs, _ := s.replacedTokens(slot, lost.Access.Tokens)
	ofTokens := widerTokens(slot, pairs)
	changes := slices.Concat(s.widerGrants(slot, lost.Access), ofTokens, s.widerKeys(slot, ofTokens), s.widerTrust(lost.Access, pairs), s.unsealedKeys(lost))
	for i := range changes {
		changes[i].Slot = label
	}
	return changes
}

// unsealedKeys returns the keys that were non-extractable in the lost cluster, and now stay extractable.
func (s *State) unsealedKeys(lost model.LostSlot) []access.Change {
	prints := slices.DeleteFunc(cow.SortedKeys(lost.Keys), func(fp string) bool { return !lost.Keys[fp].Sealed || !s.StaysExtractable(lost.Label, fp) })
	if len(prints) == 0 {
		return nil
	}
	return []access.Change{{Grant: access.Grant{Way: access.Extractable, Name: access.OrderWithdrawn, Keys: prints}}}
}

// wideningID identifies a widening. The keys that have the same one on a token share it, which keeps the list of accepted ones short.
func wideningID(c access.Change) string {
	text := fmt.Sprintln(lostGrantOf(c.Grant), c.Node, c.Key != "")
	if c.ByMasterKey() || c.Way == access.Extractable || c.Way == access.Export {
		text += fmt.Sprintln(c.From, c.Keys)
	}
	return shortDigest(text)
}

// widerGrants compares the people, programs and limits of a slot.
func (s *State) widerGrants(slot model.Slot, lost model.LostAccess) []access.Change {
	var before, after []access.Grant
	for _, g := range lost.Grants {
		before = append(before, g.Grant())
	}

	now := s.lastingGrants(slot)
	for _, g := range now {
		after = append(after, lostGrantOf(g).Grant())
	}

	var changes []access.Change
	wider := access.Widened(before, after)
	for i, g := range after { // the changes have the whole grants, which can be described
		same := func(c access.Change) bool {
			return c.Way == g.Way && c.Name == g.Name && slices.Equal(c.Members, g.Members)
		}
		if slices.ContainsFunc(wider, same) {
			changes = append(changes, access.Change{Grant: now[i]})
		}
	}
	return changes
}

// widerTokens compares each admitted token of a slot with the lost one in pairs.
func widerTokens(slot model.Slot, pairs map[string]model.LostToken) (changes []access.Change) {
	var before []access.Grant
	for _, node := range cow.SortedKeys(pairs) {
		was := pairs[node]
		seat := slot.Seats[node]
		before = append(before, model.TokenGrants(model.RemovedToken{Node: node, Serial: seat.Serial, Mode: was.Mode, Kept: was.Kept, Adopted: was.Adopted})...)
		if !seat.Waits && model.LowersLevel(was.Level, seat.Level) {
			changes = append(changes, access.Change{Grant: levelLimit(slot.Label, seat, seat.Level)})
		}
	}

	after := slices.DeleteFunc(slot.TokenGrants(), func(g access.Grant) bool { return g.Node == "" || slot.Seats[g.Node].Waits })
	return append(access.Widened(before, after), changes...)
}

// widerKeys compares the tokens that have a key with those that had it. It leaves out what known says about all keys of a token.
func (s *State) widerKeys(slot model.Slot, known []access.Change) (changes []access.Change) {
	lost := s.LostSlot(slot.Label).Keys
	for _, node := range cow.SortedKeys(slot.Seats) {
		for _, fp := range slices.Sorted(s.Keys[slot.Label][node].List().Fingerprints()) {
			changes = append(changes, lost[fp].WeakenedBy(slot, node, fp)...)
			if s.lackedKey(slot.Label, node, fp) {
				changes = append(changes, access.Change{Grant: access.Grant{Way: access.Node, Node: node}, Key: fp})
			}
		}
	}

	return slices.DeleteFunc(changes, func(c access.Change) bool {
		return slices.ContainsFunc(known, func(k access.Change) bool { return k.Way == c.Way && k.Node == c.Node })
	})
}

// AcceptWidenings records the current widenings in after, so that the checklist shows only further ones. It returns an audit entry for each
// slot that has some.
func (s *State) AcceptWidenings(after *model.Restored, reason string) (entries []model.Entry) {
	for _, label := range cow.SortedKeys(after.Slots) {
		var ids []string
		for _, c := range s.Widenings(label) {
			ids = append(ids, wideningID(c))
		}
		if len(ids) == 0 {
			continue
		}

		slot := after.Slots[label]
		slot.Accepted = slices.Compact(slices.Sorted(slices.Values(append(ids, slot.Accepted...))))
		after.Slots = cow.With(after.Slots, label, slot)
		entries = append(entries, model.Entry{Scope: model.NewScope([]string{label}), Detail: model.ClipTo("wider access to slot/"+label+": "+reason, model.MaxText)})
	}
	return entries
}
