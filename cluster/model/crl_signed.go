package model

import (
	"cmp"
	"math/big"
	"strings"
	"time"
)

// CRL numbers are unique across nodes. A node reserves a number (commands.ReserveCRL) before its HSM signs, and stores the signed list
// afterwards (commands.StoreCRL). A reserved number is never used again, whether or not its list arrives.

// Limits of a signed list.
const (
	MaxCRLSize   = 3 << 20   // MaxRevocations entries have at most 2.8 MB
	MaxInline    = 400 << 10 // of DER in one command or one record of a snapshot
	maxCRLNumber = 48        // digits: RFC 5280 allows 20 bytes
)

// A SignedCRL is a revocation list in DER, with the fields that the state machine needs. The state machine never parses the DER.
type SignedCRL struct {
	DER        []byte    `json:"der"`
	Issuer     string    `json:"issuer"`           // digest of the issuer's name
	Number     string    `json:"number,omitempty"` // decimal; an imported list may have none
	ThisUpdate time.Time `json:"this_update"`
	NextUpdate time.Time `json:"next_update,omitzero"`
	Covers     uint64    `json:"covers,omitempty"`   // the CRL.Version whose revocations it has
	By         string    `json:"by,omitempty"`       // apply sets it
	Imported   bool      `json:"imported,omitempty"` // apply sets it

	Scoped bool `json:"scoped,omitempty"` // it has an issuing distribution point, or lacks its delta list, so it may be incomplete
}

func (l SignedCRL) Validate() error {
	return Check(CheckRange("size of the list", len(l.DER), 1, MaxInline), CheckToken("digest of the issuer", l.Issuer), CheckCRLNumber(l.Number))
}

// Precedes reports whether l is an earlier list than other, or l is empty.
func (l SignedCRL) Precedes(other SignedCRL) bool {
	return len(l.DER) == 0 || (CompareNumbers(l.Number, other.Number) <= 0 && !l.ThisUpdate.After(other.ThisUpdate))
}

func CheckCRLNumber(n string) error {
	if len(n) > maxCRLNumber || strings.Trim(n, "0123456789") != "" || (len(n) > 1 && n[0] == '0') {
		return Errorf(Invalid, "the number of a revocation list has at most %d decimal digits", maxCRLNumber)
	}
	return nil
}

// CompareNumbers compares two decimal numbers without leading zeros. The empty string is the lowest.
func CompareNumbers(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// NextNumber returns the number of the next list.
func (l CRL) NextNumber() *big.Int {
	n, _ := new(big.Int).SetString(cmp.Or(l.Number, "0"), 10) // it was validated
	return n.Add(n, big.NewInt(1))
}

// A CRLPart is a piece of a StoreCRL or an ImportCRL. It is kept until its act ends.
type CRLPart struct {
	Act     string       `json:"act"` // the ID of the act
	DER     []byte       `json:"der,omitempty"`
	Entries []Revocation `json:"entries,omitempty"`
	Changes []Revocation `json:"changes,omitempty"`
}
