package model

import (
	"slices"
	"strings"
	"time"
)

// Package is the record of a key synchronization package. Its body is not here: nodes keep that in their
// own stores and fetch it by SHA256.
type Package struct {
	ID        string             `json:"id"`
	Slot      string             `json:"slot"`
	Source    string             `json:"source"`
	Receivers []string           `json:"receivers"`      // nodes
	Keys      []string           `json:"keys"`           // fingerprints
	SHA256    string             `json:"sha256"`         // of the package file, hexadecimal
	Head      string             `json:"head,omitempty"` // SHA-256 of its signed header, which receipts name; hexadecimal
	Size      int64              `json:"size"`           // bytes
	Created   time.Time          `json:"created"`
	Expires   time.Time          `json:"expires"`
	By        string             `json:"by"`
	Auto      bool               `json:"auto,omitempty"`     // a node made it by itself, and the receivers fetch it by themselves
	Receipts  map[string]Receipt `json:"receipts,omitempty"` // by node
	Refusals  map[string]Refusal `json:"refusals,omitempty"` // by node

	Backup *FromBackup `json:"backup,omitempty"` // its keys are from a backup, and for the node that recorded it; nil: from a token
	Level  int         `json:"level,omitempty"`  // security level of the token that they were on; 0: not known

	Listed time.Time `json:"listed,omitzero"` // State.LastReport when the token was read: later changes are not in the package
}

// FromBackup says which backup keys were restored from.
type FromBackup struct {
	ID   string    `json:"id"`
	Node string    `json:"node"` // that created it
	Made time.Time `json:"made"`

	Destroyed []string `json:"destroyed,omitempty"` // fingerprints of keys that were destroyed everywhere, and that a person wants back all the same
	Level     int      `json:"level,omitempty"`     // security level of the token that they were on; 0: nobody had said

	Escrow bool `json:"escrow,omitempty"` // the key is from escrow, and ID is the act that was approved

	Uses map[string]string `json:"uses,omitempty"` // by fingerprint: UseCA or UseOCSP, for the keys that have such a purpose
}

// Refusal is a node's word that it does not take a package, or cannot get it.
type Refusal struct {
	Node   string    `json:"node"`
	Time   time.Time `json:"time"`
	Reason string    `json:"reason"` // for people
}

// Receipt is what came of a package on one node.
type Receipt struct {
	Node      string    `json:"node"`
	Time      time.Time `json:"time"`
	Imported  int       `json:"imported"`
	Present   int       `json:"present"` // were there already
	Failed    int       `json:"failed"`
	Conflicts int       `json:"conflicts"`        // another key has the same ID, or a label that they may not share
	Why       string    `json:"why,omitempty"`    // the first of the keys that failed did
	Unkept    string    `json:"unkept,omitempty"` // attributes in which the imported keys are not on the token as the package names them, for people
	Statement string    `json:"statement"`        // signed by the node's identity key (JWS), carried unread; empty where it is too long for that

	Brought string `json:"brought,omitempty"` // by whom it was carried here (see BringReceipt); empty: the node told it itself
	At      string `json:"at,omitempty"`      // the node that keeps a statement which was brought and is too long
}

func (r Receipt) Summary() string {
	var parts []string
	for _, part := range []struct {
		n    int
		what string
	}{{r.Imported, "imported"}, {r.Present, "present already"}, {r.Failed, "failed"}, {r.Conflicts, "in conflict"}} {
		if part.n > 0 {
			parts = append(parts, Plural(part.n, "key")+" "+part.what)
		}
	}
	if r.Why != "" {
		return ClipTo(strings.Join(parts, ", ")+": "+r.Why, MaxText)
	}
	return strings.Join(parts, ", ")
}

// Awaits tells whether a node is a receiver of the package and has not told yet what came of it.
func (p Package) Awaits(node string) bool {
	r, known := p.Receipts[node]
	return slices.Contains(p.Receivers, node) && (!known || r.Brought != "")
}

// Revives reports whether p is a package from a backup in which a person has asked for the key that d destroys, and the node has yet to
// report the result of the import.
func (p Package) Revives(d Destruction) bool {
	_, answered := p.Receipts[p.Source]
	return p.Backup != nil && !answered && p.Slot == d.Slot && !p.Created.Before(d.Time) && slices.Contains(p.Backup.Destroyed, d.Key.Fingerprint)
}
