// Package restoreflow leads from the backups of a lost cluster to tokens that have its keys. See DESIGN.md.
package restoreflow

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/members/keyless"
	"github.com/keyferry/keyferry/node/members/ledger"
	"github.com/keyferry/keyferry/node/slots"
)

// lifetime bounds how long the flow keeps codes, and acts for a person.
const lifetime = 2 * time.Hour

// A Flow is the restore on one node, before and after that becomes a member.
type Flow struct {
	node  Node
	files fileSet
	wake  chan struct{} // tells Run that files, codes or answers have changed

	planning sync.Mutex
	plan     *Plan   // the last one
	survey   *survey // the last one; see surveyOf

	mu      sync.Mutex
	member  *Member // nil until the node belongs to a cluster
	session session
	stopped *leader // the last one whose flow a person has stopped here
	busy    []Step  // what is running now
	started int     // counts the steps that have begun

	adding int       // the files that are arriving
	added  time.Time // when the last one has arrived
}

// Node holds what a Flow needs of a node in any state.
type Node struct {
	Name, Dir string
	Upload    *restore.Upload
	MayEnter  func() error // fails if the node belongs to a cluster
	HasHSM    func(context.Context, backups.Secrets) (bool, error)
	Modules   func() []string // those that respond or are starting
	Module    func(name string) (*hsm.Module, error)

	// Owns reports whether the node has the code of a token without keys, as after it has left a cluster. It may be nil.
	Owns func(serial string) bool
}

// Member holds the services that the flow calls once the node belongs to the restored cluster.
type Member struct {
	*acts.Host
	Slots     *slots.Slots
	Keys      *inventory.Keys
	Domains   *domains.Domains
	Backups   *backups.Backups
	Restores  *restore.Restores
	Approvals *approvals.Approvals
	Ledger    *ledger.Ledger
	Peers     Peers
}

// A session holds what people have entered. It exists only in memory.
type session struct {
	until time.Time
	end   *time.Timer
	codes map[string]*backup.Code // recovery codes, by digest

	history *file // the base that a person has chosen, or nil

	actor     model.Actor       // for whom the flow acts; zero until somebody continues it
	slotCodes map[string][]byte // authentication codes, by slot
	module    string            // see Answers.Module
	outdated  bool              // see Answers.Outdated
	otherKeys bool              // see Answers.OtherKeys

	attempts map[task]attempt
	open     *opening

	lead   *lead   // nil unless a person has decided about the other nodes
	leader *leader // nil unless the flow of another node gives the answers
}

// New returns the flow of a node.
func New(n Node) *Flow {
	return &Flow{node: n, files: fileSet{dataDir: n.Dir, given: map[string]string{}}, wake: make(chan struct{}, 1)}
}

// Enter gives the flow the parts of a node that has become a member.
func (f *Flow) Enter(m Member) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.member = &m
}

// current returns the member, or nil on a node that can still restore a cluster. It fails if there is nothing to restore.
func (f *Flow) current() (*Member, error) {
	f.mu.Lock()
	m := f.member
	f.mu.Unlock()
	switch {
	case m == nil:
		return nil, f.node.MayEnter()
	case !m.State().Unfinished():
		return nil, acts.Refusing(&model.Error{Code: model.NotFound, Message: "node " + f.node.Name +
			` belongs to a cluster in which no restore is open. To restore keys, use "keyferry backup restore"` + keyless.WayBack(m.State())})
	}
	return m, nil
}

// begin starts a session unless there is one. The caller holds f.mu.
func (f *Flow) begin() *session {
	if f.session.end == nil {
		f.session = session{until: time.Now().UTC().Add(lifetime), end: time.AfterFunc(lifetime, f.Stop),
			codes: map[string]*backup.Code{}, slotCodes: map[string][]byte{}, attempts: map[task]attempt{}}
	}
	return &f.session
}

// Stop forgets all codes, and starts no further step. The files stay.
func (f *Flow) Stop() { f.stopIf(func(*session) bool { return true }) }

// stopIf is Stop if the session meets a condition.
func (f *Flow) stopIf(meets func(*session) bool) {
	f.mu.Lock()
	if !meets(&f.session) {
		f.mu.Unlock()
		return
	}

	if f.session.end != nil {
		f.session.end.Stop()
	}
	f.session.leave()
	f.session.dropLead()
	f.session.clearCodes()
	f.session = session{}
	f.mu.Unlock()

	f.node.Upload.Forget()
	f.changed()
}

func (s *session) clearCodes() {
	for digest := range s.codes {
		s.forgetCode(digest)
	}
	s.clearSlotCodes()
}

func (s *session) forgetCode(digest string) {
	if code := s.codes[digest]; code != nil {
		code.Clear()
	}
	delete(s.codes, digest)
	if s.leader != nil {
		s.leader.lent = slices.DeleteFunc(slices.Clone(s.leader.lent), func(lent string) bool { return lent == digest })
	}
}

func (s *session) clearSlotCodes() {
	for _, code := range s.slotCodes {
		clear(code)
	}
	clear(s.slotCodes)
}

// Unlock keeps a recovery code if a file or a key domain needs it. It clears typed.
func (f *Flow) Unlock(actor model.Actor, typed []byte) error {
	defer clear(typed)
	m, err := f.current()
	if err != nil {
		return err
	}

	list, err := f.files.list()
	if err != nil {
		return err
	}

	var needed []string
	for _, file := range list {
		needed = append(needed, file.Domain)
	}

	if m != nil {
		needed = append(needed, neededCodes(m.State())...)
	} else if len(list) == 0 {
		return acts.Refuse("this node has no backups yet: give it the files first")
	}

	digest, code, err := parseCode(typed, needed)
	if err != nil {
		if m != nil {
			m.Acts.RecordWrongSecret(acts.WrongSecret{Actor: actor, Act: model.NoteWrongToOpen, Object: "node/" + m.Name(), Detail: "wrong recovery code"})
		}
		return restore.RefuseCode(err.Error())
	}

	if err := m.note(actor, model.NoteRestoreCode, "check value "+model.CheckValue(digest)); err != nil {
		code.Clear()
		return err
	}
	f.keepCode(digest, code)
	return nil
}

// neededCodes returns the digests of the recovery codes of a cluster and its key domains.
func neededCodes(s *state.State) []string {
	needed := []string{s.Backup.Code.Digest()}
	for _, slot := range s.Slots {
		needed = append(needed, slot.Domain.Sealed.Code)
	}
	return needed
}

// parseCode returns a recovery code that has one of the needed digests.
func parseCode(typed []byte, needed []string) (digest string, code *backup.Code, err error) {
	if code, err = backup.ParseCode(typed); err != nil {
		return "", nil, err
	}

	public, err := code.Public()
	digest = backup.Digest(public)
	if err != nil || !slices.Contains(needed, digest) {
		code.Clear()
		return "", nil, cmp.Or(err, backup.ErrCode)
	}
	return digest, code, nil
}

func (f *Flow) keepCode(digest string, code *backup.Code) {
	defer f.changed()

	f.mu.Lock()
	defer f.mu.Unlock()
	f.begin().forgetCode(digest)
	f.session.codes[digest] = code
}

// code returns a copy of a recovery code for the caller to clear, or nil.
func (f *Flow) code(digest string) []byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	if code := f.session.codes[digest]; code != nil {
		return code.Text()
	}
	return nil
}

func (f *Flow) hasCode(digest string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.session.codes[digest] != nil
}

// Answers are a person's answers to the steps that wait.
type Answers struct {
	Codes    []SlotCode `json:"codes,omitempty"`    // for the steps that ask for an authentication code
	Module   string     `json:"module,omitempty"`   // the PKCS#11 module for slots whose earlier one is not on this node
	Outdated bool       `json:"outdated,omitempty"` // restore keys with earlier names or certificates, if no file has the current ones

	OtherKeys bool `json:"other_keys,omitempty"` // also restore the keys that only another history has

	Others *Others `json:"others,omitempty"` // without it, an earlier decision of the same person stays; otherwise no code leaves this node
}

// A SlotCode is the authentication code of this node's token in a slot.
type SlotCode struct {
	Slot string `json:"slot"`
	Code []byte `json:"code"`
}

// Continue lets the flow take every possible step in the name of actor, also those that have failed or become possible later.
func (f *Flow) Continue(actor model.Actor, a Answers) error {
	m, err := f.current()
	switch {
	case err != nil:
		return err
	case m == nil:
		return acts.Refuse("restore the cluster on this node first")
	case a.Module != "" && !slices.Contains(f.node.Modules(), a.Module):
		return acts.Refuse("no module %q runs on this node: choose from %s", acts.Clipped(a.Module), text.And(slices.Sorted(slices.Values(f.node.Modules()))))
	}

	if err := state.Authorize(m.State(), actor, m.Name(), model.MayManageSlots, model.AnySlot); err != nil {
		return err
	}
	if err := a.Others.check(m.State(), f.newRound(m).lead); err != nil {
		return err
	}

	f.dropEndedOpening(m)
	defer f.changed()

	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.begin()
	s.leave()
	s.proceed(actor, a)
	s.enterSlotCodes(a.Codes)
	s.decide(m.State(), m.Name(), a)
	return nil
}

// dropEndedOpening lets the steps ask for smart cards again if their request has ended.
func (f *Flow) dropEndedOpening(m *Member) {
	if r := f.newRound(m); r.open != nil {
		if _, ended := m.Restores.Opened(r.actor, r.open.id); ended != nil {
			r.update((*session).dropOpening)
		}
	}
}

// proceed makes the session act for a person, and repeat what has failed.
func (s *session) proceed(actor model.Actor, a Answers) {
	if s.actor != actor { // nobody acts on the answers of another
		s.clearSlotCodes()
		s.dropLead()
		s.actor = actor
		s.module = ""
		s.outdated = false
		s.otherKeys = false
		s.open = nil
	}

	s.module = cmp.Or(a.Module, s.module)
	s.outdated = s.outdated || a.Outdated
	s.otherKeys = s.otherKeys || a.OtherKeys
	s.attempts = map[task]attempt{}
}

func (s *session) enterSlotCodes(codes []SlotCode) {
	for _, c := range codes {
		clear(s.slotCodes[c.Slot])
		s.slotCodes[c.Slot] = c.Code
	}
}

// changed discards the plan and wakes Run, after files, codes or answers have changed.
func (f *Flow) changed() {
	f.planning.Lock()
	f.plan = nil
	f.survey = nil
	f.planning.Unlock()
	select {
	case f.wake <- struct{}{}:
	default:
	}
}
