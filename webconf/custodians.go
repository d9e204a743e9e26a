package webconf

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/custody"
	"github.com/keyferry/keyferry/node/nodekey"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/paths"
)

// Who holds the shares of a slot's code, and the passphrases that open them.

type custodiansView struct {
	Label    string
	Node     string
	Newest   cluster.Split
	Some     bool     // there are custodians
	Live     int      // holders of the newest split who can still give their share
	Stray    []string // cards that have a share of a code, and are no custodian's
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
	Nodes nodeChoice
}

func (ch *custodyChoice) choose(c *call, form string) {
	ch.Nodes = c.chooseNodes(form, func(node string) nodeOffer { return nodeOffer{Selected: true, Omit: !slices.Contains(ch.On, node)} })
}

// A custodySeat is how far a node's token is with the shared code.
type custodySeat struct {
	Node       string
	Mode       string
	Mark       words.Mark
	Generation int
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

func holderRows(s *cluster.State, label string, p cluster.Split) (rows []holderRow) {
	for _, share := range p.Shares {
		row := holderRow{Name: share.Account, Card: len(share.Cards) > 0}
		for _, k := range s.CardsOf(share) {
			row.Cards = append(row.Cards, cluster.CardCheck(k.Point))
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
	Ready  bool                    // has a custodian passphrase or a smart card
	Cards  []cluster.CustodianCard // that a new share would be for
	Holds  bool                    // a share of the newest split
	Lost   bool                    // has given up the key that it is sealed to, or may not open the slot any more
	Ticked bool
}

func custodiansPage(c *call) error {
	label := c.Param("label")
	return showCustody(c, label, nil)
}

func showCustody(c *call, label string, f *form) error {
	v, err := newCustodiansView(c.glance(), label, f)
	if err != nil {
		return err
	}
	v.Prepare.choose(c, "prepare")
	v.Leave.choose(c, "leave")
	if f == nil {
		f = newForm("custody", map[string]string{"threshold": strconv.Itoa(cmp.Or(v.Newest.Threshold, 2)), "what": "replace"})
		if v.Newest.Cards {
			f.Values.Set("cards", "yes")
		}
		if len(v.Stray) > 0 {
			f.Values.Set("what", "code")
		}
	}
	return c.show(page{Name: "custodians", Title: "Custodians of " + label, Nav: "/slots", Live: true, Form: f, Data: v,
		Crumbs: []crumb{{label, paths.Slot(label)}}})
}

func newCustodiansView(s *situation.Situation, label string, f *form) (custodiansView, error) {
	slot, ok := s.State.Slots[label]
	if !ok {
		return custodiansView{}, &cluster.Error{Code: cluster.NotFound, Message: fmt.Sprintf("there is no slot %q in this cluster", label)}
	}
	v := custodiansView{Label: label, Node: s.Node, MinCode: node.MinCode}
	v.Fixed = slices.ContainsFunc(s.Slots, func(here slots.View) bool { return here.Label == label && here.Fixed })
	v.Newest, v.Some = slot.Newest()
	v.Live, v.Holders = s.State.Live(label, v.Newest), holderRows(s.State, label, v.Newest)
	v.Stray = s.State.StrayCards(v.Newest)
	for _, token := range s.Tokens(label) {
		name, seat := token.Node, slot.Seats[token.Node]
		v.Seats = append(v.Seats, custodySeat{name, token.AuthMode(), token.Mark(), seat.Generation, slot.Due(name), slot.RequiresCards(seat)})
		v.Used = v.Used || v.Some && (seat.Generation == v.Newest.Generation || seat.Next == v.Newest.Generation)
		if token.Mode == cluster.Shared {
			v.Leave.On = append(v.Leave.On, name)
		}
		if token.Online && slot.Due(name) && token.Mode == cluster.Manual && needOf(s, name, label, acts.ForSwitching).Slot == "" {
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
		if row.Ready || row.Holds || cluster.Authorize(s.State, cluster.Actor{Kind: cluster.ByAccount, Name: name}, s.Node, cluster.MayActivate, label) == nil {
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
func (v custodiansView) Enough() bool {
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

// custodyWords is how a shared mode reads.
func custodyWords(p cluster.Split) string {
	return fmt.Sprintf("%d of %d", p.Threshold, len(p.Shares))
}

// custodyForm does what a form of the page asks for.
func custodyForm(c *call, name string, secret []string, act func(context.Context, string, *form) (done string, err error), field string) error {
	label := c.Param("label")
	f := c.readForm(name, secret...)
	done, err := act(c.Request().Context(), label, f)
	if err != nil {
		if err := f.blame(field, err); err != nil {
			return err
		}
	}
	if !f.ok() {
		return showCustody(c, label, f)
	}
	return c.done(paths.Custody(label), done)
}

// setCustody publishes a new code for custodians, or asks those there are to let others take their place.
func setCustody(c *call) error {
	return custodyForm(c, "custody", nil, func(ctx context.Context, label string, f *form) (string, error) {
		threshold, err := strconv.Atoi(f.text("threshold"))
		if err != nil {
			f.fail("threshold", "Enter how many custodians are needed to activate the slot.")
			return "", nil
		}
		n := custody.NewCustody{Slot: label, Threshold: threshold, Holders: f.Values["holder"], Cards: f.text("cards") != ""}
		if f.text("what") == "replace" {
			if p, _ := c.m.State().Slots[label].Newest(); p.Cards && !n.Cards {
				f.fail("cards", "To stop requiring smart cards, change the authentication code, too.")
				return "", nil
			}
			_, err := c.m.Custody.Replace(ctx, c.actor, n)
			if err == nil && threshold == len(n.Holders) { // the page still shows the current ones
				c.warn("After this change: " + words.AllNeeded)
			}
			return "The current custodians have been asked. The change takes effect once enough of them have agreed on the Activation page, within an hour.", err
		}
		return "The custodians have been set. Each token gets its new authentication code once enough of them have taken part on the Activation page.",
			c.m.Custody.Publish(ctx, c.actor, n)
	}, "threshold")
}

func withdrawCustody(c *call) error {
	return custodyForm(c, "withdraw", nil, func(ctx context.Context, label string, _ *form) (string, error) {
		return "The custodians have been removed. All tokens keep their current authentication codes.", c.m.Custody.Withdraw(ctx, c.actor, label)
	}, "")
}

func leaveCustody(c *call) error {
	return custodyForm(c, "leave", []string{"code", "again"}, func(ctx context.Context, label string, f *form) (string, error) {
		mode := f.text("mode")
		if mode == cluster.Manual {
			if f.twice("code", "again", "new code"); !f.ok() {
				return "", nil
			}
		}
		_, err := c.m.Custody.Leave(ctx, c.actor, label, mode, f.code("code"))
		return "The custodians have been asked. The change takes effect once enough of them have agreed on the Activation page, within an hour.", err
	}, "code")
}

func prepareCode(c *call) error {
	return custodyForm(c, "prepare", []string{"code"}, func(ctx context.Context, label string, f *form) (string, error) {
		return fmt.Sprintf("The current authentication code is correct on %s. "+
			"It is kept in memory for an hour, until the custodians take part.", c.m.Name()), c.m.Slots.Prepare(ctx, c.actor, label, f.code("code"))
	}, "code")
}

// setPassphrase makes a person a custodian, or changes the passphrase.
func setPassphrase(c *call) error {
	f := c.readForm("custodian", "old", "new", "again", "password")
	if err := nodekey.CheckPassphrase(f.code("new")); err != nil {
		f.fail("new", "%s", words.Sentence(err.Error()))
	}
	if f.twice("new", "again", "new passphrase"); !f.ok() {
		return showAccount(c, f)
	}
	ctx, done := c.Request().Context(), "Your custodian passphrase has been set. You can now be made a custodian."
	has := c.m.State().Custodians[c.actor.Name].HasPassphrase()
	var err error
	switch {
	case has && f.text("what") == "replace":
		if f.text("name") != c.actor.Name {
			f.fail("name", "To confirm that you give up your shares, enter %s.", c.actor.Name)
			return showAccount(c, f)
		}
		if !c.srv.tries.Allow(c.RealIP()) {
			return errTooFast
		}
		// Whoever finds an open session must not be able to give up somebody's shares.
		if err := c.m.Accounts.Confirm(ctx, c.actor, f.secret("password")); err != nil {
			return c.again(f, "password", err, showAccount)
		}
		err = c.m.Custody.SetUp(ctx, c.actor, f.code("new"), true)
		done = "You have a new custodian key. Your previous shares can no longer be used: a security officer must make you a custodian again."
	case has:
		done, err = "Your custodian passphrase has been changed.", c.m.Custody.Change(ctx, c.actor, "", f.code("old"), f.code("new"))
	default:
		err = c.m.Custody.SetUp(ctx, c.actor, f.code("new"), false)
	}
	if err != nil {
		return c.again(f, "old", err, showAccount)
	}
	return c.done("/account", done)
}

// custodianView is what an account page tells of a person's shares.
type custodianView struct {
	Custodian  bool
	Passphrase cluster.Custodian
	Cards      []custody.Card
	Shares     []heldShare
}

type heldShare struct {
	Label string
	Words string
	Lost  bool
}

func newCustodianView(s *cluster.State, account string) custodianView {
	v := custodianView{}
	v.Passphrase, v.Custodian = s.Custodians[account]
	for _, k := range v.Passphrase.Cards {
		v.Cards = append(v.Cards, custody.KnownCard(s, k.Point))
	}
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		if p, ok := s.Slots[label].Newest(); ok {
			if _, holds := p.Share(account); holds {
				v.Shares = append(v.Shares, heldShare{label, custodyWords(p), s.Holds(label, account, p) != nil})
			}
		}
	}
	return v
}
