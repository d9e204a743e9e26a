package words

import (
	"unicode/utf8"

	"github.com/keyferry/keyferry/internal/weak"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// WeakCode returns the warning for a new authentication code that is easy to guess, or "". Unlike a password, such a code is not refused,
// because another program or a rule of the site may dictate it.
func WeakCode(code []byte) string {
	if utf8.RuneCount(code) < tokens.MinManual { // it is refused
		return ""
	}

	why := weak.Reason(string(code))
	if why == "" {
		return ""
	}
	return "The new authentication code is easy to guess, because it " + why + ". Anyone who guesses it and reaches the HSM can use the keys. " +
		"Change it to several unrelated words, or to a code from a password manager."
}
