package restoreflow

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/members/ledger"
	"github.com/keyferry/keyferry/node/slots"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

const slot = "Slot01"

var (
	longAgo = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)

	console = model.Actor{Kind: model.ByConsole, Name: "root"}
	sam     = model.Actor{Kind: model.ByAccount, Name: "sam"}  // a security officer
	cleo    = model.Actor{Kind: model.ByAccount, Name: "cleo"} // a crypto officer

	rootKey = key("root")
	webKey  = key("web")
)

// lostCluster returns a cluster in which node1 and node2 have some keys in one slot. The nodes have no addresses, so none is probed.
func lostCluster(keys ...model.Held) *state.State {
	s := statetest.New(2, 1, 0, longAgo)
	s.Backup = model.Backup{Code: model.RecoveryCode{Public: publicOf(recoveryCode), Lock: wellFormedLock}}
	s.Accounts = map[string]model.Account{
		"sam":  {Name: "sam", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}},
		"cleo": {Name: "cleo", Roles: []model.RoleGrant{{Role: model.CryptoOfficer}}},
	}
	return later(withKeys(s, keys...))
}

// later returns a state with one more command and audit entry.
func later(s *state.State) *state.State {
	return recorded(s, model.Entry{Act: "backup.create", Actor: console})
}

// recorded returns a state with one more command, which has an audit entry.
func recorded(s *state.State, e model.Entry) *state.State {
	e.Seq = state.LastAuditSeq(s) + 1
	e.Result = model.Done
	e.Hash = fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, s.Audit, e)))

	next := *s
	next.Index++
	next.Audit = append(slices.Clone(s.Audit), e)
	return &next
}

// withKeys adds or replaces keys on all tokens of the slot.
func withKeys(s *state.State, keys ...model.Held) *state.State {
	for node := range s.Slots[slot].Seats {
		for _, h := range keys {
			s = statetest.WithKey(s, slot, node, h)
		}
	}
	return s
}

func withSlot(s *state.State, change func(*model.Slot)) *state.State {
	next := *s
	changed := s.Slots[slot]
	change(&changed)
	next.Slots = statetest.Set(s.Slots, slot, changed)
	return &next
}

// withSeats changes all tokens of the slot.
func withSeats(s *state.State, change func(*model.Seat)) *state.State {
	return withSlot(s, func(slot *model.Slot) {
		for node, seat := range slot.Seats {
			change(&seat)
			slot.Seats = statetest.Set(slot.Seats, node, seat)
		}
	})
}

func withDestroyed(s *state.State, h model.Held) *state.State {
	next := *s
	order := model.Destruction{Slot: slot, Key: h}
	next.Destroyed = statetest.Set(s.Destroyed, order.Name(), order)
	return &next
}

// restored returns the state after node1 has restored a cluster. The slot has no token yet.
func restored(lost *state.State) *state.State {
	s := withSlot(lost, func(slot *model.Slot) {
		for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
			slot.Vacant = append(slot.Vacant, slot.VacancyAfterLoss(node))
		}
		slot.Seats = nil
	})
	s.Cluster.Generation = "restored"
	s.Nodes = map[string]model.Node{"node1": lost.Nodes["node1"]}
	s.Keys = nil

	awaited := model.LostSlot{Label: slot, Module: "softhsm", Keys: map[string]model.LostKey{}}
	for _, k := range checklist.Locate(lost, "node1", nil) {
		awaited.Keys[k.Fingerprint] = model.LostKey{Label: k.Label, Latest: k.Latest}
	}
	s.Backup.After = &model.Restored{Nodes: slices.Sorted(maps.Keys(lost.Nodes)), Slots: map[string]model.LostSlot{slot: awaited}}
	s.Backup.After.Seq = state.LastAuditSeq(lost)
	return recorded(s, model.Entry{Act: "cluster.restore", Actor: console})
}

// withToken returns the state after a node has created its token in the slot, and has listed some keys on it.
func withToken(s *state.State, node string, keys ...model.Held) *state.State {
	s = withSlot(s, func(slot *model.Slot) {
		slot.Seats = statetest.Set(slot.Seats, node, model.Seat{Node: node, Serial: "new-" + node, Mode: model.Generated, State: model.Active})
	})
	s = statetest.WithInventory(s, slot, node, func(inv *model.Inventory) { inv.Reported = longAgo })
	for _, h := range keys {
		s = statetest.WithKey(s, slot, node, h)
	}
	return s
}

// A machine is node1 with its flow.
type machine struct {
	*Flow
	t       *testing.T
	replica *replica    // nil until it is a member
	softHSM *hsm.Module // nil unless the test needs tokens
	hsmOf   string      // the lost node whose HSM it has
}

func newMachine(t *testing.T) *machine {
	m := &machine{t: t}
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "packages"), 0o700); err != nil { // where a node checks for free space
		t.Fatal(err)
	}
	m.start(dir)
	return m
}

// start gives the machine a new flow, as after a restart of the daemon.
func (m *machine) start(dir string) {
	mayEnter := func() error {
		if m.replica != nil {
			return acts.Refuse("this node belongs to a cluster")
		}
		return nil
	}
	hasHSM := func(_ context.Context, s backups.Secrets) (bool, error) { return s.Node == m.hsmOf, nil }
	upload := restore.NewUpload(restore.UploadDeps{Dir: dir, MayEnter: mayEnter, HasHSM: hasHSM})

	m.Flow = New(Node{Name: "node1", Dir: dir, Upload: upload, MayEnter: mayEnter, HasHSM: hasHSM, Module: m.module,
		Modules: func() []string { return []string{"softhsm"} }})
	m.t.Cleanup(m.Flow.Stop)
}

func (m *machine) module(name string) (*hsm.Module, error) {
	if name != "softhsm" || m.softHSM == nil {
		return nil, errors.New("no such module")
	}
	return m.softHSM, nil
}

// newMember returns a machine that belongs to a cluster with a state.
func newMember(t *testing.T, s *state.State) *machine {
	m := newMachine(t)
	m.replica = &replica{state: s}
	db := must(store.Open(t.TempDir(), nil))
	t.Cleanup(func() { db.Close() })

	h := acts.NewHost(acts.Host{Node: "node1", Cluster: m.replica, Store: db, Log: slog.New(slog.DiscardHandler), Now: time.Now,
		Removed: func() time.Time { return time.Time{} }})
	m.Enter(Member{Host: h, Slots: slots.New(h, slots.Deps{Module: m.module}), Domains: domains.New(h, domains.Deps{}),
		Restores: restore.New(h, restore.Deps{}), Approvals: approvals.New(h, nil, nil, nil), Ledger: ledger.New(h, nil)})
	return m
}

// A replica has a fixed state, and only collects commands.
type replica struct {
	acts.Replica
	state    *state.State
	commands []commands.Command
	notes    []string // who has given what to the flow; these are not among the commands
}

func (r *replica) State() *state.State    { return r.state }
func (r *replica) Status() cluster.Status { return cluster.Status{Quorum: true} }

func (r *replica) Apply(_ context.Context, cmd commands.Command, _ callers.Caller) (uint64, error) {
	if note, is := cmd.(*commands.RecordNote); is && strings.HasPrefix(note.Act, "restore.") {
		r.notes = append(r.notes, note.Actor.Name+" "+note.Act)
	} else {
		r.commands = append(r.commands, cmd)
	}
	return 0, nil
}

// add gives the machine a backup, and returns its name.
func (m *machine) add(a archive) string {
	m.t.Helper()
	return m.addBytes(a.write(m.t))
}

func (m *machine) addBytes(content []byte) string {
	m.t.Helper()
	added, err := m.Add(console, "", bytes.NewReader(content))
	if err != nil {
		m.t.Fatal(err)
	}
	return added.Name
}

func (m *machine) unlock(code string) {
	m.t.Helper()
	if err := m.Unlock(console, []byte(code)); err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) answer(actor model.Actor, a Answers) {
	m.t.Helper()
	if err := m.Continue(actor, a); err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) view(actor model.Actor) View {
	m.t.Helper()
	v, err := m.View(m.t.Context(), actor)
	if err != nil {
		m.t.Fatal(err)
	}
	return v
}

// unlockedPlan enters the recovery code, and returns the plan.
func (m *machine) unlockedPlan() *Plan {
	m.t.Helper()
	m.unlock(recoveryCode)
	return m.view(console).Plan
}

// round returns a round that has listed the files.
func (m *machine) round() *round {
	r := m.newRound(m.member)
	r.files = candidates(must(m.files.list()), r.s)
	return r
}

// checkText fails unless one of some sentences contains want. If want is empty, there must be none.
func checkText(t *testing.T, what string, got []string, want string) {
	t.Helper()
	if (want == "" && len(got) > 0) || !strings.Contains(strings.Join(got, "\n"), want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

// checkStep compares the state and the need of a step, and looks for a text in its sentences.
func checkStep(t *testing.T, got Step, state State, need Need, says string) {
	t.Helper()
	text := strings.Join(append([]string{got.Text}, got.Problems...), " ")
	if got.State != state || got.Need != need || !strings.Contains(text, says) {
		t.Errorf("got a step that is %s, needs %q and says %q\nwant one that is %s, needs %q and says %q", got.State, got.Need, text, state, need, says)
	}
}
