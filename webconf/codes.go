package webconf

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/backups"
)

// The forms that use, check or change the code of a slot.

func offerActivate(t situation.Token, _ situation.Tokens) nodeOffer {
	switch {
	case t.Active():
		return nodeOffer{Cannot: "active"}
	case t.Mode != cluster.Manual:
		return nodeOffer{Cannot: inMode(t)}
	}
	return nodeOffer{Selected: t.NeedsCode()}
}

func activateSlot(c *call) error {
	return slotForm{name: "activate", secret: []string{"code"}, field: "code"}.run(c, func(ctx context.Context, label string, f *form) (string, error) {
		code := f.fullCode("code")
		if !f.ok() {
			return "", nil
		}
		return fmt.Sprintf("Slot %s is active on %s.", label, c.m.Name()), c.m.Slots.Activate(ctx, c.actor, label, code)
	})
}

func offerDeactivate(t situation.Token, _ situation.Tokens) nodeOffer {
	switch {
	case t.Stored():
		return nodeOffer{Cannot: inMode(t)}
	case t.Online && !t.Active():
		return nodeOffer{Cannot: "closed"}
	}
	return nodeOffer{Selected: true}
}

// findUnsaved asks about each target, and groups the nodes that have the same answer.
func (v *slotActionView) findUnsaved(on func(node, slot string) backups.Unsaved) {
	for _, t := range v.Targets {
		u := on(t.Node, v.Label)
		if len(u.Keys) == 0 {
			continue
		}
		i := slices.IndexFunc(v.Unsaved, func(other unsavedOn) bool { return other.String() == u.String() })
		if i < 0 {
			i, v.Unsaved = len(v.Unsaved), append(v.Unsaved, unsavedOn{Unsaved: u})
		}
		v.Unsaved[i].Nodes = append(v.Unsaved[i].Nodes, t.Node)
	}
}

func deactivateSlot(c *call) error {
	return slotForm{name: "deactivate"}.run(c, func(ctx context.Context, label string, f *form) (string, error) {
		backUp := f.Has("backup", "yes")
		if backUp {
			c.patience(uploadTime)
		}
		u, err := c.m.Deactivate(ctx, c.actor, label, backUp)
		done := fmt.Sprintf("Slot %s has been deactivated on %s. It stays closed until somebody enters its authentication code.", label, c.m.Name())
		switch {
		case len(u.Keys) > 0:
			done += " " + u.String() + "."
		case backUp:
			done = "The backup is stored. " + done
		}
		return done, err
	})
}

func offerCode(t situation.Token, all situation.Tokens) nodeOffer {
	switch first := sameAs(t, all); {
	case t.AuthMode() != cluster.Manual:
		return nodeOffer{Cannot: inMode(t)}
	case t.Fixed:
		return nodeOffer{Cannot: "needs the HSM’s own tools"}
	case first != "":
		return nodeOffer{Cannot: "same token as " + first}
	}
	return nodeOffer{Selected: true}
}

func changeCode(c *call) error {
	return slotForm{name: "code", secret: []string{"old", "new", "again"}, field: "old"}.run(c, func(ctx context.Context, label string, f *form) (string, error) {
		if f.twice("new", "again", "new code"); !f.ok() {
			return "", nil
		}
		return fmt.Sprintf("The authentication code of slot %s has been changed on %s.", label, c.m.Name()), c.m.Slots.ChangeCode(ctx, c.actor, label,
			f.code("old"), f.code("new"))
	})
}

func offerRotate(t situation.Token, _ situation.Tokens) nodeOffer {
	switch {
	case !t.Stored():
		return nodeOffer{Cannot: inMode(t)}
	case t.CodeRefused:
		return nodeOffer{Cannot: "code rejected"}
	case t.Kept:
		return nodeOffer{Selected: t.Online, Note: "kept: can only be checked"}
	}
	return nodeOffer{Selected: t.Online}
}

func rotateCode(c *call) error {
	return slotForm{name: "rotate"}.run(c, func(ctx context.Context, label string, _ *form) (string, error) {
		return fmt.Sprintf("The authentication code of slot %s has been replaced on %s.", label, c.m.Name()), c.m.Slots.Rotate(ctx, c.actor, label)
	})
}

func tryCode(c *call) error {
	if c.FormValue("retry") != "" {
		return slotForm{name: "retry", show: showSlotToken}.run(c, func(ctx context.Context, label string, _ *form) (string, error) {
			return fmt.Sprintf("The token of slot %s on %s accepts the stored code.", label, c.m.Name()), c.m.Slots.RetryCode(ctx, c.actor, label)
		})
	}
	return slotForm{name: "rotate"}.run(c, func(ctx context.Context, label string, _ *form) (string, error) {
		return fmt.Sprintf("The token of slot %s accepts the stored code, so the slot is activated automatically on %s after a restart.", label, c.m.Name()), c.m.Slots.TryCode(ctx, c.actor, label)
	})
}

// Rotation is what the field for the schedule shows.
func (v slotActionView) Rotation(f *form) *form {
	if f = f.Of("rotation"); f != nil {
		return f
	}
	return newForm("rotation", map[string]string{"days": strconv.Itoa(v.Slot.RotateEvery)})
}

func setRotation(c *call) error {
	return slotForm{name: "rotation", field: "days", show: showSlotAction("rotate")}.run(c, func(ctx context.Context, label string, f *form) (string, error) {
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
	})
}
