package model

import (
	"slices"
	"time"
)

// Limits of the records of import keys.
const (
	MaxListedImportKeys = 64   // on one token; Keyferry creates at most eight that are valid at a time
	MaxOpenedKeys       = 1000 // of one import key; beyond that, it counts as opening any key

	// KeptWrappedFiles is the size of State.WrappedFiles above which a new record drops those of the keys that their slots no longer know.
	KeptWrappedFiles = 10_000
)

// An ImportKey is an RSA key on a token, for which another system wraps keys. With such a file, it yields the key to anybody who has the
// token's code. Its record lasts as long as a token has it.
type ImportKey struct {
	ListedImportKey
	Slot   string        `json:"slot"`
	Tokens []ImportToken `json:"tokens"` // several if nodes see one token, or if the HSMs copy its objects

	Opens    []string `json:"opens,omitempty"`     // the fingerprints of the keys whose files it has opened, sorted
	OpensAny bool     `json:"opens_any,omitempty"` // it may have opened others, of which there is no record
	Era      string   `json:"era,omitempty"`       // the part of the history for which Opens is complete

	Ended time.Time `json:"ended,omitzero"` // since when its nodes must destroy it, although it has not expired
}

// A ListedImportKey is what a token shows of an import key.
type ListedImportKey struct {
	ID          string    `json:"id"`                    // the SHA-256 of its CKA_ID, which is known before the key exists
	Fingerprint string    `json:"fingerprint,omitempty"` // the SHA-256 of its public key, by which people know it
	Expires     time.Time `json:"expires"`
}

func (k ListedImportKey) Validate() error {
	return Check(
		CheckHash("ID of an import key", k.ID),
		Optional(k.Fingerprint, CheckHash("fingerprint of an import key", k.Fingerprint)),
		CheckTime("the expiry of an import key", k.Expires),
	)
}

// An ImportToken is a node's token that has an import key.
type ImportToken struct {
	Node   string `json:"node"`
	Serial string `json:"serial"`
}

// In reports whether the token is in a slot.
func (t ImportToken) In(slot Slot) bool { return slot.Seats[t.Node].Serial == t.Serial }

// ImportKeyName returns the key of a record in State.ImportKeys.
func ImportKeyName(slot, id string) string { return id + " " + slot }

// Name returns the beginning of the fingerprint, as pages show it.
func (k ImportKey) Name() string {
	if k.Fingerprint == "" {
		return "without a public key"
	}
	return k.Fingerprint[:16]
}

// Until returns the time from which the import key is to be destroyed.
func (k ImportKey) Until() time.Time {
	if !k.Ended.IsZero() && k.Ended.Before(k.Expires) {
		return k.Ended
	}
	return k.Expires
}

// WithOpened returns the record with one more key that the import key opens.
func (k ImportKey) WithOpened(fingerprint string) ImportKey {
	at, known := slices.BinarySearch(k.Opens, fingerprint)
	switch {
	case known:
	case len(k.Opens) >= MaxOpenedKeys:
		k.OpensAny = true
	default:
		k.Opens = slices.Insert(slices.Clone(k.Opens), at, fingerprint)
	}
	return k
}

// WithToken returns the record with one more token that has the import key.
func (k ImportKey) WithToken(t ImportToken) ImportKey {
	if !slices.Contains(k.Tokens, t) {
		k.Tokens = append(slices.Clip(k.Tokens), t)
	}
	return k
}

// A WrappedFile says in which file an AES key has come to a slot. It outlives the import key, without which no HSM opens the file again.
type WrappedFile struct {
	Slot   string `json:"slot"`
	Key    string `json:"key"`    // fingerprint
	Digest string `json:"digest"` // SHA-256 of the file and its check value
}
