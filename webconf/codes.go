package webconf

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/words"
)

// RotationDue is when this node replaces the code of the slot by itself; zero: never.
func (v slotView) RotationDue() time.Time {
	if v.Slot == nil || len(v.Slot.Same.Items()) > 0 {
		return time.Time{}
	}
	seat := cluster.Seat{Node: v.Slot.Node, Mode: v.Slot.Mode, CodeFacts: v.Slot.CodeFacts}
	return slots.RotationDue(v.Rotates, seat)
}

// Rotation is what the field for the schedule shows.
func (v slotView) Rotation(f *form) *form {
	if f = f.Of("rotation"); f != nil {
		return f
	}
	return newForm("rotation", map[string]string{"days": strconv.Itoa(v.Rotates.RotateEvery)})
}

func rotateCode(c *call) error {
	return slotForm(c, "rotate", nil, func(ctx context.Context, label string, _ *form) (string, error) {
		return fmt.Sprintf("The code of slot %s has been replaced on %s.", label, c.m.Name()), c.m.Slots.Rotate(ctx, c.actor, label)
	}, always(""))
}

func tryCode(c *call) error {
	return slotForm(c, "try", nil, func(ctx context.Context, label string, _ *form) (string, error) {
		return fmt.Sprintf("The token of slot %s accepts the stored code, so %s opens the slot automatically after a restart.", label, c.m.Name()), c.m.Slots.TryCode(ctx, c.actor, label)
	}, always(""))
}

func setRotation(c *call) error {
	return slotForm(c, "rotation", nil, func(ctx context.Context, label string, f *form) (string, error) {
		days, err := strconv.Atoi(f.text("days"))
		if err != nil {
			f.fail("days", "Enter a number of days, or 0 for never.")
			return "", nil
		}
		done := fmt.Sprintf("Generated codes of slot %s are not replaced automatically.", label)
		if days > 0 {
			done = fmt.Sprintf("Each node replaces its generated code of slot %s automatically, at least every %s.", label, words.Plural(days, "day"))
		}
		return done, c.m.Slots.SetRotation(ctx, c.actor, label, days)
	}, always("days"))
}
