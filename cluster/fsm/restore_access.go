package fsm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
)

// A restore records who had access to each slot of the lost cluster. This file compares that with the access now, so that the checklist can
// show each widening. New tokens and credentials are expected after a restore, so serial numbers and secrets do not count.

// LostAccess says who could use or obtain the keys of a slot when its cluster was lost.
type LostAccess struct {
	Tokens []LostToken `json:"tokens,omitempty"` // empty if the restore has recorded nothing
	Grants []LostGrant `json:"grants,omitempty"` // all that are not about one token

	// Interim has the tokens of a cluster that was lost again before its restore was finished. They say where the slot was closed. They
	// do not count as access, because nobody may have accepted them.
	Interim []LostToken `json:"interim,omitempty"`
}

// A LostToken is a token that a slot had.
type LostToken struct {
	Node    string `json:"node"`
	Mode    string `json:"mode"`
	Kept    bool   `json:"kept,omitempty"`    // the node had stored the code that people know
	Adopted bool   `json:"adopted,omitempty"` // it was in generated mode, but people may have had its code
	Level   int    `json:"level,omitempty"`
	Closed  bool   `json:"closed,omitempty"` // it was not active, and a person had deactivated the slot
}

func (t LostToken) strictness() int { return Vacancy{Mode: t.Mode, Kept: t.Kept}.strictness() }

// A LostGrant is one way to the keys of a slot, as far as a restore has to preserve it.
type LostGrant struct {
	Way       string       `json:"way"`
	Name      string       `json:"name,omitempty"`
	Members   List[string] `json:"members,omitzero"`
	Together  int          `json:"together,omitempty"`
	Approvals int          `json:"approvals,omitempty"`
	Terms     string       `json:"terms,omitempty"` // a digest
}

func (g LostGrant) grant() access.Grant {
	return access.Grant{Way: access.Way(g.Way), Name: g.Name, Members: g.Members.Items(), Together: g.Together, Approvals: g.Approvals, Terms: g.Terms}
}

func (a LostAccess) validate() error {
	return check(checkRange("number of tokens", max(len(a.Tokens), len(a.Interim)), 0, 2*maxNodes),
		checkEach(slices.Concat(a.Tokens, a.Interim), func(t LostToken) error {
			return check(checkName("node name", t.Node), checkOneOf("mode", t.Mode, Generated, Manual, Shared))
		}),
		checkEach(a.Grants, func(g LostGrant) error {
			return check(checkText("way", g.Way, maxText), checkText("holder", g.Name, maxText))
		}))
}

// LostAccessOf returns the access to a slot, as a restore of s would record it. An unfinished restore passes on what it has recorded,
// and where the slot has been closed since.
func LostAccessOf(s *State, label string) (a LostAccess) {
	slot := s.Slots[label]
	if earlier := s.lostSlot(label).Access; s.Unfinished() && len(earlier.Tokens) > 0 {
		earlier.Interim = s.interimTokens(slot)
		return earlier
	}

	for _, node := range sorted(slot.Seats) {
		if !slot.Seats[node].Waits {
			a.Tokens = append(a.Tokens, s.lostTokenOn(slot, node))
		}
	}
	for _, v := range slot.Vacant {
		a.Tokens = append(a.Tokens, LostToken{Node: v.Node, Mode: v.Mode, Kept: v.Kept, Level: v.Level, Closed: s.closesVacancy(slot, v)})
	}

	for _, g := range s.lastingGrants(slot) {
		a.Grants = append(a.Grants, lostGrantOf(g))
	}
	return a
}

// lostTokenOn returns a node's token in a slot, as a restore of s would record it.
func (s *State) lostTokenOn(slot Slot, node string) LostToken {
	seat := slot.Seats[node]
	return LostToken{Node: node, Mode: seat.Mode, Kept: seat.Kept, Adopted: seat.Adopted, Level: seat.Level, Closed: s.closesSeat(slot, seat)}
}

// lastingGrants returns the grants of a slot that are not about one token. API tokens are left out: they end with a restore, and have no
// more access than their accounts.
func (s *State) lastingGrants(slot Slot) []access.Grant {
	return slices.DeleteFunc(append(s.accessInputs().holderGrants(slot, nil), slot.tokens()...), func(g access.Grant) bool {
		return g.Node != "" || g.Barred || g.Removed || g.Way == access.APIRole || g.Way == access.APIOfficer
	})
}

// lostGrantOf drops from a grant what identifies a secret. What a client may do becomes its members, so that access.Widened compares it.
func lostGrantOf(g access.Grant) LostGrant {
	members := slices.Clone(g.Members)
	switch g.Way {
	case access.RecoveryCode, access.BackupKey, access.SpareCode, access.Cards, access.Custodians:
		g.Name = ""
		g.Terms = ""
	case access.Client:
		members = slices.Concat(g.Rights, g.Uses)
		g.Terms = encodeTerms(g.KeyNames...)
	}

	if g.Way == access.Client && len(g.Rights) == 0 {
		members = append(members, RightSign)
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
	return LostGrant{Way: string(g.Way), Name: g.Name, Members: ListOf(members...), Together: g.Together, Approvals: g.Approvals, Terms: g.Terms}
}

func shortDigest(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// replacedTokens returns, by node, the lost token that each token of a slot stands for: that of the node with the same name, or else one that
// is left. Of those, it prefers one with the same guards, and then the strictest. Nodes choose in the order in which they have joined, so
// that a token beyond the number of the lost ones is that of the newest node. It also returns the lost tokens that nothing stands for.
func (s *State) replacedTokens(slot Slot, lost []LostToken) (pairs map[string]LostToken, left []LostToken) {
	pairs = map[string]LostToken{}
	for _, t := range lost {
		if _, seated := slot.Seats[t.Node]; seated && pairs[t.Node].Node == "" {
			pairs[t.Node] = t
		} else {
			left = append(left, t)
		}
	}

	slices.SortStableFunc(left, func(a, b LostToken) int { return cmp.Or(b.strictness()-a.strictness(), b.Level-a.Level) })
	nodes := sorted(slot.Seats)
	slices.SortStableFunc(nodes, func(a, b string) int { return s.Nodes[a].Joined.Compare(s.Nodes[b].Joined) })
	for _, exactly := range []bool{true, false} {
		for _, node := range nodes {
			seat := slot.Seats[node]
			at := slices.IndexFunc(left, func(t LostToken) bool { return !exactly || (t.Mode == seat.Mode && t.Level == seat.Level) })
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
	lost := s.lostSlot(label)
	slot, there := s.Slots[label]
	if !there || len(lost.Access.Tokens) == 0 {
		return nil
	}

	pairs, _ := s.replacedTokens(slot, lost.Access.Tokens)
	ofTokens := widerTokens(slot, pairs)
	changes := slices.Concat(s.widerGrants(slot, lost.Access), ofTokens, s.widerKeys(slot, ofTokens))
	for i := range changes {
		changes[i].Slot = label
	}
	return slices.DeleteFunc(changes, func(c access.Change) bool { return slices.Contains(lost.Accepted, wideningID(c)) })
}

// wideningID identifies a widening. The keys that have the same one on a token share it, which keeps the list of accepted ones short.
func wideningID(c access.Change) string {
	return shortDigest(fmt.Sprintln(lostGrantOf(c.Grant), c.Node, c.Key != ""))
}

// widerGrants compares the people, programs and limits of a slot.
func (s *State) widerGrants(slot Slot, lost LostAccess) []access.Change {
	var before, after []access.Grant
	for _, g := range lost.Grants {
		before = append(before, g.grant())
	}

	now := s.lastingGrants(slot)
	for _, g := range now {
		after = append(after, lostGrantOf(g).grant())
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
func widerTokens(slot Slot, pairs map[string]LostToken) (changes []access.Change) {
	var before []access.Grant
	for _, node := range sorted(pairs) {
		was := pairs[node]
		seat := slot.Seats[node]
		before = append(before, tokenGrants(FormerToken{Node: node, Serial: seat.Serial, Mode: was.Mode, Kept: was.Kept, Adopted: was.Adopted})...)
		if !seat.Waits && lowers(was.Level, seat.Level) {
			changes = append(changes, access.Change{Grant: levelLimit(slot.Label, seat, seat.Level)})
		}
	}

	after := slices.DeleteFunc(slot.tokens(), func(g access.Grant) bool { return g.Node == "" || slot.Seats[g.Node].Waits })
	return append(access.Widened(before, after), changes...)
}

// widerKeys compares the tokens that have a key with those that had it. It leaves out what known says about all keys of a token.
func (s *State) widerKeys(slot Slot, known []access.Change) (changes []access.Change) {
	lost := s.lostSlot(slot.Label).Keys
	for _, node := range sorted(slot.Seats) {
		for _, fp := range slices.Sorted(s.Keys[slot.Label][node].List().Fingerprints()) {
			changes = append(changes, lost[fp].weakenedBy(slot, node, fp)...)
			if s.lackedKey(slot.Label, node, fp) {
				changes = append(changes, access.Change{Grant: access.Grant{Way: access.Node, Node: node}, Key: fp})
			}
		}
	}

	return slices.DeleteFunc(changes, func(c access.Change) bool {
		return slices.ContainsFunc(known, func(k access.Change) bool { return k.Way == c.Way && k.Node == c.Node })
	})
}

// acceptWidenings records the current widenings in after, so that the checklist shows only further ones. It returns an audit entry for each
// slot that has some.
func (s *State) acceptWidenings(after *Restored, reason string) (entries []Entry) {
	for _, label := range sorted(after.Slots) {
		var ids []string
		for _, c := range s.Widenings(label) {
			ids = append(ids, wideningID(c))
		}
		if len(ids) == 0 {
			continue
		}

		slot := after.Slots[label]
		slot.Accepted = slices.Compact(slices.Sorted(slices.Values(append(ids, slot.Accepted...))))
		after.Slots = with(after.Slots, label, slot)
		entries = append(entries, Entry{Scope: NewScope([]string{label}), Detail: clipTo("wider access to slot/"+label+": "+reason, maxText)})
	}
	return entries
}
