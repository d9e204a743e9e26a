package webconf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/signing"
	"github.com/keyferry/keyferry/webconf/paths"
)

type destroyView struct {
	Key      coverage.KeyCoverage
	Name     string // to be typed
	Path     string // of the form
	Apps     []string
	Clients  []string // clients that may use the key
	BackedUp catalog.Fallback
	Ordered  *cluster.Destruction // it was ordered already
}

// destroyPage says what it means to destroy a key everywhere, before somebody does.
func destroyPage(c *call) error {
	if _, absent := c.absentKey(); absent {
		return c.redirect(paths.Key(c.theKey()))
	}
	return showDestroy(c, newForm("destroy", nil))
}

func showDestroy(c *call, f *form) error {
	d, err := c.keyDetails()
	if err != nil {
		return err
	}
	return c.show(destroyPageOf(c.glance(), d.KeyCoverage, f))
}

func destroyPageOf(s *situation.Situation, k coverage.KeyCoverage, f *form) page {
	v := destroyView{Key: k, Name: cmp.Or(k.Key.Label, k.Key.ID), Path: paths.Destroy(k.Slot, k.Key.Fingerprint)}
	v.BackedUp, v.Clients = catalog.FallbackOf(s.State, k.Slot, k.Key.Fingerprint), signing.WithRights(s.State, signing.ClientsOf(s.State, k.Slot, k.Key.Fingerprint, s.Now))
	for _, name := range slices.Sorted(maps.Keys(s.State.Apps)) {
		if slices.Contains(s.State.Apps[name].Slots, k.Slot) {
			v.Apps = append(v.Apps, name)
		}
	}
	if d, ordered := s.State.Destruction(k.Slot, k.Key.Fingerprint); ordered {
		v.Ordered = &d
	}
	title := "Destroy " + v.Name
	if v.Ordered != nil {
		title = "Order to destroy " + v.Name
	}
	return page{Name: "destroy", Title: title, Nav: "/keys", Form: f, Data: v,
		Crumbs: []crumb{{"Key " + v.Name, paths.Key(k.Slot, k.Key.Fingerprint)}}}
}

// destroyKey wants the name typed: there may be no way back.
func destroyKey(c *call, d coverage.KeyDetails) error {
	name := cmp.Or(d.Key.Label, d.Key.ID)
	return c.typed("destroy", name, "To destroy the key on every node, type its name: %s.", showDestroy, func(f *form) error {
		if err := c.m.Keys.Destroy(c.Request().Context(), c.actor, d.Slot, d.Key.Fingerprint, d.Key.Label, f.text("reason")); err != nil {
			return err
		}
		return c.done("/coverage/destroyed", fmt.Sprintf("Every node destroys its copy of the key %s as soon as its slot is active.", name))
	})
}

// SlotActive reports whether a slot is active on a node, as that node last reported.
func (f frame) SlotActive(slot, node string) bool {
	return f.state != nil && f.state.Slots[slot].Seats[node].State == cluster.Active
}

// destroyedPage lists the keys that are destroyed everywhere, and the word of each node.
func destroyedPage(c *call, r listing.Request) error {
	return c.show(newDestroyedPage(r, shown(c, c.m.Keys.Destroyed())))
}

func newDestroyedPage(r listing.Request, all []cluster.Destruction) page {
	type column = listing.Column[cluster.Destruction]
	list := listing.New(r, all, coverageRows,
		column{Title: "Key", Key: "key", Compare: func(a, b cluster.Destruction) int { return cmp.Compare(a.Key.Label, b.Key.Label) }},
		column{Title: "Slot", Key: "slot", Compare: func(a, b cluster.Destruction) int { return cmp.Compare(a.Slot, b.Slot) }},
		column{Title: "Ordered", Key: "time", Compare: func(a, b cluster.Destruction) int { return a.Time.Compare(b.Time) }},
		column{Title: "State", Key: "state", Compare: func(a, b cluster.Destruction) int { return b.Open() - a.Open() }})
	return page{Name: "destroyed", Title: "Destroyed keys", Nav: "/coverage/destroyed", Live: true, Data: list}
}
