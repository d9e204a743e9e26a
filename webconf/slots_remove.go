package webconf

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/status/situation"
)

func offerRemove(_ situation.Token, all situation.Tokens) nodeOffer {
	return nodeOffer{Selected: len(all) == 1}
}

// Leaving returns the selected nodes.
func (v slotActionView) Leaving() situation.SomeNodes { return v.selected() }

// Ends reports whether no node has the slot afterwards.
func (v slotActionView) Ends() bool { return len(v.Leavings) == len(v.Tokens) }

// Losses returns what is lost when all selected nodes have removed the slot, and how to restore it.
func (v slotActionView) Losses() (list []string) {
	for _, l := range v.Leavings {
		for _, text := range append(l.Losses(), l.Fallbacks()...) {
			if !slices.Contains(list, text) {
				list = append(list, text)
			}
		}
	}
	return list
}

// removeSlot removes a slot from this node. If anything is lost with it, the user must have confirmed that.
func removeSlot(c *call) error {
	label := c.Param("label")
	f := c.readForm("remove")
	l, err := c.m.Slots.Remove(c.Request().Context(), c.actor, label, f.text("confirm") != "")
	switch {
	case f.unconfirmed(err):
		return showSlotAction("remove")(c, f)
	case err != nil:
		return c.again(f, "", err, showSlotAction("remove"))
	}
	return c.done("/slots", fmt.Sprintf("Slot %s was removed from %s. Its token with serial number %s stays in the HSM. %s",
		label, l.Node, l.Serial, strings.TrimSpace(l.Memory()+" "+l.WayBack())))
}
