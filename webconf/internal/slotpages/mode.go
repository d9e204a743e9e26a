package slotpages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// The mode of a token says who has its authentication code: only the node (generated), only people (manual), people and the node, which stores
// it (slots.Kept), or several custodians, who each have a share (shared).

func offerMode(t situation.Token, all situation.Tokens) base.NodeOffer {
	if t.Mode == model.Shared {
		return base.NodeOffer{Cannot: "needs the custodians"}
	}
	if first := sameAs(t, all); first != "" && t.Stored() {
		return base.NodeOffer{Note: "same token as " + first}
	}
	return base.NodeOffer{Selected: true}
}

type modeChoice struct {
	Mode    string
	Checked bool
	Note    string // beside its name
	Off     bool   // it cannot be chosen
}

// ModeChoices returns the modes that need no custodians. If only one is possible, it is chosen.
func (v SlotActionView) ModeChoices(f *base.Form) []modeChoice {
	var list []modeChoice
	var possible []int
	chosen := cmp.Or(f.Value("mode"), v.proposedMode())
	for i, mode := range []string{model.Generated, model.Manual, slots.Kept} {
		c := modeChoice{Mode: mode, Checked: chosen == mode, Off: true}
		// A mode can be chosen if at least one token can switch to it. Otherwise its note is the first obstacle other than currentMode, if
		// any.
		for _, t := range v.Targets {
			why := obstacleTo(mode, t)
			if c.Off = why != ""; !c.Off {
				c.Note = ""
				possible = append(possible, i)
				break
			}
			if c.Note == "" || c.Note == currentMode {
				c.Note = why
			}
		}

		c.Checked = c.Checked && !c.Off
		list = append(list, c)
	}

	if len(possible) == 1 {
		list[possible[0]].Checked = true
	}
	return list
}

// proposedMode returns manual mode if that would make a token as strong as the others of its slot, and otherwise "".
func (v SlotActionView) proposedMode() string {
	for _, t := range v.Targets {
		if slots.WeaknessOf(v.Slot, t.Node) == slots.Unattended {
			return model.Manual
		}
	}
	return ""
}

const currentMode = "current mode"

// obstacleTo says why a token cannot be switched to a mode; empty if it can.
func obstacleTo(mode string, t situation.Token) string {
	switch {
	case t.AuthMode() == mode && !t.CodeRefused:
		return currentMode
	case mode == slots.Kept && t.Generated():
		return "switch to manual mode first"
	case mode == model.Generated && t.Fixed:
		return "only the HSM’s own tools can change the authentication code"
	case mode == model.Generated && len(t.Same.Items()) > 0:
		return fmt.Sprintf("%s the same token, and would be locked out by an authentication code that only %s has", base.NodesSee(t.Same.Items()), t.Node)
	}
	return ""
}

// NeedsOldCode reports whether some node may be unable to leave generated mode with the code that it has stored.
func (v SlotActionView) NeedsOldCode() bool {
	return slices.ContainsFunc(v.Targets, func(t situation.Token) bool { return t.Generated() && !t.StoredCodeWorks() })
}

func setMode(c *base.Call) error {
	s := slotForm{name: "mode", secret: []string{"old", "new", "again"}, field: "old"}
	if c.Request().PostForm.Has("repair") {
		s.show = showSlotToken
	}

	return s.run(c, func(ctx context.Context, label string, f *base.Form) (string, error) {
		here, err := c.Member.Slots.One(label)
		if err != nil {
			return "", err
		}

		mode := f.Text("mode")
		old := f.FullCode("old")
		done := fmt.Sprintf("The authentication code of slot %s is now stored on %s. The slot is activated automatically after every restart.", label,
			c.Member.Name())

		switch mode {
		case "":
			f.Fail("mode", "Choose an authentication mode.")
		case model.Generated:
			done = fmt.Sprintf("Slot %s is now in generated mode on %s. The old authentication code has been replaced and no longer works. "+
				"Only the node has the new code, and it activates the slot automatically after every restart.", label, c.Member.Name())
		case model.Manual:
			done = fmt.Sprintf("Slot %s is now in manual mode on %s. The node has deleted the old authentication code.", label, c.Member.Name())
			if here.Kept && f.Secret("new") == "" {
				done = fmt.Sprintf("Slot %s is now in manual mode on %s. The node has deleted its copy of the authentication code.", label, c.Member.Name())
			}
			c.CheckNewCode(f, "new", "again", "new code")
			// This node uses its stored code. The entered one is meant for another selected node, and would count as a wrong attempt here.
			if (situation.Token{View: here}).StoredCodeWorks() {
				old = nil
			}
		}

		if !f.OK() {
			return "", nil
		}

		unchanged := fmt.Sprintf("Slot %s was already in %s mode on %s. The node keeps its own authentication code.", label, slots.ModeName(mode), c.Member.Name())
		if mode == model.Manual && f.Secret("new") != "" {
			unchanged += " The new authentication code that you entered was not set there, because that needs the current one."
		}

		err = c.Member.SetMode(ctx, c.Caller(), label, mode, old, f.Code("new"), f.Has("domain", "false"))
		same, _ := errors.AsType[slots.SameModeError](err)
		if same.Settled && mode == model.Manual && f.Secret("old") != "" && f.Secret("new") != "" { // all selected nodes are to have the new code
			done = fmt.Sprintf("Slot %s was already in manual mode on %s, and has the new authentication code now.", label, c.Member.Name())
			return done, c.Member.Slots.ChangeCode(ctx, c.Caller(), label, f.FullCode("old"), f.Code("new"))
		}
		if same.Settled && c.Answer != nil {
			c.Answer.Unchanged = unchanged // only a page of results shows this in place of the refusal
		}
		return done, err
	})
}
