package webconf

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/status/words"
)

// A codeInput is the field of an existing code. Where the HSM names a user or a key in it, that has a field of its own.
type codeInput struct {
	Named string // hsm.Maker.Named
	Name  input
	Code  input
}

const (
	namePrefix  = "name-"  // prefix of the field for the name, followed by the name of the code's field
	namedPrefix = "named-" // likewise, and says how the two belong together
)

func newCodeInput(named string, f *form, formName, field, label string, options ...any) (c codeInput, err error) {
	of := "" // which slot, where a page asks for several codes: the first option
	if len(options) > 1 && options[0] == "of" {
		label, of, options = fmt.Sprint(label, " of ", options[1]), fmt.Sprint(" for ", options[1]), options[2:]
	}
	if name, known := hsm.CodeNames[named]; known {
		c.Named, label = named, "Password"+of
		optional := slices.Contains(options, any("optional"))
		if c.Name, err = newInput(f, formName, namePrefix+field, name.Label+of, "hint", name.Hint, "optional", optional, "mark", false); err != nil {
			return c, err
		}
	}
	c.Code, err = newInput(f, formName, field, label, options...)
	return c, err
}

// fullCode returns the code in a codeInput, including its name.
func (f *form) fullCode(field string) []byte {
	named := f.text(namedPrefix + field)
	if _, known := hsm.CodeNames[named]; !known || f.secret(field) == "" {
		return f.code(field)
	}
	code, err := hsm.NamedCode(named, f.text(namePrefix+field), []byte(f.secret(field)))
	if err != nil {
		f.fail(namePrefix+field, "%s", words.Sentence(err.Error()))
	}
	return code
}
