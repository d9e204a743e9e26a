package keyforms

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
)

// DataName identifies a data object on any token, by its application, object ID and label.
func DataName(d hsm.Data) string {
	return Digest(fmt.Appendf(nil, "%d/%d/%s%s%s", len(d.Application), len(d.ObjectID), d.Application, d.ObjectID, d.Label))
}

// Digest returns the SHA-256 of b in hexadecimal.
func Digest(b []byte) string { return acts.DigestHex(b) }

// HeldData converts the data objects of a listing to the replicated form.
func HeldData(o hsm.Objects) map[string]model.Datum {
	held := make(map[string]model.Datum, len(o.Data))
	for _, d := range o.Data {
		name := DataName(d)
		one := model.Datum{Application: Shown(string(d.Application)), Label: Shown(string(d.Label)), ObjectID: Shown(hex.EncodeToString(d.ObjectID)), Size: d.Size}
		if err := d.Check(); err != nil {
			one.Obstacle = acts.Line(err.Error())
		} else {
			one.Digest = Digest(d.Value)
		}
		if other, twice := held[name]; twice && other != one {
			one.Digest = ""
			one.Obstacle = "several data objects on one token have the same name and different values: delete all but one"
		}
		held[name] = one
	}

	return held
}

// ListedData limits held to model.MaxData objects, preferring those that the cluster already knows.
func ListedData(held, known map[string]model.Datum) map[string]model.Datum {
	if len(held) <= model.MaxData {
		return held
	}

	listed := map[string]model.Datum{}
	for name := range known {
		if d, still := held[name]; still {
			listed[name] = d
		}
	}

	for _, name := range slices.Sorted(maps.Keys(held)) {
		if len(listed) == model.MaxData {
			break
		}
		listed[name] = held[name]
	}
	return listed
}

// Shown sanitizes and shortens the name of a data object for display.
func Shown(s string) string {
	s = acts.Line(strings.ToValidUTF8(strings.TrimRight(s, "\x00"), "?"))
	return strings.ToValidUTF8(s[:min(len(s), model.MaxDataName)], "") // a letter may be cut in two
}

// DataReport returns the unreported changes to a token's data objects, or nil. none says that its module cannot store any.
func DataReport(data map[string]model.Datum, none bool, inv model.Inventory) *commands.ReportData {
	c := &commands.ReportData{}
	switch {
	case none:
		c.Problem = "its HSM cannot store data objects"
	case len(data) >= model.MaxData:
		c.Problem = fmt.Sprintf("its token has %d public data objects; only %d are synchronized", len(data), model.MaxData)
	}
	return changes(c, data, inv.Objects(false))
}

// changes fills c with the differences between a token and the replicated state. It returns nil if there are none.
func changes(c *commands.ReportData, found map[string]model.Datum, known model.Objects) *commands.ReportData {
	held := ListedData(found, known.Held)
	c.Put = map[string]model.Datum{}
	for name, d := range held {
		if old, listed := known.Held[name]; !listed || old != d {
			c.Put[name] = d
		}
	}

	for _, name := range slices.Sorted(maps.Keys(known.Held)) {
		if _, still := held[name]; !still {
			c.Remove = append(c.Remove, name)
		}
	}

	if len(c.Put)+len(c.Remove) == 0 && c.Problem == known.Problem {
		return nil
	}
	return c
}
