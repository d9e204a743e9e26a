package fsm

import (
	"cmp"
	"slices"
	"time"
)

// A CA key may have signed revocation lists in another program, or before a restore. This file merges such lists into the key's record,
// so that the next list keeps their revocations and has a higher number.

// Reason codes of RFC 5280, section 5.3.1, that suspend a certificate and end its suspension.
const (
	ReasonHold    = 6
	ReasonRelease = 8 // removeFromCRL
)

// ImportCRL adds the entries and the numbers of lists that the key has signed earlier. It removes no entry except a hold.
type ImportCRL struct {
	Of      CRLRef       `json:"of"`
	Act     string       `json:"act"`               // the ID of the act
	List    SignedCRL    `json:"list"`              // zero if none of the lists can be the current one
	Entries []Revocation `json:"entries,omitempty"` // of List, ordered like CRL.Revocations

	// Changes are what other lists add, in the same order. ReasonRelease removes a hold, and no hold replaces an entry.
	Changes []Revocation `json:"changes,omitempty"`
	Highest string       `json:"highest,omitempty"` // the highest CRL number of those other lists
	Staged  int          `json:"staged,omitempty"`  // how many StageCRL commands precede this one

	Scope   string `json:"scope,omitempty"`   // digest of the issuing distribution point of List
	Partial bool   `json:"partial,omitempty"` // List or one of the other lists may be incomplete; see SignedCRL.Scoped
}

func (c *ImportCRL) Kind() string               { return "crl.merge" }
func (c *ImportCRL) rules() rules               { return report(naming(c.Of.Slot, c.Of.Key)) }
func (c *ImportCRL) describe() (string, string) { return c.Of.about("number %s", c.List.Number) }

func (c *ImportCRL) validate() error {
	if !inOrder(c.Entries) || !inOrder(c.Changes) {
		return Errorf(Invalid, "the entries of a list are not in order")
	}
	if len(c.List.DER) > 0 || len(c.Entries) > 0 {
		if err := c.List.validate(); err != nil {
			return err
		}
	}
	return check(c.Of.validate(), checkToken("act id", c.Act), checkCRLNumber(c.Highest), checkText("digest of the scope", c.Scope, maxText),
		checkEach(c.Entries, Revocation.validate), checkEach(c.Changes, validateChange))
}

// validateChange validates an entry of ImportCRL.Changes, which may also have ReasonRelease.
func validateChange(r Revocation) error {
	if r.Reason == ReasonRelease {
		r.Reason = ReasonHold
	}
	return r.validate()
}

// inOrder reports whether entries are sorted by serial number as text, without duplicates.
func inOrder(entries []Revocation) bool {
	for i := 1; i < len(entries); i++ {
		if entries[i-1].Serial >= entries[i].Serial {
			return false
		}
	}
	return true
}

func sortRevocations(list []Revocation) {
	slices.SortFunc(list, func(a, b Revocation) int { return cmp.Compare(a.Serial, b.Serial) })
}

// Merged returns the key's record as it is after the import. version is the log index of the change.
func (c *ImportCRL) Merged(s *State, version uint64, now time.Time) (CRL, error) {
	old, err := s.ActiveCRL(c.Of.Slot, c.Of.Key)
	if err != nil {
		return old, err
	}

	l := old
	hasList := len(c.List.DER) > 0
	recounted := s.Unconfirmed(old) && c.List.ThisUpdate.After(old.Current.ThisUpdate) // a CA program may restart its numbers
	latest := hasList && (old.Current.Precedes(c.List) || recounted)
	if hasList && !latest && s.Unconfirmed(old) {
		return l, refuse("crl-older", cmp.Or(old.Current.Number, "none"), old.Current.ThisUpdate.Format(time.DateOnly))
	}

	remembers := !s.replays(crlImportsForgotten)
	own := remembers && old.SignedHere(c.List.DER) // it has nothing that the record does not know, and stays as it was signed
	if !own {
		l.Revocations = c.withEntries(old, latest, version)
	}

	l.Version = version
	l.Partial = old.Partial || c.Partial
	l.Number = highest(old.Number, c.List.Number, c.Highest)
	l.Revocations = c.withChanges(l, s.CAName(old))

	limit, most := s.revocationLimits()
	// The imported list may be one that this cluster has signed, so it may have as many entries as any list.
	if s.Unconfirmed(old) {
		limit = most
	}
	if n := len(l.Revocations); n > limit && n > len(old.Revocations) {
		return l, refuse("crl-too-long", n, limit)
	}

	if remembers {
		l.EndedHolds = l.withEndedHolds(c.Changes)
	}
	if latest {
		l = s.confirmed(l, now)
	}
	if !latest || own {
		return l, nil
	}

	l.Current = c.List
	l.Current.Covers = 0
	l.Current.Imported = true
	l.Current.By = ""
	if remembers {
		l.LastImport = ImportedCRL{Issuer: c.List.Issuer, Scope: c.Scope, Number: c.List.Number, ThisUpdate: c.List.ThisUpdate}
	}
	return l, nil
}

// withEntries merges the revocations of a record with those of c.List. latest says whether c.List becomes the current list. Revocations
// that the current list then lacks get version, so that they count as unlisted.
func (c *ImportCRL) withEntries(old CRL, latest bool, version uint64) (list []Revocation) {
	file := CRL{Revocations: c.Entries}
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
			added := Revocation{Issuer: c.List.Issuer, Serial: r.Serial, Reason: r.Reason, Time: r.Time, InvalidSince: r.InvalidSince}
			if !latest {
				added.Version = version
			}
			list = append(list, added)
		}
	}

	sortRevocations(list)
	return list
}

// withChanges returns the revocations of a record after c.Changes.
func (c *ImportCRL) withChanges(l CRL, issuer string) (list []Revocation) {
	changes := CRL{Revocations: c.Changes}
	for _, r := range l.Revocations {
		switch change, has := changes.Revocation(r.Serial); {
		case change.Reason == ReasonRelease && r.Reason == ReasonHold:
			continue
		case has && change.Reason != ReasonRelease && change.Reason != ReasonHold:
			r.Reason = change.Reason
			r.Time = change.Time
			r.InvalidSince = change.InvalidSince
			r.Version = l.Version
		}
		list = append(list, r)
	}

	for _, r := range c.Changes {
		if _, has := l.Revocation(r.Serial); !has && r.Reason != ReasonRelease {
			list = append(list, Revocation{Issuer: issuer, Serial: r.Serial, Reason: r.Reason, Time: r.Time, InvalidSince: r.InvalidSince, Version: l.Version})
		}
	}
	sortRevocations(list)
	return list
}

func (c *ImportCRL) apply(s *State, m Meta) error {
	act, err := s.actOn(c.Of, c.Act, ActImportCRL, m.Node)
	if err != nil {
		return err
	}

	all, err := s.joined(c.Staged, CRLPart{c.Act, c.List.DER, c.Entries, c.Changes})
	if err != nil {
		return err
	}

	whole := *c
	whole.List.DER = all.DER
	whole.Entries = all.Entries
	whole.Changes = all.Changes
	l, err := whole.Merged(s, s.Index, m.Time)
	if err != nil {
		return err
	}
	if len(l.Current.DER) > 0 {
		l.Current.By = cmp.Or(l.Current.By, act.Actor.String())
	}
	s.CRLs = with(s.CRLs, l.Key, l)
	return nil
}
