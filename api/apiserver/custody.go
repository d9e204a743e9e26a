package apiserver

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/words"
)

func custodyRoutes() []route {
	return append([]route{
		handle(api.ListHeldCodes, listHeldCodes),
		handle(api.GetCustody, getCustody),
		handle(api.SetCustody, setCustody),
		handle(api.PrepareCustody, prepareCustody),
		handle(api.WithdrawCustody, withdrawCustody),
		handle(api.LeaveCustody, leaveCustody),
		handle(api.ListCustodians, listCustodians),
		handle(api.ListCustodianNeeds, listCustodianNeeds),
		handle(api.SetCustodianPassphrase, setCustodianPassphrase),
	}, custodianCardRoutes()...)
}

func listHeldCodes(c *call, p api.Page) ([]custody.HeldCode, error) {
	return paginate(c, p, custody.CustodyMap(c.m.State()), func(h custody.HeldCode) string { return h.Node + "/" + h.Slot })
}

func getCustody(c *call, q api.SlotRef) (api.Custody, error) { return c.custodyAfter(q.Slot, "", nil) }

// custodyAfter returns the custodians of a slot after an action, or the error of that action.
// If the action has asked them to agree to a change, request is its ID.
func (c *call) custodyAfter(label, request string, err error) (api.Custody, error) {
	if err != nil {
		return api.Custody{}, err
	}

	s := c.m.State()
	slot, ok := s.Slots[label]
	if !ok {
		return api.Custody{}, httperr.NotFound("there is no such slot")
	}

	split, _ := slot.Newest()
	r := api.Custody{Slot: label, Generation: split.Generation, Threshold: split.Threshold, Holders: split.Holders(), Cards: split.Cards,
		Live: s.Live(label, split), Due: []string{}, Request: request}
	for _, name := range slices.Sorted(maps.Keys(slot.Seats)) {
		if slot.Due(name) {
			r.Due = append(r.Due, name)
		}
		if split.Cards && !slot.RequiresCards(slot.Seats[name]) {
			r.WithoutCards = append(r.WithoutCards, name)
		}
	}

	return r, nil
}

func setCustody(c *call, q api.SetCustodyRequest) (api.Custody, error) {
	n := custody.NewCustody{Slot: q.Slot, Threshold: q.Threshold, Holders: q.Holders, Nodes: q.Nodes}
	current, _ := c.m.State().Slots[q.Slot].Newest()
	n.Cards = current.Cards
	if q.Cards != nil {
		n.Cards = *q.Cards
	}
	if q.Replace {
		request, err := c.m.Custody.Replace(c.ctx, c.caller(), n)
		return c.custodyAfter(q.Slot, request, err)
	}
	return c.custodyAfter(q.Slot, "", c.m.Custody.Publish(c.ctx, c.caller(), n))
}

func prepareCustody(c *call, q api.CodeRequest) (api.Custody, error) {
	return c.custodyAfter(q.Slot, "", c.m.Slots.Prepare(c.ctx, c.caller(), q.Slot, q.Code))
}

func withdrawCustody(c *call, q api.SlotRef) (api.Custody, error) {
	return c.custodyAfter(q.Slot, "", c.m.Custody.Withdraw(c.ctx, c.caller(), q.Slot))
}

func leaveCustody(c *call, q api.LeaveCustodyRequest) (api.Custody, error) {
	request, err := c.m.Custody.Leave(c.ctx, c.caller(), q.Slot, q.Mode, q.New)
	return c.custodyAfter(q.Slot, request, err)
}

func listCustodians(c *call, p api.Page) ([]api.Custodian, error) {
	s := c.m.State()
	var list []api.Custodian
	for _, name := range slices.Sorted(maps.Keys(s.Custodians)) {
		key := s.Custodians[name]
		custodian := api.Custodian{Account: name, Created: words.Absolute(key.Created), Slots: []string{}}
		if key.HasPassphrase() {
			custodian.Changed = words.Absolute(key.Changed)
		}

		for _, k := range key.Cards {
			custodian.Cards = append(custodian.Cards, k.Check())
		}

		for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
			if split, ok := s.Slots[label].Newest(); ok && s.Holds(label, name, split) == nil {
				custodian.Slots = append(custodian.Slots, label)
			}
		}
		list = append(list, custodian)
	}

	return paginate(c, p, list, func(k api.Custodian) string { return k.Account })
}

func listCustodianNeeds(c *call, _ api.None) ([]api.CustodianNeed, error) {
	c.m.Peers.Recheck(c.ctx, func(acts.Health) bool { return true }) // a custodian may just have taken part on another node
	s := c.situation()
	list := []api.CustodianNeed{}
	for _, name := range s.Names() {
		for _, need := range s.NeedsOf(name) {
			list = append(list, api.CustodianNeed{Node: name, ShareNeed: need})
		}
	}
	return list, nil
}

// setCustodianPassphrase acts as the account once its password is proved, so it must stay on the socket.
func setCustodianPassphrase(c *call, q api.SetCustodianPassphraseRequest) (api.SetCustodianPassphraseResponse, error) {
	defer clear(q.Password)
	defer clear(q.New)
	r := api.SetCustodianPassphraseResponse{Account: q.Account}
	if len(q.Old) > 0 {
		return r, c.m.Custody.Change(c.ctx, c.caller(), q.Account, q.Old, q.New)
	}
	if err := c.m.Accounts.Prove(c.ctx, q.Account, string(q.Password), "the node's command line"); err != nil {
		return r, err
	}
	return r, c.m.Custody.SetUp(c.ctx, c.asked.As(model.Actor{Kind: model.ByAccount, Name: q.Account}), q.New, q.Replace)
}
