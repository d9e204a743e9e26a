// This file defines the record that a node stores for each of its tokens. A seat is this node's token in a slot, and a code is
// that token's user PIN. "Sealed" codes are encrypted with the node key.

package slots

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
)

// A seatRecord is the stored state of this node's token in a slot. It is stored as JSON, so its fields must keep their names.
type seatRecord struct {
	Slot   string // the label of the slot
	Module string // the name of the PKCS#11 module
	Serial string // hsm.TokenInfo.Serial; empty while the token is being created
	Label  string // the label of the token; empty in older records, where the token has the label of the slot

	// Mode says who has the code: only the node (model.Generated), users (model.Manual), or custodians together (model.Shared).
	// Kept mode has no value of its own here: it is model.Manual with a Code. See isKept.
	Mode string
	// Code is the sealed code. The node stores one only in generated and in kept mode.
	Code []byte
	// Pending is a new sealed code that the token may already have. It is stored before the change, so that after a crash one
	// login shows which code is right.
	Pending []byte
	// Leaving is set while a stored or shared code is being replaced by a manual one.
	Leaving bool
	// Changing is set while a manual code is being changed. Neither code is stored, so after a crash either may be right.
	Changing bool
	// Refused is set once the token has refused the stored code. Only a user can order another try, even after a restart.
	Refused bool

	CodeSince time.Time // when Keyferry last set the code
	Opened    time.Time // when the slot was last activated
	OpenedBy  string    // who activated the slot then
	ClosedBy  string    // who deactivated the slot; cleared on activation
	Tried     time.Time // when the token last accepted the stored code

	// Several nodes may see the same token, as on a network HSM, and each of them can change its code: see samecode.go.

	// ChangedOn names the other node that has changed the code. It is cleared when the new code is entered here.
	ChangedOn string
	// Heard is the time of the latest code change by another node that this node has taken into account. Only a later change
	// closes the slot here.
	Heard time.Time

	// By is who created the seat. The node reports the seat to the cluster in that actor's name.
	By model.Actor
	// From has the IDs of the slots that the token and its keys came from: see origins.go.
	From []string `json:",omitempty"`
	// Told is true once the replicated state has the seat with its current mode. In the record of a removed token, it is true
	// once the replicated state has the removal.
	Told bool
	// Sync is the synchronization mode for the slot, if this seat creates the slot. It is cleared when Told is set.
	Sync string
	// Receiver is the node's signed statement of the public keys for which other nodes encrypt packages: see receiving.go.
	Receiver string
	// Officer is the encrypted SO PIN of a token that was created for a key domain. It is cleared when Told is set.
	Officer model.Officer `json:",omitzero"`

	model.Wrapping     // how the token wraps and unwraps keys
	MinCode        int // the shortest code that the token accepts
	MaxCode        int // the longest code that the token accepts

	// Generation is the number of the shared code that the token has: see model.Split.
	Generation int
	// Next is the generation of a new shared code that the token may already have. Like Pending, it is stored before the change.
	// Only the custodians can rebuild that code, and so find out whether the token has it.
	Next int

	// Wrong has the sealed codes from backups that the token has refused, so that none is tried twice.
	Wrong [][]byte `json:",omitempty"`

	// WentBack is set if the replicated state has another mode for the token than this record, although the record was reported.
	// The node's disk has then returned to an earlier state, such as a snapshot of its virtual machine. It is cleared when the
	// node has reported the mode that the token really has.
	WentBack bool `json:",omitempty"`

	// A node gives up its replicated state when it joins a cluster again, after its removal or after the cluster has split. The
	// state that it gets instead may lack what the old one knew of the token. The remaining fields preserve that: see carry.go.

	// Carried is a copy of what the replicated state has to open the token: shares, domain key and SO PIN, all encrypted.
	Carried *commands.CarrySeat `json:",omitempty"`
	// Returns is set while Carried comes from the old state or from a backup, and is not yet merged into the current state.
	Returns bool `json:",omitempty"`
	// Forked is when the old state diverged from the current one, or zero if that is not known.
	Forked time.Time `json:",omitzero"`
	// Restrictions are those of the slot in the old state. They are cleared when Told is set.
	Restrictions *model.Restrictions `json:",omitempty"`
	// Purposes has the purposes (model.Held.Use) of the token's keys in the old state, by fingerprint.
	Purposes map[string]string `json:",omitempty"`
}

// facts returns what the cluster is told about the code. The caller holds table.mu.
func (t *seat) facts() model.CodeFacts {
	r := &t.rec
	return model.CodeFacts{CodeSince: r.CodeSince, CodeRefused: r.Refused, Opened: r.Opened, OpenedBy: r.OpenedBy, ClosedBy: r.ClosedBy, Kept: r.isKept(),
		NoToken: (t.noToken || t.missing) && t.state == model.Down}
}

// set records that the token has a new code, and ends any change in progress. sealed is the code, or nil if the node stores none.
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

	// CodeSince must grow even if the clock was set back. A record with an earlier time would look as if it came from an old snapshot
	// of the node's disk.
	r.CodeSince = coverage.Latest(time.Now().UTC().Round(0), r.CodeSince.Add(1))
}

// share records that the token has the shared code of a generation.
func (r *seatRecord) share(generation int) {
	r.set(model.Shared, nil)
	r.Generation = generation
	r.Told = false
}

// registerToken tells the token's module which label the token has, so that the module can tell it from other tokens with the same
// serial number.
func (s *table) registerToken(r seatRecord) {
	if mod, err := s.deps.Module(r.Module); err == nil {
		mod.Know(r.Serial, cmp.Or(r.Label, r.Slot))
	}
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

// Know calls registerToken for each of this node's tokens in a module. A module that has just started needs that, to tell them from
// other tokens with the same serial number.
func (s *table) Know(module string) {
	for _, r := range s.recordsOf(module) {
		s.registerToken(r)
	}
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

	// The removed tokens have a lock of their own.
	s.recordStore.mu.Lock()
	for _, r := range s.left {
		list = append(list, r)
	}
	s.recordStore.mu.Unlock()

	return slices.DeleteFunc(list, func(r seatRecord) bool { return r.Module != module })
}
