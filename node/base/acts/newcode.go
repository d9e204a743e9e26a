package acts

import (
	"crypto/rand"
)

// CodeAlphabet is the alphabet of generated codes: 5 bits per character, and no look-alikes.
const CodeAlphabet = "abcdefghijkmnpqrstuvwxyz23456789"

// NewCode returns a random code of n characters.
func NewCode(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	for i := range b {
		b[i] = CodeAlphabet[b[i]&31]
	}
	return b
}
