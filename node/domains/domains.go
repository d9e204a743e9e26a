// Package domains runs the ceremonies in which tokens get the key of a domain, and protects the keys of other programs.
package domains

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/inventory"
)

// Terms of this package; DESIGN.md has the reasons:
//
// A key domain is a set of tokens that share an AES key, the domain key, which alone can wrap their private keys. A ceremony is one step that
// a person asks for, such as creating or joining a domain. A lock (hsm.Lock) holds a backup key, which the recovery code or smart cards open.
// The seal of a domain is its key, wrapped for such a backup key; to relock is to wrap it for the current one. A code confirms a seal by an
// HMAC, which a voucher computes. The spare code of the recovery code opens the same lock. A domain can also have a spare code
// with a lock of its own, which stands in for smart cards too.

// Domains manages the key domains of this node's tokens.
type Domains struct {
	h    *acts.Host
	deps Deps

	running sync.Mutex // one ceremony at a time

	mu     sync.Mutex
	offers map[string]*offer  // by slot
	seen   map[string]listing // by slot: what its token had when it last changed
	missed map[string]bool    // by ID: domains whose key this node has asked for, which is given only once
	shown  map[shownTo]string // digests of spare codes that were not typed back yet
}

// Deps holds the dependencies of Domains on the rest of the node.
type Deps struct {
	Slots    Slots
	Peers    Peers
	Restores *restore.Restores // opens backup keys
	Admin    func() (*hsm.Token, error)
	Keys     *inventory.Keys
	MakeLock func(context.Context, *backup.Code) ([]byte, error)
}

// Slots are the slots of this node.
type Slots interface {
	Token(slot string) (*hsm.Token, error) // of an open slot, in its domain
	Module(slot string) (*hsm.Module, error)
	Reattest(module string)
	AttestNow(ctx context.Context, label string)
}

// Peers are the other nodes.
type Peers interface {
	Post(ctx context.Context, node, path string, question, answer any) error
}

// New returns the domains of a node. Keys are protected once Watch runs.
func New(h *acts.Host, deps Deps) *Domains {
	return &Domains{h: h, deps: deps, offers: map[string]*offer{}, seen: map[string]listing{}, missed: map[string]bool{}, shown: map[shownTo]string{}}
}

// A View describes the domain of a slot.
type View struct {
	Slot   string `json:"slot"`
	Check  string `json:"check,omitempty"` // the check value of the domain key; missing if the slot has no domain
	Opens  bool   `json:"opens"`           // the current recovery code or smart cards open it
	Tokens []Seat `json:"tokens"`
	Spare  *Spare `json:"spare,omitempty"` // missing if the domain has no spare code of its own
	Risk   string `json:"risk,omitempty"`  // what one lost paper or card would cost, in words

	RecoverySpare bool `json:"recovery_spare,omitempty"` // the spare code that came with its recovery code opens the domain

	Domain model.Domain     `json:"domain,omitzero"`
	Needs  map[string]Needs `json:"needs,omitempty"` // by the steps that are possible on this node
	Offer  string           `json:"offer,omitempty"` // until when tokens can join without the recovery code, as a sentence
	Cards  *restore.Opened  `json:"cards,omitempty"` // the ceremony waits for smart cards: give their answers to this opened backup
}

// A Seat says whether a node's token is in the domain.
type Seat struct {
	Node     string `json:"node"`
	Joined   bool   `json:"joined"`            // it has proved that it has the domain key, and keeps keys in
	Check    string `json:"check,omitempty"`   // the check value that it has computed
	Problem  string `json:"problem,omitempty"` // why it is not in the domain
	Software bool   `json:"software"`          // anyone who can read its files has its keys
	Exposed  int    `json:"exposed"`           // the number of its extractable private keys that are not protected
}

// Words describes the state of the token, as the end of a sentence.
func (t Seat) Words() string {
	if !t.Joined {
		return "not in the domain: " + t.Problem
	}
	words := "has the check value " + t.Check
	if t.Exposed > 0 {
		words += "; " + acts.Plural(t.Exposed, "private key") + " not protected yet"
	}
	if t.Software {
		words += "; its HSM is software, so anyone who can read its files can take the keys"
	}
	return words
}

// Needs says which secrets a ceremony asks for.
type Needs struct {
	Officer  bool `json:"officer_code"` // the SO PIN, because Keyferry does not have it
	Code     bool `json:"recovery_code"`
	Previous bool `json:"previous_code"`
	Spare    bool `json:"spare_code,omitempty"` // for "relock": the spare code can replace the previous recovery code and smart cards
}

// Marking returns what a step needs if a person marks the key. A new domain then needs the recovery code, because its key is not kept
// for the other nodes: it would wait in the session that also serves clients.
func (n Needs) Marking(step string) Needs {
	n.Officer = false
	n.Previous = false // it would only open the SO PIN
	n.Code = n.Code || step == Create
	return n
}

// ViewOf describes the domain of a slot, without Needs.
func ViewOf(s *state.State, label string) View {
	slot := s.Labeled(label)
	v := View{
		Slot:   label,
		Check:  model.CheckValue(slot.Domain.ID),
		Domain: slot.Domain,
		Opens:  slot.Domain.ID != "" && slot.Domain.Opens(s.Backup),
		Tokens: []Seat{},
	}
	v.Domain.Sealed = model.SealedDomain{}
	v.RecoverySpare = backups.OpensWithSpare(slot.Domain.Sealed)
	v.Spare, v.Risk = spareOf(s, slot)
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		seat := slot.Seats[node]
		one := Seat{Node: node, Joined: slot.Domain.ID != "" && !slot.OutsideDomain(node), Check: model.CheckValue(seat.Domain), Software: seat.Software}
		switch {
		case !slot.OutsideDomain(node):
		case seat.Domain != "":
			one.Problem = "it has the key of an earlier domain"
		case seat.NoDomain != "":
			one.Problem = seat.NoDomain
		default:
			one.Problem = "it has not joined yet"
		}

		for h := range s.Keys[label][node].List().Values() {
			if h.Class == model.PrivateKey && !h.Protected && (h.Extractable || !h.Sensitive) {
				one.Exposed++
			}
		}
		v.Tokens = append(v.Tokens, one)
	}

	return v
}

// View describes the domain of a slot, with what a ceremony on this node needs.
func (d *Domains) View(s *state.State, label string) (View, error) {
	slot := s.Labeled(label)
	if slot.Label == "" {
		return View{}, acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no slot %q", acts.Clipped(label))})
	}

	v := ViewOf(s, label)
	me := d.h.Name()
	domain := slot.Domain
	v.Needs = map[string]Needs{}
	v.Offer = s.DomainOfferWords(label, d.h.Now())
	if domain.ID != "" && !v.Opens {
		v.Needs[Relock] = Needs{Code: true, Previous: domain.Sealed.Code != s.Backup.Code.Digest(), Spare: backups.HasAnySpare(domain)}
	}
	if relocksOfficers(slot, s.Backup) {
		v.Needs[Relock] = OfficerNeeds(OfficerLocks(slot, s.Backup), s.Backup)
	}

	_, seated := slot.Seats[me]
	if seated && v.Opens {
		v.Needs[AddSpare] = (Needs{Code: true})
		if domain.HasSpare() {
			v.Needs[RemoveSpare] = Needs{Code: true}
		}
	}

	// kept and earlier say whether Keyferry keeps the SO PIN of this token under the current backup key, or under the domain's.
	_, kept := slot.OfficerOf(me, s.Backup.KeyLock())
	_, earlier := slot.OfficerOf(me, domain.Sealed.Lock)
	by, known := d.officerSeal(slot, s.Backup)
	switch {
	case !seated:
	case domain.ID == "":
		v.Needs[Create] = Needs{Officer: !known, Code: known, Previous: NeedsEarlierCode(by, s.Backup)}
	case slot.OutsideDomain(me) && v.Opens:
		v.Needs[Join] = Needs{Officer: !known, Code: known || !d.mayTake(domain), Previous: NeedsEarlierCode(by, s.Backup)}
		if d.hasKey(label, domain.ID) {
			v.Needs[Join] = Needs{} // it is only verified
		}
		fallthrough
	default:
		v.Needs[Replace] = Needs{Officer: !kept && !earlier, Code: true}
	}

	if v.Needs[Join].Code { // the offer is of no use to this token
		v.Offer = ""
	}

	return v, nil
}

// explain turns the errors of a token that a user can mend into refusals.
func explain(err error) error {
	switch {
	case errors.Is(err, hsm.WrongCode):
		return acts.Refusing(WrongOfficer{errors.New("the token has refused this SO PIN; it was tried once")})
	case errors.Is(err, hsm.Unprotected), errors.Is(err, hsm.Unmarked), errors.Is(err, hsm.CodeLocked), errors.Is(err, hsm.CodeLength):
		return acts.Refusing(err)
	}
	return err
}

// WrongPrevious marks an error about the entered previous recovery code.
type WrongPrevious struct{ error }

func (w WrongPrevious) Unwrap() error { return w.error }

// WrongOfficer marks an error about the entered SO PIN.
type WrongOfficer struct{ error }

func (w WrongOfficer) Unwrap() error { return w.error }
