package access

import (
	"regexp"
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

// Mentions reports whether a text has the label of a hidden slot as a word. It is for paths, and for stored texts whose slot is not recorded.
func (h Hidden) Mentions(text string) bool {
	return slices.ContainsFunc(h.Labels, func(label string) bool { return indexWord(text, label) >= 0 })
}

// NamesSlot is Mentions for a label that follows the word "slot", so that a label such as "CA" does not match every text about a CA.
func (h Hidden) NamesSlot(text string) bool {
	return h.Mentions(text) && slices.ContainsFunc(h.Labels, func(label string) bool {
		return indexWord(text, "slot "+label) >= 0 || indexWord(text, "slot/"+label) >= 0 || strings.Contains(text, `slot "`+label+`"`)
	})
}

// Redact conceals the references to hidden slots and applications in a message that has no typed values, such as the error of a job or of a
// module. The same word in another role stays: for the label "CA", "slot CA" is concealed, and "a CA certificate" is not.
func (h Hidden) Redact(text string) string {
	for _, label := range slices.Backward(h.Labels) { // "ca 2" before "ca"
		text = redactName(text, label)
	}
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return !inName(r) }) {
		if h.Objects["app/"+word] {
			text = redactName(text, word)
		}
	}
	return text
}

// RedactWords conceals each word that is the label of a hidden slot. It is for a phrase in which such a word can only be a reference.
func (h Hidden) RedactWords(text string) string {
	for _, label := range slices.Backward(h.Labels) {
		done := ""
		for at := indexWord(text, label); at >= 0; at = indexWord(text, label) {
			done += text[:at] + Concealed
			text = text[at+len(label):]
		}
		text = done + text
	}
	return text
}

func redactName(text, name string) (done string) {
	for at := indexWord(text, name); at >= 0; at = indexWord(text, name) {
		done += text[:at]
		text = text[at+len(name):]
		if isReference(done, text) {
			done += Concealed
		} else {
			done += name
		}
	}
	return done + text
}

// introduction matches the end of a text after which a name follows.
var introduction = regexp.MustCompile(`(?i)\b(slot|token|token of|application) $` + // its noun
	`|\b(slots|crypto-officer of|crypto-user of)(([^.]|\.\S)*([,:;]| and| or))? \(?$` + // a list of slots, up to this item
	`|"keyferry [^"]*$`) // the beginning of a command

// isReference reports whether the word between two texts is used as the name of a slot or an application.
func isReference(before, after string) bool {
	alone := before == "" && after == ""
	inPath := strings.HasSuffix(before, "/") || strings.HasPrefix(after, "/")
	quoted := strings.HasSuffix(before, `"`) && strings.HasPrefix(after, `"`) && !strings.HasSuffix(before, `key "`)
	return alone || inPath || quoted || introduction.MatchString(before)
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
