package description

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/pelletier/go-toml/v2"
)

// syntaxError adds the place to an error in a file that is not TOML.
func syntaxError(err error) error {
	malformed, ok := errors.AsType[*toml.DecodeError](err)
	if !ok {
		return err
	}

	line, column := malformed.Position()
	if len(malformed.Key()) > 0 { // it is there twice
		return fmt.Errorf("line %d: %w", line, err)
	}
	return fmt.Errorf(`line %d, column %d: %w. Texts, and names with other characters than a-z, 0-9, - and _, need straight quotes: "..."`,
		line, column, err)
}

// settingError words an error in a valid TOML file, because the text of the decoder names Go types.
func settingError(err error) error {
	if unknown, ok := errors.AsType[*toml.StrictMissingError](err); ok {
		var list []string
		for _, e := range unknown.Errors {
			line, _ := e.Position()
			list = append(list, fmt.Sprintf("line %d: there is no setting %s%s", line, keyText(e.Key()), quotesHint(e.Key())))
		}
		return errors.New(strings.Join(list, "; "))
	}

	mistyped, ok := errors.AsType[*toml.DecodeError](err)
	if !ok {
		return err
	}

	line, _ := mistyped.Position()
	key := mistyped.Key()
	types := typesAlong(key)
	known := key[:len(types)-1]
	return fmt.Errorf("line %d: %s must be %s", line, keyText(known), typeText(known, types[len(known)]))
}

// typesAlong returns the type of a Description, and then that of each part of a key, as far as they exist.
func typesAlong(key []string) []reflect.Type {
	types := []reflect.Type{reflect.TypeFor[Description]()}
	for i, part := range key {
		t := types[i]
		if t.Kind() == reflect.Map {
			types = append(types, t.Elem())
			continue
		}

		fields := settingsOf(t)
		at := slices.IndexFunc(fields, func(f reflect.StructField) bool { return strings.EqualFold(settingName(f), part) })
		if at < 0 {
			break
		}
		types = append(types, fields[at].Type)
	}
	return types
}

// settingsOf returns the fields of a table.
func settingsOf(t reflect.Type) []reflect.StructField {
	if t.Kind() != reflect.Struct {
		return nil
	}
	return slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool { return f.Anonymous })
}

// quotesHint is for an unknown setting that may be the rest of a name with a dot.
func quotesHint(key []string) string {
	types := typesAlong(key)
	known := len(types) - 1
	if known == 0 || known == len(key) || types[known-1].Kind() != reflect.Map {
		return ""
	}
	return fmt.Sprintf(" (if %q is one name, it needs these quotes)", key[known-1]+"."+key[known])
}

// typeText says what a file must have for a key.
func typeText(key []string, t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return typeText(key, t.Elem())
	case reflect.String:
		return "a text in quotes"
	case reflect.Int:
		return "a whole number"
	case reflect.Bool:
		return "true or false"
	case reflect.Slice:
		return `a list of texts, such as ["a", "b"]`
	case reflect.Map:
		return fmt.Sprintf("a table for each name, such as [%s.NAME]", keyText(key))
	}

	// For an error within { }, the decoder names only the table.
	var list []string
	for _, f := range settingsOf(t) {
		if f.Type.Kind() == reflect.Pointer {
			list = append(list, fmt.Sprintf("%s is %s", settingName(f), typeText(nil, f.Type)))
		}
	}
	return strings.TrimSuffix("one table, in which "+strings.Join(list, "; "), ", in which ")
}

// keyText writes a key as a file has it.
func keyText(key []string) string {
	parts := slices.Clone(key)
	for i, part := range parts {
		if strings.ContainsAny(part, ". ") {
			parts[i] = strconv.Quote(part)
		}
	}
	return strings.Join(parts, ".")
}

// A valueError is about a table or setting that has the right type.
type valueError struct {
	key []string
	err error
}

func (e valueError) Error() string { return keyText(e.key) + ": " + e.err.Error() }

// within puts the name of a table or setting before the key of an error.
func within(name string, err error) error {
	if err == nil {
		return nil
	}
	if inner, ok := errors.AsType[valueError](err); ok {
		return valueError{key: append([]string{name}, inner.key...), err: inner.err}
	}
	return valueError{key: []string{name}, err: err}
}

// withLine adds its line to a valueError. The decoder tells a line only in an error, so it gets a type in which the key takes no value.
func withLine(text []byte, err error) error {
	wrong, ok := errors.AsType[valueError](err)
	if !ok {
		return err
	}

	t := reflect.TypeFor[func()]()
	for _, part := range slices.Backward(wrong.key) {
		t = reflect.StructOf([]reflect.StructField{{Name: "Part", Type: t, Tag: reflect.StructTag("toml:" + strconv.Quote(part))}})
	}

	found, ok := errors.AsType[*toml.DecodeError](toml.Unmarshal(text, reflect.New(t).Interface()))
	if !ok {
		return err
	}

	line, _ := found.Position()
	return fmt.Errorf("line %d: %w", line, err)
}
