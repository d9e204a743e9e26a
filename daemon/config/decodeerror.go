package config

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"

	toml "github.com/pelletier/go-toml/v2"
)

// explainDecodeError returns an error that says where and why the file at path cannot be decoded. It gives line numbers instead of
// lines: the message goes to the journal, and a line can hold the URL of a webhook or a module's password.
func explainDecodeError(path string, text []byte, err error) error {
	if strict, ok := errors.AsType[*toml.StrictMissingError](err); ok {
		var list strings.Builder
		for _, e := range strict.Errors {
			line, _ := e.Position()
			fmt.Fprintf(&list, "\n  line %d: %s", line, strings.Join(e.Key(), "."))
			if key := e.Key(); len(key) > 1 && topLevel(key[len(key)-1]) {
				list.WriteString(" (move it above the first [section])")
			}
		}
		return fmt.Errorf("configuration %s has settings that do not exist:%s", path, &list)
	}

	at, ok := errors.AsType[*toml.DecodeError](err)
	if !ok {
		return fmt.Errorf("configuration %s: %w", path, err)
	}

	line, column := at.Position()
	where := fmt.Sprintf("line %d, column %d", line, column)
	if key := at.Key(); len(key) > 0 {
		where += " (" + strings.Join(key, ".") + ")"
	}

	why, _, _ := strings.Cut(strings.TrimPrefix(at.Error(), "toml: "), ": strconv.") // the rest quotes the value
	hint := decodeHint(text, why)
	if strings.Contains(why, "struct field") { // this text names Go types
		why = "the value has the wrong type"
	}
	return fmt.Errorf("configuration %s, %s: %s%s", path, where, why, hint)
}

// topLevel reports whether there is a setting of this name outside the sections.
func topLevel(name string) bool {
	for field := range reflect.TypeFor[File]().Fields() {
		if tag, _, _ := strings.Cut(field.Tag.Get("toml"), ","); tag == name {
			return true
		}
	}
	return false
}

// decodeHint returns a hint for invisible characters and the most common errors of the decoder, or "".
func decodeHint(text []byte, why string) string {
	switch {
	case bytes.ContainsRune(text, '\u00a0'):
		return "\nThe file contains no-break spaces, perhaps copied from a web page. Replace them with spaces."
	case strings.HasSuffix(why, "of type []string"):
		return "\nThis setting is a list. Write it as [\"first\", \"second\"]."
	case strings.HasSuffix(why, "of type bool"):
		return "\nWrite true or false, without quotation marks."
	case strings.HasSuffix(why, "at start of value"), strings.HasSuffix(why, " string"), strings.HasPrefix(why, "expected keyword"):
		return "\nWrite text between straight quotation marks, as in name = \"text\"."
	case strings.Contains(why, "store a table in"):
		return "\nA section that can occur several times has double brackets, as in [[notify]]."
	}

	return ""
}
