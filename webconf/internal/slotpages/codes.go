package slotpages

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// The forms that use, check or change the code of a slot.

func offerActivate(t situation.Token, _ situation.Tokens) base.NodeOffer {
	switch {
	case t.Active():
		return base.NodeOffer{Cannot: "active"}
	case t.Mode != model.Manual:
		return base.NodeOffer{Cannot: inMode(t)}
	}
	return base.NodeOffer{Selected: t.NeedsCode()}
}

func activateSlot(c *base.Call) error {
	return slotForm{name: "activate", secret: []string{"code"}, field: "code"}.run(c, func(ctx context.Context, label string, f *base.Form) (string, error) {
		code := f.FullCode("code")
		if !f.OK() {
			return "", nil
		}
		return fmt.Sprintf("Slot %s is active on %s.", label, c.Member.Name()), c.Member.Slots.Activate(ctx, c.Caller(), label, code)
	})
}

func offerDeactivate(t situation.Token, _ situation.Tokens) base.NodeOffer {
	switch {
	case t.Stored():
		return base.NodeOffer{Cannot: inMode(t)}
	case t.Online && !t.Active():
		return base.NodeOffer{Cannot: "closed"}
	}
	return base.NodeOffer{Selected: true}
}

// findUnsaved asks about each target, and groups the nodes that have the same answer.
func (v *SlotActionView) findUnsaved(on func(node, slot string) backups.Unsaved) {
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

func deactivateSlot(c *base.Call) error {
	return slotForm{name: "deactivate"}.run(c, func(ctx context.Context, label string, f *base.Form) (string, error) {
		c.ExtendDeadline(base.UploadTime)
		u, err := c.Member.Deactivate(ctx, c.Caller(), label, f.Has("backup", "no"))
		if finding := u.Finding(); err == nil && finding != "" {
			c.Warn(words.Sentence(finding))
		}
		return fmt.Sprintf("Slot %s has been deactivated on %s. It stays closed until somebody enters its authentication code.", label, c.Member.Name()), err
	})
}

func offerCode(t situation.Token, all situation.Tokens) base.NodeOffer {
	switch first := sameAs(t, all); {
	case t.AuthMode() != model.Manual:
		return base.NodeOffer{Cannot: inMode(t)}
	case t.Fixed:
		return base.NodeOffer{Cannot: "needs the HSM’s own tools"}
	case first != "":
		return base.NodeOffer{Cannot: "same token as " + first}
	}
	return base.NodeOffer{Selected: true}
}

func changeCode(c *base.Call) error {
	form := slotForm{name: "code", secret: []string{"old", "new", "again"}, field: "old"}
	return form.run(c, func(ctx context.Context, label string, f *base.Form) (string, error) {
		c.CheckNewCode(f, "new", "again", "new code")
		if !f.OK() {
			return "", nil
		}
		done := fmt.Sprintf("The authentication code of slot %s has been changed on %s.", label, c.Member.Name())
		return done, c.Member.Slots.ChangeCode(ctx, c.Caller(), label, f.Code("old"), f.Code("new"))
	})
}

func offerRotate(t situation.Token, _ situation.Tokens) base.NodeOffer {
	switch {
	case !t.Stored():
		return base.NodeOffer{Cannot: inMode(t)}
	case t.CodeRefused:
		return base.NodeOffer{Cannot: "code rejected"}
	case t.Kept:
		return base.NodeOffer{Selected: t.Online, Note: "stored: can only be checked"}
	}
	return base.NodeOffer{Selected: t.Online}
}

func rotateCode(c *base.Call) error {
	return slotForm{name: "rotate"}.run(c, func(ctx context.Context, label string, _ *base.Form) (string, error) {
		return fmt.Sprintf("The authentication code of slot %s has been replaced on %s.", label, c.Member.Name()), c.Member.Slots.Rotate(ctx, c.Caller(), label)
	})
}

func tryCode(c *base.Call) error {
	if c.FormValue("retry") != "" {
		return slotForm{name: "retry", show: showSlotToken}.run(c, func(ctx context.Context, label string, _ *base.Form) (string, error) {
			return fmt.Sprintf("The token of slot %s on %s accepts the stored code.", label, c.Member.Name()), c.Member.Slots.RetryCode(ctx, c.Caller(), label)
		})
	}
	return slotForm{name: "rotate"}.run(c, func(ctx context.Context, label string, _ *base.Form) (string, error) {
		done := fmt.Sprintf("The token of slot %s accepts the stored code, so the slot is activated automatically on %s after a restart.", label, c.Member.Name())
		return done, c.Member.Slots.TryCode(ctx, c.Caller(), label)
	})
}

// Rotation is what the field for the schedule shows.
func (v SlotActionView) Rotation(f *base.Form) *base.Form {
	if f = f.Of("rotation"); f != nil {
		return f
	}
	return base.NewForm("rotation", map[string]string{"days": strconv.Itoa(v.Slot.RotateEvery)})
}

func setRotation(c *base.Call) error {
	return slotForm{name: "rotation", field: "days", show: showSlotAction("rotate")}.run(c, func(ctx context.Context, label string, f *base.Form) (string, error) {
		days, err := strconv.Atoi(f.Text("days"))
		if err != nil {
			f.Fail("days", "Enter a number of days, or 0 for never.")
			return "", nil
		}
		done := fmt.Sprintf("Generated codes of slot %s are not replaced automatically.", label)
		if days > 0 {
			done = fmt.Sprintf("Each node replaces its generated code of slot %s automatically, at least every %s.", label, words.Plural(days, "day"))
		}
		return done, c.Member.Slots.SetRotation(ctx, c.Caller(), label, days)
	})
}
