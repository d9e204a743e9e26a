package webconf

import (
	"context"
	"fmt"
)

func deactivateSlot(c *call) error {
	return slotForm(c, "deactivate", nil, func(ctx context.Context, label string, f *form) (string, error) {
		backUp := f.Has("backup", "yes")
		if backUp {
			c.patience(uploadTime)
		}
		u, err := c.m.Deactivate(ctx, c.actor, label, backUp)
		done := fmt.Sprintf("Slot %s has been deactivated on %s. It stays closed until somebody enters its code.", label, c.m.Name())
		switch {
		case len(u.Keys) > 0:
			done += " " + u.String() + "."
		case backUp:
			done = "The backup is stored. " + done
		}
		return done, err
	}, always(""))
}
