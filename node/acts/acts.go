// Package acts is what all parts of a node share: how they see the node, how an act is recorded before it runs, and jobs that go on
// without the browser.
package acts

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/keyferry/keyferry/cluster"
)

// Recorder records what people and nodes do with an HSM: authorized and written to the audit trail before it
// runs, and its result after.
type Recorder struct {
	h *Host

	mu  sync.Mutex
	own map[string]*cluster.EndAct // acts of this process, until the cluster knows how they ended; nil: they run
}

func newActs(h *Host) *Recorder { return &Recorder{h: h, own: map[string]*cluster.EndAct{}} }

// An Act is one such action. Its name and object are what the audit log shows.
type Act struct {
	Actor      cluster.Actor
	Permission cluster.Permission
	Name       string // "slot.activate"
	Object     string // "slot/payments"
	Detail     string

	Kinds  []string       // of the keys that it is about: what the slot is for says whether that may be
	Key    cluster.ActKey // that gets a certificate, or goes into escrow
	Signer string         // slot with whose CA key it signs, where that is not the key itself
	Escrow string         // fingerprint of the master escrow key for which it wraps a key

	Renamed cluster.KeyNames // that a key gets

	Unabridged bool   // approvers must be able to read all of Detail, and the audit log gets more than one line of it
	Outcome    string // what the record of its success says; unlike Detail, approvals do not cover it
}

// slot is the label of the slot that the act is about, "" where it is not about one.
func (a Act) slot() string {
	label, _ := strings.CutPrefix(a.Object, "slot/")
	if label == a.Object {
		return ""
	}
	return label
}

// A refusal is an error that means: nothing was done, because it may not or cannot be. It is recorded
// as such; all other errors count as failures.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

func Refuse(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

// Refusing makes an error a refusal.
func Refusing(err error) error { return refusal{err} }

// AskFor asks for the approval of an act that a job is about to begin, where a policy wants that, so that its author is told
// at once. begin is as it will be, but for its id.
func (a *Recorder) AskFor(ctx context.Context, actor cluster.Actor, begin *cluster.BeginAct) error {
	begin.ID = cluster.NewID()
	a.h.State().Spare(begin)
	return a.h.Cluster.Ask(ctx, begin, actor)
}

// Begin is the first record of an act.
func (a Act) Begin(id string) *cluster.BeginAct {
	begin := &cluster.BeginAct{ID: id, Act: a.Name, Object: a.Object, Detail: Line(a.Detail), Permission: a.Permission, Slot: a.slot(), Kinds: cluster.ListOf(a.Kinds...), Signer: a.Signer, Escrow: a.Escrow, Renamed: a.Renamed}
	if a.Key.Fingerprint != "" {
		begin.Keys = cluster.ListOf(a.Key)
	}
	if begin.Detail != a.Detail {
		begin.Digest, begin.Whole = fmt.Sprintf("%x", sha256.Sum256([]byte(a.Detail))), cleaned(a.Detail, mostWhole)
		begin.Unabridged = a.Unabridged
	}
	return begin
}

// mostWhole bounds the whole detail of an act that those who approve it can read.
const mostWhole = 30_000

// Do runs f between the two records of an act. Without the first there is no act.
func (a *Recorder) Do(ctx context.Context, act Act, f func() error) error {
	if act.Unabridged && len(act.Detail) > mostWhole && a.needsApproval(act) {
		return Refuse("nothing was done: describing this takes %d bytes, and approvers can be shown %d. Use fewer or shorter names", len(act.Detail), mostWhole)
	}
	return a.run(ctx, act.Actor, act.Begin(""), act.Outcome, f)
}

// needsApproval reports whether others must approve an act, under its own policy or for what it amounts to.
func (a *Recorder) needsApproval(act Act) bool {
	s, begin := a.h.State(), act.Begin("")
	s.Spare(begin)
	return s.NeedsApproval(begin, act.Actor, a.h.Name(), time.Now())
}

// DoAs is do for an act that says more of itself than a line. What a member's program does not know of that is left out.
func (a *Recorder) DoAs(ctx context.Context, actor cluster.Actor, begin *cluster.BeginAct, f func() error) error {
	return a.run(ctx, actor, begin, "", f)
}

func (a *Recorder) run(ctx context.Context, actor cluster.Actor, begin *cluster.BeginAct, outcome string, f func() error) error {
	if err := a.h.Member(); err != nil {
		return err
	}
	id := a.begin()
	begin.ID = id
	a.h.State().Spare(begin)
	if _, err := a.h.Cluster.Apply(ctx, begin, actor); err != nil && !errors.Is(err, cluster.Behind) { // then it is recorded, and this node sees that a moment later
		if errors.Is(err, cluster.Uncertain) { // what is uncertain is the record alone
			err = &cluster.Error{Code: cluster.NoLeader, Message: "the cluster lost its leader while the action was being recorded: try again"}
		}
		if !errors.Is(err, cluster.NeedsApproval) { // which says so
			err = fmt.Errorf("nothing was done: %w", err)
		}
		a.ended(id, "", err) // it may stand in the trail all the same
		return err
	}
	err := f()
	a.end(id, actor, outcome, err)
	return err
}

// begin takes note of an act of this process.
func (a *Recorder) begin() (id string) {
	id = cluster.NewID()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.own[id] = nil
	return id
}

// ended takes note of how an act ended, for as long as the cluster may not know.
func (a *Recorder) ended(id, outcome string, err error) *cluster.EndAct {
	end := &cluster.EndAct{ID: id, Result: resultOf(err), Detail: Line(outcome)}
	if err != nil {
		end.Detail = Line(err.Error())
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.own[id] = end
	return end
}

// end records how an act ended. A record that cannot be made now waits in the outbox.
func (a *Recorder) end(id string, actor cluster.Actor, outcome string, err error) {
	w := waiting{End: a.ended(id, outcome, err), Actor: actor}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if _, err := a.h.Cluster.Apply(ctx, w.command(), a.h.Self()); err != nil && !errors.Is(err, cluster.NotFound) {
		a.keep(w)
	}
}

func resultOf(err error) string {
	if err == nil {
		return cluster.Done
	}
	if _, ok := errors.AsType[refusal](err); ok {
		return cluster.Refused
	}
	return cluster.Failed
}

// DoLocally is do for what a node must be able to do without a quorum, such as opening a slot. Where
// nothing can be replicated, the act is authorized by the state that this node has, and recorded in the
// outbox before it runs.
func (a *Recorder) DoLocally(ctx context.Context, act Act, f func() error) error {
	if err := a.h.Member(); err != nil {
		return err
	}
	if a.h.Cluster.Status().Quorum {
		return a.Do(ctx, act, f)
	}
	if err := a.h.State().CheckAPIToken(act.Actor, a.h.Now()); err != nil {
		return err
	}
	if err := cluster.Authorize(a.h.State(), act.Actor, a.h.Name(), act.Permission, act.slot()); err != nil {
		return err
	}
	if err := a.h.State().CheckUses(act.Begin(""), act.Actor); err != nil {
		return err
	}
	if a.needsApproval(act) {
		return Refuse("this needs approval, which is not possible while the cluster has no majority: wait until it has")
	}
	began := time.Now().UTC().Format(time.RFC3339)
	id := a.begin()
	begin := &cluster.BeginAct{ID: id, Act: act.Name, Object: act.Object, Permission: act.Permission, Slot: act.slot(), Kinds: cluster.ListOf(act.Kinds...),
		Detail: Line("begun at " + began + " without a quorum; " + act.Detail)}
	if err := a.keep(waiting{Begin: begin, Actor: act.Actor}); err != nil {
		err = fmt.Errorf("nothing was done, because it could not be recorded: %w", err)
		a.ended(id, "", err)
		return err
	}
	err := f()
	a.keep(waiting{End: a.ended(id, act.Outcome, err), Actor: act.Actor})
	return err
}

// Note records something that happened on this node and changes nothing replicated: a log-in, a part of a
// code that came in. act is one of cluster.Note...; object and detail must hold no secret. Where the
// cluster cannot take it now, it waits in the outbox, with the time; the error is of the disk, or of a note
// that is not valid.
func (a *Recorder) Note(ctx context.Context, actor cluster.Actor, act, object, result, detail string) error {
	n := &cluster.RecordNote{Actor: actor, Act: act, Object: Line(object), Result: result, Detail: Line(detail)}
	at := time.Now().UTC()
	var err error = cluster.NoLeader
	if a.h.Cluster.Status().Quorum && a.h.Removed().IsZero() { // one that was removed sees the leader for a moment more
		if _, err = a.h.Cluster.Apply(ctx, n, a.h.Self()); err == nil || errors.Is(err, cluster.Behind) {
			return nil
		}
	}
	if errors.Is(err, cluster.Invalid) || errors.Is(err, cluster.Denied) {
		return err
	}
	n.Detail = Line("at " + at.Format(time.RFC3339) + " without a quorum; " + detail)
	return a.keep(waiting{Note: n, Actor: a.h.Self()})
}

// Line makes a text fit for one line of the audit trail.
func Line(s string) string { return cleaned(s, 480) }

// cleaned is s without what cannot be printed, and its beginning where it has more than so many bytes.
func cleaned(s string, most int) string {
	out := make([]rune, 0, len(s))
	size := 0
	for _, r := range s {
		if !unicode.IsPrint(r) {
			r = ' '
		}
		if size += utf8.RuneLen(r); size > most {
			return string(out) + "…"
		}
		out = append(out, r)
	}
	return string(out)
}

// IsRefusal reports whether an error means that nothing was done, because what was asked for may not or
// cannot be; its text is for the person who asked.
func IsRefusal(err error) bool {
	_, ok := errors.AsType[refusal](err)
	return ok
}
