package slotpages

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage/exposure"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A slotAction is a small page with a form about a slot.
type slotAction struct {
	title, template, Guide string
	Offer                  func(situation.Token, situation.Tokens) base.NodeOffer // how the form offers a node's token; nil if it acts on the whole slot
}

// SlotActions holds these pages, by the name of their form, which is also the end of their path.
var SlotActions = map[string]slotAction{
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
	return all.Where(func(t situation.Token) bool { return a.Offer == nil || a.Offer(t, all).Cannot == "" })
}

// A SlotActionView is the data of a form that acts on a slot.
type SlotActionView struct {
	slotData
	Action  string
	Nodes   base.NodeChoice
	Targets situation.Tokens // that can be selected

	Uses     *usesView              // for "uses"
	Test     slotTest               // for "test": the last result on this node
	Unsaved  []unsavedOn            // for "deactivate": the keys that have no current backup
	Removals []slots.RemovalPreview // for "remove": what each selected node would lose
	Exposes  bool                   // for "mode": with a manual code, people could take CA keys
}

type unsavedOn struct {
	backups.Unsaved
	Nodes situation.SomeNodes
}

// NewSlotActionView returns the view of a form that acts on this node if here is true, and otherwise on the selected nodes.
func NewSlotActionView(s *situation.Situation, label, action string, here bool, f *base.Form) (SlotActionView, error) {
	facts, err := NewSlotData(s, label)
	if err != nil {
		return SlotActionView{}, err
	}

	v := SlotActionView{slotData: facts, Action: action}
	offered := facts.Tokens
	if here {
		offered = offered.Where(func(t situation.Token) bool { return t.Node == s.Node })
	}

	v.Targets = SlotActions[action].targets(offered)
	v.Exposes = action == "mode" && exposure.SecrecyGuardsCAKeys(s.State, label)
	if action == "uses" {
		v.Uses = newUsesView(s.State, label, f)
	}
	return v, nil
}

// Offer returns how the form offers a node.
func (v SlotActionView) Offer(node string) base.NodeOffer {
	t := v.Tokens.On(node)
	if t == nil {
		return base.NodeOffer{Omit: true}
	}
	return SlotActions[v.Action].Offer(*t, v.Tokens)
}

// Page returns the view as a page, with the values of f.
func (v SlotActionView) Page(f *base.Form) base.Page {
	a := SlotActions[v.Action]
	return base.Page{Name: a.template, Title: a.title, Nav: "/slots", Guide: a.Guide, Crumbs: v.crumbs(), Form: f, Data: v}
}

// actsHere reports whether the form of this request is for this node, so that no others are offered when it is shown.
func actsHere(c *base.Call) bool {
	return c.Via != nil || (c.Request().Method == http.MethodPost && !c.Request().PostForm.Has(base.OnFormField))
}

// slotActionPage returns the handler that shows one of SlotActions.
func slotActionPage(action string) func(*base.Call) error {
	return func(c *base.Call) error { return showSlotAction(action)(c, c.CancelledOr(action, nil)) }
}

func showSlotAction(action string) func(*base.Call, *base.Form) error {
	return func(c *base.Call, f *base.Form) error {
		v, err := NewSlotActionView(c.Glance(), c.Param("label"), action, actsHere(c), f)
		if err != nil {
			return err
		}
		if SlotActions[action].Offer != nil && !actsHere(c) {
			v.Nodes = c.ChooseNodes(action, v.Offer)
		}

		switch action {
		case "deactivate":
			v.findUnsaved(c.Member.Backups.UnsavedOn)
		case "remove":
			v.Removals = c.Member.Slots.RemovalPreviews(v.Label, v.selected())
		case "test":
			v.findRunningTest(c)
			if v.Here() != nil {
				if v.Test.SlotTest, err = c.Member.Modules.SlotTest(v.Label); err != nil {
					return err
				}
			}
		}

		return c.Show(v.Page(f))
	}
}

// selected returns the nodes on which the form acts with its current selection.
func (v SlotActionView) selected() []string {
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

// Named returns the kind of name with which the slot's codes begin (a key of hsm.CodeNames), or "". This node knows that only for its own
// token, but the HSMs of a slot are mostly alike.
func (v SlotActionView) Named() string { return namedSlot(v.s, v.Label) }

// MinCode returns the length of the shortest code that all targets accept.
func (v SlotActionView) MinCode() int {
	n := tokens.MinManual
	for _, t := range v.Targets {
		n = max(n, t.Min)
	}
	return n
}

// sameAs returns an online node that sees the same token as t in the same mode, and whose name sorts before that of t's node, or "". Several
// nodes can see one token of a network HSM, whose code must be changed only once.
func sameAs(t situation.Token, all situation.Tokens) string {
	for _, other := range all {
		if other.Node < t.Node && other.Online && other.AuthMode() == t.AuthMode() && slices.Contains(t.Same.Items(), other.Node) {
			return other.Node
		}
	}
	return ""
}

func inMode(t situation.Token) string { return slots.ModeName(t.AuthMode()) + " mode" }

// A slotForm describes how a form about a slot is read and shown again.
type slotForm struct {
	name   string
	secret []string                           // the fields that are never shown again
	field  string                             // the field that errors are shown at; for "old", see codeErrorField
	show   func(*base.Call, *base.Form) error // nil: its page in SlotActions
}

// run calls act, and leads to the slot's page with the note that act returns.
func (s slotForm) run(c *base.Call, act func(ctx context.Context, label string, f *base.Form) (done string, err error)) error {
	label := c.Param("label")
	f := c.ReadForm(s.name, s.secret...)
	done, err := act(c.Request().Context(), label, f)
	if err != nil {
		if s.field == "old" {
			s.field = codeErrorField(f, err)
		}
		if err := f.Blame(s.field, err); err != nil {
			return err
		}
	}

	switch {
	case f.OK():
		others := slices.DeleteFunc(slices.Sorted(maps.Keys(c.Member.State().Slots[label].Seats)), func(node string) bool { return node == c.Member.Name() })
		// A person in a browser has changed this node alone, without selecting nodes. Say that the other nodes of the slot are unchanged.
		if len(others) > 0 && c.Review.Wanted && len(c.Review.Nodes) == 0 && slices.Contains([]string{"mode", "code", "deactivate"}, s.name) {
			done += " Nothing was changed on " + words.And(others) + "."
		}
		return c.Done(paths.Slot(label), done)
	case s.show != nil:
		return s.show(c, f)
	}

	return showSlotAction(s.name)(c, f)
}

// codeErrorField returns the field for an error: that of the current code if the token has refused it.
func codeErrorField(f *base.Form, err error) string {
	if errors.Is(err, hsm.WrongCode) || errors.Is(err, hsm.CodeLocked) || f.Text("mode") != model.Manual {
		return "old"
	}
	return cmp.Or(model.FieldOf(err), "new")
}

func offerTest(t situation.Token, _ situation.Tokens) base.NodeOffer {
	if t.Online && !t.Active() {
		return base.NodeOffer{Cannot: "closed"}
	}
	return base.NodeOffer{Selected: t.Online}
}

// testSlot repeats the test of the operations that the HSM allows for the keys of a slot.
func testSlot(c *base.Call) error {
	label := c.Param("label")
	member := c.Member
	caller := c.Caller()

	var result modules.SlotTest
	job, err := detach(c, func(ctx context.Context) (err error) {
		result, err = member.Modules.TestSlot(ctx, caller, label)
		return err
	})
	if job != "" {
		return showJob(c, job, label, "The HSM test of slot "+label)
	}

	return slotForm{name: "test"}.run(c, func(context.Context, string, *base.Form) (string, error) { return slotTest{result}.Result(), err })
}
