package base

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/secrets"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/labstack/echo/v4"
)

// A Form is what somebody sent and what was wrong with it. It keeps what was entered so that it can be
// shown again, but never codes and passwords: those are taken out when the form is read.
type Form struct {
	Name    string // which form of a page it is
	Values  url.Values
	Errors  []FieldError
	secrets url.Values
	Status  int   // of the answer that shows it again
	cause   error // that blame has made an error of a field
}

// A FieldError is one thing that was wrong. Field is empty where no single field is to blame.
type FieldError struct{ Field, Text string }

// ReadForm reads a posted form. The named fields are secret; a name that ends in a star is how some begin.
func (c *Call) ReadForm(name string, secret ...string) *Form {
	f := &Form{Name: name, Values: url.Values{}, secrets: url.Values{}, Status: http.StatusUnprocessableEntity}
	for k, v := range c.Request().PostForm {
		if slices.ContainsFunc(secret, func(name string) bool { return matches(name, k) }) {
			f.secrets[k] = v
		} else {
			f.Values[k] = v
		}
	}
	c.Form = f
	return f
}

// matches tells whether a field has a name, or begins with it where that ends in a star.
func matches(name, field string) bool {
	prefix, open := strings.CutSuffix(name, "*")
	return name == field || open && strings.HasPrefix(field, prefix)
}

// NewForm is a form that nobody has filled in, with what stands in its fields at first.
func NewForm(name string, values map[string]string) *Form {
	f := &Form{Name: name, Values: url.Values{}}
	for k, v := range values {
		f.Values.Set(k, v)
	}
	return f
}

// Text is a line that was entered, without the spaces that copying leaves around it.
func (f *Form) Text(field string) string { return strings.TrimSpace(f.Values.Get(field)) }

// Code is an authentication code as it was entered: with its spaces, which tokens count.
func (f *Form) Code(field string) []byte { return secrets.Decode([]byte(f.Secret(field))) }

// Secret returns the value of a secret field as it was entered.
func (f *Form) Secret(field string) string { return f.secrets.Get(field) }

// HasSecret reports whether a secret field was sent, even if it is empty.
func (f *Form) HasSecret(field string) bool { return f.secrets.Has(field) }

// SecretFields returns the names of the secret fields that were sent, sorted.
func (f *Form) SecretFields() []string { return slices.Sorted(maps.Keys(f.secrets)) }

// Cause returns the error that Blame has made an error of a field, or nil.
func (f *Form) Cause() error { return f.cause }

// Fail says what is wrong with a field.
func (f *Form) Fail(field, format string, args ...any) {
	f.Errors = append(f.Errors, FieldError{field, fmt.Sprintf(format, args...)})
}

// Twice checks that a new code or password was entered the same way twice: mistyped ones are nobody's.
func (f *Form) Twice(field, again, what string) {
	if f.secrets.Get(field) != f.secrets.Get(again) {
		f.Fail(again, "The two entries of the %s differ. Enter it again in both fields.", what)
	}
}

// OK reports whether nothing is wrong with the form.
func (f *Form) OK() bool { return len(f.Errors) == 0 }

// Blame makes an error that is about what was entered one of a field. Other errors come back.
func (f *Form) Blame(field string, err error) error {
	v := httperr.Classify(err)
	if errors.Is(err, hsm.MaybeWritten) { // the form needs the card, and its own failure would hide this one
		return err
	}
	if httperr.Approval(err) != "" || needsReview(err) || v.Code == "internal" || v.Code == "denied" && v.Status != http.StatusUnauthorized {
		return err
	}
	if v.Status == http.StatusUnauthorized || v.Status == http.StatusTooManyRequests || v.Status >= http.StatusInternalServerError {
		f.Status = v.Status
	}
	if v.Code == api.NoLeader || v.Code == api.Uncertain || v.Code == api.Behind { // the entries are not the cause
		field = ""
	}
	message := words.Sentence(v.Message)
	if errors.Is(err, hsm.WrongCode) && words.IsPadded(f.Code(field)) {
		message += " " + words.PaddedCode
	}
	f.cause = err
	f.Fail(field, "%s", message)
	return nil
}

// ShowAgain shows the page of a form with what an error says of a field. Errors that are about nothing that was entered come back.
func (c *Call) ShowAgain(f *Form, field string, err error, show func(*Call, *Form) error) error {
	if err := f.Blame(field, err); err != nil {
		return err
	}
	return show(c, f)
}

// ConfirmByName handles a form for what cannot be taken back: nothing happens before its author has typed the name of what it is about. ask says
// so, with %s for the name. act does it and answers.
func (c *Call) ConfirmByName(form, name, ask string, show func(*Call, *Form) error, act func(*Form) error) error {
	f := c.ReadForm(form)
	if f.Text("name") != name {
		f.Fail("name", ask, name)
		return show(c, f)
	}
	if err := act(f); err != nil {
		return c.ShowAgain(f, "name", err, show)
	}
	return nil
}

// Version is that of the object that the form showed, for the command that replaces it: nil where a program sent
// the form without one.
func (f *Form) Version(field string) (*uint64, error) {
	if !f.Values.Has(field) {
		return nil, nil
	}
	v, err := strconv.ParseUint(f.Text(field), 10, 64)
	if err != nil {
		return nil, echo.NewHTTPError(http.StatusBadRequest, "the form has no version: open its page again")
	}
	return &v, nil
}

// VersionText returns the version of an object as a form carries it.
func VersionText(v uint64) string { return strconv.FormatUint(v, 10) }

// Outdated tells whether the form was refused because somebody changed meanwhile what it shows. It says so, and
// the page then shows what there is now instead of what was entered.
func (f *Form) Outdated(err error) bool {
	if !errors.Is(err, model.Changed) {
		return false
	}
	f.Fail("", "%s", words.Sentence(httperr.Classify(err).Message))
	f.Status = http.StatusConflict
	return true
}

// Value is what stands in a field.
func (f *Form) Value(field string) string {
	if f == nil {
		return ""
	}
	return f.Values.Get(field)
}

// A Given is a field with its value.
type Given struct{ Name, Value string }

// Given are those of the fields that have a value, for a page that keeps what it does not ask for.
func (f *Form) Given(fields ...string) []Given {
	var list []Given
	for _, name := range fields {
		if v := f.Value(name); v != "" {
			list = append(list, Given{name, v})
		}
	}
	return list
}

// Has tells whether one of several boxes with the same name is ticked.
func (f *Form) Has(field, value string) bool {
	return f != nil && slices.Contains(f.Values[field], value)
}

// Error is what is wrong with a field.
func (f *Form) Error(field string) string {
	if f == nil {
		return ""
	}
	for _, e := range f.Errors {
		if e.Field == field {
			return e.Text
		}
	}
	return ""
}

// Of returns f if it is the form with this name, so that of several forms of a page the right one shows
// what was wrong.
func (f *Form) Of(name string) *Form {
	if f == nil || f.Name != name {
		return nil
	}
	return f
}

// FilledFrom adds the fields that were not sent. Shown empty, they would be removed the next time.
func (f *Form) FilledFrom(proposal *Form) *Form {
	for name, values := range proposal.Values {
		if !f.Values.Has(name) {
			f.Values[name] = values
		}
	}
	return f
}

// DropPrivateKey empties a field that contains a pasted private key, so that no page shows it.
func (f *Form) DropPrivateKey(field string) {
	if strings.Contains(f.Text(field), "PRIVATE KEY") {
		f.Values.Del(field)
	}
}

// AnyOf reports whether one of the fields has an error or a value, so that its section is shown open.
func (f *Form) AnyOf(fields ...string) bool {
	for _, field := range fields {
		if f.Error(field) != "" || f.Value(field) != "" {
			return true
		}
	}
	return false
}
