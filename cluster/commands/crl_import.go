package commands

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// A CA key may have signed revocation lists in another program, or before a restore. This file merges such lists into the key's record,
// so that the next list keeps their revocations and has a higher number.

// ImportCRL adds the entries and the numbers of lists that the key has signed earlier. It removes no entry except a hold.
type ImportCRL struct {
	Of      model.CRLRef       `json:"of"`
	Act     string             `json:"act"`               // the ID of the act
	List    model.SignedCRL    `json:"list"`              // zero if none of the lists can be the current one
	Entries []model.Revocation `json:"entries,omitempty"` // of List, ordered like CRL.Revocations

	// Changes are what other lists add, in the same order. ReasonRelease removes a hold, and no hold replaces an entry.
	Changes []model.Revocation `json:"changes,omitempty"`
	Highest string             `json:"highest,omitempty"` // the highest CRL number of those other lists
	Staged  int                `json:"staged,omitempty"`  // how many StageCRL commands precede this one

	Scope   string `json:"scope,omitempty"`   // digest of the issuing distribution point of List
	Partial bool   `json:"partial,omitempty"` // List or one of the other lists may be incomplete; see SignedCRL.Scoped

	Stale bool `json:"stale,omitempty" since:"8"` // List has expired, so it does not settle whether there is a later one
}

func (c *ImportCRL) Kind() string               { return "crl.merge" }
func (c *ImportCRL) Describe() (string, string) { return c.Of.About("number %s", c.List.Number) }

func (c *ImportCRL) Validate() error {
	if !InOrder(c.Entries) || !InOrder(c.Changes) {
		return model.Errorf(model.Invalid, "the entries of a list are not in order")
	}
	if len(c.List.DER) > 0 || len(c.Entries) > 0 {
		if err := c.List.Validate(); err != nil {
			return err
		}
	}
	return model.Check(
		c.Of.Validate(),
		model.CheckToken("act id", c.Act),
		model.CheckCRLNumber(c.Highest),
		model.CheckText("digest of the scope", c.Scope, model.MaxText),
		model.CheckEach(c.Entries, model.Revocation.Validate),
		model.CheckEach(c.Changes, validateChange),
	)
}

// validateChange validates an entry of ImportCRL.Changes, which may also have ReasonRelease.
func validateChange(r model.Revocation) error {
	if r.Reason == model.ReasonRelease {
		r.Reason = model.ReasonHold
	}
	return r.Validate()
}

// InOrder reports whether entries are sorted by serial number as text, without duplicates.
func InOrder(entries []model.Revocation) bool {
	for i := 1; i < len(entries); i++ {
		if entries[i-1].Serial >= entries[i].Serial {
			return false
		}
	}
	return true
}

func sortRevocations(list []model.Revocation) {
	slices.SortFunc(list, func(a, b model.Revocation) int { return cmp.Compare(a.Serial, b.Serial) })
}

// WithEntries merges the revocations of a record with those of c.List. latest says whether c.List becomes the current list. Revocations
// that the current list then lacks get version, so that they count as unlisted.
func (c *ImportCRL) WithEntries(old model.CRL, latest bool, version uint64) (list []model.Revocation) {
	file := model.CRL{Revocations: c.Entries}
	for _, r := range old.Revocations {
		if there, has := file.Revocation(r.Serial); latest && has && (there.Reason == r.Reason || old.Lists(r)) {
			r.Reason = there.Reason
			r.Time = there.Time
			r.InvalidSince = there.InvalidSince
			r.Version = 0
		} else if latest {
			r.Version = version
		}
		list = append(list, r)
	}

	for _, r := range c.Entries {
		if _, has := old.Revocation(r.Serial); !has {
			added := model.Revocation{Issuer: c.List.Issuer, Serial: r.Serial, Reason: r.Reason, Time: r.Time, InvalidSince: r.InvalidSince}
			if !latest {
				added.Version = version
			}
			list = append(list, added)
		}
	}

	sortRevocations(list)
	return list
}

// WithChanges returns the revocations of a record after c.Changes.
func (c *ImportCRL) WithChanges(l model.CRL, issuer string) (list []model.Revocation) {
	changes := model.CRL{Revocations: c.Changes}
	for _, r := range l.Revocations {
		switch change, has := changes.Revocation(r.Serial); {
		case change.Reason == model.ReasonRelease && r.Reason == model.ReasonHold:
			continue
		case has && change.Reason != model.ReasonRelease && change.Reason != model.ReasonHold:
			r.Reason = change.Reason
			r.Time = change.Time
			r.InvalidSince = change.InvalidSince
			r.Version = l.Version
		}
		list = append(list, r)
	}

	for _, r := range c.Changes {
		if _, has := l.Revocation(r.Serial); !has && r.Reason != model.ReasonRelease {
			list = append(list, model.Revocation{Issuer: issuer, Serial: r.Serial, Reason: r.Reason, Time: r.Time, InvalidSince: r.InvalidSince, Version: l.Version})
		}
	}
	sortRevocations(list)
	return list
}
