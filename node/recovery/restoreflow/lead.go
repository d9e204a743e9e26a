package restoreflow

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/forward"
)

// A flow leads once a person has named other nodes. It asks them for their steps, and gives each only the codes that those wait for.

const (
	askTimeout     = 20 * time.Second // a node may be restarting its module
	releaseTimeout = 5 * time.Second  // after that, the lease makes a node forget
)

// Others is a person's decision about the other nodes.
type Others struct {
	// The nodes that get their slots and keys too, now or when they have joined. Each gets the recovery code if it must join a key domain,
	// and the code of each slot in which it creates or opens a token.
	Nodes []string    `json:"nodes"`
	Codes []OtherCode `json:"codes,omitempty"`
}

// An OtherCode is the authentication code for the tokens of other nodes in a slot.
type OtherCode struct {
	Slot string `json:"slot"`
	Code []byte `json:"code"`
	New  bool   `json:"new,omitempty"` // it is for new tokens, and is never tried on existing ones
}

// A lead is the part of a session that concerns the other nodes. It is replaced each time that a person continues.
type lead struct {
	id      string // lasts as long as the same person leads
	serial  int    // counts the replacements
	nodes   []string
	members []string // of the cluster when the person decided
	codes   []*keptCode

	contacts map[string]contact // by node
}

// A keptCode waits for the tokens of other nodes.
type keptCode struct {
	OtherCode
	given []string // the nodes that have got it, or may have
}

// A contact is the result of the deliveries to a node.
type contact struct {
	begun    bool
	declined bool      // nothing more is sent until a person continues
	problem  string    // of the last delivery
	since    time.Time // of the first in a series of failures
}

// check refuses nodes that the flow would wait for in vain. It also keeps a mistyped name from displacing the nodes of the earlier
// decision, which may be nil.
func (o *Others) check(s *state.State, earlier *lead) error {
	if o == nil {
		return nil
	}

	var dropped []string
	if earlier != nil {
		dropped = slices.DeleteFunc(slices.Clone(earlier.nodes), func(node string) bool { return slices.Contains(o.Nodes, node) || !isKnown(s, node) })
	}

	for _, node := range o.Nodes {
		if err := model.CheckNodeName(node); err != nil {
			return acts.Refusing(err)
		}
		if _, member := s.Nodes[node]; !member && Awaited(s) == 0 {
			return acts.Refuse("%s is not in this cluster, and the restore expects no further node: let it join first", node)
		}
		if len(dropped) > 0 && !isKnown(s, node) && !earlier.includes(node) {
			return acts.Refuse("nothing was changed: neither this cluster nor the lost one has a node %s, and the restore would no longer include %s. "+
				"If the name is right, let that node join first, or name the others too", node, text.And(dropped))
		}
	}
	return nil
}

// isKnown reports whether a node is a member, or was one of the lost cluster.
func isKnown(s *state.State, node string) bool {
	_, member := s.Nodes[node]
	return member || slices.Contains(s.Backup.After.Nodes, node)
}

// decide takes a person's answers for the other nodes. Without any, an earlier decision of the same person stays.
func (s *session) decide(state *state.State, me string, a Answers) {
	if a.Others == nil && s.lead == nil {
		return
	}

	next := lead{id: rand.Text()}
	if s.lead != nil {
		next = *s.lead
	}
	next.serial++
	next.contacts = map[string]contact{}
	s.lead = &next

	for _, c := range next.codes {
		if c.New { // no token counts it as an attempt, so a failed step can get it again
			c.given = nil
		}
	}
	if a.Others == nil {
		return
	}

	next.members = slices.Collect(maps.Keys(state.Nodes))
	next.nodes = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(a.Others.Nodes))), func(node string) bool { return node == me })
	for _, c := range a.Others.Codes {
		next.dropCodes(func(old *keptCode) bool { return old.Slot == c.Slot && old.New == c.New })
		kept := &keptCode{OtherCode: c}
		if slices.ContainsFunc(a.Codes, func(own SlotCode) bool { return own.Slot == c.Slot && bytes.Equal(own.Code, c.Code) }) {
			kept.given = []string{me}
		}
		next.codes = append(next.codes, kept)
	}
	next.dropCodes(func(c *keptCode) bool { return len(next.nodes) == 0 || len(c.Code) == 0 })
}

func (l *lead) dropCodes(drop func(*keptCode) bool) {
	l.codes = slices.DeleteFunc(l.codes, func(c *keptCode) bool {
		if !drop(c) {
			return false
		}
		clear(c.Code)
		return true
	})
}

// dropLead forgets the codes for other nodes. leadOthers then tells those nodes.
func (s *session) dropLead() {
	if s.lead != nil {
		s.lead.dropCodes(func(*keptCode) bool { return true })
	}
	s.lead = nil
}

// withoutCodes returns a copy for a round. l may be nil.
func (l *lead) withoutCodes() *lead {
	if l == nil {
		return nil
	}

	copied := *l
	copied.contacts = maps.Clone(l.contacts)
	copied.codes = nil
	for _, c := range l.codes {
		copied.codes = append(copied.codes, &keptCode{OtherCode{Slot: c.Slot, New: c.New}, slices.Clone(c.given)})
	}
	return &copied
}

// includes reports whether a person has named a node. l may be nil.
func (l *lead) includes(node string) bool { return l != nil && slices.Contains(l.nodes, node) }

// is reports whether l, which may be nil, is the same decision as other.
func (l *lead) is(other *lead) bool { return l != nil && l.id == other.id && l.serial == other.serial }

// codeFor returns the authentication code that a step waits for, or nil.
func (l *lead) codeFor(step Step) *keptCode {
	for _, c := range l.codes {
		if c.Slot == step.Slot && ((c.New && step.Need == NewCode) || (!c.New && step.Need == Code)) {
			return c
		}
	}
	return nil
}

// updateLead changes the lead of the session, unless a person has continued or stopped since the round began.
func (r *round) updateLead(change func(*lead)) {
	r.update(func(s *session) {
		if s.lead.is(r.lead) {
			change(s.lead)
		}
	})
}

// leadOthers serves the other nodes whenever the session has a lead, and releases them when that ends.
func (f *Flow) leadOthers(ctx context.Context, m *Member) {
	var last *round // that had a lead
	for {
		ended := retry.Sleep(ctx, pause) != nil
		r := f.newRound(m)
		if last != nil && (ended || r.lead == nil || r.lead.id != last.lead.id) {
			last.s = r.s // with the nodes that have joined since
			last.release(ctx, last.otherMembers())
			last = nil
		}
		if ended {
			return
		}

		if r.lead != nil {
			last = r
			r.serveOthers(ctx)
		}
	}
}

// serveOthers gives each included node what it waits for, and ends the flow when nothing is left to wait for.
func (r *round) serveOthers(ctx context.Context) {
	own, err := r.f.wholeView(ctx, r.actor)
	if err != nil { // View reports it
		return
	}

	all := r.askOthers(ctx, r.actor)
	all[r.m.Name()] = report{Steps: own.Steps, Complete: own.Complete()}
	if r.isOver(all) {
		r.f.stopIf(func(s *session) bool { return s.lead.is(r.lead) })
		return
	}

	r.updateLead(func(l *lead) { l.dropCodes(func(c *keptCode) bool { return c.wasRefused(all) }) })
	r.release(ctx, slices.DeleteFunc(r.otherMembers(), func(node string) bool { return r.lead.includes(node) || !all[node].Follows }))

	// Nodes begin one after the other: the first token of a slot decides what the others take, and only one node may relock a domain.
	busy := slices.ContainsFunc(slices.Collect(maps.Values(all)), report.isBusy)
	for _, node := range r.lead.nodes {
		answer, asked := all[node]
		c := r.lead.contacts[node]
		if !asked || answer.err != nil || c.declined || (c.begun && !answer.Follows) || (!c.begun && busy) {
			continue
		}

		due := slices.DeleteFunc(slices.Clone(answer.Steps), func(step Step) bool { return !r.canGive(node, step, all) })
		if (!c.begun || len(due) > 0) && r.deliver(ctx, node, due) {
			return // the reports are outdated now
		}
	}
}

// isOver reports whether all nodes have their keys and no further one is expected, or whether a person has stopped the flow on one.
func (r *round) isOver(all map[string]report) bool {
	if slices.ContainsFunc(r.lead.nodes, func(node string) bool { return all[node].Stopped }) {
		return true
	}

	for _, node := range r.lead.nodes {
		if _, member := r.s.Nodes[node]; !member && Awaited(r.s) > 0 {
			return false
		}
	}

	for node := range r.s.Nodes {
		// A machine may have joined under another name than expected. The codes stay until a person has decided about it.
		undecided := len(r.lead.nodes) > 0 && !slices.Contains(r.lead.members, node)
		if (node == r.m.Name() || r.lead.includes(node) || undecided) && !all[node].Complete {
			return false
		}
	}
	return true
}

// deliver sends a node the codes for some of its steps, and reports whether they may have arrived.
func (r *round) deliver(ctx context.Context, node string, due []Step) bool {
	c := r.lead.contacts[node]
	d := delivery{Begin: !c.begun, Answers: Answers{Module: r.module, Outdated: r.outdated, OtherKeys: r.otherKeys}}
	defer func() { d.clear() }()

	var used []*keptCode
	current := false
	r.updateLead(func(*lead) {
		current = true
		used = r.f.session.pack(&d, r.s, due)
	})
	if !current {
		return false
	}

	sealed, err := json.Marshal(d)
	defer clear(sealed)
	if err == nil {
		_, err = r.tell(ctx, node, r.actor, question{Flow: r.lead.id}, sealed)
	}

	_, c.declined = errors.AsType[forward.Declined](err)
	arrived := err == nil || errors.Is(err, forward.ErrLost) // in doubt, a code is not sent twice
	c.begun = c.begun || arrived
	c.note(err, arrived)

	r.update(func(s *session) {
		for _, kept := range used { // also if the person has continued meanwhile
			if arrived {
				kept.given = append(kept.given, node)
			}
		}
		if s.lead.is(r.lead) {
			s.lead.contacts[node] = c
		}
	})
	return arrived
}

// note records the outcome of a delivery.
func (c *contact) note(err error, arrived bool) {
	if arrived {
		c.problem = ""
		return
	}
	if c.problem == "" {
		c.since = time.Now()
	}
	c.problem = err.Error()
}

// pack adds copies of the codes for some steps to a delivery, and returns the authentication codes among them.
func (s *session) pack(d *delivery, state *state.State, due []Step) (used []*keptCode) {
	var digests []string
	for _, step := range due {
		if step.Need == RecoveryCode {
			digests = append(digests, domainCodes(state, step)...)
		}
		if kept := s.lead.codeFor(step); kept != nil && !slices.Contains(used, kept) {
			used = append(used, kept)
			d.Answers.Codes = append(d.Answers.Codes, SlotCode{Slot: kept.Slot, Code: bytes.Clone(kept.Code)})
		}
	}

	for digest, code := range s.codes {
		if slices.Contains(digests, digest) {
			d.RecoveryCodes = append(d.RecoveryCodes, code.Text())
		}
	}
	return used
}

// release makes some nodes forget the codes of this flow, and returns those that have not confirmed it.
func (r *round) release(ctx context.Context, nodes []string) (silent []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()

	failed := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() { _, failed[i] = r.tell(ctx, node, r.actor, question{Flow: r.lead.id, Stop: true}, nil) })
	}
	wg.Wait()

	for i, node := range nodes {
		if failed[i] != nil {
			silent = append(silent, node)
		}
	}
	return silent
}

// StopEverywhere is Stop for a person: it also ends the flow on the other nodes that take part. It returns the nodes that it has not
// reached. They forget their codes when the lease ends.
func (f *Flow) StopEverywhere(ctx context.Context, actor model.Actor) (silent []string) {
	f.mu.Lock()
	m := f.member
	if f.session.leader != nil {
		f.stopped = f.session.leader // which learns of it with its next question
	}
	f.mu.Unlock()

	r := f.newRound(m)
	f.Stop() // first, so that no failure keeps the codes in memory
	if r.end != nil {
		if err := m.note(actor, model.NoteRestoreStop, ""); err != nil {
			m.Log.Error("the stop of the restore was not recorded", "error", err)
		}
	}

	if r.lead == nil {
		return nil
	}
	return r.release(ctx, slices.DeleteFunc(r.otherMembers(), func(node string) bool { return !r.lead.includes(node) }))
}
