package custody

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// This file has both sides of giving shares. The node where a custodian has entered a passphrase or used a card asks each node for its needs
// (see collect.go), decrypts the matching shares, and sends them. The receiving node verifies and collects them, and acts once it has enough.

// contribute hands the custodian's shares to every node that needs them, and wipes the key.
func (c *Custody) contribute(ctx context.Context, caller callers.Caller, keys credential, nodes, requests []string, r *openings) {
	defer keys.wipe()
	s := c.h.State()
	var work sync.WaitGroup
	turn := make(chan struct{}, maxConcurrent)
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		if len(nodes) > 0 && !slices.Contains(nodes, name) {
			continue
		}
		work.Go(func() {
			turn <- struct{}{}
			defer func() { <-turn }()
			ctx, cancel := context.WithTimeout(ctx, openTimeout)
			defer cancel()
			c.contributeTo(ctx, s, name, caller, keys, requests, r)
		})
	}

	work.Wait()
}

// contributeTo gives one node the shares that it needs, and adds the results to r.
func (c *Custody) contributeTo(ctx context.Context, s *state.State, node string, caller callers.Caller, keys credential, requests []string, r *openings) {
	needs, err := c.needsOf(ctx, node)
	if err != nil {
		if list := c.unreached(s, node, caller.Name); len(list) > 0 {
			r.expect(len(list))
			r.add(list...)
		}
		return
	}

	given, problems := c.shares(s, node, needs, caller.Name, keys, requests)
	defer func() {
		for _, g := range given {
			clear(g.Share)
		}
	}()

	var list []acts.Opening
	if len(given) > 0 {
		list, err = c.sendShares(ctx, node, caller, given)
		c.recheck(ctx, node)
	}
	if err != nil && !acts.IsRefusal(err) {
		err = fmt.Errorf("the node did not report a result, so check the slot there: %w", err)
	}
	if err != nil {
		list = nil
		for _, g := range given {
			list = append(list, acts.Opening{Slot: g.Slot, Node: node, Result: acts.NotOpened, Detail: acts.Line(err.Error())})
		}
		list = slices.CompactFunc(list, func(a, b acts.Opening) bool { return a.Slot == b.Slot })
	}

	list = withProblems(list, problems)
	r.expect(len(list))
	r.add(list...)
}

// recheck updates what this node knows of the needs of another, so that pages agree with the results that the custodian is about to see.
func (c *Custody) recheck(ctx context.Context, node string) {
	if c.deps.Recheck != nil {
		c.deps.Recheck(ctx, func(h acts.Health) bool { return h.Node == node })
	}
}

// withProblems adds to the results of a node the shares that were not given. A share that needs another credential is
// mentioned once, and only if the slot still waits.
func withProblems(results, problems []acts.Opening) []acts.Opening {
	given := len(results)
	for _, p := range slices.Compact(problems) {
		same := func(o acts.Opening) bool { return o.Slot == p.Slot }
		if p.Result != acts.Waits || !slices.ContainsFunc(results[:given], same) {
			results = append(results, p)
		} else if i := slices.IndexFunc(results[:given], func(o acts.Opening) bool { return same(o) && o.Result == acts.Waits }); i >= 0 {
			results[i].Detail += "; " + p.Detail + ", too, unless you have just used it"
		}
	}
	return results
}

// unreached returns a result for each shared slot of an offline node in which the account holds a share.
func (c *Custody) unreached(s *state.State, node, account string) []acts.Opening {
	var list []acts.Opening
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		seat := s.Slots[label].Seats[node]
		p, ok := s.Slots[label].Generation(seat.Generation)
		if ok && seat.Mode == model.Shared && s.Holds(label, account, p) == nil {
			list = append(list, acts.Opening{Slot: label, Node: node, Result: acts.Unreachable, Detail: "it is offline; nothing was sent to it"})
		}
	}
	return list
}

// needsOf asks a node what it needs.
func (c *Custody) needsOf(ctx context.Context, node string) ([]acts.ShareNeed, error) {
	if node == c.h.Name() {
		return c.Needs(), nil
	}
	var needs []acts.ShareNeed
	err := c.deps.Peers.Get(ctx, node, SharesPath, func(r io.Reader) error { return json.NewDecoder(r).Decode(&needs) })
	return needs, err
}

// A givenShare is a share in transit to the node that needs it.
type givenShare struct {
	Slot    string
	Purpose string
	Request string
	Split   string
	Share   []byte
}

// splitsFor returns the splits whose shares a node may get for a need. A node gets nothing for a slot in which it has no
// token, or for a split that does not include it: its own claims about its token prove nothing.
func splitsFor(s *state.State, node string, n acts.ShareNeed, requests []string) (list []model.Split) {
	slot := s.Slots[n.Slot]
	if _, ok := slot.Seats[node]; !ok || (needsConsent(n) && !slices.Contains(requests, n.Request)) {
		return nil
	}
	for _, id := range n.Splits {
		if p := splitOf(slot, id); slices.Contains(p.Nodes, node) {
			list = append(list, p)
		}
	}
	return list
}

// shares decrypts the account's shares for a node's needs.
func (c *Custody) shares(s *state.State, node string, needs []acts.ShareNeed, account string, keys credential,
	requests []string) (given []givenShare, problems []acts.Opening) {
	for _, n := range needs {
		splits := splitsFor(s, node, n, requests)
		if held := slices.DeleteFunc(slices.Clone(splits), func(p model.Split) bool { return s.Holds(n.Slot, account, p) != nil }); len(held) > 0 {
			splits = held // a custodian who has lost a share of the current code still takes part for the new one
		}

		for _, p := range splits {
			if _, ok := p.Share(account); !ok {
				continue
			}
			plain, err := c.share(s, n, p, account, keys)
			if _, waits := errors.AsType[credentialError](err); waits {
				problems = append(problems, acts.Opening{Slot: n.Slot, Node: node, Result: acts.Waits, Detail: err.Error()})
			} else if err != nil {
				problems = append(problems, acts.Opening{Slot: n.Slot, Node: node, Result: acts.NotOpened, Detail: acts.Line(err.Error())})
			} else {
				given = append(given, givenShare{n.Slot, n.Purpose, n.Request, p.ID, plain})
			}
		}
	}

	return given, problems
}

// share opens and verifies the account's share of a split.
func (c *Custody) share(s *state.State, n acts.ShareNeed, p model.Split, account string, keys credential) ([]byte, error) {
	if err := s.Holds(n.Slot, account, p); err != nil {
		return nil, err
	}

	name := c.nameOf(n.Slot, p)
	share, _ := p.Share(account)
	plain, err := keys.open(name, n, share)
	if _, other := errors.AsType[credentialError](err); other {
		return nil, err
	}
	if err != nil || name.verifyShare(p, account, plain) != nil {
		clear(plain)
		return nil, errDamaged
	}
	return plain, nil
}

// sendShares sends shares to a node and returns the results.
func (c *Custody) sendShares(ctx context.Context, node string, caller callers.Caller, given []givenShare) ([]acts.Opening, error) {
	if node == c.h.Name() {
		return c.accept(ctx, caller, given), nil
	}

	b, err := json.Marshal(given)
	if err != nil {
		return nil, err
	}
	defer clear(b)

	var a peerAnswer
	if err := c.handovers.send(ctx, SharesPath, handover{Kind: handShares, To: node, Actor: caller.Actor}, b, &a); err != nil {
		return nil, err
	}

	for i := range a.Openings { // text from another node is shown to users
		o := &a.Openings[i]
		o.Node, o.Slot, o.Detail = node, acts.Line(o.Slot), acts.Line(o.Detail)
	}
	return a.Openings, a.err()
}

// maxShares limits the shares of one handover: opening and switching, of two generations, in each of 1,000 slots.
const maxShares = 4000

func readShares(secret []byte) ([]givenShare, error) {
	var given []givenShare
	if err := json.Unmarshal(secret, &given); err != nil {
		return nil, acts.Refuse("the shares cannot be read")
	}
	if len(given) > maxShares {
		return nil, acts.Refuse("%d shares at once; at most %d are taken", len(given), maxShares)
	}
	for _, g := range given {
		if len(g.Share) != shareSize {
			return nil, acts.Refuse("a share of %d bytes; each has %d", len(g.Share), shareSize)
		}
	}
	return given, nil
}

// accept stores a custodian's shares, and performs the actions that now have enough.
func (c *Custody) accept(ctx context.Context, caller callers.Caller, given []givenShare) []acts.Opening {
	entered := tokens.JustNow()
	var list []acts.Opening
	var touched []needKey
	needs := map[needKey]acts.ShareNeed{}
	for _, n := range c.Needs() {
		needs[keyOf(n)] = n
	}

	c.drop(func(k needKey) bool { _, ok := needs[k]; return ok })
	bad := map[needKey]bool{}
	again := map[needKey]bool{}
	for _, g := range given {
		k := needKey{g.Slot, g.Purpose, g.Request}
		n, ok := needs[k]
		twice, err := c.acceptOne(ctx, caller.Actor, n, ok, k, g)
		again[k] = again[k] || twice
		if err != nil && !bad[k] {
			bad[k] = true
			list = append(list, acts.Opening{Slot: g.Slot, Node: c.h.Name(), Result: acts.NotOpened, Detail: acts.Line(err.Error())})
		}
		if err == nil && !slices.Contains(touched, k) {
			touched = append(touched, k)
		}
	}

	slices.SortFunc(touched, func(a, b needKey) int { return priorityOf(a) - priorityOf(b) })
	for _, k := range touched {
		if !bad[k] {
			o := c.advance(ctx, caller, needs[k], entered)
			if again[k] && o.Result == acts.Waits {
				o.Detail = "you have already taken part, and each person counts once; " + o.Detail
			}
			list = append(list, o)
		}
	}

	return list
}

// priorityOf orders needs, so that a slot is opened before anything is changed.
func priorityOf(k needKey) int {
	return slices.Index([]string{acts.ForOpening, acts.ForReplacing, acts.ForSwitching, acts.ForLeaving}, k.purpose)
}

// acceptOne verifies and stores one share. needed says whether this node still has the need n. again reports that the custodian had already
// given this share.
func (c *Custody) acceptOne(ctx context.Context, actor model.Actor, n acts.ShareNeed, needed bool, k needKey, g givenShare) (again bool, err error) {
	if !needed {
		return false, acts.Refuse("node %s no longer needs this: reload the page", c.h.Name())
	}

	s := c.h.State()
	p := splitOf(s.Slots[g.Slot], g.Split)
	refused := func(err error) (bool, error) {
		c.h.Acts.Note(ctx, actor, model.NoteShareRefused, "slot/"+g.Slot, model.Refused, err.Error())
		return false, acts.Refusing(err)
	}

	if actor.Kind != model.ByAccount || actor.Token != "" {
		return refused(errors.New("only a custodian with an account can give a share"))
	}
	if !slices.Contains(n.Splits, g.Split) {
		return refused(errOtherSplit)
	}
	if err := s.Holds(g.Slot, actor.Name, p); err != nil {
		return refused(err)
	}
	if err := c.nameOf(g.Slot, p).verifyShare(p, actor.Name, g.Share); err != nil {
		return refused(err)
	}

	if c.put(k, g.Split, actor.Name, g.Share) {
		return true, nil
	}

	have, _ := c.have(k, g.Split, func(a string) bool { return s.Holds(g.Slot, a, p) == nil })
	detail := fmt.Sprintf("to %s on node %s: %d of %d", describePurpose(g.Purpose), c.h.Name(), have, p.Threshold)
	c.h.Acts.Note(ctx, actor, model.NoteShareEntered, "slot/"+g.Slot, model.Done, detail)
	return false, nil
}

func describePurpose(purpose string) string {
	switch purpose {
	case acts.ForOpening:
		return "activate it"
	case acts.ForSwitching:
		return "give its token the new code"
	case acts.ForReplacing:
		return "replace its custodians"
	}
	return "switch it to another mode"
}

// advance performs the action of a need if there are enough shares, and otherwise reports the count.
func (c *Custody) advance(ctx context.Context, caller callers.Caller, n acts.ShareNeed, entered time.Time) acts.Opening {
	o := acts.Opening{Slot: n.Slot, Node: c.h.Name(), Result: acts.Waits}
	s := c.h.State()
	slot := s.Slots[n.Slot]
	var counts []string // for each split
	// lacks returns the count and the threshold of the split that lacks the most shares. Only custodians who are still entitled count.
	lacks := func(shares map[string]map[string][]byte) (have, threshold int) {
		for _, id := range n.Splits {
			p := splitOf(slot, id)
			live := 0
			for account := range shares[id] {
				if s.Holds(n.Slot, account, p) == nil {
					live++
				}
			}
			counts = append(counts, fmt.Sprintf("%d of %d", live, p.Threshold))
			if threshold == 0 || p.Threshold-live > threshold-have {
				have = live
				threshold = p.Threshold
			}
		}

		return have, threshold
	}

	var have, threshold int
	shares, ok := c.take(keyOf(n), func(shares map[string]map[string][]byte) bool {
		have, threshold = lacks(shares)
		return have >= threshold
	})

	if threshold == 0 { // another custodian's share has just completed it
		have = n.Have
		threshold = n.Threshold
	}

	if !ok {
		came := fmt.Sprintf("%d of %d custodians", have, threshold)
		if len(counts) == 2 && counts[0] != counts[1] { // else a passphrase, given before a card, would seem not to count
			came = counts[1] + " current and " + counts[0] + " new custodians"
		}
		o.Detail = fmt.Sprintf("%s have taken part to %s; the others have until %s", came, describePurpose(n.Purpose), c.until(keyOf(n)))
		return o
	}

	secrets, err := c.rebuild(s, n, shares)
	defer func() {
		for _, secret := range secrets {
			clear(secret)
		}
	}()
	if err == nil {
		o.Result, o.Detail, err = c.carryOut(ctx, caller, n, secrets, entered)
	}
	if err != nil {
		o.Result = acts.NotOpened
		o.Detail = acts.Line(err.Error())
	}
	return o
}

// until returns, for display, when the shares that were collected for a need expire.
func (c *Custody) until(k needKey) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.sets[k]; p != nil {
		return p.until.UTC().Format("15:04 UTC")
	}
	return "now"
}

// rebuild combines the shares of those who may still give theirs, and wipes them all.
func (c *Custody) rebuild(s *state.State, n acts.ShareNeed, shares map[string]map[string][]byte) (map[string][]byte, error) {
	defer (&shareSet{shares: shares}).wipe()
	secrets := map[string][]byte{}
	for _, id := range n.Splits {
		p := splitOf(s.Slots[n.Slot], id)
		live := map[string][]byte{}
		for account, share := range shares[id] {
			if s.Holds(n.Slot, account, p) == nil {
				live[account] = share
			}
		}
		secret, err := c.nameOf(n.Slot, p).combine(p, live)
		if err != nil {
			return secrets, err
		}
		secrets[id] = secret
	}

	return secrets, nil
}
