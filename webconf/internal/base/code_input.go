package base

import (
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/status/words"
)

// A codeInput is the input for an existing authentication code. On some HSMs, a code consists of the name of a user or key and a password. The
// form then has a field for each, and Form.FullCode joins them.
type codeInput struct {
	Named string // the kind of name, a key of hsm.CodeNames; empty if the code has none
	Name  Input
	Code  Input
}

const (
	NamePrefix  = "name-"  // prefix of the field for the name, followed by the name of the code's field
	namedPrefix = "named-" // likewise for the hidden field that has codeInput.Named
)

// newCodeInput builds a codeInput for a template. The options are those of newInput. Where a page asks for several codes, they may begin with
// "of" and the label of a slot, which is then added to the labels of the fields.
func newCodeInput(named string, f *Form, formName, field, label string, options ...any) (c codeInput, err error) {
	of := "" // the suffix of the labels that names the slot
	if len(options) > 1 && options[0] == "of" {
		label = fmt.Sprint(label, " of ", options[1])
		of = fmt.Sprint(" for ", options[1])
		options = options[2:]
	}

	if name, known := hsm.CodeNames[named]; known {
		c.Named = named
		label = "Password" + of
		optional := slices.Contains(options, any("optional"))
		if c.Name, err = newInput(f, formName, NamePrefix+field, name.Label+of, "hint", name.Hint, "optional", optional, "mark", false); err != nil {
			return c, err
		}
	}

	c.Code, err = newInput(f, formName, field, label, options...)
	return c, err
}

// FullCode returns the code in a codeInput, including its name.
func (f *Form) FullCode(field string) []byte {
	named := f.Text(namedPrefix + field)
	if _, known := hsm.CodeNames[named]; !known || f.Secret(field) == "" {
		return f.Code(field)
	}
	code, err := hsm.NamedCode(named, f.Text(NamePrefix+field), f.Code(field))
	if err != nil {
		f.Fail(NamePrefix+field, "%s", words.Sentence(err.Error()))
	}
	return code
}

// CheckNewCode checks that a new authentication code was entered twice. If the node would refuse it, the reason is shown at its field.
func (c *Call) CheckNewCode(f *Form, field, again, what string) {
	f.Twice(field, again, what)
	if f.Secret(field) == "" || !f.OK() {
		return
	}

	if err := tokens.CheckCode(f.Code(field), 0, 0); err != nil {
		f.Fail(field, "%s", words.Sentence(err.Error()))
	}
}

// IsWrongCode reports whether a token has refused a code.
func IsWrongCode(err error) bool {
	return errors.Is(err, hsm.WrongCode) || errors.Is(err, hsm.CodeLocked) || errors.Is(err, hsm.CodeLength) || errors.Is(err, hsm.CodeForm)
}
