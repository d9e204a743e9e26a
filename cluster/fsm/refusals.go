package fsm

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// The refusal of a command is written to the audit log, and so must be the same on all nodes. This file builds refusals from codes and
// values, and turns them into sentences. refusals_table.go has the texts, and refusals_conceal.go the types of values that can name
// something in an isolated slot.

// A refusal is a reason for which apply refuses a command, with its kind of error and its message.
//
// Since protocol 3, only its code and values are replicated, and each reader formats them. Protocol 2 replicated the
// sentence, so correcting one would have given nodes different audit logs.
type refusal struct {
	class Code
	text  string
}

// refuse returns the Error for a code in refusals.
func refuse(reason string, values ...any) *Error {
	e := &Error{Code: refusals[reason].class, Reason: reason, recorded: formatLegacy(reason, values)}
	for i, v := range values {
		text := fmt.Sprint(v)
		switch v := v.(type) {
		case legacyValue:
			text = v.value
		case Actor:
			text = v.Name
		}
		if i > 0 {
			e.Values += valueSeparator
		}
		e.Values += strings.Map(printable, text)
	}

	e.Message = Sentence(reason, e.Values)
	return e
}

// valueSeparator separates the values of a refusal.
const valueSeparator = "\t"

// printable replaces characters that would end a value or a line.
func printable(r rune) rune {
	if r < ' ' || r == 0x7f {
		return ' '
	}
	return r
}

// A legacyValue is a value that protocol 2 recorded in English.
type legacyValue struct{ value, text string }

func (p legacyValue) String() string { return p.text }

// legacyCount returns a number that protocol 2 recorded with its noun.
func legacyCount(n int, before string) legacyValue { return legacyValue{strconv.Itoa(n), before} }

// Sentence returns the message for the Reason and Values of an Entry, an Approval or an Error. A code from a later
// version is shown unchanged, with its values.
func Sentence(reason, values string) string {
	r, known := refusals[reason]
	if !known {
		return strings.TrimSuffix(reason+": "+strings.ReplaceAll(values, valueSeparator, ", "), ": ")
	}
	list := strings.Split(values, valueSeparator)
	if reason == refusedAfterApproval && len(list) > 1 {
		list = []string{list[0], Sentence(list[1], strings.Join(list[2:], valueSeparator))}
	}
	if at := actValues[reason]; at > 0 && at <= len(list) {
		list[at-1] = PlainAct(list[at-1])
	}
	return fillSentence(r.text, list)
}

// actValues has the position, from 1, of the value that names the act of a policy. It is recorded as an ID, and shown by its plain name.
var actValues = map[string]int{"approver-needed": 2, "client-needs-approval": 1, "no-such-policy": 1, "officer-needed": 2, "set-changed": 1,
	"set-policy-needed": 1}

// forms matches {one|many} in the text of a refusal.
var forms = regexp.MustCompile(`\{([^|}]*)\|([^}]*)\}`)

// fillSentence puts values into the text of a refusal. In the text, {one|many} stands for the first form if the first value is "1", and
// for the second form otherwise.
func fillSentence(text string, values []string) string {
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

// legacySentence returns the exact sentence that protocol 2 records.
func (e *Error) legacySentence() string {
	if e.Reason == "" {
		return e.Message
	}
	return e.recorded
}

// formatLegacy returns the sentence for a refusal in the wording of protocol 2.
func formatLegacy(reason string, values []any) string {
	text, other := legacySentences[reason]
	if !other {
		text = refusals[reason].text
	}
	var words []string
	for _, v := range values {
		words = append(words, fmt.Sprint(v))
	}
	return fillSentence(text, words)
}

// refusalEntry completes the audit entry of a refused command, in the form of the cluster's protocol.
func (s *State) refusalEntry(e Entry, why *Error) Entry {
	e.Result = Refused
	asSentence := s.replays(refusalsAsSentences)
	if asSentence || why.Reason == "" {
		e.Detail = why.legacySentence()
		return e
	}
	e.Reason = why.Reason
	e.Values = why.Values
	return e
}

// refusedAfterApproval is the code for a request that was approved and then refused. Its values are the ID of the request, and the
// code and values of the refusal.
const refusedAfterApproval = "approved-in-vain"
