package cluster

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// A refusal is a reason for which apply refuses a command: which kind of failure it is, and how this program says it.
//
// What is replicated of it since protocol 3 are its code and its values, and each reader words them. Before, it was the
// sentence, so that none could be corrected without nodes coming to different audit trails.
type refusal struct {
	class Code
	text  string
}

// refuse makes the Error for a code of refusals.
func refuse(reason string, values ...any) *Error {
	e := &Error{Code: refusals[reason].class, Reason: reason, recorded: sentenceBefore(reason, values)}
	for i, v := range values {
		text := fmt.Sprint(v)
		switch v := v.(type) {
		case phrase:
			text = v.value
		case Actor:
			text = v.Name
		}
		if i > 0 {
			e.Values += valueEnd
		}
		e.Values += strings.Map(printable, text)
	}
	e.Message = Sentence(reason, e.Values)
	return e
}

// valueEnd is between the values of a refusal.
const valueEnd = "\t"

// printable keeps a value apart from the next one, and on its line.
func printable(r rune) rune {
	if r < ' ' || r == 0x7f {
		return ' '
	}
	return r
}

// A phrase is a value that protocol 2 recorded in English.
type phrase struct{ value, before string }

func (p phrase) String() string { return p.before }

// counted is a number that protocol 2 recorded with what is counted.
func counted(n int, before string) phrase { return phrase{strconv.Itoa(n), before} }

// Sentence says in words why something was refused: from the Reason and the Values of an Entry, an Approval or an Error. A
// code of a later version is shown as it is, with its values.
func Sentence(reason, values string) string {
	r, known := refusals[reason]
	if !known {
		return strings.TrimSuffix(reason+": "+strings.ReplaceAll(values, valueEnd, ", "), ": ")
	}
	list := strings.Split(values, valueEnd)
	if reason == approvedInVain && len(list) > 1 {
		list = []string{list[0], Sentence(list[1], strings.Join(list[2:], valueEnd))}
	}
	return fill(r.text, list)
}

var forms = regexp.MustCompile(`\{([^|}]*)\|([^}]*)\}`)

// fill puts values into a sentence.
func fill(text string, values []string) string {
	if !strings.Contains(text, "%") {
		return text
	}
	if strings.Contains(text, "{") {
		form := "$2"
		if values[0] == "1" {
			form = "$1"
		}
		text = forms.ReplaceAllString(text, form)
	}
	args := make([]any, len(values))
	for i, v := range values {
		args[i] = v
	}
	return fmt.Sprintf(text, args...)
}

// before is the sentence that protocol 2 records, to the last byte.
func (e *Error) before() string {
	if e.Reason == "" {
		return e.Message
	}
	return e.recorded
}

func sentenceBefore(reason string, values []any) string {
	text, other := recordedBefore[reason]
	if !other {
		text = refusals[reason].text
	}
	var words []string
	for _, v := range values {
		words = append(words, fmt.Sprint(v))
	}
	return fill(text, words)
}

// refused is the audit entry of what was refused.
func (s *State) refused(e Entry, why *Error) Entry {
	e.Result = Refused
	if s.Protocol() < protocolReasons || why.Reason == "" {
		e.Detail = why.before()
		return e
	}
	e.Reason, e.Values = why.Reason, why.Values
	return e
}

// approvedInVain is the code of what was approved and then refused. Its values are the id of the request, and the code and
// the values of the refusal.
const approvedInVain = "approved-in-vain"
