package fsm

import (
	"cmp"
	"reflect"
	"slices"
	"time"
)

// A token keeps its authentication code and its domain key when the cluster's data is reset to an earlier time, or when the cluster forgets
// the token's node. The State may then lack the shares and wrapped keys that open the token. So each node stores a copy of them, and gives
// it back with CarrySeat. This file merges that copy with what the State has.
//
// "Carried" is what the returning node brings. The fork is the time from which the node's history and the cluster's differ. A split is one
// sharing of a code among custodians, and a generation is the number of a code in its slot (custody.go).

// CarrySeat adds to a slot the shares and wrapped keys that open the sending node's token. It changes the code of no token, and creates
// no account or role. The node's word proves nothing, so the command needs the approvals of the commands that it stands for.
type CarrySeat struct {
	Cluster string    `json:"cluster"` // shares open only in the cluster with this ID
	Slot    string    `json:"slot"`
	Serial  string    `json:"serial"`
	Forked  time.Time `json:"forked,omitzero"` // when the node's history left that of the cluster, if it is known

	Splits     []Split              `json:"splits,omitempty"`     // of the codes that the token may have
	Custodians map[string]Custodian `json:"custodians,omitempty"` // their holders' keys; people register their cards themselves

	Domain  Domain   `json:"domain,omitzero"`
	Tokens  []string `json:"tokens,omitempty"` // serial numbers of the tokens in the slot of that domain
	Officer Officer  `json:"officer,omitzero"`
}

// Carried returns the data in the State that opens a node's token, whose code is of one of the given generations. It is nil if there is
// none.
func (s *State) Carried(label, node string, generations ...int) *CarrySeat {
	return s.CarriedFor(label, node, s.Slots[label].Seats[node].Serial, generations...)
}

// CarriedFor is Carried for a token that may have left its slot.
func (s *State) CarriedFor(label, node, serial string, generations ...int) *CarrySeat {
	slot := s.Labeled(label)
	c := &CarrySeat{Cluster: s.Cluster.ID, Slot: label, Serial: serial, Domain: slot.Domain}
	c.Domain.Sealed.Carried = nil
	if o := slot.Officers[node]; o.Serial == c.Serial {
		c.Officer = o
	}

	for _, p := range slot.Custody {
		if !slices.Contains(generations, p.Generation) {
			continue
		}

		p.Nodes = []string{node}
		c.Splits = append(c.Splits, p)
		for _, share := range p.Shares {
			if k := s.Custodians[share.Account]; k.opens(share) {
				if k.Key != share.Key {
					k = k.Carried[share.Key].custodian(share.Key)
				}
				k.Cards = nil
				k.Carried = nil
				c.Custodians = with(c.Custodians, share.Account, k)
			}
		}
	}

	if c.Domain.ID != "" {
		for _, name := range sorted(slot.Seats) {
			c.Tokens = append(c.Tokens, slot.Seats[name].Serial)
		}
		for _, t := range slot.Former.Tokens {
			c.Tokens = append(c.Tokens, t.Serial)
		}
	} else if len(c.Splits) == 0 && c.Officer.Key == "" {
		return nil
	}

	return c
}

// A CarriedKey is a custodian key from another history of the cluster. It only opens the shares that came with it.
type CarriedKey struct {
	Public []byte `json:"public"`
	Sealed string `json:"sealed"`
}

// custodian returns a Custodian whose only key is k, with the given key ID.
func (k CarriedKey) custodian(id string) Custodian {
	return Custodian{Key: id, Public: k.Public, Sealed: k.Sealed}
}

// opens reports whether a share is encrypted for one of the custodian's keys.
func (c Custodian) opens(share Share) bool {
	return share.Key != "" && (c.Key == share.Key || c.Carried[share.Key].Sealed != "")
}

// Lacks reports whether c, sent by a node, would change the State or be refused.
func (s *State) Lacks(c *CarrySeat, node string) bool {
	after := s.scratchCopy()
	return c.apply(after, Meta{Node: node}) != nil ||
		!reflect.DeepEqual(after.Slots[c.Slot], s.Slots[c.Slot]) || !reflect.DeepEqual(after.Custodians, s.Custodians)
}

func (c *CarrySeat) Kind() string { return "seat.carry" }

func (c *CarrySeat) rules() rules {
	e := effects{renews: c.Slot, loss: anyLoss} // replaced custodians stay out, even if their successors have no accounts yet
	if len(c.Splits) > 0 {
		e.also = []string{custodyPut, slotSetMode, slotChangeCode}
	}
	if c.Domain.ID != "" || c.Officer.Key != "" {
		e.also = slices.Concat(e.also, []string{slotCreate, seatAdmit}, wrapActs)
	}
	return personal(naming(c.Slot), e)
}

func (c *CarrySeat) describe() (string, string) {
	detail := "token " + c.Serial
	if c.Domain.ID != "" {
		detail += "; key domain " + c.Domain.Check()
	}
	for _, p := range c.Splits {
		_, holders := (&PutSplit{Split: p}).describe()
		detail += "; " + holders
	}
	return "slot/" + c.Slot, detail
}

func (c *CarrySeat) validate() error {
	errs := []error{checkLabel(c.Slot), checkLine("token serial", c.Serial, maxSerial), checkRange("number of splits", len(c.Splits), 0, maxSplits)}
	for _, p := range c.Splits {
		p.Shares = slices.Clone(p.Shares)
		for i, share := range p.Shares { // unlike a new share, it has copies for cards that were removed since
			for cards := range slices.Chunk(share.Cards, MaxCustodianCards) {
				p.Shares[i].Cards = cards
				errs = append(errs, checkCardShares(cards))
			}
		}
		errs = append(errs, (&PutSplit{Slot: c.Slot, Split: p}).validate(), checkText("author", p.By, maxText))
	}

	for name, k := range c.Custodians {
		errs = append(errs, (&PutCustodian{name, k.Key, k.Public, k.Sealed}).validate())
	}

	if d := c.Domain; d.ID != "" {
		set := SetDomain{Slot: c.Slot, ID: d.ID, Sealed: d.Sealed, By: Actor{Kind: ByNode, Name: d.Node}}
		errs = append(errs, set.validate(), checkText("author", d.By, maxText))
	}
	return check(append(errs, optional(c.Officer.Key, c.Officer.validate()))...)
}

func (c *CarrySeat) apply(s *State, m Meta) error {
	slot, seat, err := s.seat(c.Slot, m.Node)
	if err != nil {
		return err
	}
	if seat.Serial != c.Serial {
		return refuse("token-replaced", m.Node, c.Slot)
	}

	slot.Custody = slices.Clone(slot.Custody)
	// Merge the splits of the token's code, and of the code that it may be getting. A split can get another generation in the merge.
	for _, generation := range []*int{&seat.Generation, &seat.Next} {
		if i := slices.IndexFunc(c.Splits, func(p Split) bool { return p.Generation == *generation }); i >= 0 && c.Cluster == s.Cluster.ID {
			p := c.mergeSplit(&slot, &seat, c.Splits[i])
			c.mergeKeys(s, p)
			*generation = p.Generation
		}
	}

	if len(slot.Custody) > maxSplits {
		return refuse("generations-full", c.Slot, len(slot.Custody)-1)
	}

	before := slot
	if c.hasDomainOf(s, slot) {
		slot.Domain = c.Domain
	}

	c.keepSeal(&slot.Domain, m.Node)
	// Take the carried SO PIN if the State has none for this token, or if only the carried one is wrapped for the domain's lock.
	_, opens := slot.OfficerOf(m.Node, slot.Domain.Sealed.Lock)
	if slot.Officers[m.Node].Serial != c.Serial || (!opens && c.Officer.Lock == LockID(slot.Domain.Sealed.Lock)) {
		s.keepOfficer(&slot, m.Node, c.Officer)
	}

	c.mergeSpare(&slot, before, m.Node)
	s.putSeat(slot, seat)
	return nil
}

// later reports whether a carried record replaces the cluster's, given the times of both. If both have changed since the histories
// forked, the cluster's record stays.
func (c *CarrySeat) later(carried, current time.Time) bool {
	return carried.After(current) && (c.Forked.IsZero() || !current.After(c.Forked))
}

// mergeSplit makes sure that the slot has a split of the same secret as p, which lists the seat's node. It returns that split.
func (c *CarrySeat) mergeSplit(slot *Slot, seat *Seat, p Split) Split {
	newest, some := slot.Newest()
	if i := slices.IndexFunc(slot.Custody, p.SameSecret); i >= 0 {
		old := slot.Custody[i]
		if old.ID == p.ID { // the same split; otherwise the same secret was shared again, and one split must win
			p = old.withCardsOf(p)
		} else if !c.later(p.Created, old.Created) {
			p = old
		}

		p.Generation = old.Generation
		p.SealedAs = old.SealedAs
		if !slices.Contains(old.Nodes, seat.Node) && i < len(slot.Custody)-1 { // another token has brought this split back before
			seat.Waits = seat.Waits || p.hasOthersThan(newest)
		}

		p.Nodes = slices.Compact(slices.Sorted(slices.Values(append([]string{seat.Node}, old.Nodes...))))
		slot.Custody[i] = p
		return p
	}

	// The slot has no split of this secret. p becomes the newest split if it is later than the slot's newest, and otherwise the oldest.
	p.Nodes = []string{seat.Node}
	if _, taken := slot.Generation(p.Generation); taken { // both histories have used the number
		p.SealedAs = cmp.Or(p.SealedAs, p.Generation)
		p.Generation = max(slot.NextGeneration(), Slot{Custody: c.Splits}.NextGeneration())
	}
	if !some || c.later(p.Created, newest.Created) {
		slot.Custody = append(slot.Custody, p)
		return p
	}

	// Only the custodians of p can open the token. If some of them were replaced, an officer decides first: see hasReplaced.
	seat.Waits = seat.Waits || p.hasOthersThan(newest)
	slot.Custody = slices.Insert(slot.Custody, 0, p)
	return p
}

// hasOthersThan reports whether p has a holder that another split lacks.
func (p Split) hasOthersThan(other Split) bool {
	return slices.ContainsFunc(p.Holders(), func(name string) bool { return !slices.Contains(other.Holders(), name) })
}

// hasReplaced reports whether an account with a share of p is no longer a custodian, and the code of p is only on returning tokens that
// are not admitted.
func (s Slot) hasReplaced(account string, p Split) bool {
	newest, _ := s.Newest()
	if _, stays := newest.Share(account); stays {
		return false
	}
	nodes := slices.DeleteFunc(sorted(s.Seats), func(n string) bool { return s.Seats[n].Generation != p.Generation && s.Seats[n].Next != p.Generation })
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n string) bool { return s.isAdmitted(s.Seats[n]) })
}

// withCardsOf returns p with the copies for spare cards that other has. other is the same split in another history of the cluster.
func (p Split) withCardsOf(other Split) Split {
	p.Shares = slices.Clone(p.Shares)
	for i := range p.Shares {
		share := &p.Shares[i]
		theirs, _ := other.Share(share.Account)
		for _, card := range theirs.Cards {
			// Add a missing copy of the same share, if this share is on cards at all and has room for another.
			if n := len(share.Cards); theirs.Index == share.Index && n > 0 && n < maxCardsOfShare && !share.On(card.Point) {
				share.Cards = append(slices.Clip(share.Cards), card)
			}
		}
	}
	return p
}

// mergeKeys adds the custodian keys for the shares of p. The cluster may have removed a key from before the fork on purpose, so such a
// key comes back only if the token could not be opened otherwise.
func (c *CarrySeat) mergeKeys(s *State, p Split) {
	// The first pass adds only the keys that were created after the fork. The second adds the others, if the split still cannot be opened.
	for _, necessary := range []bool{false, true} {
		if necessary && s.splitAvailability(c.Slot, p) != unreachable {
			return
		}

		for _, share := range p.Shares {
			k := c.Custodians[share.Account]
			own := s.Custodians[share.Account]
			switch {
			case share.Key == "" || k.Key != share.Key: // the node has brought no key for this share
				continue
			case k.Key == own.Key && c.later(k.Changed, own.Changed): // the same key, which was encrypted again later
				own.Sealed = k.Sealed
				own.Changed = k.Changed
			case own.opens(share), !necessary && (c.Forked.IsZero() || !k.Created.After(c.Forked)):
				continue
			case own.HasPassphrase(): // the custodian has another key, which stays the main one
				own.Carried = with(own.Carried, k.Key, CarriedKey{k.Public, k.Sealed})
			default: // the key is of no use until an officer gives an account with this name a role
				own.Key = k.Key
				own.Public = k.Public
				own.Sealed = k.Sealed
				own.Created = k.Created
				own.Changed = k.Changed
			}

			s.Custodians = with(s.Custodians, share.Account, own)
		}
	}
}

// hasDomainOf reports whether the carried domain replaces that of a slot. Tokens check for themselves whether they may join it.
func (c *CarrySeat) hasDomainOf(s *State, slot Slot) bool {
	switch d := slot.Domain; {
	case c.Domain.ID == "":
		return false
	case d.ID == c.Domain.ID: // the same domain: take the carried seal if only that is for the current backup key and code
		return c.Domain.Opens(s.Backup) && !d.Opens(s.Backup)
	case d.ID != "": // another domain: take the carried one if it is later, and has a confirmation by a recovery code
		return len(c.Domain.Sealed.Vouch) > 0 && c.later(c.Domain.Created, d.Created)
	}
	// The slot has no domain. It takes the carried one only if it has no keys in escrow, and if all its tokens were in the slot of that
	// domain. A token that was added without a domain has no stored SO PIN, and could never join.
	unknown := func(node string) bool { return !slices.Contains(c.Tokens, slot.Seats[node].Serial) }
	return !s.hasEscrowed(c.Slot) && !slices.ContainsFunc(sorted(slot.Seats), unknown)
}

// keepSeal stores the carried domain key in d.Sealed.Carried, in addition to the cluster's, if it is wrapped for another recovery code.
// Only a person knows which of the two recovery codes still exists. A seal that an earlier node has carried is not replaced.
func (c *CarrySeat) keepSeal(d *Domain, node string) {
	theirs := c.Domain.Sealed
	if d.ID != c.Domain.ID || theirs.Code == d.Sealed.Code || len(theirs.Vouch) == 0 {
		return
	}
	kept := CarriedSeal{Lock: theirs.Lock, Key: theirs.Key, Cards: theirs.Cards, Code: theirs.Code, Vouch: theirs.Vouch}
	if d.Sealed.Carried != nil {
		kept = *d.Sealed.Carried
	}
	if c.Officer.Lock == LockID(kept.Lock) {
		kept.Officers = with(kept.Officers, node, c.Officer)
	}
	d.Sealed.Carried = &kept
}
