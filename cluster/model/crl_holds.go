package model

import (
	"slices"
	"time"
)

// A hold is a revocation that a later list of another program can end. The lists that Keyferry signs do not show which holds have ended, or
// from which list a hold came. So the record of a key (crl.go) remembers both, for later imports.

const maxEndedHolds = 500 // for each key; they share one record of a snapshot with the beginning of its list

// An ImportedCRL identifies a list that an import has made the current one.
type ImportedCRL struct {
	Issuer     string    `json:"issuer"`           // digest of the issuer's name
	Scope      string    `json:"scope,omitempty"`  // digest of its issuing distribution point
	Number     string    `json:"number,omitempty"` // decimal
	ThisUpdate time.Time `json:"this_update"`
}

// An EndedHold says that the holds on a certificate up to some time were released.
type EndedHold struct {
	Serial string    `json:"serial"` // hexadecimal
	Time   time.Time `json:"time"`
}

// HoldEnded reports whether a hold is known to have been released.
func (l CRL) HoldEnded(hold Revocation) bool {
	return slices.ContainsFunc(l.EndedHolds, func(e EndedHold) bool { return e.Serial == hold.Serial && !hold.Time.After(e.Time) })
}

// WithEndedHolds returns l.EndedHolds with the releases among changes. The oldest are dropped if there are too many.
func (l CRL) WithEndedHolds(changes []Revocation) []EndedHold {
	for _, r := range changes {
		if r.Reason == ReasonRelease && !l.HoldEnded(r) {
			l.EndedHolds = append(slices.Clip(l.EndedHolds[max(0, len(l.EndedHolds)+1-maxEndedHolds):]), EndedHold{r.Serial, r.Time})
		}
	}
	return l.EndedHolds
}

// SignedHere reports whether der is the current list, and Keyferry has signed it.
func (l CRL) SignedHere(der []byte) bool {
	return len(der) > 0 && !l.Current.Imported && slices.Equal(l.Current.DER, der)
}
