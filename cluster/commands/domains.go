package commands

import (
	"crypto/sha256"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// DomainIDLength is the length of a check value in hexadecimal.
const DomainIDLength = 32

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
	return model.Check(
		checkOfficers(c.Officers),
		model.CheckLabel(c.Slot),
		c.By.Validate(),
		c.Sealed.Spare.Validate(),
		model.CheckID("check value of the domain", c.ID, DomainIDLength),
		model.CheckRange("length of the check value", len(c.ID), DomainIDLength, DomainIDLength),
		model.CheckText("domain to replace", c.Replaces, DomainIDLength),
		model.CheckRange("size of the lock", len(c.Sealed.Lock), 1, model.MaxKeyLock),
		model.CheckRange("size of the wrapped domain key", len(c.Sealed.Key), model.WrappedForBackups, model.WrappedForBackups),
		model.CheckRange("size of the confirmation", len(c.Sealed.Vouch), min(len(c.Replaces), 1), sha256.Size),
		model.CheckHash("digest of the code", c.Sealed.Code),
	)
}

// RelockOfficers is a node's report of a ceremony that has wrapped SO PINs for the current backup key, and changed no domain.
type RelockOfficers struct {
	Slot     string                   `json:"slot"`
	Officers map[string]model.Officer `json:"officers"` // by node
}

func (c *RelockOfficers) Kind() string { return "domain.officers" }

func (c *RelockOfficers) Describe() (string, string) {
	return "slot/" + c.Slot, "tokens on " + strings.Join(cow.SortedKeys(c.Officers), ", ")
}

func (c *RelockOfficers) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), checkOfficers(c.Officers))
}

func checkOfficers(officers map[string]model.Officer) error {
	for _, node := range cow.SortedKeys(officers) {
		if err := model.Check(model.CheckName("node name", node), officers[node].Validate()); err != nil {
			return err
		}
	}
	return nil
}
