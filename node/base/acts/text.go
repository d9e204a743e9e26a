package acts

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/keyferry/keyferry/internal/text"
)

// Plural is a number of things, in words.
func Plural(n int, noun string) string { return text.Plural(n, noun) }

// DigestHex returns the SHA-256 of b in hexadecimal.
func DigestHex(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// Short abbreviates a fingerprint.
func Short(fp string) string { return fp[:min(len(fp), 16)] }

// Clipped truncates s to a length that is enough to recognize it.
func Clipped(s string) string { return Clip(s, 60) }

// Clip cuts s after limit bytes, and then appends three dots.
func Clip(s string, limit int) string { return text.Clip(s, limit, "...") }

// Line sanitizes and truncates s for one line of the audit log.
func Line(s string) string { return text.Sanitize(s, 480) }
