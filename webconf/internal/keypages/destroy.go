package keypages

import (
	"cmp"
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A DestroyView is the data of the form that destroys a key on all nodes.
type DestroyView struct {
	Key     coverage.KeyCoverage
	Name    string             // to be typed
	Path    string             // of the form
	Ordered *model.Destruction // it was ordered already
}

// destroyPage shows the form that destroys a key, or the order if there is one.
func destroyPage(c *base.Call) error {
	if _, absent := absentKey(c); absent {
		return c.SeeOther(paths.Key(c.KeyInPath()))
	}
	return showDestroy(c, base.NewForm("destroy", nil))
}

func showDestroy(c *base.Call, f *base.Form) error {
	d, err := keyDetails(c)
	if err != nil {
		return err
	}
	return c.Show(DestroyPageOf(c.Glance(), d.KeyCoverage, f))
}

// DestroyPageOf returns the form that destroys a key on all nodes.
func DestroyPageOf(s *situation.Situation, k coverage.KeyCoverage, f *base.Form) base.Page {
	v := DestroyView{Key: k, Name: cmp.Or(k.Key.Label, k.Key.ID), Path: paths.Destroy(k.Slot, k.Key.Fingerprint)}
	if d, ordered := s.State.Destruction(k.Slot, k.Key.Fingerprint); ordered {
		v.Ordered = &d
	}
	title := "Destroy " + v.Name
	if v.Ordered != nil {
		title = "Order to destroy " + v.Name
	}
	return base.Page{Name: "destroy", Title: title, Nav: "/keys", Form: f, Data: v,
		Crumbs: []base.Crumb{{Text: "Key " + v.Name, Path: paths.Key(k.Slot, k.Key.Fingerprint)}}}
}

// destroyKey wants the name typed: there may be no way back.
func destroyKey(c *base.Call, d coverage.KeyDetails) error {
	name := cmp.Or(d.Key.Label, d.Key.ID)
	return c.ConfirmByName("destroy", name, "To destroy the key on every node, type its name: %s.", showDestroy, func(f *base.Form) error {
		if err := c.Member.Keys.Destroy(c.Request().Context(), c.Caller(), d.Slot, d.Key.Fingerprint, d.Key.Label, f.Text("reason")); err != nil {
			return err
		}
		return c.Done(paths.DestroyedKeys, fmt.Sprintf("Every node destroys its copy of the key %s as soon as its slot is active.", name))
	})
}
