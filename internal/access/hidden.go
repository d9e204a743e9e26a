package access

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Concealed takes the place of a hidden slot's label where it cannot be left out.
const Concealed = "(isolated)"

// Hidden is what somebody may not see of a cluster. The zero value hides nothing.
type Hidden struct {
	Labels  []string        // of isolated slots, sorted
	Objects map[string]bool // those slots and what belongs to them, named as in the audit log: "slot/ca", "signing-client/build"
}

// Any reports whether something is hidden.
func (h Hidden) Any() bool { return len(h.Labels) > 0 }

// Key is the same for everybody from whom the same slots are hidden.
func (h Hidden) Key() string { return strings.Join(h.Labels, "\n") }

// Slot reports whether a slot is hidden.
func (h Hidden) Slot(label string) bool { return slices.Contains(h.Labels, label) }

// Subject reports whether a name is that of a hidden slot, application or signing client.
func (h Hidden) Subject(name string) bool {
	return h.Slot(name) || h.Objects["app/"+name] || h.Objects["signing-client/"+name]
}

// Mentions reports whether a text has the label of a hidden slot as a word.
func (h Hidden) Mentions(text string) bool {
	return slices.ContainsFunc(h.Labels, func(label string) bool { return indexWord(text, label) >= 0 })
}

// NamesSlot is Mentions for a label that follows the word "slot", so that a label such as "CA" does not match every text about a CA.
func (h Hidden) NamesSlot(text string) bool {
	return h.Mentions(text) && slices.ContainsFunc(h.Labels, func(label string) bool {
		return indexWord(text, "slot "+label) >= 0 || indexWord(text, "slot/"+label) >= 0 || strings.Contains(text, `slot "`+label+`"`)
	})
}

// Redact replaces the labels of hidden slots in a text, and the names of hidden applications, for which a visible one can wait.
func (h Hidden) Redact(text string) string {
	for _, label := range slices.Backward(h.Labels) { // "ca 2" before "ca"
		text = redactWord(text, label)
	}
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return !inName(r) }) {
		if h.Objects["app/"+word] {
			text = redactWord(text, word)
		}
	}
	return text
}

func redactWord(text, word string) (done string) {
	for at := indexWord(text, word); at >= 0; at = indexWord(text, word) {
		done = done + text[:at] + Concealed
		text = text[at+len(word):]
	}
	return done + text
}

func inName(r rune) bool {
	return unicode.IsLetter(r) || unicode.IsMark(r) || unicode.IsDigit(r) || r == '-' || r == '_'
}

// indexWord is strings.Index for a match that is not part of a longer name.
func indexWord(text, word string) int {
	for from := 0; from < len(text); from++ {
		at := strings.Index(text[from:], word)
		if at < 0 {
			break
		}
		from += at
		before, _ := utf8.DecodeLastRuneInString(text[:from])
		after, _ := utf8.DecodeRuneInString(text[from+len(word):])
		if !inName(before) && !inName(after) {
			return from
		}
	}
	return -1
}
