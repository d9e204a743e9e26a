package slotpages

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// Rows on the page of a slot.
const (
	slotNodeRows = 20
	slotKeys     = 5
)

// slotData holds the data that all pages of a slot share.
type slotData struct {
	slotRow
	Slot    model.Slot // zero before the cluster knows it
	Testing *acts.Job  // the HSM test that runs on this node; see findRunningTest

	s *situation.Situation
}

// NewSlotData returns what all pages of a slot know of it.
func NewSlotData(s *situation.Situation, label string) (slotData, error) {
	slot, known := s.State.Slots[label]
	v := slotData{slotRow: newSlotRow(s, label), Slot: slot, s: s}
	if !known && len(v.Tokens) == 0 {
		return v, httperr.NotFound("there is no slot %q in this cluster", label)
	}
	same := coverage.SameTokens(slot)
	for i, t := range v.Tokens {
		if t.Node != s.Node {
			v.Tokens[i].Same = model.ListOf(same.Others(t.Node)...)
		}
	}
	return v, nil
}

// Here returns the token of this node, or nil.
func (v slotData) Here() *situation.Token { return v.Tokens.On(v.s.Node) }

// Path returns the address of the slot's page.
func (v slotData) Path() string { return paths.Slot(v.Label) }

// TokenPath returns the address of the page of a node's token.
func (v slotData) TokenPath(node string) string { return v.s.PageOn(node, paths.SlotToken(v.Label)) }

// Seat returns the cluster's record of a node's token.
func (v slotData) Seat(node string) model.Seat { return v.Slot.Seats[node] }

// OldCopyWarning returns what to do before a node's token is restored from an old copy, or "" if that needs no care.
func (v slotData) OldCopyWarning(node string) string {
	if !slices.Contains(words.UnmarkedTokens(v.Slot), node) {
		return ""
	}
	return words.OldCopyWarning(node)
}

// Protection describes the protection of the codes that a node stores.
func (v slotData) Protection(node string) string {
	return base.ProtectorWord(v.s.State.Nodes[node].Protector)
}

// AppsOn returns the applications that use the slot on a node.
func (v slotData) AppsOn(node string) []string { return slots.AppsOf(v.s.State, v.Label, node) }

// RotationDue returns when a node next replaces its code automatically, or zero if that is not planned. It is not planned for a token that
// other nodes see too, nor while the checklist of a restore is open.
func (v slotData) RotationDue(t situation.Token) time.Time {
	if len(t.Same.Items()) > 0 || v.s.State.Unfinished() {
		return time.Time{}
	}
	return slots.RotationDue(v.Slot, model.Seat{Node: t.Node, Mode: t.Mode, CodeFacts: t.CodeFacts})
}

// Custodians returns the newest split of the slot's code into shares for custodians, or nil.
func (v slotData) Custodians() *model.Split {
	if p, ok := v.Slot.Newest(); ok {
		return &p
	}
	return nil
}

// FixedCode reports whether only the HSM's own tools can change the code on this node.
func (v slotData) FixedCode() bool { return v.Here() != nil && v.Here().Fixed }

// Offers reports whether a form of SlotActions can act on some node.
func (v slotData) Offers(form string) bool { return len(SlotActions[form].targets(v.Tokens)) > 0 }

func (v slotData) crumbs() []base.Crumb { return []base.Crumb{{Text: v.Label, Path: v.Path()}} }

type slotView struct {
	slotData
	Nodes         listing.List[slotNode]
	SomeKeys      []coverage.KeyName
	Waiting       int                  // keys that wait for a person
	PendingTokens []slots.PendingToken // tokens that wait for admission; see admit.go
	Tasks         []issuing.Task
	Programs      clientpages.ProgramTable
	Access        explain.Answer
}

// A slotNode is a node with its token, if it has one.
type slotNode struct {
	Name  string
	Token *situation.Token
}

// rank puts nodes that need nothing last.
func (n slotNode) rank() int {
	switch {
	case n.Token == nil:
		return 1
	case n.Token.Mark().Tone == words.OK:
		return 2
	}
	return 0
}

func slotPage(c *base.Call) error { return showSlot(c, nil) }

func showSlot(c *base.Call, f *base.Form) error {
	label := c.Param("label")
	r, err := c.Listing(paths.Slot(label))
	if err != nil {
		return err
	}
	v, err := NewSlotView(c.LoadSituation(), label, r)
	if err != nil {
		return err
	}
	v.findRunningTest(c)
	v.Programs = clientpages.NewProgramTable(c.LoadSituation(), label, clientpages.ProgramsOf(c.LoadSituation().State, label), c.Member.Signing)
	return c.Show(base.Page{Name: "slot", Title: "Slot " + cmp.Or(v.Slot.Title(), label), Nav: "/slots", Live: true, Form: f, Data: v})
}

// NewSlotView returns the data of a slot's page.
func NewSlotView(s *situation.Situation, label string, r listing.Request) (slotView, error) {
	facts, err := NewSlotData(s, label)
	if err != nil {
		return slotView{}, err
	}

	v := slotView{slotData: facts, Waiting: s.WaitingNow(label), PendingTokens: slots.PendingTokens(s.State, label)}
	if v.Slot.Label != "" {
		v.Access = s.WhoCan().Slot(label)
	}
	if here := v.Here(); here != nil && here.Active() {
		v.Tasks = s.TasksOf(label, "")
	}

	v.keyCount = keyCountOf(figures.InventoryOf(s).Slot(label))
	for i := range s.Coverage {
		if k := &s.Coverage[i]; k.Slot == label && len(v.SomeKeys) < slotKeys {
			v.SomeKeys = append(v.SomeKeys, k.Key)
		}
	}

	var nodes []slotNode
	for _, name := range s.Names() {
		nodes = append(nodes, slotNode{name, v.Tokens.On(name)})
	}

	byState := func(a, b slotNode) int { return a.rank() - b.rank() }
	if len(nodes) > slotNodeRows { // so that no problem is on a later page
		slices.SortStableFunc(nodes, byState)
	}

	v.Nodes = listing.New(r, nodes, slotNodeRows, []listing.Column[slotNode]{
		{Title: "Node", Key: "node", Compare: func(a, b slotNode) int { return cmp.Compare(a.Name, b.Name) }},
		{Title: "State", Key: "state", Compare: byState},
		{Title: "Mode", Class: "extra"}, {Title: "Token", Class: "extra"}, {Title: "Keys", Class: "num extra"}, {Title: "Actions", Class: "acts"},
	}...)
	return v, nil
}

// KeysPath returns the page of the slot on a node where keys can be created, this one if possible. It is empty if there is none.
func (v slotView) KeysPath() string {
	active := v.Tokens.Where(situation.Token.Active)
	switch {
	case len(active) == 0:
		return ""
	case active.On(v.s.Node) != nil:
		return v.Path()
	}
	return paths.On(active[0].Node, v.Path())
}

// A slotTokenView is the token of this node, with what only this node knows of it.
type slotTokenView struct {
	slotData
	Token   situation.Token
	Sealing nodekey.Sealing
	Test    slotTest
}

// Split returns the split from which a shared token has its code.
func (v slotTokenView) Split() model.Split {
	p, _ := v.Slot.Generation(v.Seat(v.Token.Node).Generation)
	return p
}

// RequiresCards reports whether only smart cards open the token.
func (v slotTokenView) RequiresCards() bool { return v.Slot.RequiresCards(v.Seat(v.Token.Node)) }

// Alone returns the token as a list.
func (v slotTokenView) Alone() situation.Tokens { return situation.Tokens{v.Token} }

// Repair returns the mode that the token gets if a user enters a code that another program has set, or "" if it needs no repair.
func (v slotTokenView) Repair() string {
	switch t := v.Token; {
	case t.CodeRefused:
		return t.AuthMode()
	case t.Mode == model.Shared && !t.Active():
		return model.Generated
	}
	return ""
}

func slotTokenPage(c *base.Call) error { return showSlotToken(c, nil) }

func showSlotToken(c *base.Call, f *base.Form) error {
	facts, err := NewSlotData(c.Glance(), c.Param("label"))
	if err != nil {
		return err
	}
	if facts.Here() == nil {
		return httperr.NotFound("%s has no token in slot %q", c.Member.Name(), facts.Label)
	}
	facts.findRunningTest(c)
	test, err := c.Member.Modules.SlotTest(facts.Label)
	if err != nil {
		return err
	}
	return c.Show(SlotTokenPageOf(facts, c.Member.Node().Sealing(), test, f))
}

// SlotTokenPageOf returns the page of a slot's token on this node.
func SlotTokenPageOf(facts slotData, sealing nodekey.Sealing, test modules.SlotTest, f *base.Form) base.Page {
	v := slotTokenView{facts, *facts.Here(), sealing, slotTest{test}}
	return base.Page{Name: "slottoken", Title: "Token of " + v.Label, Nav: "/slots", Crumbs: v.crumbs(), Live: true, Form: f, Data: v}
}
