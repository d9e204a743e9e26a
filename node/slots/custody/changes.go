package custody

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
)

// This file changes who holds the code of a slot. Publish splits a new secret, so it needs no shares. Replace and Leave need the current
// secret, so each creates a request that waits until enough custodians have given their shares. A generation numbers the secrets of a slot:
// new custodians for the same secret get a new split of the same generation.

// NewCustody names the custodians who will hold the shares of a slot's code.
type NewCustody struct {
	Slot      string   `json:"slot"`
	Threshold int      `json:"threshold"` // 0: see withThreshold
	Holders   []string `json:"holders"`
	Nodes     []string `json:"nodes,omitempty"` // whose tokens take their code from the shares; empty: all that have the slot
	Cards     bool     `json:"cards,omitempty"` // every custodian needs a smart card
}

// usualThreshold is how many of the first custodians of a slot are needed by default.
const usualThreshold = 2

// withThreshold returns n with the default threshold if it has none: that of the current split, but never one that a single custodian
// reaches. It refuses a default that would not survive the loss of one custodian, unless the current split has the same numbers.
func (n NewCustody) withThreshold(current model.Split) (NewCustody, error) {
	if n.Threshold != 0 {
		return n, nil
	}

	n.Threshold = max(current.Threshold, usualThreshold)
	asBefore := n.Threshold == current.Threshold && len(n.Holders) == len(current.Shares)
	if n.Threshold == len(n.Holders) && !asBefore {
		return n, acts.Refuse("by default, %d custodians are needed. Name at least %d, so that one lost passphrase or card does not close the slot "+
			"for good, or say how many are needed (--threshold)", n.Threshold, n.Threshold+1)
	}
	return n, nil
}

// Publish splits a new code for a slot and publishes it. No token has it yet: each takes it once enough of
// the custodians have taken part.
func (c *Custody) Publish(ctx context.Context, caller callers.Caller, n NewCustody) error {
	s := c.h.State()
	slot, ok := s.Slots[n.Slot]
	if !ok {
		return acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no slot %q", n.Slot)})
	}
	if err := state.Authorize(s, caller.Actor, c.h.Name(), model.MayManageCodes, n.Slot); err != nil {
		return err
	}

	newest, _ := slot.Newest()
	n, err := n.withThreshold(newest)
	if err != nil {
		return err
	}
	if len(n.Nodes) == 0 {
		n.Nodes = slices.Collect(maps.Keys(slot.Seats))
	}

	slices.Sort(n.Nodes)
	if err := c.checkTokens(slot, n.Nodes); err != nil {
		return err
	}

	for same, i := coverage.SameTokens(slot), 0; i < len(n.Nodes); i++ {
		if err := slots.OwnCode(n.Slot, n.Nodes[i], same.Others(n.Nodes[i])); err != nil {
			return err
		}
	}

	secret, err := newSecret()
	if err != nil {
		return err
	}
	defer clear(secret)
	return c.publish(ctx, caller, n, newest, slot.NextGeneration(), secret)
}

// checkTokens refuses tokens that cannot use a shared code, before anything is published.
func (c *Custody) checkTokens(slot model.Slot, nodes []string) error {
	for _, name := range nodes {
		seat, ok := slot.Seats[name]
		if !ok {
			return acts.Refuse("node %q has no token in slot %q", name, slot.Label)
		}
		if v, err := c.deps.Slots.One(slot.Label); err == nil && name == c.h.Name() && v.Fixed {
			return acts.Refuse("slot %q cannot have custodians on node %s: only the HSM's own tools can change the authentication code of its token", slot.Label, name)
		}
		if _, err := tokens.CodeSize(seat.MinCode, seat.MaxCode); err != nil {
			return acts.Refuse("the token of node %s accepts at most %d characters, which is too short for a shared code", name, seat.MaxCode)
		}
	}
	return nil
}

// publish splits a secret and replicates the split. base is the split that it follows.
func (c *Custody) publish(ctx context.Context, caller callers.Caller, n NewCustody, base model.Split, generation int, secret []byte) error {
	cmd, err := c.split(n, base, generation, secret)
	if err != nil {
		return err
	}
	return c.h.Apply(ctx, cmd, caller)
}

// reviewReplacement shows what follows once the custodians agree. Only they have the secret, so it splits a random one.
func (c *Custody) reviewReplacement(ctx context.Context, caller callers.Caller, n NewCustody, base model.Split) error {
	secret, err := newSecret()
	if err != nil {
		return err
	}
	cmd, err := c.split(n, base, base.Generation, secret)
	if err != nil {
		return err
	}
	cmd.Split.Check = base.Check
	return caller.Review(ctx, c.h.State(), cmd)
}

// split divides a secret among the custodians of n, and returns the command that publishes the shares as the successor of base.
func (c *Custody) split(n NewCustody, base model.Split, generation int, secret []byte) (*commands.PutSplit, error) {
	holders, err := c.holders(n)
	if err != nil {
		return nil, err
	}

	sealedAs := 0
	if generation == base.Generation {
		sealedAs = base.SealedAs
	}

	name := c.nameOf(n.Slot, model.Split{ID: model.NewID(), Generation: generation, SealedAs: sealedAs})
	p, err := name.makeSplit(secret, n.Threshold, holders, n.Nodes)
	if err != nil {
		return nil, err
	}

	p.Cards = n.Cards
	p.Generation = generation
	p.SealedAs = sealedAs
	return &commands.PutSplit{Slot: n.Slot, Base: base.ID, Split: p}, nil
}

// holders validates the custodians and returns their keys.
func (c *Custody) holders(n NewCustody) ([]holder, error) {
	names := slices.Clone(n.Holders)
	slices.Sort(names)
	switch least := model.FewestCustodians(n.Cards); {
	case n.Cards && (len(names) < least || n.Threshold < least):
		return nil, acts.Refuse("at least one custodian must be named and needed")
	case len(names) < least:
		return nil, acts.Refuse("name at least two custodians, or require smart cards")
	case n.Threshold < least:
		return nil, acts.Refuse("at least 2 custodians must be needed to activate the slot. If one person is enough, require smart cards or use manual mode")
	case n.Threshold > len(names):
		return nil, acts.Refuse("%d of %d custodians is not possible", n.Threshold, len(names))
	}

	s := c.h.State()
	var list []holder
	for i, name := range names {
		if i > 0 && names[i-1] == name {
			return nil, acts.Refuse("%q is named twice: each custodian has one share", name)
		}
		if _, ok := s.Accounts[name]; !ok {
			return nil, acts.Refuse("there is no account %q", name)
		}

		k, ok := s.Custodians[name]
		if n.Cards && len(k.Cards) == 0 {
			return nil, acts.Refuse("%s has no smart card yet: they have to register one under \"Your account\"", name)
		}
		if !ok {
			return nil, acts.Refuse("%s has no custodian passphrase yet, and no smart card: they have to add one under \"Your account\"", name)
		}
		list = append(list, holder{name, k.Key, k.Public, k.Cards})
	}

	return list, nil
}

// Withdraw removes a split whose code no token has yet.
func (c *Custody) Withdraw(ctx context.Context, caller callers.Caller, label string) error {
	p, ok := c.h.State().Slots[label].Newest()
	if !ok {
		return acts.Refuse("slot %q has no custodians", label)
	}
	return c.h.Apply(ctx, &commands.RemoveSplit{Slot: label, Split: p.ID}, caller)
}

// requestLife is the time that custodians have to agree to a request.
const requestLife = time.Hour

// A request is a change that needs the secret, and so the shares of enough custodians. It exists only in this node's memory.
type request struct {
	id      string
	purpose string
	slot    string
	split   string // ID of the split whose shares it needs
	actor   model.Actor
	until   time.Time

	custody NewCustody // for ForReplacing
	mode    string     // for ForLeaving
	code    []byte     // chosen by the user, for manual mode
}

func (r *request) detail(node string) string {
	if r.purpose == acts.ForReplacing {
		return fmt.Sprintf("the custodians become %s, %d of %d; the code stays", strings.Join(r.custody.Holders, ", "), r.custody.Threshold, len(r.custody.Holders))
	}
	if r.mode == model.Generated {
		return "node " + node + " makes a code of its own for the slot and keeps it"
	}
	return "the slot gets a code on node " + node + " that " + r.actor.Name + " has chosen"
}

const maxRequests = 100

// requests are the changes that wait for custodians.
type requests struct {
	h       *acts.Host
	reqMu   sync.Mutex
	pending map[string]*request // by id
}

func newRequests(h *acts.Host) requests { return requests{h: h, pending: map[string]*request{}} }

// submit stores a request, as an audited act.
func (c *requests) submit(ctx context.Context, caller callers.Caller, r *request, what string) (string, error) {
	r.id = model.NewID()
	r.until = time.Now().Add(requestLife)
	act := acts.Act{Caller: caller, Permission: model.MayManageCodes, Name: "custody.request", Object: "slot/" + r.slot, Detail: what}
	err := c.h.Acts.Do(ctx, act, func() error {
		c.reqMu.Lock()
		defer c.reqMu.Unlock()
		c.forget(func(old *request) bool {
			return (old.purpose == r.purpose && old.slot == r.slot) || time.Now().After(old.until)
		})
		if len(c.pending) >= maxRequests {
			return acts.Refuse("%d changes are already waiting for custodians: wait until some are done", len(c.pending))
		}
		c.pending[r.id] = r
		return nil
	})
	if err != nil {
		clear(r.code)
	}
	return r.id, err
}

// forget drops requests, and wipes the codes in them. The caller holds reqMu.
func (r *requests) forget(unwanted func(*request) bool) {
	for id, old := range r.pending {
		if unwanted(old) {
			clear(old.code)
			delete(r.pending, id)
		}
	}
}

// dropExpired drops expired requests, and wipes their codes.
func (c *requests) dropExpired(now time.Time) {
	c.reqMu.Lock()
	defer c.reqMu.Unlock()
	c.forget(func(r *request) bool { return now.After(r.until) })
}

// Tend drops expired requests until ctx ends.
func (c *Custody) Tend(ctx context.Context) {
	tick := time.NewTicker(time.Minute)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			c.dropExpired(now)
		case <-ctx.Done():
			return
		}
	}
}

// Replace requests new custodians for a slot's current code. It takes effect once enough current custodians agree at this node.
func (c *Custody) Replace(ctx context.Context, caller callers.Caller, n NewCustody) (string, error) {
	p, ok := c.h.State().Slots[n.Slot].Newest()
	if !ok {
		return "", acts.Refuse("slot %q has no custodians yet", n.Slot)
	}
	if len(p.Nodes) == 0 {
		return "", acts.Refuse("no token is meant to have the last shared code of slot %q: give the slot a new code instead", n.Slot)
	}
	if !slices.Contains(p.Nodes, c.h.Name()) { // it would get no shares: see splitsFor
		return "", acts.Refuse("node %s does not have the newest shared code of slot %q: do this on %s", c.h.Name(), n.Slot, strings.Join(p.Nodes, " or "))
	}
	if n.Cards && !p.Cards {
		return "", acts.Refuse("slot %q needs a new authentication code to require smart cards: "+
			"its current code could still be found by guessing passphrases", n.Slot)
	}

	n, err := n.withThreshold(p)
	if err != nil {
		return "", err
	}

	n.Nodes = p.Nodes
	n.Cards = p.Cards
	slices.Sort(n.Holders)
	if err := c.reviewReplacement(ctx, caller, n, p); err != nil {
		return "", err
	}
	r := &request{purpose: acts.ForReplacing, slot: n.Slot, split: p.ID, actor: caller.Actor, custody: n}
	return c.submit(ctx, caller, r, r.detail(c.h.Name()))
}

// Leave asks the custodians of a shared slot to let this node's token have its own code again, generated or chosen by the user.
func (c *Custody) Leave(ctx context.Context, caller callers.Caller, label, mode string, code []byte) (string, error) {
	generation, err := c.deps.Slots.MayLeaveShared(label, mode, code)
	if err == nil { // the act that follows once the custodians agree
		err = caller.Review(ctx, c.h.State(), &commands.BeginAct{Act: "slot.set-mode", Permission: model.MayManageCodes, Slot: label, Mode: mode})
	}
	if err != nil {
		clear(code)
		return "", err
	}
	p, _ := c.h.State().Slots[label].Generation(generation)
	r := &request{purpose: acts.ForLeaving, slot: label, split: p.ID, actor: caller.Actor, mode: mode, code: code}
	return c.submit(ctx, caller, r, "to "+mode+", node "+c.h.Name())
}

// pendingNeeds returns the needs of the requests that wait for custodians.
func (c *requests) pendingNeeds(s *state.State) []acts.ShareNeed {
	c.reqMu.Lock()
	defer c.reqMu.Unlock()
	var list []acts.ShareNeed
	for _, r := range c.pending {
		if splitOf(s.Slots[r.slot], r.split).ID == "" || time.Now().After(r.until) {
			continue
		}
		list = append(list, acts.ShareNeed{Slot: r.slot, Purpose: r.purpose, Request: r.id, Splits: []string{r.split},
			Detail: r.detail(c.h.Name()), By: r.actor.String()})
	}
	return list
}

// takeRequest removes a request that custodians have agreed to.
func (c *requests) takeRequest(n acts.ShareNeed) (*request, error) {
	c.reqMu.Lock()
	defer c.reqMu.Unlock()
	r := c.pending[n.Request]
	if r == nil || r.slot != n.Slot || r.purpose != n.Purpose {
		return nil, acts.Refuse("this request no longer exists")
	}
	delete(c.pending, n.Request)
	return r, nil
}

// replace splits the secret for other custodians.
func (c *Custody) replace(ctx context.Context, n acts.ShareNeed, secret []byte) (result, detail string, err error) {
	r, err := c.takeRequest(n)
	if err != nil {
		return "", "", err
	}
	base := splitOf(c.h.State().Slots[n.Slot], r.split)
	if err := c.publish(ctx, callers.Unreviewed(r.actor), r.custody, base, base.Generation, secret); err != nil {
		return "", "", err
	}
	return acts.Changed, r.detail(c.h.Name()), nil
}

// carryOut performs the action of a need with the secrets of its splits, which the caller wipes. entered is the time of the last share.
func (c *Custody) carryOut(ctx context.Context, caller callers.Caller, n acts.ShareNeed, secrets map[string][]byte,
	entered time.Time) (result, detail string, err error) {
	slot := c.h.State().Slots[n.Slot]
	var codes []slots.SharedCode
	for _, id := range n.Splits {
		codes = append(codes, c.codeOf(n.Slot, splitOf(slot, id), secrets[id]))
	}

	switch n.Purpose {
	case acts.ForOpening:
		return acts.Opened, "", c.deps.Slots.OpenShared(ctx, caller, n.Slot, n.Threshold, codes, entered)
	case acts.ForSwitching:
		return acts.Changed, "the token has the code of the new custodians now", c.deps.Slots.SwitchShared(ctx, caller, n.Slot, splitOf(slot, n.Splits[0]), codes)
	case acts.ForReplacing:
		return c.replace(ctx, n, secrets[n.Splits[0]])
	case acts.ForLeaving:
		return c.leave(ctx, n, secrets[n.Splits[0]])
	}

	return acts.NotOpened, "", errors.New("shares have come for nothing")
}

// codeOf returns the code of this node's token in a split. It is valid until the secret is wiped.
func (c *Custody) codeOf(slot string, p model.Split, secret []byte) slots.SharedCode {
	return slots.SharedCode{Generation: p.Generation, Derive: func(minCode, maxCode int) ([]byte, error) {
		return c.nameOf(slot, p).nodeCode(secret, c.h.Name(), minCode, maxCode)
	}}
}

// leave gives the token a code of its own again.
func (c *Custody) leave(ctx context.Context, n acts.ShareNeed, secret []byte) (result, detail string, err error) {
	r, err := c.takeRequest(n)
	if err != nil {
		return "", "", err
	}
	defer clear(r.code)
	now := c.codeOf(n.Slot, splitOf(c.h.State().Slots[n.Slot], r.split), secret)
	err = c.deps.Slots.LeaveShared(ctx, callers.Unreviewed(r.actor), n.Slot, n.Threshold, now, r.mode, r.code)
	return acts.Changed, r.detail(c.h.Name()), err
}

// Close wipes the shares and codes in memory.
func (c *Custody) Close() {
	c.drop(func(needKey) bool { return false })
	c.reqMu.Lock()
	defer c.reqMu.Unlock()
	c.forget(func(*request) bool { return true })
}
