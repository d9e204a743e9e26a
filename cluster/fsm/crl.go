package fsm

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// A CA key can have a certificate revocation list (CRL). This file has the record from which the key's lists are built, and
// crl_commands.go the commands with which people change that record. crl_signed.go numbers and stores signed lists, crl_import.go imports
// the lists of other programs, and crl_issued.go records the certificates that can be revoked.

// Limits of revocation lists. MaxImported is below MaxRevocations, so that people can still revoke after an import.
const (
	MaxRevocations = 30_000 // of one key
	MaxImported    = 20_000
	MaxCRLDays     = 3650
	maxCRLs        = 200 // lists that are switched on
)

// revocationLimits returns MaxImported and MaxRevocations, or the lower limits of shortCRLs.
func (s *State) revocationLimits() (imported, all int) {
	if s.replays(shortCRLs) {
		return 3000, 4000
	}
	return MaxImported, MaxRevocations
}

// CRLSettings say whether and how a key signs revocation lists.
type CRLSettings struct {
	On        bool `json:"on"`                  // Keyferry signs the lists of this key
	Days      int  `json:"days,omitempty"`      // for which a list is valid
	Public    bool `json:"public,omitempty"`    // each node serves the current list without a login
	Automatic bool `json:"automatic,omitempty"` // nodes sign a new CRL after a revocation, and at half of its validity
}

// A CRL holds all that the next revocation list of a key needs. It is never deleted, because a destroyed key can be restored.
type CRL struct {
	Slot      string      `json:"slot"`
	Key       string      `json:"key"` // fingerprint
	Settings  CRLSettings `json:"settings"`
	Issuer    string      `json:"issuer"`     // digest of the CA's name
	PublicKey []byte      `json:"public_key"` // with which files are checked while the slot is closed

	Revocations []Revocation `json:"revocations,omitempty"` // ordered by serial number as text
	Version     uint64       `json:"version,omitempty"`     // log index of the last change to Revocations
	Number      string       `json:"number,omitempty"`      // the highest CRL number that may be in use, in decimal; see NextNumber
	Current     SignedCRL    `json:"current,omitzero"`      // the latest signed or imported list

	// Generation is the value of State.Era when the record was last known to be complete. Despite its name, it is more than
	// Cluster.Generation: a rollback changes it too. See State.Unconfirmed.
	Generation string `json:"generation,omitempty"`

	// Paused is set if the list was switched off since then, so that another program may have signed lists with the key.
	Paused bool `json:"paused,omitempty"`

	LastImport ImportedCRL `json:"last_import,omitzero"`  // it stays when Keyferry signs the next list; see crl_holds.go
	EndedHolds []EndedHold `json:"ended_holds,omitempty"` // the oldest first

	// Partial is set if a list that may be incomplete was imported since a person last signed one, whether or not it became Current.
	Partial bool `json:"partial,omitempty"`
}

// A Revocation is one entry of a CRL.
type Revocation struct {
	Issuer       string    `json:"issuer,omitempty"` // digest of the issuer's name; empty in an ImportCRL, whose List has it
	Serial       string    `json:"serial"`           // hexadecimal
	Reason       int       `json:"reason,omitempty"` // see RevocationReasons
	Time         time.Time `json:"time,omitzero"`
	InvalidSince time.Time `json:"invalid_since,omitzero"`
	Subject      string    `json:"subject,omitempty"` // empty if it was imported
	By           string    `json:"by,omitempty"`
	Version      uint64    `json:"version,omitempty"` // log index of its last change; 0 if an imported list has it
}

// RevocationReasons has the names of the reason codes of RFC 5280, section 5.3.1. Codes 7 and 8 revoke nothing.
var RevocationReasons = [...]string{"unspecified", "key-compromise", "ca-compromise", "affiliation-changed", "superseded",
	"cessation-of-operation", "certificate-hold", "", "", "privilege-withdrawn", "aa-compromise"}

func (r Revocation) validate() error {
	if r.Reason < 0 || r.Reason >= len(RevocationReasons) || RevocationReasons[r.Reason] == "" {
		return Errorf(Invalid, "%d is not the code of a reason for revocation", r.Reason)
	}
	return check(checkSerial(r.Serial), checkText("digest of the issuer", r.Issuer, maxText), checkText("subject", r.Subject, maxText))
}

func checkSerial(serial string) error {
	if digits := strings.TrimPrefix(serial, "-"); digits == "" || len(digits) > MaxSerial || strings.Trim(digits, "0123456789abcdef") != "" {
		return Errorf(Invalid, "a serial number has 1 to %d hexadecimal digits, not %q", MaxSerial, clip(serial))
	}
	return nil
}

// search returns the position in l.Revocations that a serial number has, or at which it belongs.
func (l CRL) search(serial string) (at int, found bool) {
	return slices.BinarySearchFunc(l.Revocations, serial, func(r Revocation, serial string) int { return cmp.Compare(r.Serial, serial) })
}

// Revocation returns the entry for a serial number.
func (l CRL) Revocation(serial string) (r Revocation, found bool) {
	if at, found := l.search(serial); found {
		return l.Revocations[at], true
	}
	return r, false
}

// Lists reports whether the current list contains a revocation, including its last change.
func (l CRL) Lists(r Revocation) bool { return len(l.Current.DER) > 0 && r.Version <= l.Current.Covers }

// Unlisted returns the revocations that the current list lacks.
func (l CRL) Unlisted() (list []Revocation) {
	for _, r := range l.Revocations {
		if !l.Lists(r) {
			list = append(list, r)
		}
	}
	return list
}

// Unconfirmed reports whether the key may have signed lists that its record does not know. That is so after a restore, a rollback or a
// forced recovery of the cluster, and after the list was switched off. No list is signed or served until a person imports the last one,
// or confirms that there is none.
func (s *State) Unconfirmed(l CRL) bool { return l.Paused || l.Generation != s.Era() }

// MayLackParts reports whether an imported list may have further parts, with revocations that the record lacks. Only a person knows whether
// all parts are imported, so a person has to sign the next list. Before protocol 7, only the current list shows this.
func (l CRL) MayLackParts() bool { return l.Partial || l.Current.Scoped }

// TooLong reports whether the current list is valid for longer than the settings allow. Programs may use that list until it expires.
func (l CRL) TooLong() bool {
	return l.Current.NextUpdate.Sub(l.Current.ThisUpdate) > time.Duration(l.Settings.Days)*24*time.Hour
}

// CAName returns the digest of the CA's name in its latest certificate, or else l.Issuer. It needs no token, so it also works while the
// slot is closed.
func (s *State) CAName(l CRL) string { return cmp.Or(s.CACertificate(l).CAName, l.Issuer) }

// CACertificate returns the summary of the CA's latest certificate: the one that expires last, on the copy of the key that was changed
// last. It is zero if no node reports one.
func (s *State) CACertificate(l CRL) CertificateSummary {
	var latest Held
	for _, node := range s.holdersOf(l.Slot, l.Key) {
		if h := s.Keys[l.Slot][node].List().Get(l.Key); latest.Fingerprint == "" || h.StoredSince.After(latest.StoredSince) {
			latest = h
		}
	}
	var own CertificateSummary
	for _, c := range latest.Summaries.Items() {
		if c.CAName != "" && !c.Foreign && (own.CAName == "" || c.Until.After(own.Until)) {
			own = c
		}
	}
	return own
}

// Renamed reports whether the CA's name differs from the issuer of its current list. That list then does not cover new certificates.
func (s *State) Renamed(l CRL) bool { return len(l.Current.DER) > 0 && s.CAName(l) != l.Current.Issuer }

// checkListed refuses to destroy a CA key, or to remove its last copy, while a revocation is missing from its current list. No other key
// could sign a list with that revocation. A key that no node has any more passes.
func (s *State) checkListed(slot, fp string) error {
	if l, err := s.ActiveCRL(slot, fp); err == nil && len(l.Unlisted()) > 0 && s.listsKey(slot, fp) {
		return refuse("crl-incomplete")
	}
	return nil
}

// RevocationOf returns the earliest revocation of a certificate, whose issuer is given by the digest of its name. Two CAs can have one
// name, so the subject must match too if the revocation has one.
//
// If s is a view without some isolated slots (view.go), the lists of those slots are still searched, because revocations are meant to be
// published.
func (s *State) RevocationOf(issuer, serial, subject string) (found Revocation, revoked bool) {
	return s.RevocationAmong(issuer, serial, subject, func(CRL) bool { return true })
}

// RevocationAmong is RevocationOf for the lists whose keys may have signed the certificate.
func (s *State) RevocationAmong(issuer, serial, subject string, maySign func(CRL) bool) (found Revocation, revoked bool) {
	for _, l := range s.Whole().CRLs {
		r, has := l.Revocation(serial)
		if has && r.Issuer == issuer && cmp.Or(r.Subject, subject) == subject && (!revoked || r.Time.Before(found.Time)) && maySign(l) {
			found = Revocation{Issuer: issuer, Serial: serial, Reason: r.Reason, Time: r.Time}
			revoked = true
		}
	}
	return found, revoked
}

// CRLOf returns the record of a key in a slot. The record is empty if the key never had a list.
//
// A key that is in several slots has only one record, which belongs to one of them. Another slot can take the record over once the list
// is switched off, or the key has left the first slot. The new slot gets the revocations and the CRL number. It does not get the
// settings, which its own policies have not approved, nor the subjects of the revoked certificates, nor the names of the people who
// revoked or signed.
func (s *State) CRLOf(slot, fp string) (CRL, error) {
	l, known := s.Whole().CRLs[fp]
	switch {
	case !known || l.Slot == slot:
	case !l.Settings.On || !s.Whole().listsKey(l.Slot, fp):
		l.Paused = l.Paused || l.started()
		l.Settings = CRLSettings{}
		l.Current.By = ""
		l.Revocations = slices.Clone(l.Revocations)
		for i := range l.Revocations {
			l.Revocations[i].Subject = ""
			l.Revocations[i].By = ""
		}
	case s.Whole().isIsolated(l.Slot):
		return CRL{}, refuse("crl-hidden")
	default:
		return CRL{}, refuse("crl-elsewhere", l.Slot)
	}

	l.Slot = slot
	l.Key = fp
	return l, nil
}

// started reports whether the key is known to have signed a list.
func (l CRL) started() bool { return l.Number != "" || len(l.Current.DER) > 0 }

// ActiveCRLs returns the lists that are switched on, ordered by fingerprint. It leaves out keys that no slot has, or that are being
// destroyed. If a key has moved to another slot, its record is returned as CRLOf gives it to the new slot, and so is switched off.
func (s *State) ActiveCRLs() (list []CRL) {
	for _, fp := range sorted(s.CRLs) {
		for _, slot := range append([]string{s.CRLs[fp].Slot}, sorted(s.Slots)...) {
			if _, ordered := s.Destruction(slot, fp); s.CRLs[fp].Settings.On && s.listsKey(slot, fp) && !ordered {
				if l, err := s.CRLOf(slot, fp); err == nil {
					list = append(list, l)
				}
				break
			}
		}
	}
	return list
}

// ActiveCRL is CRLOf for a list that must be switched on. Its key may be gone.
func (s *State) ActiveCRL(slot, fp string) (CRL, error) {
	l, err := s.CRLOf(slot, fp)
	if err == nil && !l.Settings.On {
		err = refuse("crl-off")
	}
	return l, err
}
