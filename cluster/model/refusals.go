package model

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/keyferry/keyferry/cluster/earlier"
)

// The refusal of a command is written to the audit log, and so must be the same on all nodes. This file builds refusals from codes and
// values, and turns them into sentences. refusals_table.go has the texts, and package views knows which values can name
// something in an isolated slot.

// A refusal is a reason for which apply refuses a command, with its kind of error and its message.
//
// Since protocol 3, only its code and values are replicated, and each reader formats them. Protocol 2 replicated the
// sentence, so correcting one would have given nodes different audit logs.
type refusal struct {
	Class Code
	Text  string
}

// Refuse returns the Error for a code in Refusals.
func Refuse(reason string, values ...any) *Error {
	e := &Error{Code: Refusals[reason].Class, Reason: reason, Recorded: formatLegacy(reason, values)}
	for i, v := range values {
		text := fmt.Sprint(v)
		switch v := v.(type) {
		case LegacyValue:
			text = v.Value
		case Actor:
			text = v.Name
		}
		if i > 0 {
			e.Values += ValueSeparator
		}
		e.Values += strings.Map(Printable, text)
	}

	e.Message = Sentence(reason, e.Values)
	return e
}

// ValueSeparator separates the values of a refusal.
const ValueSeparator = "\t"

// Printable replaces characters that would end a value or a line.
func Printable(r rune) rune {
	if r < ' ' || r == 0x7f {
		return ' '
	}
	return r
}

// A LegacyValue is a value that protocol 2 recorded in English.
type LegacyValue struct{ Value, Text string }

func (p LegacyValue) String() string { return p.Text }

// Sentence returns the message for the Reason and Values of an Entry, an Approval or an Error. A code from a later
// version is shown unchanged, with its values.
func Sentence(reason, values string) string {
	r, known := Refusals[reason]
	if !known {
		return strings.TrimSuffix(reason+": "+strings.ReplaceAll(values, ValueSeparator, ", "), ": ")
	}
	list := strings.Split(values, ValueSeparator)
	if reason == RefusedAfterApproval && len(list) > 1 {
		list = []string{list[0], Sentence(list[1], strings.Join(list[2:], ValueSeparator))}
	}
	if at := actValues[reason]; at > 0 && at <= len(list) {
		list[at-1] = PlainAct(list[at-1])
	}
	return FillSentence(r.Text, list)
}

// actValues has the position, from 1, of the value that names the act of a policy. It is recorded as an ID, and shown by its plain name.
var actValues = map[string]int{"approver-needed": 2, "client-needs-approval": 1, "no-such-policy": 1, "officer-needed": 2, "set-changed": 1,
	"set-policy-needed": 1, "local-approvers": 2, "local-approvers-signed": 2, "local-officers": 2, "local-officers-signed": 2}

// forms matches {one|many} in the text of a refusal.
var forms = regexp.MustCompile(`\{([^|}]*)\|([^}]*)\}`)

// FillSentence puts values into the text of a refusal. In the text, {one|many} stands for the first form if the first value is "1", and
// for the second form otherwise.
func FillSentence(text string, values []string) string {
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

// LegacySentence returns the exact sentence that protocol 2 records.
func (e *Error) LegacySentence() string {
	if e.Reason == "" {
		return e.Message
	}
	return e.Recorded
}

// formatLegacy returns the sentence for a refusal in the wording of protocol 2.
func formatLegacy(reason string, values []any) string {
	text, other := earlier.Sentences[reason]
	if !other {
		text = Refusals[reason].Text
	}
	var words []string
	for _, v := range values {
		words = append(words, fmt.Sprint(v))
	}
	return FillSentence(text, words)
}

// RefusedAfterApproval is the code for a request that was approved and then refused. Its values are the ID of the request, and the
// code and values of the refusal.
const RefusedAfterApproval = "approved-in-vain"
