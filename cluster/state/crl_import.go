package state

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// MergedCRL returns the key's record as it is after the import. version is the log index of the change.
func MergedCRL(c *commands.ImportCRL, s *State, version uint64, now time.Time) (model.CRL, error) {
	old, err := s.ActiveCRL(c.Of.Slot, c.Of.Key)
	if err != nil {
		return old, err
	}

	l := old
	hasList := len(c.List.DER) > 0
	recounted := s.Interrupted(old) && c.List.ThisUpdate.After(old.Current.ThisUpdate) // a CA program may restart its numbers
	latest := hasList && (old.Current.Precedes(c.List) || recounted)
	if hasList && !latest && s.Interrupted(old) {
		return l, model.Refuse("crl-older", cmp.Or(old.Current.Number, "none"), old.Current.ThisUpdate.Format(time.DateOnly))
	}

	remembers := !s.Replays(earlier.CRLImportsForgotten)
	own := remembers && old.SignedHere(c.List.DER) // it has nothing that the record does not know, and stays as it was signed
	if !own {
		l.Revocations = c.WithEntries(old, latest, version)
	}

	l.Version = version
	l.Partial = old.Partial || c.Partial
	l.Number = highest(old.Number, c.List.Number, c.Highest)
	l.Revocations = c.WithChanges(l, s.CAName(old))

	limit, most := s.RevocationLimits()
	// The imported list may be one that this cluster has signed, so it may have as many entries as any list.
	if s.Interrupted(old) {
		limit = most
	}
	if n := len(l.Revocations); n > limit && n > len(old.Revocations) {
		return l, model.Refuse("crl-too-long", n, limit)
	}

	if remembers {
		l.EndedHolds = l.WithEndedHolds(c.Changes)
	}
	if latest && c.Stale {
		l.Paused = true
	} else if latest {
		l = s.ConfirmedCRL(l, now)
	}
	if !latest || own {
		return l, nil
	}

	l.Current = c.List
	l.Current.Covers = 0
	l.Current.Imported = true
	l.Current.By = ""
	if remembers {
		l.LastImport = model.ImportedCRL{Issuer: c.List.Issuer, Scope: c.Scope, Number: c.List.Number, ThisUpdate: c.List.ThisUpdate}
	}
	return l, nil
}

func highest(numbers ...string) string { return slices.MaxFunc(numbers, model.CompareNumbers) }
