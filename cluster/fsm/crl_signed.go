package fsm

import (
	"cmp"
	"math/big"
	"slices"
	"strings"
	"time"
)

// This file keeps CRL numbers unique across nodes. A node reserves a number (ReserveCRL) before its HSM signs, and stores the signed list
// afterwards (StoreCRL). A reserved number is never used again, whether or not its list arrives.

// The acts on a list.
const (
	ActSignCRL   = "crl.sign"
	ActImportCRL = "crl.import"
)

const (
	MaxCRLSize   = 3 << 20   // MaxRevocations entries have at most 2.8 MB
	maxInline    = 400 << 10 // of DER in one command or one record of a snapshot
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

func (l SignedCRL) validate() error {
	return check(checkRange("size of the list", len(l.DER), 1, maxInline), checkToken("digest of the issuer", l.Issuer), checkCRLNumber(l.Number))
}

// Precedes reports whether l is an earlier list than other, or l is empty.
func (l SignedCRL) Precedes(other SignedCRL) bool {
	return len(l.DER) == 0 || (compareNumbers(l.Number, other.Number) <= 0 && !l.ThisUpdate.After(other.ThisUpdate))
}

func checkCRLNumber(n string) error {
	if len(n) > maxCRLNumber || strings.Trim(n, "0123456789") != "" || (len(n) > 1 && n[0] == '0') {
		return Errorf(Invalid, "the number of a revocation list has at most %d decimal digits", maxCRLNumber)
	}
	return nil
}

// compareNumbers compares two decimal numbers without leading zeros. The empty string is the lowest.
func compareNumbers(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

func highest(numbers ...string) string { return slices.MaxFunc(numbers, compareNumbers) }

// NextNumber returns the number of the next list.
func (l CRL) NextNumber() *big.Int {
	n, _ := new(big.Int).SetString(cmp.Or(l.Number, "0"), 10) // it was validated
	return n.Add(n, big.NewInt(1))
}

// SignableCRL is ActiveCRL, but also refuses if no list may be signed for the actor now. It does not check permissions and policies.
func (s *State) SignableCRL(slot, fp string, a Actor) (CRL, error) {
	l, err := s.ActiveCRL(slot, fp)
	switch {
	case err != nil:
		return l, err
	case s.Unconfirmed(l):
		return l, refuse("crl-unconfirmed")
	case a.Kind == ByNode && (!l.Settings.Automatic || len(l.Current.DER) == 0): // no first list: a person may want to import one
		return l, refuse("crl-not-automatic")
	case a.Kind == ByNode && l.MayLackParts():
		return l, refuse("crl-in-parts")
	}
	return l, s.Slots[slot].Refuses(a, UsesOfKey(UseCA)...)
}

// actOn returns the running act with an ID. It refuses unless the act has the given name, runs on node, is about the list, and its actor
// may still manage the slot's keys. A node's automatic signing needs no such permission.
func (s *State) actOn(of CRLRef, id, name, node string) (Act, error) {
	act := s.Acts[id]
	if act.Act != name || act.Node != node || act.Object != "slot/"+of.Slot || act.Changes.Key != of.Key {
		return act, refuse("record-without-action", node, of.Slot)
	}
	if act.Actor.Kind == ByNode && name == ActSignCRL {
		return act, nil
	}
	return act, Authorize(s, act.Actor, node, MayManageKeys, of.Slot)
}

// ReserveCRL reserves the next CRL number. It is refused if the revocations have changed since Version.
type ReserveCRL struct {
	Of      CRLRef `json:"of"`
	Act     string `json:"act"` // its ID
	Number  string `json:"number"`
	Version uint64 `json:"version,omitempty"`
}

func (c *ReserveCRL) Kind() string               { return "crl.reserve" }
func (c *ReserveCRL) rules() rules               { return report(naming(c.Of.Slot, c.Of.Key)) }
func (c *ReserveCRL) describe() (string, string) { return c.Of.about("number %s", c.Number) }

func (c *ReserveCRL) validate() error {
	return check(c.Of.validate(), checkToken("act id", c.Act), checkCRLNumber(c.Number))
}

func (c *ReserveCRL) apply(s *State, m Meta) error {
	act, err := s.actOn(c.Of, c.Act, ActSignCRL, m.Node)
	if err != nil {
		return err
	}

	l, err := s.SignableCRL(c.Of.Slot, c.Of.Key, act.Actor)
	if err != nil {
		return err
	}
	if c.Version != l.Version || c.Number != l.NextNumber().String() {
		return refuse("crl-changed")
	}

	l.Number = c.Number
	s.CRLs = with(s.CRLs, l.Key, l)
	return nil
}

// StoreCRL makes a list that a node has signed the current one, unless the current one has the same or a higher number.
type StoreCRL struct {
	Of   CRLRef    `json:"of"`
	Act  string    `json:"act"` // its ID
	List SignedCRL `json:"list"`

	Staged int `json:"staged,omitempty"` // how many StageCRL commands precede this one
}

func (c *StoreCRL) Kind() string               { return "crl.store" }
func (c *StoreCRL) rules() rules               { return report(naming(c.Of.Slot, c.Of.Key)) }
func (c *StoreCRL) describe() (string, string) { return c.Of.about("number %s", c.List.Number) }

func (c *StoreCRL) validate() error {
	return check(c.Of.validate(), checkToken("act id", c.Act), c.List.validate())
}

func (c *StoreCRL) apply(s *State, m Meta) error {
	act, err := s.actOn(c.Of, c.Act, ActSignCRL, m.Node)
	if err != nil {
		return err
	}

	all, err := s.joined(c.Staged, CRLPart{Act: c.Act, DER: c.List.DER})
	if err != nil {
		return err
	}

	l, err := s.SignableCRL(c.Of.Slot, c.Of.Key, act.Actor)
	switch {
	case err != nil:
		return err
	case compareNumbers(c.List.Number, l.Number) > 0 || c.List.Covers != l.Version:
		return refuse("crl-changed")
	case compareNumbers(c.List.Number, l.Current.Number) > 0:
		l.Current = c.List
		l.Issuer = c.List.Issuer
		l.Current.DER = all.DER
		l.Current.By = act.Actor.String()
		l.Current.Imported = false
		l.Partial = false // if it was set, SignableCRL has admitted only a person
		s.CRLs = with(s.CRLs, l.Key, l)
	}

	return nil
}
