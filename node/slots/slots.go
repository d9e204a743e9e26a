// Package slots manages a node's tokens: it creates and opens slots, and stores and changes their codes.
//
// A slot is a set of PKCS#11 tokens, at most one on each node, that are meant to have the same keys. A seat is this node's token in a
// slot, and a code is the user PIN of a token. record.go has what the node stores for each seat.
package slots

import (
	"bytes"
	"context"
	"crypto"
	"crypto/hpke"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/internal/progress"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
)

// Slots manages this node's tokens. It creates and removes slots itself, and embeds the layers below, each of which uses only those
// declared before it.
type Slots struct{ sharer }

type (
	// A recordStore stores the records of tokens, including those of removed slots.
	recordStore struct {
		h      *acts.Host
		sealer Sealer

		storing sync.RWMutex // locked while a token is removed or comes back, so that save cannot store an older record of it
		mu      sync.Mutex
		left    map[string]seatRecord // the tokens that were removed from their slots, by seatRecord.token
	}

	// A table holds the runtime state of this node's tokens.
	table struct {
		recordStore
		deps Deps
		wake chan struct{} // wakes Follow: there may be something to open or to report

		creating sync.Map // the labels for which Create is running

		mu         sync.Mutex
		seats      map[string]*seat                // by slot label
		unfinished []seatRecord                    // interrupted creations, whose tokens may or may not exist
		same       map[string]coverage.KnownTokens // by slot label
		keyCache   map[string][]string             // the fingerprints on tokens that are being adopted: see cachedKeys

		inspections map[inspectionKey]Inspection // of tokens that are about to be adopted
		adopting    sync.Mutex                   // held while a token without a seat is logged in
	}

	// A reporter sends the state of the tokens to the cluster.
	reporter struct {
		table
		reportingRemovals sync.Mutex // see reportRemovals
	}

	// An opener opens and closes tokens.
	opener struct{ reporter }

	// A changer changes codes and who has them.
	changer struct{ opener }

	// A sharer gives tokens the codes that custodians hold together.
	sharer struct{ changer }
)

// A seat holds the runtime state of this node's token in a slot.
type seat struct {
	changing  sync.Mutex // one change of code, mode or activation, or one check of the token, at a time
	reporting sync.Mutex // one report to the cluster at a time

	// Guarded by table.mu.
	rec         seatRecord
	state       model.SeatState
	reason      string
	open        bool              // logged in; the module keeps the token open across its restarts
	stale       bool              // during a change of the code: the token has refused the old code
	noToken     bool              // the HSM did not show the token at the last attempt to open it
	missing     bool              // the HSM does not show the token, although it should be connected: see SetMissing
	emptied     bool              // another program seems to have initialized the token: see reopenIfEmptied
	since       time.Time         // when state last changed
	by          string            // who opened the token
	changes     int               // how often the code was changed since the node started
	stated      receiverStatement // the statement of its receiver keys, as it was last verified
	statedRSA   receiverStatement // the same for the RSA transport key
	tested      string            // the domain and wrapping key of the slot when the token was last tested
	attested    time.Time         // when the receiver keys were last checked, by Config.Now
	rotateAfter time.Time         // earliest retry of a failed scheduled change
	carryAfter  time.Time         // earliest retry of a refused commands.CarrySeat

	preparedCode  []byte    // the code of a manual slot, kept for its custodians to replace it
	preparedUntil time.Time // when that code is wiped
}

// New reads which slots the node has. They open once Follow runs.
func New(h *acts.Host, deps Deps) *Slots {
	s := &Slots{}
	s.h, s.sealer, s.deps, s.wake, s.seats = h, deps.Sealer, deps, make(chan struct{}, 1), map[string]*seat{}
	s.keyCache = map[string][]string{}
	s.inspections = map[inspectionKey]Inspection{}
	records, err := store.All[seatRecord](h.Store, store.Seats)
	if err != nil {
		h.Log.Error("the slots of this node cannot be read", "error", err)
	}
	if s.left, err = readLeft(h.Store); err != nil {
		h.Log.Error("the tokens of removed slots cannot be read", "error", err)
	}

	for _, r := range s.left {
		s.registerToken(r)
	}

	for _, r := range readdress(records) {
		if err := s.save(r); err != nil {
			h.Log.Error("a slot's record cannot be stored", "slot", r.Slot, "error", err)
		}
	}

	for _, r := range records {
		r.bringIntoRange()
		if r.Serial == "" {
			s.unfinished = append(s.unfinished, r)
			continue
		}
		s.registerToken(r)
		s.seats[r.Slot] = &seat{rec: r, state: model.Down, reason: waitingReason(r), since: time.Now()}
	}

	return s
}

// waitingReason tells users what a closed slot waits for.
func waitingReason(r seatRecord) string {
	switch {
	case r.Mode == model.Shared, r.Refused && r.Next > 0:
		return "waits for its custodians"
	case r.ChangedOn != "":
		return changedReason(r.ChangedOn)
	case r.Changing:
		return "waits for its authentication code. The node stopped while it was being changed: try the new code first, then the old one"
	case r.WentBack && r.Refused:
		return wentBackReason
	case r.Mode == model.Manual && !r.isKept():
		return "waits for its authentication code"
	case r.Refused && r.Code == nil:
		return forgottenReason
	case r.Refused:
		return refusedReason
	}

	return "is activated as soon as its module runs"
}

// Nudge wakes the loop that opens and reports slots.
func (s *table) Nudge() { retry.Wake(s.wake) }

// Here lists the slots of this node.
func (s *table) Here() []View {
	state := s.h.State()
	s.mu.Lock()
	defer s.mu.Unlock()

	list := []View{}
	for _, label := range slices.Sorted(maps.Keys(s.seats)) {
		t := s.seats[label]
		inv := state.Keys[label][s.h.Name()]
		since := t.since
		by := t.by
		if t.state == model.Active && !t.rec.Opened.IsZero() {
			since = t.rec.Opened
			by = t.rec.OpenedBy
		}

		list = append(list, View{
			Label: label, Node: s.h.Name(), Module: t.rec.Module, Serial: t.rec.Serial, Mode: t.rec.Mode, State: t.state, Reason: t.reason,
			Since: since, By: by, Keys: inv.List().Len(), Loose: inv.Loose, Listed: inv.Reported, Min: t.rec.MinCode, Max: t.rec.MaxCode,
			Fixed: s.lacks(t.rec.Module, "C_SetPIN"), FixedKeys: s.lacks(t.rec.Module, "C_SetAttributeValue"), Named: s.Named(t.rec.Module),
			Unnoticed: s.unnoticed(t), Tried: t.rec.Tried, Waits: state.Slots[label].Seats[s.h.Name()].Waits, CodeFacts: t.facts(),
			Unsupported: s.unsupported(t), OwnKeys: s.hidesOwnKeys(t), SharedCode: t.rec.Refused && t.rec.Next > 0,
			Custodians: awaitsCustodians(state.Slots[label], s.h.Name()), Same: model.ListOf(s.sameTokenNodesLocked(state.Slots[label])...),
		})
	}

	return list
}

// One returns one slot of this node.
func (s *table) One(label string) (View, error) {
	for _, v := range s.Here() {
		if v.Label == label {
			return v, nil
		}
	}
	return View{}, s.noSlotError(label)
}

func (s *recordStore) noSlotError(label string) error { return s.h.NoSlot(label) }

// lock locks the seat of a slot against other changes, and returns it with the function that unlocks it.
func (s *table) lock(ctx context.Context, label string) (*seat, func(), error) {
	s.mu.Lock()
	t := s.seats[label]
	s.mu.Unlock()

	if t == nil {
		return nil, nil, s.noSlotError(label)
	}

	for deadline := time.Now().Add(lockTimeout); !t.changing.TryLock(); time.Sleep(10 * time.Millisecond) {
		if ctx.Err() != nil || time.Now().After(deadline) {
			return nil, nil, acts.Refuse("nothing was done, because node %s is still checking or changing slot %q: "+
				"try again, and check its HSM if this continues", s.h.Name(), label)
		}
	}

	if !s.has(t) {
		t.changing.Unlock()
		return nil, nil, s.noSlotError(label)
	}
	return t, func() { t.changing.Unlock(); s.Nudge() }, nil // changes are reported after unlocking
}

// has reports whether t is still a seat of this node: its slot may have been removed.
func (s *table) has(t *seat) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seats[t.rec.Slot] == t
}

func (s *table) recordOf(t *seat) seatRecord {
	s.mu.Lock()
	defer s.mu.Unlock()
	return t.rec
}

// lockCode is lock for callers that bring the current code. It fails if the code has changed during the wait, because the token would
// count the caller's code as a wrong try.
func (s *table) lockCode(ctx context.Context, label string) (*seat, func(), error) {
	s.mu.Lock()
	before := 0
	if t := s.seats[label]; t != nil {
		before = t.changes
	}
	s.mu.Unlock()

	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return nil, nil, err
	}

	s.mu.Lock()
	changed := t.changes != before
	s.mu.Unlock()

	if changed {
		unlock()
		return nil, nil, acts.Refuse("somebody else has just changed the authentication code of slot %q, so yours was not tried: reload the page first", label)
	}
	return t, unlock, nil
}

// lockTimeout bounds the wait for the lock of a seat. The node's own checks hold that lock too, and they create keys, which takes
// seconds.
const lockTimeout = 30 * time.Second

func (s *table) record(label string) (seatRecord, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.seats[label]; t != nil {
		return t.rec, nil
	}
	return seatRecord{}, s.noSlotError(label)
}

// Module returns the module of a slot's token.
func (s *table) Module(label string) (*hsm.Module, error) {
	rec, err := s.record(label)
	if err != nil {
		return nil, err
	}
	return s.deps.Module(rec.Module)
}

// Token returns the token of a slot that is open, in the slot's key domain.
func (s *table) Token(label string) (*hsm.Token, error) {
	s.mu.Lock()
	t := s.seats[label]
	var rec seatRecord
	var state model.SeatState
	var open bool
	if t != nil {
		rec = t.rec
		state = t.state
		open = t.open
	}
	s.mu.Unlock()

	if t == nil {
		return nil, s.noSlotError(label)
	}
	if state == model.Down && s.Comes(label) {
		return nil, acts.Because(acts.SlotClosed, acts.Refuse("slot %q is closed on node %s, which activates it automatically: "+
			"try again in a moment", label, s.h.Name()))
	}

	if state != model.Active {
		err := acts.Because(acts.SlotClosed, acts.Refuse("slot %q is closed on node %s: activate it first", label, s.h.Name()))
		if state == model.Down && !open && (!rec.opensAutomatically() || rec.Refused) {
			err = acts.Lasting{Err: err}
		}
		return nil, err
	}

	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return nil, err
	}
	return mod.Token(rec.Serial).In(s.h.State().Labeled(label).Domain.ID), nil
}

// resolveToken finds the token for a new seat, stores its code lengths in rec, and checks the given code.
func (s *Slots) resolveToken(ctx context.Context, caller callers.Caller, mod *hsm.Module, rec *seatRecord, n NewSlot) error {
	info, err := mod.Info(ctx)
	if err != nil {
		return err
	}

	for _, t := range info.Tokens {
		if t.Initialized && t.Label == n.Label && n.Serial == "" {
			if why := s.unopenable(NewSlot{Label: n.Label, Module: mod.Name(), Serial: t.Serial}); why != "" {
				return acts.Refuse("module %s already has a token %q. The %s", mod.Name(), t.Label, why)
			}
			return acts.Refuse("module %s already has a token %q (serial %s): use that one, or choose another label. "+
				"Only if no program needs its keys, delete it with the HSM's own tool", mod.Name(), t.Label, t.Serial)
		}
	}

	if n.Serial != "" {
		t, err := s.findExistingToken(ctx, mod, caller, n)
		if err != nil {
			return err
		}
		if err := s.checkUnused(mod.Name(), t.Serial); err != nil {
			return err
		}
		if err := tokens.CheckRecordable(n.Label, mod.Name(), t); err != nil {
			return acts.Refusing(err)
		}

		rec.Serial = t.Serial
		rec.Label = t.Label
		rec.MinCode = t.MinCode
		rec.MaxCode = t.MaxCode

		if len(n.Code) == 0 {
			if hint := s.refusedCodeHint(mod.Name(), t.Serial); hint != "" {
				return acts.Refuse("enter the current authentication code of token %s. %s", t.Serial, hint)
			}
			if left := s.leftToken(mod.Name(), t.Serial); left.hasOnlyCode() {
				return acts.Refuse("only node %s knows the authentication code of token %s, from the removed slot %q: "+
					"create the slot with that label", s.h.Name(), t.Serial, left.Slot)
			}
			if why := s.unopenable(NewSlot{Label: n.Label, Module: mod.Name(), Serial: t.Serial}); why != "" {
				return acts.Refuse("the %s", why)
			}
			return acts.Refuse("the token %q already exists: enter its authentication code to use it", n.Label)
		}

		if maker := info.ProfileOf(t).Maker; !maker.Takes(n.Code) {
			return acts.Refusing(&hsm.Error{Code: hsm.CodeForm, Object: "token " + t.Serial, Detail: maker.Code})
		}
		return nil
	}

	t, err := info.Free()
	if err != nil {
		return acts.Refusing(fmt.Errorf("module %s: %w", mod.Name(), err))
	}

	showChosenHSM(caller, mod, t)
	if mod.Profile().OneToken != "" { // the module's only token keeps its label, so its address is known in advance
		if err := s.checkUnused(mod.Name(), hsm.Address(t.Number, t.Label)); err != nil {
			return err
		}
	}

	rec.MinCode = t.MinCode
	rec.MaxCode = t.MaxCode
	return n.checkNewCode(s.h.State().Slots[n.Label], s.h.Name(), rec.MinCode, rec.MaxCode)
}

// initialize creates a token. It stores the record first, so that the node finds the token after a crash.
func (s *Slots) initialize(ctx context.Context, mod *hsm.Module, rec seatRecord, n NewSlot, domain bool) error {
	code := bytes.Clone(n.Code)
	defer func() { clear(code) }()

	var err error
	if rec.Mode == model.Generated {
		if code, err = tokens.NewCode(rec.MinCode, rec.MaxCode); err != nil {
			return err
		}
	}
	if rec.Mode != model.Manual {
		rec.Mode, _ = clusterMode(rec.Mode) // a record in kept mode is a manual one with a code
		if rec.Code, err = s.sealCode(&rec, code); err != nil {
			return err
		}
	}

	officer, err := s.newOfficer(ctx, &rec, domain)
	if err != nil {
		return err
	}
	defer clear(officer)

	if err := s.save(rec); err != nil {
		return err
	}

	s.h.Fault("slot: recorded")
	made, err := mod.InitToken(ctx, rec.Slot, bytes.Clone(officer), bytes.Clone(code))
	if made.Serial == "" {
		// The token may exist anyway, and be visible only after the module restarts.
		if errors.Is(err, hsm.Timeout) || errors.Is(err, hsm.Down) || mod.Restart(ctx) == nil {
			s.mu.Lock()
			s.unfinished = append(s.unfinished, rec)
			s.mu.Unlock()
			s.Nudge()
		}
		return fmt.Errorf("creating the token: %w", err)
	}

	s.h.Fault("slot: token made")
	rec.Serial = made.Serial
	rec.Label = made.Label
	rec.CodeSince = time.Now().UTC().Round(0)
	if err := s.begin(ctx, rec, code, nil); err != nil || !domain {
		return err
	}
	progress.Stage(ctx, "Joining the key domain, and testing its protection")
	if err := s.deps.Domains.Enter(ctx, callers.Unreviewed(rec.By), rec.Slot, officer, n.DomainNodes); err != nil {
		return outsideDomain{err}
	}
	return nil
}

// begin stores a new seat, opens it, and records it in the cluster. Then it runs switchMode, unless that is nil, before anything else
// can lock the seat.
func (s *Slots) begin(ctx context.Context, rec seatRecord, code []byte, switchMode func(*seat) error) error {
	if err := s.storeSeat(rec); err != nil {
		return err
	}

	t := &seat{rec: rec, state: model.Down, reason: waitingReason(rec), since: time.Now()}
	s.mu.Lock()
	s.seats[rec.Slot] = t
	delete(s.keyCache, rec.token())
	maps.DeleteFunc(s.inspections, func(k inspectionKey, _ Inspection) bool { return k.token == rec.token() })
	s.mu.Unlock()

	s.h.Fault("slot: stored")
	t.changing.Lock()
	defer t.changing.Unlock()

	if err := s.login(ctx, t, code, rec.By.String(), time.Time{}); err != nil {
		return err
	}
	if err := s.putSeat(ctx, t); err != nil {
		return s.undoRefused(ctx, t, err)
	}

	s.keepForCustodians(t, code)
	if switchMode == nil {
		return nil
	}
	defer s.Nudge()

	if err := switchMode(t); err != nil { // the slot exists now, so the error must not count as a refusal, whatever its cause
		return errs.Mark(errs.ErrUnavailable, "slot %q was created, but the change of its authentication code did not complete: %v. "+
			"It is in %s mode: check it, and switch the mode if needed", rec.Slot, err, ModeName(s.recordOf(t).Mode))
	}
	return nil
}

// putSeat records the seat in the cluster, in the name of the seat's creator. If the creator has lost the permission, the node records
// the seat in its own name, because the token exists anyway.
func (s *reporter) putSeat(ctx context.Context, t *seat) error {
	s.mu.Lock()
	facts := t.facts()
	rec := t.rec
	state := t.state
	reason := t.reason
	s.mu.Unlock()

	if rec.Told { // the cluster has listed the seat before, so the token was removed from its slot without this node
		rec.From = origins(s.h.State(), rec, nil)
	}

	put := &commands.PutSeat{Slot: rec.Slot, Sync: rec.Sync, WentBack: rec.WentBack, Seat: model.Seat{
		From:   model.ListOf(rec.From...),
		Module: rec.Module, Serial: rec.Serial, Mode: rec.Mode, State: state, Reason: reason,
		Receiver: rec.Receiver, MinCode: rec.MinCode, MaxCode: rec.MaxCode, Generation: rec.Generation, Next: rec.Next,
		CodeFacts: facts, Wrapping: rec.Wrapping, Software: s.software(rec.Module, rec.Serial), NoDestroy: s.noDestroy(rec.Module, rec.Serial),
		NoSeal: s.noSeal(rec.Module, rec.Serial),
	}}
	if rec.Returns {
		put.Restrictions = rec.Restrictions
	}

	if len(rec.Officer.Key) > 0 {
		put.Officer = rec.Officer
		put.Officer.Serial = rec.Serial
	}

	_, err := s.h.Cluster.Apply(ctx, put, callers.Unreviewed(rec.By))
	if errors.Is(err, model.Denied) {
		_, err = s.h.Cluster.Apply(ctx, put, s.h.Self())
	}
	if err != nil {
		return err
	}

	return s.update(t, func() {
		t.rec.Told = true
		t.rec.WentBack = false
		t.rec.Sync = ""
		t.rec.From = nil
		t.rec.Officer = model.Officer{}
		t.rec.Restrictions = nil
	})
}

// updateOrLog is like update, but only logs a failure. It is for changes that have already happened on the token.
func (s *table) updateOrLog(t *seat, f func()) {
	if err := s.update(t, f); err != nil {
		s.h.Log.Error("a slot's record cannot be stored", "slot", s.recordOf(t).Slot, "error", err)
	}
}

// update changes a seat and stores its record.
func (s *table) update(t *seat, f func()) error {
	s.mu.Lock()
	f()
	rec := t.rec
	s.mu.Unlock()
	return s.save(rec)
}

// IsOpen reports whether a slot of this node is open now. The replicated state may predate the last restart.
func (s *table) IsOpen(label string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.seats[label]
	return t != nil && t.state == model.Active
}

// Active returns the labels of this node's open slots.
func (s *table) Active() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var labels []string
	for label, t := range s.seats {
		if t.state == model.Active {
			labels = append(labels, label)
		}
	}
	return labels
}

// Deps holds the dependencies of Slots besides the Host.
type Deps struct {
	Domains     Domains
	Module      func(name string) (*hsm.Module, error) // the first one if name is empty
	Sealer      Sealer
	Identity    Identity
	Keys        Keys
	Wrapping    func(ctx context.Context, module, serial string) model.Wrapping // how a token wraps and unwraps keys
	Changed     func()                                                          // a slot was opened or closed
	CodeChanged func(ctx context.Context, slot string)                          // notifies the applications that get the code
	CatchUp     func(context.Context) bool                                      // reports whether the state is current
	Seen        func(node string) acts.Seen                                     // if nil, all nodes count as online

	NoDomain func(context.Context, *hsm.Module) string // why a module's self-test rules out a key domain, or ""; may be nil

	CompareCode func(ctx context.Context, node, slot string, code []byte) (same bool, err error) // with that of another node's token

	CheckModule func(context.Context, *hsm.Module) error // refuses a module for a new slot; may be nil
}

// A Sealer encrypts stored secrets with the node key.
type Sealer interface {
	Seal(name string, plain []byte) ([]byte, error)
	Open(name string, sealed []byte) ([]byte, error)
}

// Identity signs the statements of receiver keys.
type Identity interface {
	Open() bool
	Signer() (crypto.Signer, error)
	Sealing() (hpke.PrivateKey, error)
	IsOn(module, serial string) bool // whether a token has the keys of the node itself
}

// Keys gives access to the key inventory.
type Keys interface {
	Look(ctx context.Context, slot string) error // lists the keys now
	DropImports(ctx context.Context, slot string)
}

// Conceal is for access.Filter.
func (v View) Conceal(h access.Hidden) (View, bool) { return v, !h.Slot(v.Label) }
