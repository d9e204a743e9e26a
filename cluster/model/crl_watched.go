package model

import (
	"cmp"
	"slices"
	"time"
)

// A slot can watch the revocation list of a CA whose lists are signed elsewhere, such as an offline root. A node verifies each list, and
// reports what the cluster needs of it. The list itself is not kept.

// Limits of watched lists.
const (
	MaxWatched        = 200  // lists of all slots
	MaxWatchedEntries = 1000 // of one list
)

// The acts on a watched list.
const (
	ActCRLWatch   = "crl.watch"
	ActCRLUnwatch = "crl.unwatch"
)

// A WatchedCRL holds what a slot knows of the revocation list of one issuer.
type WatchedCRL struct {
	Slot    string      `json:"slot"`
	Issuer  CRLIssuer   `json:"issuer"`
	Address string      `json:"address,omitempty"` // from which the nodes fetch it; empty if people bring it as a file
	List    WatchedList `json:"list"`
	Stopped bool        `json:"stopped,omitempty"` // nobody watches it any more, and only its revocations of the slot's certificates are left
}

// A CRLIssuer is the CA of a watched list.
type CRLIssuer struct {
	Fingerprint string `json:"fingerprint"` // of its key
	Subject     string `json:"subject,omitempty"`
	Digest      string `json:"digest"`           // of its name
	KeyID       string `json:"key_id,omitempty"` // digest of its key identifier
	PublicKey   []byte `json:"public_key"`       // with which lists are verified while the slot is closed
}

// A WatchedList is what is kept of one list.
type WatchedList struct {
	Number     string         `json:"number,omitempty"` // decimal
	ThisUpdate time.Time      `json:"this_update,omitzero"`
	NextUpdate time.Time      `json:"next_update,omitzero"`
	Scope      string         `json:"scope,omitempty"`   // digest of its issuing distribution point
	Entries    []WatchedEntry `json:"entries,omitempty"` // ordered by serial number as text
}

// A WatchedEntry is a revocation in a watched list.
type WatchedEntry struct {
	Serial string    `json:"serial"`           // hexadecimal
	Reason int       `json:"reason,omitempty"` // see RevocationReasons
	Time   time.Time `json:"time"`
	Ours   bool      `json:"ours,omitempty"` // the slot has the certificate, as that of a key or in a chain
	Key    string    `json:"key,omitempty"`  // fingerprint of the certified key, if the slot has that
}

// WatchedName returns the name of a list in State.Watched.
func WatchedName(slot, issuer string) string { return issuer + "/" + slot }

// Entry returns the entry for a serial number.
func (l WatchedList) Entry(serial string) (WatchedEntry, bool) {
	at, found := slices.BinarySearchFunc(l.Entries, serial, func(e WatchedEntry, serial string) int { return cmp.Compare(e.Serial, serial) })
	if !found {
		return WatchedEntry{}, false
	}
	return l.Entries[at], true
}

// Precedes reports whether l was signed before other, by its time or by its number.
func (l WatchedList) Precedes(other WatchedList) bool {
	numbered := l.Number != "" && other.Number != ""
	return l.ThisUpdate.Before(other.ThisUpdate) || (numbered && CompareNumbers(l.Number, other.Number) < 0)
}

// Compromises reports whether the entry declares the certified key compromised.
func (e WatchedEntry) Compromises() bool {
	return IsCompromise(RevocationReasons[e.Reason])
}
