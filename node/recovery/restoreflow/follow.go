package restoreflow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/members/forward"
)

// A node follows while the flow of another node, the leader, answers its steps. It still derives, authorizes and takes them itself.

// lease is how long a node follows without a message. So it forgets the codes even if the leader crashes or is cut off.
const lease = 2 * time.Minute

// A leader is the flow that this node follows.
type leader struct {
	id    string
	node  string
	lease *time.Timer
	lent  []string // the digests of the recovery codes that came from it
}

// A question is the plain part of a message between two flows.
type question struct {
	Flow string `json:"flow,omitempty"` // the sender's ID, if it leads; this renews the lease
	Stop bool   `json:"stop,omitempty"`
}

// A delivery is the sealed part of a message: what the steps of the target wait for.
type delivery struct {
	Begin         bool     `json:"begin,omitempty"` // a person has continued the flow, so failed steps are repeated
	Answers       Answers  `json:"answers"`
	RecoveryCodes [][]byte `json:"recovery_codes,omitempty"`
}

func (d delivery) clear() {
	for _, c := range d.Answers.Codes {
		clear(c.Code)
	}
	for _, code := range d.RecoveryCodes {
		clear(code)
	}
}

// A report is the answer to a question.
type report struct {
	Steps    []Step      `json:"steps"`             // those that the person sees
	Complete bool        `json:"complete"`          // of all steps
	By       model.Actor `json:"by,omitzero"`       // see View.By
	Follows  bool        `json:"follows,omitempty"` // the flow of the question
	Stopped  bool        `json:"stopped,omitempty"` // a person has stopped that flow here

	err error // why the node has not answered
}

// Serve answers the flow of another node.
func (f *Flow) Serve(ctx context.Context, from string, message forward.RestoreMessage) (json.RawMessage, error) {
	var q question
	if err := json.Unmarshal(message.Plain, &q); err != nil {
		return nil, fmt.Errorf("reading the message of %s: %w", from, err)
	}

	sender := leader{id: q.Flow, node: from}
	if q.Stop {
		f.stopIf(func(s *session) bool { return s.leader.is(sender) })
		return nil, nil
	}

	m, err := f.current()
	switch {
	case err != nil:
		return nil, err
	case m == nil:
		return nil, errors.New("the node is starting")
	case len(message.Sealed) > 0:
		return nil, f.receive(ctx, m, sender, message)
	}

	if err := state.Authorize(m.State(), message.Actor, m.Name(), model.MayView, model.AnySlot); err != nil {
		return nil, err
	}

	answer := f.renew(sender)
	v, err := f.wholeView(ctx, message.Actor)
	if err != nil {
		return nil, err
	}

	answer.Steps = seenSteps(m.State(), message.Actor, v.Steps)
	answer.Complete = v.Complete()
	answer.By = v.By
	return json.Marshal(answer)
}

// is reports whether l, which may be nil, is the same flow as other.
func (l *leader) is(other leader) bool { return l != nil && l.id == other.id && l.node == other.node }

// renew extends the lease of a flow that this node follows, and reports how the node relates to that flow.
func (f *Flow) renew(sender leader) report {
	f.mu.Lock()
	defer f.mu.Unlock()
	follows := f.session.leader.is(sender)
	if follows {
		f.session.leader.lease.Reset(lease)
	}
	return report{Follows: follows, Stopped: f.stopped.is(sender)}
}

// receive records a delivery in the audit log, and keeps it.
func (f *Flow) receive(ctx context.Context, m *Member, sender leader, message forward.RestoreMessage) error {
	var d delivery
	defer func() { d.clear() }()
	if json.Unmarshal(message.Sealed, &d) != nil || sender.id == "" { // the error of the decoder could quote a code
		return errors.New("the codes for the restore cannot be read")
	}
	if err := state.Authorize(m.State(), message.Actor, m.Name(), model.MayManageSlots, model.AnySlot); err != nil {
		return err
	}

	detail := fmt.Sprintf("through %s: restore of slots and keys, with %s and %s", sender.node,
		text.Plural(len(d.RecoveryCodes), "recovery code"), text.Plural(len(d.Answers.Codes), "authentication code"))
	if err := m.Acts.Note(ctx, message.Actor, model.NoteForwarded, "node/"+sender.node, model.Done, detail); err != nil {
		return err
	}

	if !slices.Contains(f.node.Modules(), d.Answers.Module) { // the step then asks for one
		d.Answers.Module = ""
	}
	if d.Begin {
		f.dropEndedOpening(m)
	}
	defer f.changed()

	f.mu.Lock()
	defer f.mu.Unlock()
	if f.stopped.is(sender) || (!d.Begin && !f.session.leader.is(sender)) {
		return errors.New("the restore was stopped or taken over on that node")
	}
	if d.Begin {
		f.follow(sender)
		f.session.proceed(message.Actor, d.Answers)
	}

	f.session.enterSlotCodes(d.Answers.Codes)
	d.Answers.Codes = nil // the session clears them
	return f.session.borrow(d.RecoveryCodes, neededCodes(m.State()))
}

// follow makes the session follow a flow. The caller holds f.mu.
func (f *Flow) follow(l leader) {
	s := f.begin()
	if s.leader.is(l) {
		return
	}

	s.leave()
	s.dropLead()
	l.lease = time.AfterFunc(lease, func() { f.stopIf(func(s *session) bool { return s.leader == &l }) })
	s.leader = &l
}

// borrow keeps the recovery codes of the leader.
func (s *session) borrow(codes [][]byte, needed []string) error {
	for _, typed := range codes {
		digest, code, err := parseCode(typed, needed)
		switch {
		case err != nil:
			return err
		case s.codes[digest] != nil:
			code.Clear()
		default:
			s.codes[digest] = code
			s.leader.lent = append(s.leader.lent, digest)
		}
	}
	return nil
}

// leave stops following, and forgets the codes of the leader. A flow that was stopped there would otherwise leave them behind.
func (s *session) leave() {
	if s.leader == nil {
		return
	}

	s.leader.lease.Stop()
	for _, digest := range s.leader.lent {
		s.forgetCode(digest)
	}
	s.clearSlotCodes()
	s.leader = nil
}
