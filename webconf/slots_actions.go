package webconf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A slotAction is a small page with a form about a slot.
type slotAction struct {
	title, template, guide string
	offer                  func(situation.Token, situation.Tokens) nodeOffer // nil if it acts on the slot as a whole
}

// slotActions holds these pages, by the name of their form, which is also the end of their path.
var slotActions = map[string]slotAction{
	"mode":       {"Authentication mode", "slotmode", "slots-and-codes#change-the-mode", offerMode},
	"activate":   {"Activate slot", "slotcodes", "slots-and-codes#activate-a-slot", offerActivate},
	"deactivate": {"Deactivate slot", "slotcodes", "slots-and-codes#deactivate-a-slot", offerDeactivate},
	"code":       {"Change authentication code", "slotcodes", "slots-and-codes#change-the-code", offerCode},
	"rotate":     {"Stored code", "slotcodes", "slots-and-codes#change-the-code", offerRotate},
	"uses":       {"Name, purposes and accounts", "slotsettings", "restrict-a-slot#limit-purposes-and-accounts", nil},
	"level":      {"Security level", "slotsettings", "restrict-a-slot#keep-keys-of-hsms-out-of-software", nil},
	"test":       {"HSM test", "slotsettings", "which-hsms", offerTest},
	"remove":     {"Remove slot", "slotremove", "slots-and-codes#remove-a-slot", offerRemove},
}

// targets returns the tokens on which the form can act.
func (a slotAction) targets(all situation.Tokens) situation.Tokens {
	return all.Where(func(t situation.Token) bool { return a.offer == nil || a.offer(t, all).Cannot == "" })
}

type slotActionView struct {
	slotData
	Action  string
	Nodes   nodeChoice
	Targets situation.Tokens // that can be selected

	Uses     *usesView
	Test     slotTest        // of this node
	Unsaved  []unsavedOn     // before it is deactivated
	Leavings []slots.Leaving // of the selected nodes
}

type unsavedOn struct {
	backups.Unsaved
	Nodes situation.SomeNodes
}

// newSlotActionView returns the view of a form that acts on this node if here is true, and otherwise on the selected nodes.
func newSlotActionView(s *situation.Situation, label, action string, here bool, f *form) (slotActionView, error) {
	facts, err := newSlotData(s, label)
	if err != nil {
		return slotActionView{}, err
	}
	v, offered := slotActionView{slotData: facts, Action: action}, facts.Tokens
	if here {
		offered = offered.Where(func(t situation.Token) bool { return t.Node == s.Node })
	}
	v.Targets = slotActions[action].targets(offered)
	if action == "uses" {
		v.Uses = newUsesView(s.State, label, f)
	}
	return v, nil
}

func (v slotActionView) offer(node string) nodeOffer {
	t := v.Tokens.On(node)
	if t == nil {
		return nodeOffer{Omit: true}
	}
	return slotActions[v.Action].offer(*t, v.Tokens)
}

func (v slotActionView) page(f *form) page {
	a := slotActions[v.Action]
	return page{Name: a.template, Title: a.title, Nav: "/slots", Guide: a.guide, Crumbs: v.crumbs(), Form: f, Data: v}
}

// actsHere reports whether the form of this request is for this node, so that no others are offered when it is shown.
func (c *call) actsHere() bool {
	return c.via != nil || c.Request().Method == http.MethodPost && !c.Request().PostForm.Has(onFormField)
}

// slotActionPage returns the handler that shows one of slotActions.
func slotActionPage(action string) func(*call) error {
	return func(c *call) error { return showSlotAction(action)(c, nil) }
}

func showSlotAction(action string) func(*call, *form) error {
	return func(c *call, f *form) error {
		v, err := newSlotActionView(c.glance(), c.Param("label"), action, c.actsHere(), f)
		if err != nil {
			return err
		}
		if slotActions[action].offer != nil && !c.actsHere() {
			v.Nodes = c.chooseNodes(action, v.offer)
		}
		switch action {
		case "deactivate":
			v.findUnsaved(c.m.Backups.UnsavedOn)
		case "remove":
			v.Leavings = c.m.Slots.Leavings(v.Label, v.selected())
		case "test":
			if v.Here() != nil {
				if v.Test.SlotTest, err = c.m.Modules.SlotTest(v.Label); err != nil {
					return err
				}
			}
		}
		return c.show(v.page(f))
	}
}

// selected returns the nodes on which the form acts with its current selection.
func (v slotActionView) selected() []string {
	if len(v.Nodes.Nodes) == 0 {
		return v.Targets.Nodes()
	}
	var names []string
	for _, o := range v.Nodes.Nodes {
		if o.Selected {
			names = append(names, o.Name)
		}
	}
	return names
}

// Named returns the kind of name that the code begins with, as far as this node knows: the HSMs of a slot are mostly alike.
func (v slotActionView) Named() string { return namedSlot(v.s, v.Label) }

// MinCode returns the length of the shortest code that all targets accept.
func (v slotActionView) MinCode() int {
	n := node.MinCode
	for _, t := range v.Targets {
		n = max(n, t.Min)
	}
	return n
}

// A codeChange lists the side effects of new codes on some tokens.
type codeChange struct {
	Apps   []string // with the nodes on which they use the slot
	Lose   []string // applications that expect the code from Keyferry, and would not get it; they are not in Apps
	Shared []string // for each token that several nodes see, these nodes
}

// Change returns the effects of new codes on some tokens.
func (v slotData) Change(tokens situation.Tokens) codeChange { return v.ChangeTo("", tokens) }

// ChangeTo is Change for tokens that also get another mode.
func (v slotData) ChangeTo(mode string, tokens situation.Tokens) codeChange {
	var c codeChange
	for _, name := range v.Apps {
		app := v.s.State.Apps[name]
		on := tokens.Where(func(t situation.Token) bool { return app.On(t.Node) })
		entered := on.Where(func(t situation.Token) bool { return cmp.Or(mode, t.Mode) != cluster.Generated })
		if len(entered) > 0 && cmp.Or(app.Delivery.Kind, cluster.DeliverNone) != cluster.DeliverNone && !app.Delivery.Manual {
			c.Lose = append(c.Lose, name)
		} else if len(on) > 0 {
			c.Apps = append(c.Apps, name+" on "+on.Nodes().String())
		}
	}
	for _, t := range tokens {
		group := append(slices.Clone(t.Same.Items()), t.Node)
		slices.Sort(group)
		if names := words.And(group); len(group) > 1 && !slices.Contains(c.Shared, names) {
			c.Shared = append(c.Shared, names)
		}
	}
	return c
}

// sameAs returns a node before t's that sees the same token. The code of that token must be changed only once.
func sameAs(t situation.Token, all situation.Tokens) string {
	for _, other := range all {
		if other.Node < t.Node && other.Online && other.AuthMode() == t.AuthMode() && slices.Contains(t.Same.Items(), other.Node) {
			return other.Node
		}
	}
	return ""
}

func inMode(t situation.Token) string { return t.AuthMode() + " mode" }

// isWrongCode reports whether a token has refused a code.
func isWrongCode(err error) bool {
	return errors.Is(err, hsm.WrongCode) || errors.Is(err, hsm.CodeLocked) || errors.Is(err, hsm.CodeLength) || errors.Is(err, hsm.CodeForm)
}

// A slotForm describes how a form about a slot is read and shown again.
type slotForm struct {
	name   string
	secret []string
	field  string                   // that errors are about; for "old", see codeErrorField
	show   func(*call, *form) error // nil: its page in slotActions
}

// run calls act, and leads to the slot's page with the note that act returns.
func (s slotForm) run(c *call, act func(ctx context.Context, label string, f *form) (done string, err error)) error {
	label, f := c.Param("label"), c.readForm(s.name, s.secret...)
	done, err := act(c.Request().Context(), label, f)
	if err != nil {
		if s.field == "old" {
			s.field = codeErrorField(f, err)
		}
		if err := f.blame(s.field, err); err != nil {
			return err
		}
	}
	switch {
	case f.ok():
		others := slices.DeleteFunc(slices.Sorted(maps.Keys(c.m.State().Slots[label].Seats)), func(node string) bool { return node == c.m.Name() })
		if len(others) > 0 && c.review.Wanted && len(c.review.Nodes) == 0 && slices.Contains([]string{"mode", "code", "deactivate"}, s.name) {
			done += " Nothing was changed on " + words.And(others) + "."
		}
		return c.done(paths.Slot(label), done)
	case s.show != nil:
		return s.show(c, f)
	}
	return showSlotAction(s.name)(c, f)
}

// codeErrorField returns the field for an error: that of the current code if the token has refused it.
func codeErrorField(f *form, err error) string {
	if errors.Is(err, hsm.WrongCode) || errors.Is(err, hsm.CodeLocked) || f.text("mode") != cluster.Manual {
		return "old"
	}
	return "new"
}

func offerTest(t situation.Token, _ situation.Tokens) nodeOffer {
	if t.Online && !t.Active() {
		return nodeOffer{Cannot: "closed"}
	}
	return nodeOffer{Selected: t.Online}
}

// testSlot repeats the test of the operations that the HSM allows for the keys of a slot.
func testSlot(c *call) error {
	return slotForm{name: "test"}.run(c, func(ctx context.Context, label string, _ *form) (string, error) {
		t, err := c.m.Modules.TestSlot(ctx, c.actor, label)
		if err != nil {
			return "", err
		}
		return slotTest{t}.Result(), nil
	})
}

type slotTest struct{ modules.SlotTest }

// Result describes the findings of the test, and the remedy.
func (t slotTest) Result() string {
	if len(t.Limits) == 0 {
		return fmt.Sprintf("Private keys of slot %s can be copied to %s and from it.", t.Slot, t.Node)
	}
	text, remedy := situation.LimitWords(t.Node, t.Slot, t.Limits)
	return text + " " + remedy
}
