package description

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"regexp"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/pelletier/go-toml/v2"
)

// MaxSize is the limit of a file, in bytes. It has room for the 100,000 keys that a cluster is designed for.
const MaxSize = 16 << 20

// endsWhole matches a file whose last line, apart from comments, is the table [end].
var endsWhole = regexp.MustCompile(`(?m)^[ \t]*\[[ \t]*end[ \t]*\](\s|#.*)*\z`)

// Parse reads a file. Its errors quote no line, because somebody may have written a secret there.
func Parse(file []byte) (Description, error) {
	text, err := files.Text(file)
	if err != nil {
		return Description{}, err
	}

	// The syntax is checked first, so that each later error is about a setting.
	if err := toml.Unmarshal(text, new(map[string]any)); err != nil {
		return Description{}, syntaxError(err)
	}

	var d Description
	if err := toml.NewDecoder(bytes.NewReader(text)).DisallowUnknownFields().Decode(&d); err != nil {
		return Description{}, settingError(err)
	}

	if err := d.addEmptyTables(text); err != nil {
		return Description{}, settingError(err)
	}

	if reflect.DeepEqual(d, Description{End: d.End}) {
		return Description{}, errors.New("it describes nothing")
	}
	if !endsWhole.Match(text) {
		d.End = nil
	}
	return d, withLine(text, d.check())
}

// addEmptyTables creates the maps for tables without entries, which the decoder leaves nil. It does set a pointer to a struct.
func (d *Description) addEmptyTables(text []byte) error {
	var has struct {
		People, Clients, Applications, Destinations, Recipients, Policies *struct{}

		Slots map[string]struct{ Policies *struct{} }
	}
	if err := toml.Unmarshal(text, &has); err != nil {
		return err
	}

	ensureMap(&d.People, has.People)
	ensureMap(&d.Clients, has.Clients)
	ensureMap(&d.Applications, has.Applications)
	ensureMap(&d.Destinations, has.Destinations)
	ensureMap(&d.Recipients, has.Recipients)
	ensureMap(&d.Policies, has.Policies)
	for label, slot := range d.Slots {
		ensureMap(&slot.Policies, has.Slots[label].Policies)
		d.Slots[label] = slot
	}
	return nil
}

func ensureMap[T any](m *map[string]T, table *struct{}) {
	if *m == nil && table != nil {
		*m = map[string]T{}
	}
}

// Marshal returns the file of a description. Equal descriptions give the same bytes.
func (d Description) Marshal() ([]byte, error) {
	file, err := toml.Marshal(d)
	if err != nil {
		return nil, fmt.Errorf("encoding the description: %w", err)
	}
	return withBlankLines(file), nil
}

// withBlankLines separates the tables that the encoder does not: those without settings.
func withBlankLines(file []byte) (spaced []byte) {
	for line := range bytes.Lines(file) {
		if line[0] == '[' && bytes.HasSuffix(spaced, []byte("]\n")) {
			spaced = append(spaced, '\n')
		}
		spaced = append(spaced, line...)
	}
	return spaced
}
