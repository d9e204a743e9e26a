package custody

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/guess"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// An Activation holds the input for opening slots on many nodes at once.
type Activation struct {
	Codes      []CodeFor // of manual slots
	Passphrase []byte    // of the custodian, for shared slots; empty: none
	Answer     []byte    // instead of the passphrase: of the custodian's card, to AskCard. Nodes and Requests are then those of its request.
	As         string    // account of the custodian, where the actor is at a node's console
	Nodes      []string  // only these; empty: all
	Requests   []string  // of other custodians' changes that the person agrees to, by id
	TryAll     bool      // try a code on the other tokens of its slot even after one has refused it
}

// A CodeFor is a code that a user entered.
type CodeFor struct {
	Slot string
	Node string // empty: every node where the slot is closed
	Code []byte
}

// A target is a code with the nodes on which it is tried in turn.
type target struct {
	CodeFor
	nodes []string
}

// maxConcurrent bounds the nodes and tokens that are asked at the same time.
const maxConcurrent = 8

// openTimeout bounds one node's answer: an HSM may take seconds for a login.
const openTimeout = 90 * time.Second

// Activate opens slots on all nodes, as a job with a result for each slot and node. Codes are tried in parallel, but each on one token
// after the other, until one refuses it. Codes and passphrase are wiped.
func (c *Custody) Activate(ctx context.Context, caller callers.Caller, a Activation) (*acts.Job, error) {
	wipe := func() {
		for _, code := range a.Codes {
			clear(code.Code)
		}
	}

	targets, missed, err := c.targets(ctx, a)
	if err != nil {
		clear(a.Passphrase)
		wipe()
		return nil, err
	}

	var keys credential
	switch { // a wrong one is reported before anything begins
	case len(a.Passphrase) > 0 && len(a.Answer) > 0:
		err = acts.Refuse("use either a passphrase or a smart card at a time")
	case len(a.Passphrase) > 0:
		keys, caller, err = c.open(ctx, caller, a.As, a.Passphrase, true)
	case len(a.Answer) > 0:
		keys, caller, err = c.readCardAnswer(ctx, caller, &a)
	}

	clear(a.Passphrase)
	if err != nil {
		wipe()
		return nil, err
	}
	if len(a.Codes) == 0 && keys == nil {
		return nil, acts.Refuse("enter an authentication code, or your custodian passphrase")
	}

	entered := tokens.JustNow()
	return c.h.Jobs.Start("activate", "cluster/"+acts.Line(c.deps.ClusterName()), caller.Actor, func(ctx context.Context, pr *acts.Progress) error {
		defer wipe()
		r := &openings{pr: pr, list: missed, total: len(missed)}
		online := probes{} // asked at once, so that the waits for offline nodes do not add up
		for _, t := range targets {
			r.total += len(t.nodes)
			online.start(ctx, t.nodes, c.h.Name(), c.deps.Peers.AnswersNow)
		}

		r.publish()
		var work sync.WaitGroup
		turn := make(chan struct{}, maxConcurrent)
		for _, t := range targets {
			work.Go(func() {
				turn <- struct{}{}
				defer func() { <-turn }()
				left := guess.InTurn(guess.HereFirst(t.nodes, c.h.Name()), func(node string) bool {
					o, refused := c.openOne(ctx, callers.Unreviewed(caller.Actor), CodeFor{t.Slot, node, t.Code}, online[node](), entered)
					r.add(o)
					return refused && !a.TryAll
				})
				for _, node := range left {
					r.add(acts.Opening{Slot: t.Slot, Node: node, Result: acts.NotTried, Detail: guess.NotTried})
				}
			})
		}

		if keys != nil {
			work.Go(func() { c.contribute(ctx, callers.Unreviewed(caller.Actor), keys, a.Nodes, a.Requests, r) })
		}
		work.Wait()
		return r.err()
	}), nil
}

// targets finds the tokens that the entered codes are for. missed has the nodes that get no code, although the slot is not known to be
// active there.
func (c *Custody) targets(ctx context.Context, a Activation) (list []target, missed []acts.Opening, _ error) {
	s := c.h.State()
	for _, name := range a.Nodes {
		if _, ok := s.Nodes[name]; !ok {
			return nil, nil, acts.Refuse("%q is not a node of this cluster", name)
		}
	}

	// With several slots, Nodes only narrows the search: not each of them has to have each slot.
	named := len(a.Nodes) > 0 && len(a.Codes) == 1
	answers := probes{}
	own := map[string]bool{} // slots and nodes that have a code of their own
	for _, code := range a.Codes {
		own[code.Slot+"\x00"+code.Node] = true
	}

	for _, code := range a.Codes {
		seats := s.Slots[code.Slot].Seats
		if len(seats) == 0 {
			return nil, nil, acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no slot %q in this cluster", code.Slot)})
		}
		if len(code.Code) == 0 {
			return nil, nil, acts.Refuse("enter the authentication code of slot %q", code.Slot)
		}

		before := len(missed)
		var nodes, others []string
		for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
			seat, has := seats[name]
			switch {
			case len(a.Nodes) > 0 && !slices.Contains(a.Nodes, name):
			case code.Node != "":
				if has && code.Node == name {
					nodes = append(nodes, name)
				}
			// The user has entered another code for this node.
			case own[code.Slot+"\x00"+name]:
			case has && c.closed(s, code.Slot, name):
				nodes = append(nodes, name)
			// The node gets no code, but the user expects the slot to be open there, so notActive checks it.
			case named || (seat.Mode == model.Manual && !seat.Waits):
				others = append(others, name)
			}
		}

		missed = append(missed, c.notActive(ctx, s, code.Slot, others, answers)...)
		list = append(list, target{code, nodes})
		if len(nodes)+len(missed) == before {
			return nil, nil, acts.Refuse("slot %q is not closed on any of these nodes", code.Slot)
		}
	}

	return list, missed, nil
}

// probes tells for each node that was asked whether it answers.
type probes map[string]func() bool

// start asks the nodes that were not asked yet, without waiting for them.
func (p probes) start(ctx context.Context, nodes []string, here string, ask func(context.Context, string) bool) {
	for _, name := range nodes {
		if p[name] == nil {
			p[name] = sync.OnceValue(func() bool { return name == here || ask(ctx, name) })
			go p[name]()
		}
	}
}

// notActive returns a result for each of the nodes on which a slot is not known to be active. They are asked, because the last report of a
// node that has stopped still says "active".
func (c *Custody) notActive(ctx context.Context, s *state.State, label string, nodes []string, answers probes) (list []acts.Opening) {
	answers.start(ctx, nodes, c.h.Name(), c.deps.Probe)
	for _, name := range nodes {
		seat, has := s.Slots[label].Seats[name]
		if name == c.h.Name() {
			if v, err := c.deps.Slots.One(label); err == nil {
				seat.State = v.State
				seat.Reason = v.Reason
			}
		}

		o := acts.Opening{Slot: label, Node: name, Result: acts.NotOpened}
		switch online := answers[name](); {
		case !has:
			o.Detail = "it does not have this slot"
		case !online:
			o.Result = acts.Unreachable
			o.Detail = offlineDetail
		case seat.State == model.Active:
			continue
		case seat.Waits:
			o.Detail = "its token is not admitted to the slot yet; activate it on that node"
		default:
			o.Detail = strings.TrimSuffix("its token does not wait for an authentication code: "+seat.Reason, ": ")
		}

		list = append(list, o)
	}

	return list
}

const offlineDetail = "it is offline; nothing was sent to it"

// closed reports whether a slot on a node may wait for its code. For this node it uses local state.
func (c *Custody) closed(s *state.State, label, node string) bool {
	if node == c.h.Name() {
		v, err := c.deps.Slots.One(label)
		return err == nil && v.Mode == model.Manual && v.State == model.Down
	}
	seat := s.Slots[label].Seats[node]
	active := seat.State == model.Active && !s.NeedsUpgrade()  // during that upgrade, no node can report that its restart has closed the slot
	return seat.Mode == model.Manual && !active && !seat.Waits // the code of a waiting token is another one
}

// openOne gives one token its code, here or on the other node. refused says that the token may have counted a failed attempt.
func (c *Custody) openOne(ctx context.Context, caller callers.Caller, t CodeFor, online bool, entered time.Time) (o acts.Opening, refused bool) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	o = acts.Opening{Slot: t.Slot, Node: t.Node}
	var err error
	switch {
	case t.Node == c.h.Name():
		err = c.deps.Slots.ActivateSince(ctx, caller, t.Slot, bytes.Clone(t.Code), entered)
		refused = !leftUntried(err)
	case !online:
		o.Result = acts.Unreachable
		o.Detail = offlineDetail
		return o, false
	default:
		var a peerAnswer
		h := handover{Kind: handCode, To: t.Node, Slot: t.Slot, Actor: caller.Actor, Age: min(time.Since(entered), handoverLife)}
		if err = c.handovers.send(ctx, ActivatePath, h, t.Code, &a); err == nil {
			err = a.err()
		}
		if a.Active && c.h.State().NeedsUpgrade() { // see closed
			o.Result = acts.Opened
			o.Detail = "it was already active, so the code was not checked"
			return o, false
		}
		_, unsent := errors.AsType[*link.DialError](err)
		refused = !a.Untried && !unsent
	}
	if err != nil {
		o.Result = acts.NotOpened
		o.Detail = acts.Line(err.Error())
		return o, refused
	}
	o.Result = acts.Opened
	return o, false
}

// leftUntried reports whether an error of an activation is certain to have come before a token checked the code.
func leftUntried(err error) bool {
	if errors.Is(err, hsm.WrongCode) || errors.Is(err, hsm.CodeLocked) || errors.Is(err, hsm.CodeLength) {
		return false
	}
	return acts.IsRefusal(err) || errors.Is(err, hsm.NoToken) || errors.Is(err, hsm.ModuleNotLoaded)
}

// openings collects the results of an activation.
type openings struct {
	pr *acts.Progress

	mu    sync.Mutex
	list  []acts.Opening
	total int
}

func (r *openings) expect(n int) {
	r.mu.Lock()
	r.total += n
	r.mu.Unlock()
	r.publish()
}

func (r *openings) add(list ...acts.Opening) {
	r.mu.Lock()
	r.list = append(r.list, list...)
	r.mu.Unlock()
	r.publish()
}

func (r *openings) publish() {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := slices.Clone(r.list)
	slices.SortFunc(list, func(a, b acts.Opening) int {
		return slices.Compare([]string{a.Slot, a.Node}, []string{b.Slot, b.Node})
	})
	r.pr.Openings(list)
	r.pr.At(len(list), max(r.total, len(list)))
}

// err returns an error if a slot did not open, or none was waiting.
func (r *openings) err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	failed := 0
	for _, o := range r.list {
		if !o.OK() {
			failed++
		}
	}

	switch {
	case failed > 0:
		return acts.Refuse("%d of %d could not be activated: see the table. Nothing is tried again automatically", failed, len(r.list))
	case len(r.list) == 0:
		return acts.Refuse("no slot is waiting for you")
	}
	return nil
}
