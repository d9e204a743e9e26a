package custody

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// needsTimeout limits how long AskCard waits for the needs of other nodes.
const needsTimeout = 10 * time.Second

// AskCard asks a custodian's cards for the shares that nodes wait for. Activate takes the answer. The audit log gets the number of the
// request first, so that a custodian who gets it from another person can check that it is from a node.
func (c *Custody) AskCard(ctx context.Context, caller callers.Caller, a Activation) (card.Asked, error) {
	custodian, err := c.acting(caller, a.As)
	if err != nil {
		return card.Asked{}, err
	}
	if _, _, err := c.targets(ctx, Activation{Nodes: a.Nodes}); err != nil {
		return card.Asked{}, err
	}

	s := c.h.State()
	if len(s.Custodians[custodian.Name].Cards) == 0 {
		return card.Asked{}, acts.Refuse("%s has no smart card: register one under \"Your account\"", custodian.Name)
	}

	r := c.Cards.request(caller.Actor, custodian.Name, shareLife)
	r.Nodes = a.Nodes
	if r.Wanted, err = c.neededShares(s, custodian.Name, c.allNeeds(ctx, s, a.Nodes), a.Requests); err != nil {
		return card.Asked{}, err
	}

	var slots []string
	for _, k := range s.Custodians[custodian.Name].Cards {
		if slices.ContainsFunc(r.Wanted, func(w card.Wanted) bool { return w.SealedFor(k.Point) != nil }) {
			r.Cards = append(r.Cards, k.Point)
		}
	}

	for _, w := range r.Wanted {
		slots = append(slots, w.Slot)
	}
	slices.Sort(slots)
	return c.Cards.requestShares(ctx, caller, r, model.MayActivate, "slot/"+slots[0], "for "+strings.Join(slices.Compact(slots), ", "))
}

type nodeNeed struct {
	node string
	acts.ShareNeed
}

// allNeeds returns the needs of the nodes that answer, by node.
func (c *Custody) allNeeds(ctx context.Context, s *state.State, only []string) []nodeNeed {
	nodes := slices.Sorted(maps.Keys(s.Nodes))
	found := make([][]nodeNeed, len(nodes))
	ctx, cancel := context.WithTimeout(ctx, needsTimeout)
	defer cancel()

	var work sync.WaitGroup
	for i, node := range nodes {
		if len(only) == 0 || slices.Contains(only, node) {
			work.Go(func() {
				needs, _ := c.needsOf(ctx, node) // Activate reports the nodes that do not answer
				for _, n := range needs {
					found[i] = append(found[i], nodeNeed{node, n})
				}
			})
		}
	}

	work.Wait()
	return slices.Concat(found...)
}

// neededShares lists the account's shares on cards that some node needs, each once.
// requests are the IDs of the changes to which the custodian agrees. If no share is needed, the error none says why.
func (c *Custody) neededShares(s *state.State, account string, needs []nodeNeed, requests []string) (list []card.Wanted, none error) {
	none = acts.Refuse("no slot is waiting for a smart card of %s on the nodes that are online", account)
	for _, n := range needs {
		if needsConsent(n.ShareNeed) && !slices.Contains(requests, n.Request) {
			none = acts.Refuse("only a change is waiting, which needs your consent: select \"I agree\" under Slots, or name it with --agree")
		}

		for _, p := range splitsFor(s, n.node, n.ShareNeed, requests) {
			share, ok := p.Share(account)
			if !ok || len(share.Cards) == 0 {
				continue
			}
			if err := s.Holds(n.Slot, account, p); err != nil {
				none = acts.Refusing(err)
				continue
			}

			w := c.shareRequest(s, model.SlotShare{Slot: n.Slot, Split: p, Share: share})
			i := slices.IndexFunc(list, func(other card.Wanted) bool { return other.Place == w.Place })
			if i < 0 {
				i = len(list)
				list = append(list, w)
			}
			if purpose := purposeOf(s, n); !slices.Contains(list[i].For, purpose) {
				list[i].For = append(list[i].For, purpose)
			}
		}
	}

	if len(list) == 0 {
		return nil, none
	}
	return list, nil
}

// shareRequest returns the request for a share, from the cards that are registered.
func (c *Custody) shareRequest(s *state.State, share model.SlotShare) card.Wanted {
	w := card.Wanted{Place: c.nameOf(share.Slot, share.Split).place(share.Index)}
	for _, copied := range s.CardsOf(share.Share) {
		w.Copies = append(w.Copies, card.Copy(copied))
	}
	return w
}

// purposeOf describes a need, so that the custodian can read it before entering the PIN.
func purposeOf(s *state.State, n nodeNeed) card.Purpose {
	p := card.Purpose{Code: n.Purpose, Request: acts.Line(n.Request), Text: "activate it"}
	switch n.Purpose {
	case acts.ForOpening:
	case acts.ForSwitching:
		next := splitOf(s.Slots[n.Slot], n.Request)
		p.Text = fmt.Sprintf("give it a new code, for %d of %s", next.Threshold, strings.Join(next.Holders(), ", "))
		if !next.Cards {
			p.Text += ", which does not require smart cards"
		}
	default:
		p.Text = "agree to this change: " + acts.Line(n.Detail)
	}
	return p
}

// readCardAnswer verifies a card's answer to AskCard. Like a passphrase, it authenticates the custodian.
func (c *Custody) readCardAnswer(ctx context.Context, caller callers.Caller, a *Activation) (credential, callers.Caller, error) {
	custodian, err := c.acting(caller, a.As)
	if err != nil {
		return nil, caller, err
	}

	t, err := c.Cards.takeAnswer(ctx, caller.Actor, custodian.Name, a.Answer, func(r card.Asked) bool { return r.Do == card.Give && r.Spare == nil })
	if err != nil {
		return nil, caller, err
	}

	a.Nodes = t.Nodes
	a.Requests = nil
	for _, w := range t.Wanted {
		for _, purpose := range w.For {
			a.Requests = append(a.Requests, purpose.Request)
		}
	}
	return cardAnswer{t}, custodian, nil
}
