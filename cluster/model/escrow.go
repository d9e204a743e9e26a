package model

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

// The acts of escrow.
const (
	ActEscrowMaster  = "escrow.master"
	ActEscrowPut     = "escrow.put"
	ActEscrowRecover = "escrow.recover"
)

// Escrow holds copies of keys in case their tokens lose them. Each is wrapped for a master escrow key, so only an HSM with
// that key can open it, and it is passed on only to an approved token.
type Escrow struct {
	Default string               `json:"default,omitempty"` // slot whose active master escrow key new keys are wrapped for
	Masters map[string]MasterKey `json:"masters,omitempty"` // by fingerprint
	Keys    map[string]Escrowed  `json:"keys,omitempty"`    // by fingerprint; State.EscrowVerdict says whether a copy can be relied on

	Replacements map[string]Escrowed `json:"replacements,omitempty"` // new copies that replace failed ones once they are verified; see fsm.listCopy
}

// IsZero reports whether there is no escrow.
func (e Escrow) IsZero() bool { return e.Default == "" && len(e.Masters) == 0 && len(e.Keys) == 0 }

// A MasterKey is a key that opens keys in escrow. It is an ordinary key of its slot, which is synchronized and backed up.
type MasterKey struct {
	Slot    string    `json:"slot"`
	Label   string    `json:"label"`
	Public  []byte    `json:"public"`           // uncompressed P-521 point; empty for an RSA key
	Active  bool      `json:"active,omitempty"` // new keys are wrapped for it; at most one in each slot
	Created time.Time `json:"created"`          // set by apply
	By      string    `json:"by"`

	RSA []byte `json:"rsa,omitempty"` // SubjectPublicKeyInfo, where its HSM does not wrap keys by ECDH
}

// Transport returns the public key that keys are wrapped for.
func (k MasterKey) Transport() []byte {
	if len(k.RSA) > 0 {
		return k.RSA
	}
	return k.Public
}

// Escrowed is the copy of a key in escrow.
type Escrowed struct {
	Slot    string    `json:"slot"` // its slot when it was put into escrow
	Node    string    `json:"node"`
	Label   string    `json:"label"`
	Type    string    `json:"type"`            // in words
	Use     string    `json:"use"`             // what it is for: one of KeyKinds
	Level   int       `json:"level,omitempty"` // security level of its token; set by apply
	Master  string    `json:"master"`          // fingerprint of the master escrow key that opens it
	Time    time.Time `json:"time"`            // set by apply
	By      string    `json:"by"`
	SHA256  string    `json:"sha256"`  // of Wrapped
	Wrapped []byte    `json:"wrapped"` // the key with its attributes, as node/backups/escrow writes it; opaque here

	Checks map[string]EscrowCheck `json:"checks,omitempty"` // by node; set by ReportEscrowed
}

// ActiveMaster returns the master escrow key that new keys are wrapped for, or "".
func (e Escrow) ActiveMaster() string {
	for _, fp := range cow.SortedKeys(e.Masters) {
		if m := e.Masters[fp]; m.Active && m.Slot == e.Default {
			return fp
		}
	}
	return ""
}

// Needing returns the labels of the keys in escrow that are wrapped for a master escrow key.
func (e Escrow) Needing(master string) (labels []string) {
	for _, k := range e.Keys {
		if k.Master == master {
			labels = append(labels, k.Label)
		}
	}
	slices.Sort(labels)
	return labels
}

// An EscrowCheck is the result of a node's attempt to open a copy with the master escrow key.
type EscrowCheck struct {
	Time    time.Time `json:"time"`
	Problem string    `json:"problem,omitempty"` // empty: the copy is the key that it is listed as
}

// An EscrowVerdict is the verification status of a copy in escrow.
type EscrowVerdict string

// The verdicts.
const (
	EscrowVerified     EscrowVerdict = "verified"      // by a node other than the one that listed it; this is final
	EscrowSelfVerified EscrowVerdict = "self-verified" // by the node that listed it, while no other one has the master escrow key
	EscrowUnverified   EscrowVerdict = "unverified"
	EscrowFailed       EscrowVerdict = "failed"
)

// Good reports whether the copy can be relied on.
func (v EscrowVerdict) Good() bool { return v == EscrowVerified || v == EscrowSelfVerified }

// Digest identifies a copy together with its metadata, so that a report on it cannot apply to its replacement.
func (e Escrowed) Digest() string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", []string{e.SHA256, e.Master, e.Node, e.Slot, e.Label, e.Use})))
}

// Confirmed reports whether a node other than the one that listed a copy has verified it.
func (e Escrowed) Confirmed() bool {
	for node, c := range e.Checks {
		if c.Problem == "" && node != e.Node {
			return true
		}
	}
	return false
}

// MaxEscrowResults limits the number of copies in one ReportEscrowed.
const MaxEscrowResults = 100

// An EscrowResult is the part of a ReportEscrowed about one copy.
type EscrowResult struct {
	Key     string `json:"key"`  // fingerprint
	Copy    string `json:"copy"` // Escrowed.Digest
	Problem string `json:"problem,omitempty"`
}
