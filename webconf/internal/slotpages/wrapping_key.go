package slotpages

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A WrappingKeyView is the data of the page of a slot's wrapping key.
type WrappingKeyView struct {
	slots.WrappingView
	Path    string
	Choices []base.Choice
}

// WrappingKeyPath returns the address of the page of a slot's wrapping key.
func WrappingKeyPath(label string) string { return paths.Slot(label) + "/wrapping-key" }

func wrappingKeyPage(c *base.Call) error {
	k := c.Member.State().Slots[c.Param("label")].WrappingKey()
	return showWrappingKey(c, base.NewForm("wrapping", map[string]string{"name": k.Name, "holders": k.Holders}))
}

func showWrappingKey(c *base.Call, f *base.Form) error {
	w, err := c.Member.Slots.Wrapping(c.Request().Context(), c.Param("label"))
	if err != nil {
		return err
	}
	v := WrappingKeyView{WrappingView: w, Path: WrappingKeyPath(w.Slot)}
	for _, k := range w.Found {
		v.Choices = append(v.Choices, base.Choice{Value: k.Name, Words: strings.TrimSpace(k.Name + " " + k.Label)})
	}
	return c.Show(v.Page(f))
}

// Page returns the view as a page, with the values of f.
func (v WrappingKeyView) Page(f *base.Form) base.Page {
	return base.Page{Name: "wrappingkey", Title: "Wrapping key", Nav: "/slots", Crumbs: []base.Crumb{{Text: v.Slot, Path: paths.Slot(v.Slot)}}, Form: f, Data: v}
}

func setWrappingKey(c *base.Call) (err error) {
	ctx := c.Request().Context()
	label := c.Param("label")
	f := c.ReadForm("wrapping")
	done := "The wrapping key is chosen. Each token now tests whether it has it."
	if f.Has("none", "yes") {
		done = "The slot no longer uses a wrapping key."
		_, err = c.Member.Cluster.Apply(ctx, &commands.SetWrappingKey{Slot: label}, c.Caller())
	} else {
		err = c.Member.Slots.UseWrappingKey(ctx, c.Caller(), label, f.Text("name"), f.Text("holders"))
	}
	if err != nil {
		return c.ShowAgain(f, "", err, showWrappingKey)
	}
	return c.Done(WrappingKeyPath(label), done)
}
