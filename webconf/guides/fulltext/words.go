package fulltext

import (
	"iter"
	"slices"
	"strings"
	"unicode"
)

// isJoiner reports whether r holds together the parts of a token such as --dry-run, CKR_PIN_LOCKED or PKCS#11.
func isJoiner(r rune) bool { return r == '-' || r == '_' || r == '#' }

// isName reports whether a token is a flag or an identifier, which has no other forms.
func isName(token string) bool { return strings.HasPrefix(token, "--") || strings.Contains(token, "_") }

func inToken(r rune) bool { return unicode.IsLetter(r) || unicode.IsNumber(r) || isJoiner(r) }

// tokens returns the runs of letters, digits and joiners in text.
func tokens(text string) iter.Seq[string] {
	return strings.FieldsFuncSeq(text, func(r rune) bool { return !inToken(r) })
}

// words returns the words of a text in lower case. A token of several parts is one more word after them: a name as it is,
// and any other without its joiners, so that "pkcs11" finds "PKCS#11". The same holds for the two words of a compound.
func words(text string) []string {
	var list []string
	for token := range tokens(strings.ToLower(text)) {
		begin := len(list)
		list = slices.AppendSeq(list, strings.FieldsFuncSeq(token, isJoiner))
		switch parts := list[begin:]; {
		case len(parts) > 0 && isName(token):
			list = append(list, token)
		case len(parts) > 1:
			list = append(list, strings.Join(parts, ""))
		case len(parts) == 1 && begin > 0 && slices.Contains(compounds, list[begin-1]+parts[0]):
			list = append(list, list[begin-1]+parts[0])
		}
	}
	return list
}

// compounds are written as one word or as two.
var compounds = strings.Fields("backup datacenter failover hostname lockout login logout rollback rollover setup shutdown smartcard")

// fillers say nothing about the subject of a question. The last line has what remains of words such as "doesn't".
var fillers = strings.Fields(`
	a about am an and any are as at be been being but by can could did do does for from had has have how i if in into is it its
	me must my now of on or our please should so than that the their them then there these they this those to us was we were
	what when which why will with would you your
	integrate integration possible procedure properly want
	aren couldn didn doesn don isn ll re s t ve wasn won`)

// endings lead from a form that the text lacks to a word or stem that it has. So a query needs no stemmer.
var endings = strings.Fields("s es d ed ing e y ly er ers al ion ions ation ations ment ments able")

// minStem keeps "bed" from being a form of "b".
const minStem = 3

// term returns the term of a word, or noTerm for a filler. It reports whether the text has the word in any form.
func (x *Index) term(word string) (int32, bool) {
	if t, ok := x.Words[word]; ok {
		return t, true
	}
	for _, ending := range x.Endings {
		stem, cut := strings.CutSuffix(word, ending)
		if t, ok := x.Words[stem]; ok && cut && len(stem) >= x.MinStem {
			return t, true
		}
	}
	return noTerm, false
}

// terms returns the terms of a text in their order.
func (x *Index) terms(text string) []int32 {
	var list []int32
	for _, word := range words(text) {
		if t, _ := x.term(word); t != noTerm {
			list = append(list, t)
		}
	}
	return list
}
