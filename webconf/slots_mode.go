package webconf

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/slots"
)

func offerMode(t situation.Token, all situation.Tokens) nodeOffer {
	if t.Mode == cluster.Shared {
		return nodeOffer{Cannot: "needs the custodians"}
	}
	if first := sameAs(t, all); first != "" && t.Stored() {
		return nodeOffer{Note: "same token as " + first}
	}
	return nodeOffer{Selected: true}
}

type modeChoice struct {
	Mode    string
	Checked bool
	Note    string // beside its name
	Off     bool   // it cannot be chosen
}

// ModeChoices returns the modes that need no custodians. If only one is possible, it is chosen.
func (v slotActionView) ModeChoices(f *form) []modeChoice {
	var list []modeChoice
	var possible []int
	for i, mode := range []string{cluster.Generated, cluster.Manual, slots.Kept} {
		c := modeChoice{Mode: mode, Checked: f.Value("mode") == mode, Off: true}
		for _, t := range v.Targets {
			why := obstacleTo(mode, t)
			if c.Off = why != ""; !c.Off {
				c.Note, possible = "", append(possible, i)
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

const currentMode = "current mode"

// obstacleTo says why a token cannot be switched to a mode; empty if it can.
func obstacleTo(mode string, t situation.Token) string {
	switch {
	case t.AuthMode() == mode && !t.CodeRefused:
		return currentMode
	case mode == slots.Kept && t.Generated():
		return "switch to manual mode first"
	case mode == cluster.Generated && t.Fixed:
		return "only the HSM’s own tools can change the authentication code"
	case mode == cluster.Generated && len(t.Same.Items()) > 0:
		return fmt.Sprintf("%s the same token, and would be locked out by an authentication code that only %s has", sees(t.Same.Items()), t.Node)
	}
	return ""
}

// NeedsOldCode reports whether some node may be unable to leave generated mode with the code that it has stored.
func (v slotActionView) NeedsOldCode() bool {
	return slices.ContainsFunc(v.Targets, func(t situation.Token) bool { return t.Generated() && !t.StoredCodeWorks() })
}

func setMode(c *call) error {
	s := slotForm{name: "mode", secret: []string{"old", "new", "again"}, field: "old"}
	if c.Request().PostForm.Has("repair") {
		s.show = showSlotToken
	}
	return s.run(c, func(ctx context.Context, label string, f *form) (string, error) {
		here, err := c.m.Slots.One(label)
		if err != nil {
			return "", err
		}
		mode, old := f.text("mode"), f.fullCode("old")
		done := fmt.Sprintf("The authentication code of slot %s is now stored on %s. The slot is activated automatically after every restart.", label, c.m.Name())
		switch mode {
		case "":
			f.fail("mode", "Choose an authentication mode.")
		case cluster.Generated:
			done = fmt.Sprintf("Slot %s is now in generated mode on %s. The old authentication code has been replaced and no longer works. "+
				"Only the node has the new code, and it activates the slot automatically after every restart.", label, c.m.Name())
		case cluster.Manual:
			done = fmt.Sprintf("Slot %s is now in manual mode on %s. The node has deleted the old authentication code.", label, c.m.Name())
			if here.Kept && f.secret("new") == "" {
				done = fmt.Sprintf("Slot %s is now in manual mode on %s. The node has deleted its copy of the authentication code.", label, c.m.Name())
			}
			f.twice("new", "again", "new code")
			if (situation.Token{View: here}).StoredCodeWorks() { // that code is for another node, and would count as a wrong attempt here
				old = nil
			}
		}
		if !f.ok() {
			return "", nil
		}
		unchanged := fmt.Sprintf("Slot %s was already in %s mode on %s. The node keeps its own authentication code.", label, slots.ModeName(mode), c.m.Name())
		if mode == cluster.Manual && f.secret("new") != "" {
			unchanged += " The new authentication code that you entered was not set there."
		}
		err = c.m.Slots.SetMode(ctx, c.actor, label, mode, old, f.code("new"))
		if same, _ := errors.AsType[slots.SameModeError](err); same.Settled && c.answer != nil {
			c.answer.Unchanged = unchanged // only a page of results shows this in place of the refusal
		}
		return done, err
	})
}
