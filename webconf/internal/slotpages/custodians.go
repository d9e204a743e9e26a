package slotpages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Who holds the shares of a slot's code, and the passphrases that open them.

// A CustodiansView is the data of the page of a slot's custodians.
type CustodiansView struct {
	Label    string
	Node     string
	Newest   model.Split
	Some     bool     // there are custodians
	Live     int      // holders of the newest split who can still give their share
	Stray    []string // cards that have a share of a code, and are no custodian's
	LeftOut  []string // nodes whose tokens do not get the newest code
	Holders  []holderRow
	Seats    []custodySeat
	People   []custodianRow
	Requests []askedFor
	Used     bool // some token has its code from the newest split
	MinCode  int
	Fixed    bool // only the HSM's own tools can change the code here

	Prepare, Leave custodyChoice
}

// A custodyChoice is the nodes on which a form of the page can act.
type custodyChoice struct {
	On    situation.SomeNodes
	Nodes base.NodeChoice
}

func (ch *custodyChoice) choose(c *base.Call, form string) {
	ch.Nodes = c.ChooseNodes(form, func(node string) base.NodeOffer {
		return base.NodeOffer{Selected: true, Omit: !slices.Contains(ch.On, node)}
	})
}

// A custodySeat is how far a node's token is with the shared code.
type custodySeat struct {
	Node       string
	Mode       string
	Mark       words.Mark
	Generation int
	CodeSince  time.Time // a split is younger than its code after a change of custodians
	Due        bool
	Cards      bool // only smart cards open its code
}

// A holderRow is a custodian of the newest split.
type holderRow struct {
	Name     string
	Cards    []string // check values of the registered cards with the share
	Card     bool     // the share is on cards
	Software bool     // one of them is a file
	Why      string   // it cannot be given
}

func holderRows(s *state.State, label string, p model.Split) (rows []holderRow) {
	for _, share := range p.Shares {
		row := holderRow{Name: share.Account, Card: len(share.Cards) > 0}
		for _, k := range s.CardsOf(share) {
			row.Cards = append(row.Cards, model.CardCheck(k.Point))
			row.Software = row.Software || custody.KnownCard(s, k.Point).Software
		}
		if err := s.Holds(label, share.Account, p); err != nil {
			row.Why = words.Sentence(err.Error())
		}
		rows = append(rows, row)
	}
	return rows
}

// A custodianRow is a person who could hold a share.
type custodianRow struct {
	Name   string
	Full   string
	Ready  bool                  // has a custodian passphrase or a smart card
	Cards  []model.CustodianCard // that a new share would be for
	Holds  bool                  // a share of the newest split
	Lost   bool                  // has given up the key that it is sealed to, or may not open the slot any more
	Ticked bool
}

func custodiansPage(c *base.Call) error {
	label := c.Param("label")
	return showCustody(c, label, nil)
}

func showCustody(c *base.Call, label string, f *base.Form) error {
	v, err := NewCustodiansView(c.Glance(), label, f)
	if err != nil {
		return err
	}
	v.Prepare.choose(c, "prepare")
	v.Leave.choose(c, "leave")
	if f == nil {
		f = v.proposal()
	}
	return c.Show(base.Page{Name: "custodians", Title: "Custodians of " + label, Nav: "/slots", Live: true, Form: f, Data: v,
		Crumbs: []base.Crumb{{Text: label, Path: paths.Slot(label)}}})
}

// proposal returns the form that changes the custodians. It proposes a new code if the slot has a problem that only that solves.
func (v CustodiansView) proposal() *base.Form {
	f := base.NewForm("custody", map[string]string{"what": "replace"})
	if v.Newest.Cards {
		f.Values.Set("cards", "yes")
	}
	if len(v.Stray) > 0 || len(v.LeftOut) > 0 {
		f.Values.Set("what", "code")
	}
	return f
}

// NewCustodiansView returns the data of the page of a slot's custodians.
func NewCustodiansView(s *situation.Situation, label string, f *base.Form) (CustodiansView, error) {
	slot, ok := s.State.Slots[label]
	if !ok {
		return CustodiansView{}, &model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no slot %q in this cluster", label)}
	}
	v := CustodiansView{Label: label, Node: s.Node, MinCode: tokens.MinManual}
	v.Fixed = slices.ContainsFunc(s.Slots, func(here slots.View) bool { return here.Label == label && here.Fixed })
	v.Newest, v.Some = slot.Newest()
	v.Live, v.Holders = s.State.Live(label, v.Newest), holderRows(s.State, label, v.Newest)
	v.Stray = s.State.StrayCards(v.Newest)
	v.LeftOut = slots.LeftOutOfCustody(slot)
	for _, token := range s.Tokens(label) {
		name, seat := token.Node, slot.Seats[token.Node]
		v.Seats = append(v.Seats, custodySeat{name, token.AuthMode(), token.Mark(), seat.Generation, seat.CodeSince,
			slot.Due(name), slot.RequiresCards(seat)})
		v.Used = v.Used || v.Some && (seat.Generation == v.Newest.Generation || seat.Next == v.Newest.Generation)
		if token.Mode == model.Shared {
			v.Leave.On = append(v.Leave.On, name)
		}
		if token.Online && slot.Due(name) && token.Mode == model.Manual && needOf(s, name, label, acts.ForSwitching).Slot == "" {
			v.Prepare.On = append(v.Prepare.On, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.State.Accounts)) {
		row := custodianRow{Name: name, Full: s.State.Accounts[name].FullName}
		_, row.Ready = s.State.Custodians[name]
		row.Cards = s.State.Custodians[name].Cards
		_, row.Holds = v.Newest.Share(name)
		row.Lost = row.Holds && s.State.Holds(label, name, v.Newest) != nil
		row.Ticked = row.Holds && row.Ready
		if f.Of("custody") != nil {
			row.Ticked = f.Has("holder", name)
		}
		if row.Ready || row.Holds || state.Authorize(s.State, model.Actor{Kind: model.ByAccount, Name: name}, s.Node, model.MayActivate, label) == nil {
			v.People = append(v.People, row)
		}
	}
	for _, name := range s.Names() {
		for _, n := range s.NeedsOf(name) {
			if n.Slot == label && n.Purpose != acts.ForOpening {
				v.Requests = append(v.Requests, askedFor{name, n})
			}
		}
	}
	return v, nil
}

// Enough reports whether there are people for a split: two, or one with a smart card.
func (v CustodiansView) Enough() bool {
	n := 0
	for _, p := range v.People {
		if len(p.Cards) > 0 {
			return true
		}
		if p.Ready {
			n++
		}
	}
	return n >= 2
}

// custodyForm does what a form of the page asks for.
func custodyForm(c *base.Call, name string, secret []string, act func(context.Context, string, *base.Form) (done string, err error), field string) error {
	label := c.Param("label")
	f := c.ReadForm(name, secret...)
	done, err := act(c.Request().Context(), label, f)
	if err != nil {
		if err := f.Blame(field, err); err != nil {
			return err
		}
	}
	if !f.OK() {
		return showCustody(c, label, f)
	}
	return c.Done(paths.Custody(label), done)
}

// setCustody publishes a new code for custodians, or asks those there are to let others take their place.
func setCustody(c *base.Call) error {
	return custodyForm(c, "custody", nil, func(ctx context.Context, label string, f *base.Form) (string, error) {
		threshold, err := strconv.Atoi(cmp.Or(f.Text("threshold"), "0"))
		if err != nil {
			f.Fail("threshold", "Enter how many custodians are needed to activate the slot.")
			return "", nil
		}
		n := custody.NewCustody{Slot: label, Threshold: threshold, Holders: f.Values["holder"], Cards: f.Text("cards") != ""}
		if f.Text("what") == "replace" {
			if p, _ := c.Member.State().Slots[label].Newest(); p.Cards && !n.Cards {
				f.Fail("cards", "To stop requiring smart cards, change the authentication code, too.")
				return "", nil
			}
			_, err := c.Member.Custody.Replace(ctx, c.Caller(), n)
			return "The current custodians have been asked. The change takes effect once enough of them have agreed under “Slots”, within an hour.", err
		}
		return "The custodians have been set. Each token gets its new authentication code once enough of them have taken part under “Slots”.",
			c.Member.Custody.Publish(ctx, c.Caller(), n)
	}, "threshold")
}

func withdrawCustody(c *base.Call) error {
	return custodyForm(c, "withdraw", nil, func(ctx context.Context, label string, _ *base.Form) (string, error) {
		return "The custodians have been removed. All tokens keep their current authentication codes.", c.Member.Custody.Withdraw(ctx, c.Caller(), label)
	}, "")
}

func leaveCustody(c *base.Call) error {
	return custodyForm(c, "leave", []string{"code", "again"}, func(ctx context.Context, label string, f *base.Form) (string, error) {
		mode := f.Text("mode")
		if mode == model.Manual {
			c.CheckNewCode(f, "code", "again", "new code")
			if !f.OK() {
				return "", nil
			}
		}
		_, err := c.Member.Custody.Leave(ctx, c.Caller(), label, mode, f.Code("code"))
		return "The custodians have been asked. The change takes effect once enough of them have agreed under “Slots”, within an hour.", err
	}, "code")
}

func prepareCode(c *base.Call) error {
	return custodyForm(c, "prepare", []string{"code"}, func(ctx context.Context, label string, f *base.Form) (string, error) {
		done := fmt.Sprintf("The current authentication code is correct on %s. "+
			"It is kept in memory for an hour, until the custodians take part.", c.Member.Name())
		return done, c.Member.Slots.Prepare(ctx, c.Caller(), label, f.Code("code"))
	}, "code")
}
