package webconf

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
)

// A dialog is a small page with one form: a confirmation, or a few fields.
type dialog struct {
	Title, Nav     string
	Crumbs         []crumb
	Guide          string
	Text           []string // paragraphs about its effect
	Warning        string
	Hidden         []given
	Fields         []input // page fills in their IDs, values and errors
	Action, Button string
	Danger         bool
	Back           string // where "Cancel" leads; empty: to Nav
}

// page returns the dialog as a page, with the values of f.
func (d dialog) page(f *form) page {
	fields := make([]input, len(d.Fields))
	for i, in := range d.Fields {
		in.ID, in.Value, in.Error = f.Name+"-"+in.Name, cmp.Or(f.Value(in.Name), in.Value), f.Error(in.Name)
		in.Type, in.Autocomplete, in.Mark = cmp.Or(in.Type, "text"), cmp.Or(in.Autocomplete, "off"), true
		fields[i] = in
	}
	d.Fields, d.Back = fields, cmp.Or(d.Back, d.Nav)
	return page{Name: "dialog", Title: d.Title, Nav: d.Nav, Crumbs: d.Crumbs, Guide: d.Guide, Form: f, Data: d}
}

// Uploads reports whether the form has a file.
func (d dialog) Uploads() bool {
	return slices.ContainsFunc(d.Fields, func(in input) bool { return in.Type == "file" })
}

// confirmNameInput returns the field in which the user types a name to confirm an irreversible action.
func confirmNameInput(name string) input {
	return input{Name: "name", Label: "Type " + name + " to confirm", Pattern: regexp.QuoteMeta(name)}
}

// ownPassword is the field in which users prove that the session is theirs.
var ownPassword = input{Name: "password", Label: "Your password", Type: "password", Autocomplete: "current-password"}

// A secretView shows a new secret, once. It has no field for a password, so the page gets copy buttons.
type secretView struct {
	Text     string // what to do with it
	Facts    []secretFact
	Parts    []secretFact // of an invitation, folded
	Notes    []string
	Commands []given // each after a sentence
	Links    []crumb // the last one leaves the page
	Another  *dialog // a button that creates one more

	Approval, Waits string // the request that it waits for, and that in words
}

// A secretFact is a value on that page. With the class "code", "block" or "copy" it can be copied.
type secretFact struct{ Name, Value, Class string }

// page returns the page with the secret. err is nil, or names the approval that is pending.
func (v secretView) page(title, nav string, err error) page {
	if v.Approval = httperr.Approval(err); v.Approval != "" {
		v.Waits = words.Sentence(httperr.Classify(err).Message)
	}
	return page{Name: "secret", Title: title, Nav: nav, Data: v}
}
