package openapi

import (
	"cmp"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/api"
)

// describeType returns the comment of a type, without the Go name that it starts with.
func (s *sources) describeType(t reflect.Type) string {
	text := s.source(t.PkgPath()).comments[t.Name()]
	return s.sentence(t, regexp.MustCompile(`^(An? )?`+regexp.QuoteMeta(t.Name())+` ((is|are) )?`).ReplaceAllString(text, ""))
}

var zeroValue = regexp.MustCompile(`\b(nil|zero)\b`)

// describeField returns the comment of a field of t, which may be promoted, with its unit and values.
func (s *sources) describeField(t reflect.Type, f reflect.StructField) string {
	text := s.source(owner(t, f).PkgPath()).comments[owner(t, f).Name()+"."+f.Name]
	text = regexp.MustCompile(`^`+f.Name+` ((is|are) )?`).ReplaceAllString(text, "")
	if omitted(t, f) {
		text = zeroValue.ReplaceAllString(text, "missing")
	}

	text = s.sentence(owner(t, f), text)
	if f.Type == reflect.TypeFor[time.Duration]() {
		text += " In nanoseconds."
	}

	if f.Type.Kind() == reflect.Map {
		text += s.listValues(" Keys: ", t, f.Type.Key(), text) + s.listValues(" Values: ", t, f.Type.Elem(), text)
	} else if f.Type != reflect.TypeFor[api.Code]() { // the error response has a table of them
		text += s.listValues(" Values: ", t, f.Type, text)
	}
	return strings.TrimSpace(text)
}

// listValues lists the constants of the type of a field in t, unless its description has all of
// them. They are not an enum, because a new value would break that.
func (s *sources) listValues(heading string, t, fieldType reflect.Type, description string) string {
	values := s.values(fieldType)
	if !slices.ContainsFunc(values, func(c constant) bool { return !strings.Contains(description, c.value) }) {
		return ""
	}
	var items []string
	for _, c := range values {
		if c.meaning != "" {
			c.value += " " + s.translate(t, "("+strings.TrimSpace(c.meaning)+")")
		}
		items = append(items, c.value)
	}
	return heading + strings.Join(items, ", ") + "."
}

// sentence is translate, with a capital letter and a period.
func (s *sources) sentence(t reflect.Type, comment string) string {
	runes := []rune(s.translate(t, comment))
	if len(runes) == 0 {
		return ""
	}
	runes[0] = unicode.ToUpper(runes[0])
	return strings.TrimSuffix(string(runes), ".") + "."
}

var (
	identifier = regexp.MustCompile(`(^|[^"\w])((?:[a-z]+\.)?[A-Z]\w+)`)
	// sourceReference matches "; see Name", ": see file.go" and " (file.go)".
	sourceReference = regexp.MustCompile(`[:;,] see ([\w/]+\.(go|md)|(\w+\.)?[a-z]*[A-Z]\w+)| \([\w/]+\.go\)`)
)

// translate rewrites a comment on t for readers who do not have the source: constants become their
// values, fields their JSON names, and references to the source are dropped.
func (s *sources) translate(t reflect.Type, comment string) string {
	text := strings.Join(strings.Fields(comment), " ")
	text = sourceReference.ReplaceAllStringFunc(text, func(reference string) string {
		if isOperation(reference[strings.LastIndex(reference, " ")+1:]) {
			return reference
		}
		return ""
	})

	var b strings.Builder
	last := 0
	for _, m := range identifier.FindAllStringSubmatchIndex(text, -1) {
		name := text[m[4]:m[5]]
		rest := text[m[5]:]
		// A capital letter at the start of a sentence proves nothing, unless a list of names follows.
		starts := m[4] == 0 || strings.HasSuffix(text[:m[4]], ". ")
		word := name[1:] == strings.ToLower(name[1:])
		if starts && word && !strings.HasPrefix(rest, ",") && !strings.HasPrefix(rest, " or ") {
			continue
		}
		b.WriteString(text[last:m[4]] + s.wireName(t, name))
		last = m[5]
	}

	return b.String() + text[last:]
}

func isOperation(name string) bool {
	return slices.ContainsFunc(api.Operations(), func(op *api.Operation) bool { return op.Name == name })
}

// wireName returns the JSON name of a field of t, the value of a constant, or else the name itself.
func (s *sources) wireName(t reflect.Type, name string) string {
	if strings.ToUpper(name) == name { // an abbreviation, such as ID
		return name
	}
	if t.Kind() == reflect.Struct {
		if f, ok := t.FieldByName(name); ok && jsonName(f) != "" {
			return "`" + jsonName(f) + "`"
		}
	}
	return cmp.Or(s.resolve(t.PkgPath(), name), name)
}
