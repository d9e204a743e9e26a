package hsm

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Rules is the set of protective attributes besides CKA_SENSITIVE and CKA_EXTRACTABLE that were changed from true to false.
type Rules uint8

// The single rules.
const (
	NotCopyable    Rules = 1 << iota // CKA_COPYABLE
	NotDestroyable                   // CKA_DESTROYABLE
	NotModifiable                    // CKA_MODIFIABLE
	NotPrivate                       // CKA_PRIVATE: programs use it without a log-in
)

var ruleNames = []string{"not-copyable", "not-destroyable", "not-modifiable", "not-private"}

// Names lists the rules in alphabetical order.
func (r Rules) Names() []string {
	var names []string
	for i, n := range ruleNames {
		if r&(1<<i) != 0 {
			names = append(names, n)
		}
	}
	return names
}

// ParseRules is the inverse of Rules.Names.
func ParseRules(names []string) (Rules, error) {
	var r Rules
	for _, name := range names {
		i := slices.Index(ruleNames, name)
		if i < 0 {
			return 0, fmt.Errorf("%q is not a rule for keys", name)
		}
		r |= 1 << i
	}
	return r, nil
}

// Stored holds the attributes of a private key's public key object. Programs may give it its own names and dates.
type Stored struct {
	ID         []byte
	Label      string
	Subject    []byte
	Start, End time.Time
	Rules      Rules
}

// Shown returns a label for display: invalid UTF-8 and invisible characters are escaped as \x00 and \u200b.
// PKCS#11 allows any bytes in labels, and some programs end them with zeros.
func Shown(label string) string {
	if plain(label) {
		return label
	}

	var b strings.Builder
	for i := 0; i < len(label); {
		r, n := utf8.DecodeRuneInString(label[i:])
		switch {
		case (r == utf8.RuneError && n <= 1) || r < ' ' || r == 0x7f:
			fmt.Fprintf(&b, `\x%02x`, label[i])
		case visible(r):
			b.WriteRune(r)
		case r > 0xffff:
			fmt.Fprintf(&b, `\U%08x`, r)
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
		i += max(n, 1)
	}

	return b.String()
}

func plain(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !visible(r) })
}

// visible reports whether a character may appear in a line of text. That includes joiners, which some scripts need.
func visible(r rune) bool {
	return unicode.IsPrint(r) || r == '\u200c' || r == '\u200d'
}
