package model

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

// Many devices keep their serial number when they are initialized again, and some models all have the same one. To the node, such a wipe
// looks as if its token had lost all keys. The keys are not copied back, because removing them may have been the purpose of the wipe. But
// if a person adds that token to the slot again, it counts as a new token, and gets the slot's keys. Only what was removed from it before
// the wipe still stays away.

// WipeReports is how far apart the reports on the keys and the other objects of a wiped token can be.
const WipeReports = 30 * time.Second

// WithoutWiped returns the inventory without the removals that a wipe of the token has caused.
func (i Inventory) WithoutWiped() Inventory {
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

	i.Gone = OrNil(cow.WithoutAll(i.Gone, wiped))
	i.DataGone = goneApartFrom(i.DataGone, wipes)
	i.Keyless.Gone = goneApartFrom(i.Keyless.Gone, wipes)
	return i
}

// goneApartFrom returns the objects that were removed at other times than those of the wipes.
func goneApartFrom(gone map[string]GoneDatum, wipes []time.Time) map[string]GoneDatum {
	rest := maps.Clone(gone)
	maps.DeleteFunc(rest, func(_ string, g GoneDatum) bool {
		return slices.ContainsFunc(wipes, func(at time.Time) bool { return g.At.Sub(at).Abs() < WipeReports })
	})
	return OrNil(rest)
}
