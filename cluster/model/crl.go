package model

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Limits of revocation lists. MaxImported is below MaxRevocations, so that people can still revoke after an import.
const (
	MaxRevocations = 30_000 // of one key
	MaxImported    = 20_000
	MaxCRLDays     = 3650
	MaxCRLs        = 200 // lists that are switched on

	// MaxIssued limits the records of issued certificates, of all keys together.
	MaxIssued = 20_000
)

// ProtocolCRLDefaults is the first protocol with CRL.NoEarlier and CRL.DaysChosen.
const ProtocolCRLDefaults = 8

// The acts on a list.
const (
	ActCertificateRevoke = "certificate.revoke" // the policy on this act covers every command of a person about a list
	ActCRLSet            = "crl.set"
	ActCRLConfirm        = "crl.confirm"
	ActSignCRL           = "crl.sign"
	ActImportCRL         = "crl.import"
)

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

	// Paused is set if another program may have signed lists with the key since then: the list was switched off, or the imported one had expired.
	Paused bool `json:"paused,omitempty"`

	// NoEarlier is set if the key is known to have signed no list elsewhere: its CA began in this cluster, or a person has confirmed it.
	NoEarlier bool `json:"no_earlier,omitempty" since:"8"`

	DaysChosen bool `json:"days_chosen,omitempty" since:"8"` // a person has given Settings.Days; otherwise it may be a default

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

	// Compromised is the fingerprint of the certificate's key, if that was ever revoked as compromised. A change of the reason keeps it.
	Compromised string `json:"compromised,omitempty" since:"8"`
}

// IsCompromise reports whether the reason says that others have the certificate's key.
func (r Revocation) IsCompromise() bool { return IsCompromise(RevocationReasons[r.Reason]) }

// IsCompromise is Revocation.IsCompromise for a name in RevocationReasons.
func IsCompromise(reason string) bool {
	return reason == "key-compromise" || reason == "ca-compromise" || reason == "aa-compromise"
}

// Repeats reports whether r would add nothing to an earlier revocation of its certificate.
func (r Revocation) Repeats(earlier Revocation) bool {
	return r.Reason == earlier.Reason && (r.Compromised == "" || earlier.Compromised != "")
}

// RevocationReasons has the names of the reason codes of RFC 5280, section 5.3.1. Codes 7 and 8 revoke nothing.
var RevocationReasons = [...]string{"unspecified", "key-compromise", "ca-compromise", "affiliation-changed", "superseded",
	"cessation-of-operation", "certificate-hold", "", "", "privilege-withdrawn", "aa-compromise"}

// Reason codes of RFC 5280, section 5.3.1, that suspend a certificate and end its suspension.
const (
	ReasonHold    = 6
	ReasonRelease = 8 // removeFromCRL
)

func (r Revocation) Validate() error {
	if r.Reason < 0 || r.Reason >= len(RevocationReasons) || RevocationReasons[r.Reason] == "" {
		return Errorf(Invalid, "%d is not the code of a reason for revocation", r.Reason)
	}
	return Check(
		CheckSerial(r.Serial),
		CheckText("digest of the issuer", r.Issuer, MaxText),
		CheckText("subject", r.Subject, MaxText),
		CheckText("fingerprint of the compromised key", r.Compromised, MaxText),
	)
}

func CheckSerial(serial string) error {
	if digits := strings.TrimPrefix(serial, "-"); digits == "" || len(digits) > MaxSerial || strings.Trim(digits, "0123456789abcdef") != "" {
		return Errorf(Invalid, "a serial number has 1 to %d hexadecimal digits, not %q", MaxSerial, Clip(serial))
	}
	return nil
}

// Search returns the position in l.Revocations that a serial number has, or at which it belongs.
func (l CRL) Search(serial string) (at int, found bool) {
	return slices.BinarySearchFunc(l.Revocations, serial, func(r Revocation, serial string) int { return cmp.Compare(r.Serial, serial) })
}

// Revocation returns the entry for a serial number.
func (l CRL) Revocation(serial string) (r Revocation, found bool) {
	if at, found := l.Search(serial); found {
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

// MayLackParts reports whether an imported list may have further parts, with revocations that the record lacks. Only a person knows whether
// all parts are imported, so a person has to sign the next list. Before protocol 7, only the current list shows this.
func (l CRL) MayLackParts() bool { return l.Partial || l.Current.Scoped }

// TooLong reports whether the current list is valid for longer than the settings allow. Programs may use that list until it expires.
func (l CRL) TooLong() bool {
	return l.Current.NextUpdate.Sub(l.Current.ThisUpdate) > time.Duration(l.Settings.Days)*24*time.Hour
}

// Started reports whether the key is known to have signed a list.
func (l CRL) Started() bool { return l.Number != "" || len(l.Current.DER) > 0 }

// A CRLRef names the key of a list in a command.
type CRLRef struct {
	Slot string `json:"slot"`
	Key  string `json:"key"` // fingerprint
}

func (c CRLRef) Validate() error {
	return Check(CheckLabel(c.Slot), CheckToken("key fingerprint", c.Key))
}

// About returns the object and the detail of an audit entry about the list.
func (c CRLRef) About(format string, args ...any) (object, detail string) {
	return "slot/" + c.Slot, ClipTo("CA key "+c.Key+": "+fmt.Sprintf(format, args...), MaxText)
}

// An IssuedCertificate records a certificate that a CA key has signed for another key, so that it can be revoked without its file.
type IssuedCertificate struct {
	Slot    string    `json:"slot"`
	Key     string    `json:"key"`    // fingerprint of the CA key
	Issuer  string    `json:"issuer"` // digest of the CA's name
	Serial  string    `json:"serial"` // hexadecimal
	Subject string    `json:"subject,omitempty"`
	Until   time.Time `json:"not_after"`
	CA      bool      `json:"ca,omitempty"`
	Time    time.Time `json:"time,omitzero"` // apply sets it

	NoCRL bool `json:"no_crl,omitempty"` // it is known to have no CRL address

	Certified          string `json:"certified,omitempty" since:"8"`           // fingerprint of the key in it
	KeyType            string `json:"key_type,omitempty" since:"8"`            // of that key, as in Held.Type
	SignatureAlgorithm string `json:"signature_algorithm,omitempty" since:"8"` // such as "ECDSA with SHA-384"
}

// ValidCA reports whether c is the certificate of a CA, and has not expired.
func (c IssuedCertificate) ValidCA(now time.Time) bool { return c.CA && c.Until.After(now) }

// An ActRevocation is a revocation that is applied at the start of the act that signs a list. Revoking and signing have the same
// policies, so one request covers both.
type ActRevocation struct {
	Entry Revocation `json:"entry"` // as in RevokeCertificate

	// If Days is set, the lists of the key are switched on first, as by SetCRL.
	Days      int    `json:"days,omitempty"`
	PublicKey string `json:"public_key,omitempty"` // hexadecimal
	Automatic bool   `json:"automatic,omitempty"`
	BeganHere bool   `json:"began_here,omitempty" since:"8"`
}
