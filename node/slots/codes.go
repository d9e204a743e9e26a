package slots

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/sys/errs"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/store"
)

// A seatRecord is the stored state of this node's token in a slot. It holds a manual code only in kept mode.
type seatRecord struct {
	Slot   string
	Module string
	Serial string // hsm.TokenInfo.Serial; empty while the token is being created
	Label  string // of the token; empty in older records, where it is that of the slot
	Mode   string // fsm.Generated, fsm.Manual or fsm.Shared
	Code   []byte // sealed; only in generated and kept mode
	// Pending is a sealed code that the token may have. It is stored before the change, so one try resolves a crash.
	Pending []byte
	// Leaving is set while a generated code is being replaced by a manual one.
	Leaving bool
	// Changing is set while a manual code is being changed. Neither code is stored, so after a crash either may be right.
	Changing bool
	// Refused is set once the token has refused the stored code. Only a user can order another try, even after a restart.
	Refused   bool
	CodeSince time.Time // when Keyferry last set the code
	Opened    time.Time // last activation
	OpenedBy  string
	ClosedBy  string    // who deactivated it; cleared on activation
	Tried     time.Time // when the token last accepted the stored code

	ChangedOn string    // a node that changed the code of the same token; cleared when the new code is entered here
	Heard     time.Time // the last such change that this node knew of when it opened the token

	By       fsm.Actor
	From     []string    `json:",omitempty"` // IDs of the slots that the token and its keys came from: see origins.go
	Told     bool        // the cluster has recorded it
	Sync     string      // synchronization mode, if this seat creates the slot; cleared once recorded
	Receiver string      // signed statement of the keys that receive packages
	Officer  fsm.Officer `json:",omitzero"` // the sealed SO PIN of a token for a key domain; cleared once recorded
	fsm.Wrapping
	MinCode int
	MaxCode int

	Generation int // of the shared code that the token has
	// Next is the generation of a shared code that the token may have. It is stored first, like Pending; only custodians can resolve it.
	Next int

	Wrong [][]byte `json:",omitempty"` // sealed codes from backups that the token has refused

	WentBack bool `json:",omitempty"` // the cluster has recorded a later mode; cleared when it is told which one the token has

	Carried *fsm.CarrySeat `json:",omitempty"` // a copy of what the cluster has to open the token: see carry.go
	Returns bool           `json:",omitempty"` // that is from another history, and not merged yet
	Forked  time.Time      `json:",omitzero"`  // when that history began

	Restrictions *fsm.Restrictions `json:",omitempty"` // of its slot in that history; cleared once recorded
	Purposes     map[string]string `json:",omitempty"` // of its keys there, as fsm.Held.Use by fingerprint
}

// facts returns what the cluster is told about the code. The caller holds table.mu.
func (t *seat) facts() fsm.CodeFacts {
	r := &t.rec
	return fsm.CodeFacts{CodeSince: r.CodeSince, CodeRefused: r.Refused, Opened: r.Opened, OpenedBy: r.OpenedBy, ClosedBy: r.ClosedBy, Kept: r.isKept(),
		NoToken: t.noToken && t.state == fsm.Down}
}

// set makes sealed the current code. It is nil if the node stores none.
func (r *seatRecord) set(mode string, sealed []byte) {
	if r.Mode != mode {
		r.Told = false
	}

	r.Mode = mode
	r.Code = sealed
	r.Pending = nil
	r.Leaving = false
	r.Changing = false
	r.Refused = false
	r.Generation = 0
	r.Next = 0
	r.ChangedOn = ""
	r.Wrong = nil
	r.CodeSince = coverage.Latest(time.Now().UTC().Round(0), r.CodeSince.Add(1)) // an earlier time would mean a snapshot
}

// share makes the shared code of a generation the current one.
func (r *seatRecord) share(generation int) {
	r.set(fsm.Shared, nil)
	r.Generation = generation
	r.Told = false
}

// registerToken registers the token with its module, to distinguish it from others with the same serial number.
func (s *table) registerToken(r seatRecord) {
	if mod, err := s.around.Module(r.Module); err == nil {
		mod.Know(r.Serial, cmp.Or(r.Label, r.Slot))
	}
}

func (r *seatRecord) sealedName() string { return "code of slot " + r.Slot + " in module " + r.Module }

func (s *recordStore) sealCode(r *seatRecord, code []byte) ([]byte, error) {
	return s.sealer.Seal(r.sealedName(), code)
}

func (s *recordStore) unsealCode(r *seatRecord, sealed []byte) ([]byte, error) {
	return s.sealer.Open(r.sealedName(), sealed)
}

// save stores the record of a seat, unless its slot was removed in the meantime.
func (s *recordStore) save(r seatRecord) error {
	s.storing.RLock()
	defer s.storing.RUnlock()
	s.mu.Lock()
	_, left := s.left[r.token()]
	s.mu.Unlock()
	if left {
		return s.noSlotError(r.Slot)
	}
	return s.h.Store.Put(store.Seats, r.Slot, r)
}

// codeError explains to users why a token refused a code.
func codeError(slot string, err error) error {
	text := ""
	switch {
	case errors.Is(err, hsm.WrongCode):
		err = acts.Because(acts.WrongCode, err)
		text = fmt.Sprintf("the authentication code for slot %q is wrong; it was tried once, because tokens may lock after a few wrong ones", slot)
	case errors.Is(err, hsm.CodeLocked):
		err = acts.Because(acts.CodeLocked, err)
		text = fmt.Sprintf("the token of slot %q is locked after too many wrong authentication codes: unlock it with the SO PIN and the HSM's own tool", slot)
		if e, ok := errors.AsType[*hsm.Error](err); ok && e.Advice != "" {
			text = fmt.Sprintf("the token of slot %q is locked. %s", slot, e.Advice)
		}
	case errors.Is(err, hsm.CodeLength):
		text = fmt.Sprintf("the token of slot %q does not accept a code of that length", slot)
	case errors.Is(err, hsm.CodeNotSet):
		text = fmt.Sprintf("the token of slot %q has no authentication code: set one with the HSM's own tool, then enter it here", slot)
	case errors.Is(err, hsm.DiskFull):
		text = fmt.Sprintf("slot %q: %v", slot, err)
	default:
		return fmt.Errorf("slot %q: %w", slot, err)
	}

	return acts.Refusing(errs.Explain(err, "%s", text))
}

// Know registers this node's tokens with a module that has just started, to distinguish them from others with the same serial number.
func (s *table) Know(module string) {
	for _, r := range s.recordsOf(module) {
		s.registerToken(r)
	}
}

// KeepsCodesOf reports whether the node stores codes for a module's tokens, including those of removed slots.
func (s *table) KeepsCodesOf(module string) bool {
	return slices.ContainsFunc(s.recordsOf(module), func(r seatRecord) bool { return r.Code != nil || r.Pending != nil })
}

// recordsOf returns the records of a module's tokens, including those of removed slots.
func (s *table) recordsOf(module string) []seatRecord {
	var list []seatRecord
	s.mu.Lock()
	for _, t := range s.seats {
		list = append(list, t.rec)
	}
	list = append(list, s.unfinished...)
	s.mu.Unlock()
	s.recordStore.mu.Lock()
	for _, r := range s.left {
		list = append(list, r)
	}
	s.recordStore.mu.Unlock()
	return slices.DeleteFunc(list, func(r seatRecord) bool { return r.Module != module })
}
