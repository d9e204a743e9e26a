package cluster

import (
	"cmp"
	"math/big"
	"slices"
	"strings"
	"time"
)

// A node takes a number before its HSM signs, and stores the list afterwards. A number that was taken is never used again, whether
// or not its list arrives.

// The acts on a list.
const (
	ActSignCRL   = "crl.sign"
	ActImportCRL = "crl.import"
)

const (
	MaxCRLSize   = 400 << 10
	maxCRLNumber = 48 // digits: RFC 5280 allows 20 bytes
)

// A SignedCRL is a revocation list with the fields that apply needs, which does not parse it.
type SignedCRL struct {
	DER        []byte    `json:"der"`
	Issuer     string    `json:"issuer"`           // digest of the name
	Number     string    `json:"number,omitempty"` // decimal; an imported list may have none
	ThisUpdate time.Time `json:"this_update"`
	NextUpdate time.Time `json:"next_update,omitzero"`
	Covers     uint64    `json:"covers,omitempty"`   // the CRL.Version whose revocations it has
	By         string    `json:"by,omitempty"`       // apply sets it
	Imported   bool      `json:"imported,omitempty"` // likewise
}

func (l SignedCRL) validate() error {
	return check(checkRange("size of the list", len(l.DER), 1, MaxCRLSize), checkToken("digest of the issuer", l.Issuer), checkCRLNumber(l.Number))
}

// Precedes reports whether l is an earlier list than other, or none at all.
func (l SignedCRL) Precedes(other SignedCRL) bool {
	return len(l.DER) == 0 || compareNumbers(l.Number, other.Number) <= 0 && !l.ThisUpdate.After(other.ThisUpdate)
}

func checkCRLNumber(n string) error {
	if len(n) > maxCRLNumber || strings.Trim(n, "0123456789") != "" || len(n) > 1 && n[0] == '0' {
		return errorf(Invalid, "the number of a revocation list has at most %d decimal digits", maxCRLNumber)
	}
	return nil
}

func compareNumbers(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

func highest(numbers ...string) string { return slices.MaxFunc(numbers, compareNumbers) }

// NextNumber returns the number of the next list.
func (l CRL) NextNumber() *big.Int {
	n, _ := new(big.Int).SetString(cmp.Or(l.Number, "0"), 10) // it was validated
	return n.Add(n, big.NewInt(1))
}

// SignableCRL is ActiveCRL for a list that an actor may have signed now, apart from permissions and policies.
func (s *State) SignableCRL(slot, fp string, a Actor) (CRL, error) {
	l, err := s.ActiveCRL(slot, fp)
	switch {
	case err != nil:
		return l, err
	case s.Unconfirmed(l):
		return l, refuse("crl-unconfirmed")
	case a.Kind == ByNode && (!l.Settings.Automatic || len(l.Current.DER) == 0): // a person may first want to import one
		return l, refuse("crl-not-automatic")
	}
	return l, s.Slots[slot].Refuses(a, UsesOfKey(UseCA)...)
}

// actOn returns the act with an ID, if it runs on a node and is about the list.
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

// ReserveCRL takes the next number for a list with the revocations of one version.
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

// StoreCRL makes a list that a node has signed the current one, unless a later one is there.
type StoreCRL struct {
	Of   CRLRef    `json:"of"`
	Act  string    `json:"act"` // its ID
	List SignedCRL `json:"list"`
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
	l, err := s.SignableCRL(c.Of.Slot, c.Of.Key, act.Actor)
	switch {
	case err != nil:
		return err
	case compareNumbers(c.List.Number, l.Number) > 0 || c.List.Covers != l.Version:
		return refuse("crl-changed")
	case compareNumbers(c.List.Number, l.Current.Number) > 0:
		l.Current, l.Issuer = c.List, c.List.Issuer
		l.Current.By, l.Current.Imported = act.Actor.String(), false
		s.CRLs = with(s.CRLs, l.Key, l)
	}
	return nil
}

// ImportCRL adds the entries and the number of a list that the key has signed earlier. No entry is ever removed.
type ImportCRL struct {
	Of      CRLRef       `json:"of"`
	Act     string       `json:"act"` // its ID
	List    SignedCRL    `json:"list"`
	Entries []Revocation `json:"entries,omitempty"` // ordered like CRL.Revocations
}

func (c *ImportCRL) Kind() string               { return "crl.merge" }
func (c *ImportCRL) rules() rules               { return report(naming(c.Of.Slot, c.Of.Key)) }
func (c *ImportCRL) describe() (string, string) { return c.Of.about("number %s", c.List.Number) }

func (c *ImportCRL) validate() error {
	for i, r := range c.Entries {
		if err := r.validate(); err != nil {
			return err
		}
		if i > 0 && c.Entries[i-1].Serial >= r.Serial {
			return errorf(Invalid, "the entries of a list are not in order")
		}
	}
	return check(c.Of.validate(), checkToken("act id", c.Act), c.List.validate())
}

// Merged returns the record with the import. version is the log index of the change.
func (c *ImportCRL) Merged(s *State, version uint64, now time.Time) (CRL, error) {
	old, err := s.ActiveCRL(c.Of.Slot, c.Of.Key)
	if err != nil {
		return old, err
	}
	l, file := old, CRL{Revocations: c.Entries}
	latest := old.Current.Precedes(c.List) || s.Unconfirmed(old) && c.List.ThisUpdate.After(old.Current.ThisUpdate) // a CA program may count anew
	if !latest && s.Unconfirmed(old) {
		return l, refuse("crl-older", cmp.Or(old.Current.Number, "none"), old.Current.ThisUpdate.Format(time.DateOnly))
	}
	l.Revocations, l.Version, l.Number = nil, version, highest(old.Number, c.List.Number)
	for _, r := range old.Revocations {
		if there, has := file.Revocation(r.Serial); latest && has && (there.Reason == r.Reason || old.Lists(r)) {
			r.Reason, r.Time, r.InvalidSince, r.Version = there.Reason, there.Time, there.InvalidSince, 0
		} else if latest {
			r.Version = version
		}
		l.Revocations = append(l.Revocations, r)
	}
	for _, r := range c.Entries {
		if _, has := old.Revocation(r.Serial); !has {
			added := Revocation{Issuer: c.List.Issuer, Serial: r.Serial, Reason: r.Reason, Time: r.Time, InvalidSince: r.InvalidSince}
			if !latest {
				added.Version = version
			}
			l.Revocations = append(l.Revocations, added)
		}
	}
	limit := MaxImported
	if s.Unconfirmed(old) { // the list may be one of this cluster
		limit = MaxRevocations
	}
	if n := len(l.Revocations); n > limit && n > len(old.Revocations) {
		return l, refuse("crl-too-long", n, limit)
	}
	slices.SortFunc(l.Revocations, func(a, b Revocation) int { return cmp.Compare(a.Serial, b.Serial) })
	if latest {
		l = s.confirmed(l, now)
		l.Current = c.List
		l.Current.Covers, l.Current.Imported, l.Current.By = 0, true, ""
	}
	return l, nil
}

func (c *ImportCRL) apply(s *State, m Meta) error {
	act, err := s.actOn(c.Of, c.Act, ActImportCRL, m.Node)
	if err != nil {
		return err
	}
	l, err := c.Merged(s, s.Index, m.Time)
	if err != nil {
		return err
	}
	l.Current.By = cmp.Or(l.Current.By, act.Actor.String())
	s.CRLs = with(s.CRLs, l.Key, l)
	return nil
}
