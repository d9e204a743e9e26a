package fsm

import "strings"

// Removes reports whether the node has yet to remove a certificate by order. digest is its SHA-256, or the beginning of that.
func (i Inventory) Removes(digest string) bool {
	for sha256, o := range i.Orders {
		if len(o.DER) == 0 && strings.HasPrefix(sha256, digest) {
			return true
		}
	}
	return false
}
