package acts

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/keyferry/keyferry/internal/sys/text"
)

// Plural is a number of things, in words.
func Plural(n int, noun string) string { return text.Plural(n, noun) }

// DigestHex is the SHA-256 of b.
func DigestHex(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// Short is enough of a fingerprint to tell it from others.
func Short(fp string) string {
	if len(fp) > 16 {
		fp = fp[:16]
	}
	return fp
}

// Clipped is enough of a text to recognize it.
func Clipped(s string) string { return Clip(s, 60) }

// Clip cuts s after limit bytes, and then appends three dots.
func Clip(s string, limit int) string { return text.Clip(s, limit, "...") }
