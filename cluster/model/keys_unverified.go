package model

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// A fingerprint normally comes from a key's public key or check value, and so identifies the key on any token. If a node cannot verify
// which key it has, the fingerprint comes from the key's names (class, type, ID and label), or from an unverified public key with the same
// ID. Another token may have a different key with that fingerprint, so such a match never counts as a copy. This file tells the two kinds
// of fingerprints apart.

// UnverifiedTrait marks the key's hsm.UnverifiedCode in Held.Traits. Traits is a list of attributes, separated by spaces, each a letter
// followed by a value. So "k6" says that the key is unverified for reason 6, and "k0" that it is verified.
const UnverifiedTrait = "k"

// UnverifiedReason returns the hsm.UnverifiedCode that the node reported for the key. reported is false if there is none, as with
// programs of protocol 2.
func (h Held) UnverifiedReason() (code int, reported bool) {
	for part := range strings.FieldsSeq(h.Traits) {
		if value, is := strings.CutPrefix(part, UnverifiedTrait); is {
			code, err := strconv.Atoi(value)
			return code, err == nil
		}
	}
	return 0, false
}

// Identified reports whether the fingerprint identifies the key itself. Only identified keys on two tokens are copies of each
// other. It is false for the zero Held.
func (h Held) Identified() bool {
	if code, reported := h.UnverifiedReason(); reported {
		return code == 0
	}
	// The node has reported no such code, so the answer is inferred. Obstacle says why a key cannot be copied, and a key that only its
	// names identify always has one.
	if h.Obstacle == "" {
		return h.Fingerprint != ""
	}
	kind, _, _ := strings.Cut(h.Type, " ") // "AES" of "AES 256"
	// The key is identified unless its names give its fingerprint. The empty label is tried too, because a key without a label is reported
	// with the label of its certificate.
	return h.Fingerprint != Nameprint(h.Class, kind, h.ID, h.Label, 0) && h.Fingerprint != Nameprint(h.Class, kind, h.ID, "", 0)
}

// Nameprint returns the fingerprint of a key that only its names identify. id is hexadecimal; twin numbers the keys of one token
// that have the same names, from 0.
func Nameprint(class, kind, id, label string, twin int) string {
	names := fmt.Appendf(nil, "keyferry-unidentified\x00%s\x00%s\x00%s\x00%s", class, kind, id, label)
	if twin > 0 {
		names = fmt.Appendf(names, "\x00%d", twin)
	}
	sum := sha256.Sum256(names)
	return hex.EncodeToString(sum[:])
}
