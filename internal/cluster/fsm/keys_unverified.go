package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// A key whose identity cannot be verified gets its fingerprint from its names, or from a public key with its ID. Another token
// may have a different key with that fingerprint, so such a match never counts as a copy.

// DoubtTrait is the letter in Held.Traits that has the key's hsm.DoubtCode.
const DoubtTrait = "k"

// protocolIdentified is the first protocol in which commands do not count a match by name as a copy.
const protocolIdentified = 4

// Doubt returns the hsm.DoubtCode that the node reported for the key. Programs of protocol 2 report none.
func (h Held) Doubt() (code int, told bool) {
	for part := range strings.FieldsSeq(h.Traits) {
		if value, is := strings.CutPrefix(part, DoubtTrait); is {
			code, err := strconv.Atoi(value)
			return code, err == nil
		}
	}
	return 0, false
}

// Identified reports whether the fingerprint identifies the key itself. Only identified keys on two tokens are copies of each
// other. It is false for the zero Held.
func (h Held) Identified() bool {
	if code, told := h.Doubt(); told {
		return code == 0
	}
	if h.Obstacle == "" { // a key that only its names identify always has an obstacle
		return h.Fingerprint != ""
	}
	kind, _, _ := strings.Cut(h.Type, " ")
	// A key without a label is reported with that of its certificate.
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
