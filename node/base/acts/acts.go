// Package acts provides the services that all parts of a node share: access to the node, the recording of actions in the audit
// log, and background jobs.
package acts

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// A Recorder authorizes each action on an HSM and writes it to the audit log before it runs, and its result afterwards.
type Recorder struct {
	h *Host

	mu  sync.Mutex
	own map[string]*commands.EndAct // acts of this process whose end the cluster may not know; nil while running

	reported map[string]bool // by object: the slots whose tokens the cluster knows; see names.go

	wrong wrongSecrets
}

func newRecorder(h *Host) *Recorder {
	return &Recorder{h: h, own: map[string]*commands.EndAct{}, reported: map[string]bool{}}
}

// An Act is an audited action. The audit log shows its name and object.
type Act struct {
	Caller     callers.Caller
	Permission model.Permission
	Name       string // "slot.activate"
	Object     string // "slot/payments"
	Detail     string

	Kinds  []string     // the kinds of its keys, which the slot's purpose must allow
	Key    model.ActKey // the key that gets a certificate, or goes into escrow
	Signer string       // the slot of the signing CA key, unless the key signs itself
	Escrow string       // fingerprint of the master escrow key for which it wraps a key

	Renamed model.KeyNames // the new names of a key
	Last    bool           // see commands.BeginAct
	Package string         // likewise
	Offline []string       // likewise

	Unabridged bool   // approvers must be able to read all of Detail, and the audit log gets more than one line of it
	Outcome    string // the detail of the success record; unlike Detail, approvals do not cover it

	Claims    []string      // see commands.BeginAct
	Reserves  []string      // likewise
	OutcomeOf func() string // replaces an Outcome that is known only after the success

	Scope   model.Scope   // further slots and keys for the audit log
	Creates func() string // returns the fingerprint of its new key, after the success
}

// An Outcome is what the record of a successful act says.
type Outcome struct{ Detail, Key string }

// Created returns the outcome of an act that has created a key.
func Created(fingerprint string) Outcome { return Outcome{KeyCreated(fingerprint), fingerprint} }

func (a Act) outcome() Outcome {
	switch {
	case a.Creates != nil:
		return Created(a.Creates())
	case a.OutcomeOf != nil:
		return Outcome{Detail: a.OutcomeOf()}
	}
	return Outcome{Detail: a.Outcome}
}

// KeyCreated returns the detail of Created. A key's names do not identify it.
func KeyCreated(fingerprint string) string { return KeyCreatedPrefix + Short(fingerprint) }

// KeyCreatedPrefix begins the result of KeyCreated.
const KeyCreatedPrefix = "the new key has the fingerprint "

// slot returns the label of the act's slot, or "".
func (a Act) slot() string {
	if label, ok := strings.CutPrefix(a.Object, "slot/"); ok {
		return label
	}
	return ""
}

// A refusal is an error after which nothing was done, because it is not allowed or not possible. Other errors are recorded as failures.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// Refuse returns a refusal with a formatted message: see IsRefusal.
func Refuse(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

// Refusing marks an error as a refusal.
func Refusing(err error) error { return refusal{err} }

// AskFor requests approval, if a policy requires it, for an act that a job is about to begin, so that the requester learns of
// it at once. begin must equal the later record, except for its ID.
func (a *Recorder) AskFor(ctx context.Context, caller callers.Caller, begin *commands.BeginAct) error {
	begin.ID = model.NewID()
	return a.h.Cluster.Ask(ctx, begin, caller)
}

// Begin returns the first record of an act.
func (a Act) Begin(id string) *commands.BeginAct {
	begin := &commands.BeginAct{ID: id, Act: a.Name, Object: a.Object, Detail: Line(a.Detail), Permission: a.Permission, Slot: a.slot(),
		Kinds: model.ListOf(a.Kinds...), Signer: a.Signer, Escrow: a.Escrow, Renamed: a.Renamed, Last: a.Last, Package: a.Package,
		Claims: model.ListOf(a.Claims...), Reserves: model.ListOf(a.Reserves...), Scope: a.Scope, Offline: model.ListOf(a.Offline...)}
	if a.Key.Fingerprint != "" {
		begin.Keys = model.ListOf(a.Key)
	}
	if begin.Detail != a.Detail {
		begin.Digest = fmt.Sprintf("%x", sha256.Sum256([]byte(a.Detail)))
		begin.Whole = text.Sanitize(a.Detail, maxDetail)
		begin.Unabridged = a.Unabridged
	}
	return begin
}

// maxDetail limits the unabridged detail that approvers can read.
const maxDetail = 30_000

// Do runs f between the two records of an act. If the first cannot be written, f does not run.
func (a *Recorder) Do(ctx context.Context, act Act, f func() error) error {
	if act.Unabridged && len(act.Detail) > maxDetail && a.needsApproval(act) {
		return Refuse("nothing was done: describing this takes %d bytes, and approvers can be shown %d. Use fewer or shorter names", len(act.Detail), maxDetail)
	}
	return a.Run(ctx, act.Caller, act.Begin(""), act.outcome, f)
}

// needsApproval reports whether an act needs approval, under its own policy or because of its effects.
func (a *Recorder) needsApproval(act Act) bool {
	return fsm.NeedsApproval(a.h.State(), act.Begin(""), act.Caller.Actor, a.h.Name(), time.Now())
}

// DoAs is Do for an act with a prepared first record.
func (a *Recorder) DoAs(ctx context.Context, caller callers.Caller, begin *commands.BeginAct, f func() error) error {
	return a.DoWithOutcome(ctx, caller, begin, func() string { return "" }, f)
}

// DoWithOutcome is DoAs for an act whose success record has a detail. outcome is called once f has succeeded.
func (a *Recorder) DoWithOutcome(ctx context.Context, caller callers.Caller, begin *commands.BeginAct, outcome func() string, f func() error) error {
	return a.Run(ctx, caller, begin, Act{OutcomeOf: outcome}.outcome, f)
}

// Run is DoWithOutcome for an act that may create a key.
func (a *Recorder) Run(ctx context.Context, caller callers.Caller, begin *commands.BeginAct, outcome func() Outcome, f func() error) error {
	if err := a.h.Member(); err != nil {
		return err
	}

	id := a.begin()
	begin.ID = id

	// After model.Behind the act is recorded, and this node sees that a moment later.
	if _, err := a.h.Cluster.Apply(ctx, begin, caller); err != nil && !errors.Is(err, model.Behind) {
		if errors.Is(err, model.Uncertain) { // only the record is uncertain
			err = &model.Error{Code: model.NoLeader, Message: "the cluster lost its leader while the action was being recorded: try again"}
		}
		if !errors.Is(err, model.NeedsApproval) { // that error says it already
			err = fmt.Errorf("nothing was done: %w", err)
		}
		a.ended(id, Outcome{}, Refusing(err)) // the first record may be in the log anyway, and a refusal returns its approval
		return err
	}

	err := a.checkCurrent(begin)
	if err == nil {
		err = f()
	}
	if err != nil {
		a.end(id, caller.Actor, Outcome{}, err)
		return err
	}
	a.end(id, caller.Actor, outcome(), nil)
	return nil
}

// checkCurrent refuses an act that claims or reserves names if this node's state does not show the act yet. The node is then behind, and may
// not know what the previous act with the same claims has changed.
func (a *Recorder) checkCurrent(begin *commands.BeginAct) error {
	if _, seen := a.h.State().Acts[begin.ID]; seen || len(begin.Claims.Items())+len(begin.Reserves.Items()) == 0 {
		return nil
	}
	return Refusing(&model.Error{Code: model.Changed, Message: "nothing was done, because " + a.h.Name() + " is behind the other nodes: try again"})
}

// begin registers a running act and returns its ID.
func (a *Recorder) begin() (id string) {
	id = model.NewID()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.own[id] = nil
	return id
}

// ended remembers the result of an act until the cluster has it.
func (a *Recorder) ended(id string, outcome Outcome, err error) *commands.EndAct {
	end := &commands.EndAct{ID: id, Result: resultOf(err), Detail: Line(outcome.Detail), Key: outcome.Key}
	if err != nil {
		end.Detail = Line(err.Error())
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.own[id] = end
	return end
}

// end records how an act ended. A record that cannot be made now waits in the outbox.
func (a *Recorder) end(id string, actor model.Actor, outcome Outcome, err error) {
	w := outboxRecord{End: a.ended(id, outcome, err), Actor: actor}
	s := a.h.State()
	if w.End.Result != model.Refused && s.ReservesNames(s.Acts[id]) && a.lacksReport(s.Acts[id].Object) {
		a.enqueue(w)
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if _, err := a.h.Cluster.Apply(ctx, w.command(), a.h.Self()); err != nil && !errors.Is(err, model.NotFound) {
		a.awaitReport(a.h.State().Acts[id])
		a.enqueue(w)
	}
}

func resultOf(err error) string {
	switch {
	case err == nil:
		return model.Done
	case IsRefusal(err):
		return model.Refused
	}
	return model.Failed
}

// DoLocally is Do for acts that must work without a quorum, such as opening a slot. Without one, the act is authorized
// against the local state, and recorded in the outbox before it runs. So it is while the cluster takes no commands because a node
// has not been upgraded: the other nodes must be able to open and close their slots.
func (a *Recorder) DoLocally(ctx context.Context, act Act, f func() error) error {
	if err := a.h.Member(); err != nil {
		return err
	}
	if !a.h.Cluster.Status().Quorum || a.h.State().NeedsUpgrade() {
		return a.doAlone(ctx, act, f)
	}

	ran := false
	err := a.Do(ctx, act, func() error {
		ran = true
		return f()
	})
	if ran || !errors.Is(err, model.NoLeader) || ctx.Err() != nil || a.h.Cluster.Status().Quorum {
		return err
	}

	// The node was already cut off, and has noticed that only now. If the first record has reached the log, it ends there as refused.
	if err := a.h.Member(); err != nil {
		return err
	}
	return a.doAlone(ctx, act, f)
}

// CheckUpgraded refuses an act while some member has last run a version whose rules this one does not follow.
func (a *Recorder) CheckUpgraded(act Act) error {
	s := a.h.State()
	if !s.NeedsUpgrade() {
		return nil
	}
	return Refusing(state.CheckProtocol(s, act.Begin(""), act.Caller.Actor))
}

// doAlone is DoLocally without a quorum.
func (a *Recorder) doAlone(ctx context.Context, act Act, f func() error) error {
	if err := a.h.State().CheckAPIToken(act.Caller.Actor, a.h.Now()); err != nil {
		return err
	}
	if err := state.Authorize(a.h.State(), act.Caller.Actor, a.h.Name(), act.Permission, act.slot()); err != nil {
		return err
	}
	if err := a.CheckRehearsal(act.Name); err != nil {
		return err
	}

	if err := rules.CheckUses(a.h.State(), act.Begin(""), act.Caller.Actor); err != nil {
		return err
	}
	if a.needsApproval(act) {
		if err := a.CheckUpgraded(act); err != nil {
			return err
		}
		return Refuse("this needs approval, which is not possible while the cluster has no majority: wait until it has")
	}
	if err := act.Caller.Review(ctx, a.h.State(), act.Begin("")); err != nil {
		return err
	}

	began := time.Now().UTC().Format(time.RFC3339)
	id := a.begin()
	begin := &commands.BeginAct{ID: id, Act: act.Name, Object: act.Object, Permission: act.Permission, Slot: act.slot(), Kinds: model.ListOf(act.Kinds...),
		Detail: Line("begun at " + began + " without a quorum; " + act.Detail), Scope: act.Scope}

	if err := a.enqueue(outboxRecord{Begin: begin, Actor: act.Caller.Actor}); err != nil {
		err = fmt.Errorf("nothing was done, because it could not be recorded: %w", err)
		a.ended(id, Outcome{}, err)
		return err
	}

	err := f()
	a.enqueue(outboxRecord{End: a.ended(id, Outcome{Detail: act.Outcome}, err), Actor: act.Caller.Actor})
	return err
}

// Note records an event that changes no replicated state, such as a login or the arrival of a share. act is one of
// model.Note...; object and detail must hold no secret. If the cluster cannot accept the note now, it waits in the outbox,
// with its time. An error means that the note is invalid or cannot be stored.
func (a *Recorder) Note(ctx context.Context, actor model.Actor, act, object, result, detail string) error {
	n := &commands.RecordNote{Actor: actor, Act: act, Object: Line(object), Result: result, Detail: Line(detail)}
	at := time.Now().UTC()
	var err error = model.NoLeader
	if a.h.Cluster.Status().Quorum && a.h.Removed().IsZero() { // a removed node briefly still sees the leader
		if _, err = a.h.Cluster.Apply(ctx, n, a.h.Self()); err == nil || errors.Is(err, model.Behind) {
			return nil
		}
	}
	if errors.Is(err, model.Invalid) || errors.Is(err, model.Denied) {
		return err
	}
	n.Detail = Line("at " + at.Format(time.RFC3339) + " without a quorum; " + detail)
	return a.enqueue(outboxRecord{Note: n, Actor: a.h.Self().Actor})
}

// IsRefusal reports whether err means that nothing was done, because it is not allowed or not possible. Its text is for the user.
func IsRefusal(err error) bool {
	_, ok := errors.AsType[refusal](err)
	return ok
}

// KeysOf lists a node's keys for an act. The order is fixed, because an approval covers exactly this list.
func KeysOf(held model.Inventory, prints []string) []model.ActKey {
	list := make([]model.ActKey, 0, len(prints))
	for _, fp := range slices.Sorted(slices.Values(prints)) {
		list = append(list, model.ActKey{Fingerprint: fp, Label: held.List().Get(fp).Label})
	}
	return list
}
