package commands

import (
	"crypto/sha256"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// DomainID is the length of a check value in hexadecimal.
const DomainID = 32

// SetDomain is a node's report of a ceremony: the slot has a new domain, or its domain is wrapped for the current backup key.
type SetDomain struct {
	Slot     string                   `json:"slot"`
	ID       string                   `json:"id"`
	Sealed   model.SealedDomain       `json:"sealed"`
	Replaces string                   `json:"replaces,omitempty"` // ID of the domain that the slot has
	Officers map[string]model.Officer `json:"officers,omitempty"` // by node: wrapped again, for the same backup key
	By       model.Actor              `json:"by"`
}

func (c *SetDomain) Kind() string { return "domain.set" }

func (c *SetDomain) Describe() (string, string) {
	detail := "check value " + model.CheckValue(c.ID)
	if c.Replaces != "" && c.Replaces != c.ID {
		detail += ", instead of " + model.CheckValue(c.Replaces)
	}
	if spare := c.Sealed.Spare.Code; spare != "" {
		detail += "; spare code with the check value " + model.CheckValue(spare)
	}
	return "slot/" + c.Slot, detail
}

func (c *SetDomain) Validate() error {
	if c.Sealed.Carried != nil {
		return model.Errorf(model.Invalid, "a ceremony wraps a domain key for one backup key only")
	}
	for node, o := range c.Officers {
		if err := model.Check(model.CheckName("node name", node), o.Validate()); err != nil {
			return err
		}
	}
	return model.Check(model.CheckLabel(c.Slot), c.By.Validate(), c.Sealed.Spare.Validate(), model.CheckID("check value of the domain", c.ID, DomainID),
		model.CheckRange("length of the check value", len(c.ID), DomainID, DomainID),
		model.CheckText("domain to replace", c.Replaces, DomainID), model.CheckRange("size of the lock", len(c.Sealed.Lock), 1, model.MaxKeyLock),
		model.CheckRange("size of the wrapped domain key", len(c.Sealed.Key), model.WrappedForBackups, model.WrappedForBackups),
		model.CheckRange("size of the confirmation", len(c.Sealed.Vouch), min(len(c.Replaces), 1), sha256.Size), model.CheckHash("digest of the code", c.Sealed.Code))
}

// MergeSpare decides which spare code a slot has after a node has returned with its own copy of the domain (custody_carry.go). The later
// decision wins, whether it has created a spare code or removed one.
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
