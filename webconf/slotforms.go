package webconf

import (
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/paths"
)

// isCode tells whether a token refused a code.
func isCode(err error) bool {
	return errors.Is(err, hsm.WrongCode) || errors.Is(err, hsm.CodeLocked) || errors.Is(err, hsm.CodeLength) || errors.Is(err, hsm.CodeForm)
}

// slotForm does what a form of a slot's page asks for. blamed is which field an error is about.
func slotForm(c *call, name string, secret []string, act func(context.Context, string, *form) (done string, err error), blamed func(*form, error) string) error {
	label := c.Param("label")
	f := c.readForm(name, secret...)
	done, err := act(c.Request().Context(), label, f)
	if err != nil {
		if err := f.blame(blamed(f, err), err); err != nil {
			return err
		}
	}
	if !f.ok() {
		return showSlot(c, label, f)
	}
	return c.done(paths.Slot(label), done)
}

func always(field string) func(*form, error) string {
	return func(*form, error) string { return field }
}

// oldOrNew blames the field of the present code for what the token said about it.
func oldOrNew(f *form, err error) string {
	if errors.Is(err, hsm.WrongCode) || errors.Is(err, hsm.CodeLocked) || f.text("mode") != cluster.Manual {
		return "old"
	}
	return "new"
}

func activateSlot(c *call) error {
	return slotForm(c, "activate", []string{"code"}, func(ctx context.Context, label string, f *form) (string, error) {
		code := f.fullCode("code")
		if !f.ok() {
			return "", nil
		}
		return fmt.Sprintf("Slot %s is active on %s.", label, c.m.Name()), c.m.Slots.Activate(ctx, c.actor, label, code)
	}, always("code"))
}

func changeCode(c *call) error {
	return slotForm(c, "code", []string{"old", "new", "again"}, func(ctx context.Context, label string, f *form) (string, error) {
		if f.twice("new", "again", "new code"); !f.ok() {
			return "", nil
		}
		return fmt.Sprintf("The code of slot %s has been changed on %s. The other nodes keep theirs.", label, c.m.Name()),
			c.m.Slots.ChangeCode(ctx, c.actor, label, f.code("old"), f.code("new"))
	}, oldOrNew)
}

func setMode(c *call) error {
	return slotForm(c, "mode", []string{"old", "new", "again"}, func(ctx context.Context, label string, f *form) (string, error) {
		mode := f.text("mode")
		done := fmt.Sprintf("%s now stores the code of slot %s and opens the slot automatically after every restart.", c.m.Name(), label)
		kept := false
		if v, err := c.m.Slots.One(label); err == nil {
			kept = v.Kept
		}
		switch {
		case mode == slots.Kept && !kept:
			f.Name = "kept"
		case mode == cluster.Manual && kept:
			done = fmt.Sprintf("Slot %s is now in manual mode on %s. The node has deleted its copy of the code.", label, c.m.Name())
		case mode == cluster.Manual:
			f.Name = "manual"
			done = fmt.Sprintf("Slot %s is now in manual mode on %s. The node has deleted the old code.", label, c.m.Name())
			f.twice("new", "again", "new code")
		}
		old := f.fullCode("old")
		if !f.ok() {
			return "", nil
		}
		return done, c.m.Slots.SetMode(ctx, c.actor, label, mode, old, f.code("new"))
	}, oldOrNew)
}
