package domains

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/keys/domainkey"
	"github.com/keyferry/keyferry/node/keys/inventory"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

const (
	slot = "Slot01"

	firstCode  = "0123-4567-89AB-CDEF-GHJK-MNPQ-RSTV-WXYZ"
	secondCode = "ZYXW-VTSR-QPNM-KJHG-FEDC-BA98-7654-3210"
	spareCode  = "5555-5555-5555-5555-5555-5555-5555-5555"
)

var (
	longAgo = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)
	console = model.Actor{Kind: model.ByConsole, Name: "root"}

	domainA = strings.Repeat("a", 32)
	domainB = strings.Repeat("b", 32)
)

// must returns a value whose creation can fail only if the test itself is wrong.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func parsed(code string) *backup.Code         { return must(backup.ParseCode([]byte(code))) }
func voucherOf(code string) domainkey.Voucher { return must(domainkey.NewVoucher(parsed(code), slot)) }

// A world is a cluster without Raft: its nodes share one state, to which commands are applied directly.
type world struct {
	t     *testing.T
	nodes map[string]*node
	admin *hsm.Token // of all nodes; nil unless the test needs tokens

	mu       sync.Mutex
	state    *state.State
	changed  chan struct{}
	commands []commands.Command // that were applied
	ahead    time.Duration      // of the nodes' clocks
}

// A node has a token in the slot.
type node struct {
	*Domains
	world  *world
	name   string
	module *hsm.Module // nil unless the test needs tokens
	token  *hsm.Token
}

// newWorld returns a cluster with the recovery code firstCode, and a slot without a domain. It has no HSMs.
func newWorld(t *testing.T, nodes int) *world {
	w := &world{t: t, nodes: map[string]*node{}, state: statetest.New(nodes, 1, 0, longAgo), changed: make(chan struct{})}
	for name := range w.state.Nodes {
		w.nodes[name] = w.newNode(name)
	}
	w.setCode(firstCode)
	return w
}

func (w *world) newNode(name string) *node {
	n := &node{world: w, name: name, token: &hsm.Token{Serial: name}}
	db := must(store.Open(w.t.TempDir(), nil))
	db.NoSync()
	w.t.Cleanup(func() { db.Close() })

	h := acts.NewHost(acts.Host{Node: name, Cluster: replica{world: w, node: name}, Store: db, Log: slog.New(slog.DiscardHandler), Now: w.now,
		Member: func() error { return nil }, Removed: func() time.Time { return time.Time{} }})
	admin := func() (*hsm.Token, error) { return w.admin, nil }
	n.Domains = New(h, Deps{Slots: slotsOf{node: n}, Peers: peersOf{n}, Admin: admin, MakeLock: w.makeLock,
		Restores: restore.New(h, restore.Deps{Admin: admin}), Keys: inventory.New(h, slotsOf{node: n}, nil)})
	return n
}

func (w *world) now() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Now().Add(w.ahead)
}

// pass sets the clocks ahead.
func (w *world) pass(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ahead += d
}

func (w *world) current() *state.State {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state
}

func (w *world) domain() model.Domain { return w.current().Slots[slot].Domain }

// edit changes the state without a command. change must replace the maps that it changes.
func (w *world) edit(change func(*state.State)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := *w.state
	change(&next)
	w.publish(&next)
}

// publish makes a state the current one. The caller holds w.mu.
func (w *world) publish(s *state.State) {
	w.state = s
	close(w.changed)
	w.changed = make(chan struct{})
}

func (w *world) editSlot(change func(*model.Slot)) {
	w.edit(func(s *state.State) {
		next := s.Slots[slot]
		change(&next)
		s.Slots = statetest.Set(s.Slots, slot, next)
	})
}

func (w *world) editSeat(node string, change func(*model.Seat)) {
	w.editSlot(func(s *model.Slot) {
		seat := s.Seats[node]
		change(&seat)
		s.Seats = statetest.Set(s.Seats, node, seat)
	})
}

// setCode replaces the recovery code and its backup key, as a person does on node1.
func (w *world) setCode(code string) {
	lock := []byte("lock of " + code)
	if w.admin != nil {
		lock = must(w.makeLock(w.t.Context(), parsed(code)))
	}
	w.setLock(code, lock)
}

func (w *world) setLock(code string, lock []byte) {
	w.edit(func(s *state.State) {
		s.Backup.Code = model.RecoveryCode{Public: must(parsed(code).Public()), Lock: lock}
	})
	if err := backups.RememberLock(w.nodes["node1"].h.Store, lock, digestOf([]byte(code)), false); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) makeLock(ctx context.Context, code *backup.Code) ([]byte, error) {
	lock, err := w.admin.MakeLock(ctx, 1, [][]byte{must(code.SharePoint())})
	if err != nil {
		return nil, err
	}
	return json.Marshal(lock)
}

// recordDomain records a domain of node1 for the current backup key, without a ceremony. vouchedBy is the code that confirms it, if any.
func (w *world) recordDomain(id, vouchedBy string) {
	d := model.Domain{ID: id, Node: "node1", Created: w.now(), Sealed: sealedFor(w.current().Backup)}
	d.Sealed.Key = []byte("wrapped key")
	if vouchedBy != "" {
		d.Sealed.Vouch = voucherOf(vouchedBy).Vouch(id, d.Sealed.Lock, d.Sealed.Key)
	}

	w.editSlot(func(s *model.Slot) { s.Domain = d })
	w.editSeat("node1", func(s *model.Seat) { s.Domain = id })
}

// recordSpare records spareCode for the domain, without a ceremony. linkedBy is the recovery code that confirms it.
func (w *world) recordSpare(linkedBy string) {
	p := model.SpareSeal{Code: digestOf([]byte(spareCode)), Lock: []byte("spare lock"), Key: []byte("wrapped for the spare lock")}
	p.Vouch = voucherOf(spareCode).Vouch(w.domain().ID, p.Lock, p.Key)
	p.Link = must(voucherOf(linkedBy).Link(voucherOf(spareCode), p.Code))
	w.editSlot(func(s *model.Slot) { s.Domain.Sealed.Spare = p })
}

// ceremony returns a ceremony of the console that has not begun.
func (n *node) ceremony() ceremony {
	s := n.world.current()
	return ceremony{Domains: n.Domains, caller: callers.Unreviewed(console), slot: s.Slots[slot], backup: s.Backup}
}

func (n *node) try(q Request) error {
	_, err := n.Run(n.world.t.Context(), callers.Unreviewed(console), slot, q)
	return err
}

// A replica applies the commands of one node.
type replica struct {
	acts.Replica
	world *world
	node  string
}

func (r replica) State() *state.State    { return r.world.current() }
func (r replica) Status() cluster.Status { return cluster.Status{Quorum: true} }

func (r replica) Watch() (*state.State, <-chan struct{}) {
	r.world.mu.Lock()
	defer r.world.mu.Unlock()
	return r.world.state, r.world.changed
}

func (r replica) Ask(_ context.Context, cmd commands.Command, caller callers.Caller) error {
	_, err := r.result(r.State(), cmd, caller.Actor)
	return err
}

func (r replica) Apply(_ context.Context, cmd commands.Command, caller callers.Caller) (uint64, error) {
	w := r.world
	w.mu.Lock()
	defer w.mu.Unlock()
	next, err := r.result(w.state, cmd, caller.Actor)
	if err != nil {
		return 0, err
	}

	next.Index++
	w.commands = append(w.commands, cmd)
	w.publish(next)
	return next.Index, nil
}

func (r replica) result(s *state.State, cmd commands.Command, actor model.Actor) (*state.State, error) {
	p, err := fsm.PreviewOf(s, cmd, actor, []string{r.node}, nil, time.Now())
	if err == nil && p.Waits {
		err = &model.Error{Code: model.NeedsApproval, Message: "this needs approval"}
	}
	return p.After, err
}

// slotsOf stands in for the slots of a node.
type slotsOf struct {
	inventory.Slots
	node *node
}

func (s slotsOf) Token(string) (*hsm.Token, error) {
	return s.node.token.In(s.node.world.domain().ID), nil
}

func (s slotsOf) Module(string) (*hsm.Module, error) {
	if s.node.module == nil {
		return nil, errors.New("no module")
	}
	return s.node.module, nil
}

func (s slotsOf) AttestNow(context.Context, string) { s.Reattest("") }

// Reattest reports the domain in which the token has proved to be.
func (s slotsOf) Reattest(string) {
	w := s.node.world
	if id := w.domain().ID; s.node.token.In(id).ProveDomain(w.t.Context()) == nil {
		w.editSeat(s.node.name, func(seat *model.Seat) { seat.Domain = id })
	}
}

// peersOf delivers the requests of a node for a new domain key.
type peersOf struct{ node *node }

func (p peersOf) Post(ctx context.Context, to, _ string, question, answer any) (err error) {
	answer.(*TakeResponse).Wrapped, err = p.node.world.nodes[to].Give(ctx, p.node.name, question.(TakeRequest))
	return err
}

// checkRefusal fails unless err is a refusal that contains want. If want is empty, there must be no error.
func checkRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if acts.IsRefusal(err) != (want != "") || (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want the refusal %q", err, want)
	}
}
