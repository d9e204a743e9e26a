package fsm

import (
	"maps"
	"slices"
	"time"
)

// Many devices keep their serial number when they are initialized again, and some all have the same one. The node then sees its token
// lose all keys. They stay removed, because that may have been the purpose. But a person who takes that token into the slot again
// adds a new token, which gets the slot's keys. What was removed from it before still stays away.

// ProtocolWiped is the first protocol in which nodes report that a token has lost its whole content, and leave out the keys of devices.
const ProtocolWiped = 7

// wipeReports is how far apart the reports on the keys and the other objects of a wiped token can be.
const wipeReports = 30 * time.Second

// withoutWiped returns the inventory without the removals that a wipe of the token has caused.
func (i Inventory) withoutWiped() Inventory {
	var wipes []time.Time
	wiped := map[string]bool{}
	for fp, g := range i.Gone {
		if !g.Wiped {
			continue
		}
		wiped[fp] = true
		if !slices.ContainsFunc(wipes, g.At.Equal) {
			wipes = append(wipes, g.At)
		}
	}

	if len(wiped) == 0 {
		return i
	}

	i.Gone = orNil(withoutAll(i.Gone, wiped))
	i.DataGone = goneApartFrom(i.DataGone, wipes)
	i.Keyless.Gone = goneApartFrom(i.Keyless.Gone, wipes)
	return i
}

// goneApartFrom returns the objects that were removed at other times than those of the wipes.
func goneApartFrom(gone map[string]GoneDatum, wipes []time.Time) map[string]GoneDatum {
	rest := maps.Clone(gone)
	maps.DeleteFunc(rest, func(_ string, g GoneDatum) bool {
		return slices.ContainsFunc(wipes, func(at time.Time) bool { return g.At.Sub(at).Abs() < wipeReports })
	})
	return orNil(rest)
}
