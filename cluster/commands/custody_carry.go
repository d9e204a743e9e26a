package commands

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A token keeps its authentication code and its domain key when the cluster's data is reset to an earlier time, or when the cluster forgets
// the token's node. The State may then lack the shares and wrapped keys that open the token. So each node stores a copy of them, and gives
// it back with CarrySeat. This file merges that copy with what the State has.
//
// "Carried" is what the returning node brings. The fork is the time from which the node's history and the cluster's differ. A split is one
// sharing of a code among custodians, and a generation is the number of a code in its slot (model.Split).

// CarrySeat adds to a slot the shares and wrapped keys that open the sending node's token. It changes the code of no token, and creates
// no account or role. The node's word proves nothing, so the command needs the approvals of the commands that it stands for.
type CarrySeat struct {
	Cluster string    `json:"cluster"` // shares open only in the cluster with this ID
	Slot    string    `json:"slot"`
	Serial  string    `json:"serial"`
	Forked  time.Time `json:"forked,omitzero"` // when the node's history left that of the cluster, if it is known

	Splits     []model.Split              `json:"splits,omitempty"`     // of the codes that the token may have
	Custodians map[string]model.Custodian `json:"custodians,omitempty"` // their holders' keys; people register their cards themselves

	Domain  model.Domain  `json:"domain,omitzero"`
	Tokens  []string      `json:"tokens,omitempty"` // serial numbers of the tokens in the slot of that domain
	Officer model.Officer `json:"officer,omitzero"`
}

func (c *CarrySeat) Kind() string { return "seat.carry" }

func (c *CarrySeat) Describe() (string, string) {
	detail := "token " + c.Serial
	if c.Domain.ID != "" {
		detail += "; key domain " + c.Domain.Check()
	}
	for _, p := range c.Splits {
		_, holders := (&PutSplit{Split: p}).Describe()
		detail += "; " + holders
	}
	return "slot/" + c.Slot, detail
}

func (c *CarrySeat) Validate() error {
	errs := []error{
		model.CheckLabel(c.Slot),
		model.CheckLine("token serial", c.Serial, model.MaxTokenSerial),
		model.CheckRange("number of splits", len(c.Splits), 0, model.MaxSplits),
	}
	for _, p := range c.Splits {
		p.Shares = slices.Clone(p.Shares)
		for i, share := range p.Shares { // unlike a new share, it has copies for cards that were removed since
			for cards := range slices.Chunk(share.Cards, model.MaxCustodianCards) {
				p.Shares[i].Cards = cards
				errs = append(errs, model.CheckCardShares(cards))
			}
		}
		errs = append(errs, (&PutSplit{Slot: c.Slot, Split: p}).Validate(), model.CheckText("author", p.By, model.MaxText))
	}

	for name, k := range c.Custodians {
		errs = append(errs, (&PutCustodian{name, k.Key, k.Public, k.Sealed}).Validate())
	}

	if d := c.Domain; d.ID != "" {
		set := SetDomain{Slot: c.Slot, ID: d.ID, Sealed: d.Sealed, By: model.Actor{Kind: model.ByNode, Name: d.Node}}
		errs = append(errs, set.Validate(), model.CheckText("author", d.By, model.MaxText))
	}
	return model.Check(append(errs, model.Optional(c.Officer.Key, c.Officer.Validate()))...)
}

// Later reports whether a carried record replaces the cluster's, given the times of both. If both have changed since the histories
// forked, the cluster's record stays.
func (c *CarrySeat) Later(carried, current time.Time) bool {
	return carried.After(current) && (c.Forked.IsZero() || !current.After(c.Forked))
}

// MergeSplit makes sure that the slot has a split of the same secret as p, which lists the seat's node. It returns that split.
func (c *CarrySeat) MergeSplit(slot *model.Slot, seat *model.Seat, p model.Split) model.Split {
	newest, some := slot.Newest()
	if i := slices.IndexFunc(slot.Custody, p.SameSecret); i >= 0 {
		old := slot.Custody[i]
		if old.ID == p.ID { // the same split; otherwise the same secret was shared again, and one split must win
			p = old.WithCardsOf(p)
		} else if !c.Later(p.Created, old.Created) {
			p = old
		}

		p.Generation = old.Generation
		p.SealedAs = old.SealedAs
		if !slices.Contains(old.Nodes, seat.Node) && i < len(slot.Custody)-1 { // another token has brought this split back before
			seat.Waits = seat.Waits || p.HasOthersThan(newest)
		}

		p.Nodes = slices.Compact(slices.Sorted(slices.Values(append([]string{seat.Node}, old.Nodes...))))
		slot.Custody[i] = p
		return p
	}

	// The slot has no split of this secret. p becomes the newest split if it is later than the slot's newest, and otherwise the oldest.
	p.Nodes = []string{seat.Node}
	if _, taken := slot.Generation(p.Generation); taken { // both histories have used the number
		p.SealedAs = cmp.Or(p.SealedAs, p.Generation)
		p.Generation = max(slot.NextGeneration(), model.Slot{Custody: c.Splits}.NextGeneration())
	}
	if !some || c.Later(p.Created, newest.Created) {
		slot.Custody = append(slot.Custody, p)
		return p
	}

	// Only the custodians of p can open the token. If some of them were replaced, an officer decides first: see Slot.HasReplaced.
	seat.Waits = seat.Waits || p.HasOthersThan(newest)
	slot.Custody = slices.Insert(slot.Custody, 0, p)
	return p
}

// KeepSeal stores the carried domain key in d.Sealed.Carried, in addition to the cluster's, if it is wrapped for another recovery code.
// Only a person knows which of the two recovery codes still exists. A seal that an earlier node has carried is not replaced.
func (c *CarrySeat) KeepSeal(d *model.Domain, node string) {
	theirs := c.Domain.Sealed
	if d.ID != c.Domain.ID || theirs.Code == d.Sealed.Code || len(theirs.Vouch) == 0 {
		return
	}
	kept := model.CarriedSeal{Lock: theirs.Lock, Key: theirs.Key, Cards: theirs.Cards, Code: theirs.Code, Vouch: theirs.Vouch}
	if d.Sealed.Carried != nil {
		kept = *d.Sealed.Carried
	}
	if c.Officer.Lock == model.LockID(kept.Lock) {
		kept.Officers = cow.With(kept.Officers, node, c.Officer)
	}
	d.Sealed.Carried = &kept
}

// MergeSpare decides which spare code a slot has after a node has returned with its own copy of the domain. The later decision wins,
// whether it has created a spare code or removed one.
//
// before is the slot as the cluster had it. slot is the result so far, whose domain is already either the cluster's or the node's.
func (c *CarrySeat) MergeSpare(slot *model.Slot, before model.Slot, node string) {
	ours := before.Domain.Sealed.Spare // the cluster's
	theirs := c.Domain.Sealed.Spare    // the returning node's
	spare := &slot.Domain.Sealed.Spare // the result
	switch {
	case slot.Domain.ID != c.Domain.ID || ours.Set.Equal(theirs.Set): // the node's domain was not taken, or both know the same decision
	case c.Later(theirs.Set, ours.Set):
		*spare = theirs
	case slot.Domain.ID == before.Domain.ID: // ours wins, and is for the slot's domain
		*spare = ours
	default: // ours wins, but opens only the domain that was replaced, so no spare code is left
		*spare = model.SpareSeal{Set: ours.Set}
	}

	// Either side may have the SO PIN of the node's token as it is wrapped for the spare code that has won.
	for _, known := range []model.Officer{before.Officers[node], c.Officer} {
		if o := slot.Officers[node]; o.Serial == known.Serial && spare.Opens(known) && !spare.Opens(o) {
			o.SpareLock = known.SpareLock
			o.SpareKey = known.SpareKey
			slot.Officers = cow.With(slot.Officers, node, o)
		}
	}
	slot.DropStaleSpares()
}
