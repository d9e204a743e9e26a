package guiderun

import (
	"crypto/sha256"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// secrets are the patterns of codes that the programs print. If a pattern has a group, that is the code.
var secrets = []string{
	`\bkf[a-z]_([\w-]+…?)`,
	`\b[A-Z0-9]{4,6}(?:-[A-Z0-9]{4,6}){3,}\b`,
	`(?m)^ *(?:Setup code|Invitation code|Temporary password):?  +(\S+)`,
	`(?m)^PIN:? +([A-Z2-7]{26})$`,
}

// longestSecret is the length of the longest code that a page shows whole.
const longestSecret = 64

// disguise replaces each code by one that looks like it.
func disguise(out string, more []string) string {
	for _, pattern := range slices.Concat(more, secrets) {
		out = replace(regexp.MustCompile(pattern), out, lookalike)
	}
	return out
}

// lookalike returns the same text for the same code, so that a code that is printed twice still matches.
func lookalike(code string) string {
	random := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(code))))
	other := strings.Map(func(r rune) rune {
		var like string
		switch {
		case r >= '0' && r <= '9':
			like = "234567"
		case r >= 'a' && r <= 'z':
			like = "abcdefghjkmnpqrstvwxyz"
		case r >= 'A' && r <= 'Z':
			like = "ABCDEFGHJKMNPQRSTVWXYZ"
		default:
			return r
		}
		return rune(like[random.IntN(len(like))])
	}, code)

	if len(other) > longestSecret {
		return other[:longestSecret/2] + ellipsis
	}
	return other
}
