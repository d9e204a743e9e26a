package keyforms

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
)

// DataName identifies a data object on whichever token it is, by all that it is called.
func DataName(d hsm.Data) string {
	return Digest(fmt.Appendf(nil, "%d/%d/%s%s%s", len(d.Application), len(d.ObjectID), d.Application, d.ObjectID, d.Label))
}

func Digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// HeldData is what a listing means to the cluster.
func HeldData(o hsm.Objects) map[string]cluster.Datum {
	held := make(map[string]cluster.Datum, len(o.Data))
	for _, d := range o.Data {
		name := DataName(d)
		one := cluster.Datum{Application: Shown(string(d.Application)), Label: Shown(string(d.Label)), ObjectID: Shown(hex.EncodeToString(d.ObjectID)), Size: d.Size}
		if err := d.Check(); err != nil {
			one.Obstacle = acts.Line(err.Error())
		} else {
			one.Digest = Digest(d.Value)
		}
		if other, twice := held[name]; twice && other != one {
			one.Digest, one.Obstacle = "", "several data objects on one token have the same name and different values: delete all but one"
		}
		held[name] = one
	}
	return held
}

// ListedData are as many data objects as the cluster lists. Those that it knows stay.
func ListedData(held, known map[string]cluster.Datum) map[string]cluster.Datum {
	if len(held) <= cluster.MaxData {
		return held
	}
	listed := map[string]cluster.Datum{}
	for name := range known {
		if d, still := held[name]; still {
			listed[name] = d
		}
	}
	for _, name := range slices.Sorted(maps.Keys(held)) {
		if len(listed) == cluster.MaxData {
			break
		}
		listed[name] = held[name]
	}
	return listed
}

// Shown is a name of a data object, for people.
func Shown(s string) string {
	s = acts.Line(strings.ToValidUTF8(strings.TrimRight(s, "\x00"), "?"))
	return strings.ToValidUTF8(s[:min(len(s), cluster.MaxDataName)], "") // a letter may be cut in two
}

// DataReport is what the cluster does not know yet of the data objects on a token, or that its module keeps none; nil when it knows all.
func DataReport(data map[string]cluster.Datum, none bool, inv cluster.Inventory) *cluster.ReportData {
	c := &cluster.ReportData{}
	switch {
	case none:
		c.Problem = "its HSM cannot store data objects"
	case len(data) >= cluster.MaxData:
		c.Problem = fmt.Sprintf("its token has %d public data objects; only %d are synchronized", len(data), cluster.MaxData)
	}
	return changes(c, data, inv.Objects(false))
}

// changes completes a report with what differs between a token and what the cluster knows of it; nil when nothing does.
func changes(c *cluster.ReportData, found map[string]cluster.Datum, known cluster.Objects) *cluster.ReportData {
	held := ListedData(found, known.Held)
	c.Put = map[string]cluster.Datum{}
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
