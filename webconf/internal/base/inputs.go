package base

import (
	"cmp"
	"fmt"
)

// An Input is one field of a form as the template draws it.
type Input struct {
	ID, Name, Type, Label, Hint, Value, Error, Autocomplete string
	Optional, Readonly, Multiple                            bool
	Mark                                                    bool // say that it is optional
	Min, Max                                                int  // characters, or the number itself; 0: no limit
	Own                                                     bool // it is for the password of the person's own account, so password managers may fill it in
	Pattern                                                 string
	Accept                                                  string   // of a file
	Rows                                                    int      // of a text area
	Choices                                                 []Choice // of a menu
}

// Foreign reports whether the field is for another secret than the person's own password, such as the PIN of a token.
func (in Input) Foreign() bool { return in.Type == "password" && !in.Own }

// Completion returns the attribute autocomplete. Browsers ignore "off" for passwords, and would send the login password to a token as
// its PIN. They leave only a "new-password" empty.
func (in Input) Completion() string {
	if in.Foreign() {
		return "new-password"
	}
	return cmp.Or(in.Autocomplete, "off")
}

// Selects reports whether a choice is the selected one: what was entered, or else the default.
func (in Input) Selects(c Choice) bool { return c.Value == in.Value || in.Value == "" && c.Chosen }

// Choices returns the choices of a menu that shows its values.
func Choices(values []string) []Choice {
	var list []Choice
	for _, v := range values {
		list = append(list, Choice{Value: v, Words: v})
	}
	return list
}

// newInput makes a field of the form with the given name, filled from f if that is this form. Options are
// pairs of name and value.
func newInput(f *Form, formName, name, label string, options ...any) (Input, error) {
	f = f.Of(formName)
	in := Input{ID: formName + "-" + name, Name: name, Type: "text", Label: label, Value: f.Value(name), Error: f.Error(name), Mark: true}
	for i := 0; i+1 < len(options); i += 2 {
		var ok bool
		switch options[i] {
		case "hint":
			in.Hint, ok = options[i+1].(string)
		case "type":
			in.Type, ok = options[i+1].(string)
		case "autocomplete":
			in.Autocomplete, ok = options[i+1].(string)
		case "own":
			in.Own, ok = options[i+1].(bool)
		case "pattern":
			in.Pattern, ok = options[i+1].(string)
		case "optional":
			in.Optional, ok = options[i+1].(bool)
		case "mark":
			in.Mark, ok = options[i+1].(bool)
		case "readonly":
			in.Readonly, ok = options[i+1].(bool)
		case "multiple":
			in.Multiple, ok = options[i+1].(bool)
		case "accept":
			in.Accept, ok = options[i+1].(string)
		case "rows":
			in.Rows, ok = options[i+1].(int)
		case "choices":
			in.Type = "select"
			in.Choices, ok = options[i+1].([]Choice)
		case "min":
			in.Min, ok = options[i+1].(int)
		case "max":
			in.Max, ok = options[i+1].(int)
		}
		if !ok {
			return in, fmt.Errorf("input %s: there is no option %v of that type", name, options[i])
		}
	}
	return in, nil
}

// A Choice is a checkbox or an option of a list.
type Choice struct {
	Value, Words string
	Chosen       bool
}
