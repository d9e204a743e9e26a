package webconf

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/slots"
)

func deactivateSlot(c *call) error {
	return slotForm(c, "deactivate", nil, func(ctx context.Context, label string, f *form) (string, error) {
		backUp := f.Has("backup", "yes")
		u, err := c.deactivate(ctx, backUp)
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

func (c *call) deactivate(ctx context.Context, backUp bool) (backups.Unsaved, error) {
	if backUp {
		c.patience(uploadTime)
	}
	return c.m.Deactivate(ctx, c.actor, c.Param("label"), backUp)
}

type deactivated struct {
	slots.View
	Unsaved backups.Unsaved `json:"not_backed_up"`
}

func apiDeactivate(c *call, q struct {
	Backup bool `json:"backup"` // first; if that fails, the slot stays open
}) (deactivated, error) {
	u, err := c.deactivate(c.Request().Context(), q.Backup)
	v, err := c.slotNow(err)
	return deactivated{v, u}, err
}

func apiUnsaved(c *call) (backups.Unsaved, error) {
	if _, err := c.slotNow(nil); err != nil {
		return backups.Unsaved{}, err
	}
	return c.m.Unsaved(c.Request().Context(), c.Param("label")), nil
}
