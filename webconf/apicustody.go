package webconf

import (
	"maps"
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/custody"
	"github.com/keyferry/keyferry/webconf/words"
)

// apiActivateAll opens slots on many nodes, and answers with the job that does it.
func apiActivateAll(c *call, q struct {
	Codes []struct {
		Slot string `json:"slot"`
		Node string `json:"node"`
		Code []byte `json:"code"`
	} `json:"codes"`
	Nodes      []string `json:"nodes"`
	Account    string   `json:"account"` // of the custodian
	Passphrase []byte   `json:"passphrase"`
	Requests   []string `json:"requests"`
}) (accepted, error) {
	a := custody.Activation{Nodes: q.Nodes, Passphrase: q.Passphrase, As: q.Account, Requests: q.Requests}
	for _, code := range q.Codes {
		a.Codes = append(a.Codes, custody.CodeFor{Slot: code.Slot, Node: code.Node, Code: code.Code})
	}
	if q.Account != "" && len(a.Codes) > 0 { // codes are given by whoever is at the console
		return accepted{}, httperr.Invalid("send codes and a custodian's passphrase in separate requests")
	}
	return c.begun(c.m.Custody.Activate(c.Request().Context(), c.actor, a))
}

type needAnswer struct {
	Node string `json:"node"`
	acts.ShareNeed
}

// apiNeeds answers with what every node that answers waits for from custodians.
func apiNeeds(c *call) ([]needAnswer, error) {
	v := c.look()
	list := []needAnswer{}
	for _, name := range v.Names() {
		for _, n := range needsOf(v, name) {
			list = append(list, needAnswer{name, n})
		}
	}
	return list, nil
}

// A custodianAnswer is a person who can hold shares.
type custodianAnswer struct {
	Account string   `json:"account"`
	Created string   `json:"created"`
	Changed string   `json:"changed"`
	Slots   []string `json:"slots"` // where they hold a share that can be used
}

func apiCustodians(c *call) ([]custodianAnswer, error) {
	s := c.m.State()
	list := []custodianAnswer{}
	for _, name := range slices.Sorted(maps.Keys(s.Custodians)) {
		k := s.Custodians[name]
		a := custodianAnswer{Account: name, Created: words.Absolute(k.Created), Changed: words.Absolute(k.Changed), Slots: []string{}}
		for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
			if p, ok := s.Slots[label].Newest(); ok && s.Holds(label, name, p) == nil {
				a.Slots = append(a.Slots, label)
			}
		}
		list = append(list, a)
	}
	return list, nil
}

// apiSetPassphrase makes an account a custodian, or changes its passphrase. On the socket everybody is the
// console: the account's password, or its old passphrase, proves who it is.
func apiSetPassphrase(c *call, q struct {
	Password []byte `json:"password"`
	Old      []byte `json:"old"`
	New      []byte `json:"new"`
	Replace  bool   `json:"replace"`
}) (map[string]string, error) {
	defer clear(q.Password)
	defer clear(q.New)
	name, done := c.Param("name"), map[string]string{"account": c.Param("name")}
	ctx, actor := c.Request().Context(), cluster.Actor{Kind: cluster.ByAccount, Name: name}
	if len(q.Old) > 0 {
		return done, c.m.Custody.Change(ctx, c.actor, name, q.Old, q.New)
	}
	if err := c.m.Accounts.Prove(ctx, name, string(q.Password), "the node's console"); err != nil {
		return nil, err
	}
	return done, c.m.Custody.SetUp(ctx, actor, q.New, q.Replace)
}

// apiSetCustody publishes a new code for custodians or, with replace, asks those there are.
func apiSetCustody(c *call, q struct {
	Threshold int      `json:"threshold"`
	Holders   []string `json:"holders"`
	Nodes     []string `json:"nodes"`
	Replace   bool     `json:"replace"`
}) (custodyAnswer, error) {
	n := custody.NewCustody{Slot: c.Param("label"), Threshold: q.Threshold, Holders: q.Holders, Nodes: q.Nodes}
	if q.Replace {
		return c.custody(c.m.Custody.Replace(c.Request().Context(), c.actor, n))
	}
	return c.custody("", c.m.Custody.Publish(c.Request().Context(), c.actor, n))
}

func apiWithdrawCustody(c *call, _ struct{}) (custodyAnswer, error) {
	return c.custody("", c.m.Custody.Withdraw(c.Request().Context(), c.actor, c.Param("label")))
}

func apiLeaveCustody(c *call, q struct {
	Mode string `json:"mode"`
	New  []byte `json:"new"`
}) (custodyAnswer, error) {
	return c.custody(c.m.Custody.Leave(c.Request().Context(), c.actor, c.Param("label"), q.Mode, q.New))
}

func apiPrepare(c *call, q struct {
	Code []byte `json:"code"`
}) (custodyAnswer, error) {
	return c.custody("", c.m.Slots.Prepare(c.Request().Context(), c.actor, c.Param("label"), q.Code))
}

func apiCustodiansOf(c *call) (custodyAnswer, error) { return c.custody("", nil) }

type custodyAnswer struct {
	Slot       string   `json:"slot"`
	Generation int      `json:"generation"`
	Threshold  int      `json:"threshold"`
	Holders    []string `json:"holders"`
	Live       int      `json:"live"` // holders who can still give their share
	Due        []string `json:"due"`  // nodes whose tokens are to take the code
	Request    string   `json:"request,omitempty"`
}

// custody is who the custodians of the slot are that the address names, after something was done about them, with the id of what
// they are asked for.
func (c *call) custody(request string, err error) (custodyAnswer, error) {
	if err != nil {
		return custodyAnswer{}, err
	}
	label := c.Param("label")
	slot, ok := c.m.State().Slots[label]
	if !ok {
		return custodyAnswer{}, httperr.New(http.StatusNotFound, api.NotFound, "there is no such slot")
	}
	p, _ := slot.Newest()
	a := custodyAnswer{label, p.Generation, p.Threshold, p.Holders(), c.m.State().Live(label, p), []string{}, request}
	for _, name := range slices.Sorted(maps.Keys(slot.Seats)) {
		if slot.Due(name) {
			a.Due = append(a.Due, name)
		}
	}
	return a, nil
}
