package webconf

import (
	"fmt"
	"strings"
)

// removeSlot takes a slot off this node, once it was confirmed where something is lost with it.
func removeSlot(c *call) error {
	label := c.Param("label")
	f := c.readForm("remove")
	l, err := c.m.Slots.Remove(c.Request().Context(), c.actor, label, f.text("confirm") != "")
	if err != nil {
		if !f.unconfirmed(err) {
			if err := f.blame("", err); err != nil {
				return err
			}
		}
		return showSlot(c, label, f)
	}
	return c.done("/slots", fmt.Sprintf("Slot %s was removed from %s. Its token with serial number %s stays in the HSM. %s", label, l.Node, l.Serial, strings.TrimSpace(l.Memory()+" "+l.WayBack())))
}
