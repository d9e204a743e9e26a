package model

import (
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/internal/cow"
)

// GrantsInSlot sets the slot of the grants, in place, and returns them.
func GrantsInSlot(label string, grants []access.Grant) []access.Grant {
	for i := range grants {
		grants[i].Slot = label
	}
	return grants
}

// OrAll returns names sorted, or access.All if there are none.
func OrAll(names []string) []string {
	if len(names) == 0 {
		return []string{access.All}
	}
	return slices.Sorted(slices.Values(names))
}

// EncodeTerms encodes several strings as one, for comparisons such as that of Grant.Terms.
func EncodeTerms(parts ...string) string { return ListOf(parts...).encoded }

// LimitGrants returns, as grants, the purposes and accounts that a slot allows, and the key families that are copied
// without a person's release.
func (s Slot) LimitGrants() (grants []access.Grant) {
	if p := s.Settings; !p.Restricted() || len(p.Selected) > 0 {
		grants = append(grants, access.Grant{Way: access.Accounts, Members: OrAll(p.Selected)})
	}

	for _, use := range Uses() {
		if s.Settings.Allows(use) {
			grants = append(grants, access.Grant{Way: access.Use, Name: use})
		}
	}

	for _, family := range KeyFamilies() {
		if s.Sync.Mode == Automatic && s.Sync.Moves(Held{Type: family}) {
			grants = append(grants, access.Grant{Way: access.Travel, Name: family, Members: OrAll(s.Sync.Nodes), Terms: strconv.Itoa(s.Sync.Most)})
		}
	}
	return grants
}

// TokenGrants returns the tokens of a slot, and who has their codes.
func (s Slot) TokenGrants() (grants []access.Grant) {
	for _, node := range cow.SortedKeys(s.Seats) {
		seat := s.Seats[node]
		token := TokenGrants(RemovedToken{Node: node, Serial: seat.Serial, Mode: seat.Mode, Kept: seat.Kept, Adopted: seat.Adopted, Waited: seat.Waits})
		if s.HasSharedCode(seat) {
			token = token[:1] // keep only the node's grant: the custodians are added below
		}
		token[0].Waits = !s.IsAdmitted(seat)
		grants = append(grants, token...)
	}

	for _, p := range s.Custody {
		grants = append(grants, access.Grant{Way: access.Custodians, Name: strconv.Itoa(p.Generation),
			Members: p.Holders(), Together: p.Threshold, Cards: p.Cards, Terms: p.Check})
	}
	return GrantsInSlot(s.Label, grants)
}

// IsAdmitted reports whether a token is admitted, or will be as soon as it has the custodians' code.
func (s Slot) IsAdmitted(seat Seat) bool {
	newest, _ := s.Newest()
	return !seat.Waits || slices.Contains(newest.Nodes, seat.Node)
}

// RemovedPlaces returns the tokens that have left a slot, and who has their codes.
func (s Slot) RemovedPlaces() (grants []access.Grant) {
	for _, t := range s.Removed.Tokens {
		grants = append(grants, TokenGrants(t)...)
	}
	for i := range grants {
		grants[i].Removed = true
	}
	return GrantsInSlot(s.Label, grants)
}

// TokenGrants returns the grants of one token. The first is for its node, and the others say who has its code.
func TokenGrants(t RemovedToken) (grants []access.Grant) {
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

// LostPlaces returns the tokens that a slot lost before a restore, and who has their codes.
func (s Slot) LostPlaces() (grants []access.Grant) {
	for _, v := range s.Vacant {
		for _, g := range TokenGrants(RemovedToken{Node: v.Node, Mode: v.Mode, Kept: v.Kept}) {
			g.Slot = s.Label
			g.Removed = true
			g.Lost = true
			grants = append(grants, g)
		}
	}
	return grants
}

// Terms returns a copy of the slot with the given label, and with only the fields that state.AccessInputs.HolderGrants reads.
func (s Slot) Terms(label string) Slot {
	return Slot{Label: label, Settings: s.Settings, Sync: s.Sync, Isolated: s.Isolated, Policies: s.Policies, Domain: s.Domain, WrappingKeys: s.WrappingKeys}
}

// CodeTakes reports whether the code of its token is enough to take a copy of a key.
func (s Slot) CodeTakes(h Held) bool {
	protected := h.Protected && s.Domain.ID != ""
	return h.Extractable && !protected
}
