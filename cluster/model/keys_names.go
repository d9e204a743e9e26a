package model

import "regexp"

// KeyNames are the label and the ID of a key.
type KeyNames struct {
	Label string `json:"label"`
	ID    string `json:"id"` // hexadecimal
}

// A KeyChange holds the names or the purpose that a running act was authorized to give a key. An act on a revocation list gives neither.
type KeyChange struct {
	Key   string   `json:"key"` // fingerprint
	Names KeyNames `json:"names,omitzero"`
	Use   string   `json:"use,omitempty"` // one of KeyKinds
}

// MayShareLabel reports whether a key of a class can have the label of another such key. Programs tell key pairs apart by their IDs,
// but look for a secret key by its label alone. id is hexadecimal.
func MayShareLabel(class, id string) bool { return class == PrivateKey && id != "" }

// MayShareLabel reports whether the key can have the label of another key that may share its own.
func (h Held) MayShareLabel() bool { return MayShareLabel(h.Class, h.ID) }

// LabelClashes reports whether two different keys have a label that they may not share.
func (h Held) LabelClashes(other Held) bool {
	return h.Label != "" && h.Label == other.Label && !(h.MayShareLabel() && other.MayShareLabel())
}

var (
	ShortenedPattern = regexp.MustCompile(`… sha256:[0-9a-f]{32}$`)
	idPattern        = regexp.MustCompile(`^([0-9a-f]{2})*(… sha256:[0-9a-f]{32})?$`)
)

// CheckID requires a CKA_ID in hexadecimal, which may have been shortened.
func CheckID(what, s string, limit int) error {
	return Check(CheckMatch(what, s, idPattern, "hexadecimal digits in lower case are needed"), CheckBlob(what, s, limit))
}
