package webconf

import (
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/paths"
)

type wrappingKeyView struct {
	slots.WrappingView
	Path    string
	Choices []choice
}

func wrappingKeyPath(label string) string { return paths.Slot(label) + "/wrapping-key" }

func wrappingKeyPage(c *call) error {
	k := c.m.State().Slots[c.Param("label")].WrappingKey()
	return showWrappingKey(c, newForm("wrapping", map[string]string{"name": k.Name, "holders": k.Holders}))
}

func showWrappingKey(c *call, f *form) error {
	w, err := c.m.Slots.Wrapping(c.Request().Context(), c.Param("label"))
	if err != nil {
		return err
	}
	v := wrappingKeyView{WrappingView: w, Path: wrappingKeyPath(w.Slot)}
	for _, k := range w.Found {
		v.Choices = append(v.Choices, choice{Value: k.Name, Words: strings.TrimSpace(k.Name + " " + k.Label)})
	}
	return c.show(v.page(f))
}

func (v wrappingKeyView) page(f *form) page {
	return page{Name: "wrappingkey", Title: "Wrapping key", Nav: "/slots", Crumbs: []crumb{{v.Slot, paths.Slot(v.Slot)}}, Form: f, Data: v}
}

func setWrappingKey(c *call) (err error) {
	ctx, label, f := c.Request().Context(), c.Param("label"), c.readForm("wrapping")
	done := "The wrapping key is chosen. Each token now tests whether it has it."
	if f.Has("none", "yes") {
		done = "The slot no longer uses a wrapping key."
		_, err = c.m.Cluster.Apply(ctx, &cluster.SetWrappingKey{Slot: label}, c.actor)
	} else {
		err = c.m.Slots.UseWrappingKey(ctx, c.actor, label, f.text("name"), f.text("holders"))
	}
	if err != nil {
		return c.again(f, "", err, showWrappingKey)
	}
	return c.done(wrappingKeyPath(label), done)
}
