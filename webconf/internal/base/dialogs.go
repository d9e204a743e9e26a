package base

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/node/status/words"
)

// A Dialog is a small page with one form: a confirmation, or a few fields.
type Dialog struct {
	Title, Nav     string
	Crumbs         []Crumb
	Guide          string
	Text           []string // paragraphs about its effect
	Warning        string
	Hidden         []Given
	Fields         []Input // page fills in their IDs, values and errors
	Action, Button string
	Danger         bool
	Once           bool   // its answer is a new secret: see secrets.go
	Back           string // where "Cancel" leads; empty: to Nav
}

// Page returns the dialog as a page, with the values of f.
func (d Dialog) Page(f *Form) Page {
	fields := make([]Input, len(d.Fields))
	for i, in := range d.Fields {
		in.ID, in.Value, in.Error = f.Name+"-"+in.Name, cmp.Or(f.Value(in.Name), in.Value), f.Error(in.Name)
		in.Type = cmp.Or(in.Type, "text")
		in.Mark = true
		fields[i] = in
	}
	d.Fields = fields
	d.Back = cmp.Or(d.Back, d.Nav)
	return Page{Name: "dialog", Title: d.Title, Nav: d.Nav, Crumbs: d.Crumbs, Guide: d.Guide, Form: f, Data: d}
}

// Uploads reports whether the form has a file.
func (d Dialog) Uploads() bool {
	return slices.ContainsFunc(d.Fields, func(in Input) bool { return in.Type == "file" })
}

// ConfirmNameInput returns the field in which the user types a name to confirm an irreversible action.
func ConfirmNameInput(name string) Input {
	return Input{Name: "name", Label: "Type " + name + " to confirm", Pattern: regexp.QuoteMeta(name)}
}

// A SecretView shows a new secret, once. It has no field for a password, so the page gets copy buttons.
type SecretView struct {
	Text     string // what to do with it
	Facts    []SecretFact
	Parts    []SecretFact // of an invitation, folded
	Notes    []string
	Commands []Given // each after a sentence
	Links    []Crumb // the last one leaves the page
	Another  *Dialog // a button that creates one more

	Approval, Waits string // the request that it waits for, and that in words
}

// A SecretFact is a value on that page. With the class "code", "block" or "copy" it can be copied.
type SecretFact struct{ Name, Value, Class string }

// Page returns the page with the secret. err is nil, or names the approval that is pending.
func (v SecretView) Page(title, nav string, err error) Page {
	if v.Approval = httperr.Approval(err); v.Approval != "" {
		v.Waits = words.Sentence(httperr.Classify(err).Message)
	}
	return Page{Name: "secret", Title: title, Nav: nav, Secret: true, Data: v}
}
