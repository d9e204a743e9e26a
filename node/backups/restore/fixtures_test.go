package restore

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hpke"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

const wrongCode = "ZYXW-VTSR-QPNM-KJHG-FEDC-BA98-7654-3210"

var (
	longAgo = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)
	console = callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "root"})
)

// must returns a value whose creation can fail only if the test itself is wrong.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A recording is the backup that node1 of version 1.1.0 has created on SoftHSM.
type recording struct {
	file     []byte
	manifest backup.Manifest

	Recovery string
	Keys     []struct{ Slot, Label, ID, Fingerprint string }
}

var recorded = sync.OnceValue(func() (r recording) {
	const dir = "../../../testdata/protocol6/"
	if err := json.Unmarshal(must(os.ReadFile(dir+"facts.json")), &r); err != nil {
		panic(err)
	}
	r.file = must(os.ReadFile(dir + "backup.tar"))
	r.manifest = must(backup.Peek(bytes.NewReader(r.file), int64(len(r.file))))
	return r
})

// Slots in the recording.
const (
	caSlot     = "demo-ca"   // with the keys program, root, secret and web-renamed
	autoSlot   = "demo-auto" // with the key automatic
	domainSlot = "guarded"   // in a key domain
)

func recordedKey(label string) model.Held {
	for _, k := range recorded().Keys {
		if k.Label == label {
			return model.Held{Fingerprint: k.Fingerprint, Label: k.Label, ID: k.ID}
		}
	}
	panic("the recording has no key " + label)
}

// A machine is node1 in the cluster of the recording, without Raft. It stands in for the other parts of the node. Its state changes
// only by the test's own hand.
type machine struct {
	*Restores
	t      *testing.T
	state  *state.State
	admin  *hsm.Token
	tokens map[string]*hsm.Token // of the open slots

	mu       sync.Mutex
	commands []commands.Command
	waits    string   // a slot in which restoring needs an approval
	imports  []string // the digests of the packages that were imported
}

// newMachine returns a machine with an empty token in each slot. Without slots, it has no HSM.
func newMachine(t *testing.T, slots ...string) *machine {
	m := &machine{t: t, state: statetest.New(1, 0, 0, longAgo), tokens: map[string]*hsm.Token{}}
	m.state.Cluster.ID = recorded().manifest.Cluster.ID
	if len(slots) > 0 {
		module := hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir()))
		m.admin = hsmtest.NewToken(t, module, "admin")
		for _, label := range slots {
			m.tokens[label] = hsmtest.NewToken(t, module, label)
			seat := model.Seat{Node: "node1", Module: "softhsm", Serial: m.tokens[label].Serial, Mode: model.Generated, State: model.Active}
			m.state.Slots[label] = model.Slot{Label: label, Seats: map[string]model.Seat{"node1": seat}}
		}
	}

	db := must(store.Open(t.TempDir(), nil))
	db.NoSync()
	h := acts.NewHost(acts.Host{Node: "node1", Cluster: replica{machine: m}, Store: db, Log: slog.New(slog.DiscardHandler), Now: time.Now,
		Fault: func(string) {}, Member: func() error { return nil }, Removed: func() time.Time { return time.Time{} }})
	t.Cleanup(func() {
		h.Jobs.Close()
		db.Close()
	})

	m.Restores = New(h, Deps{Slots: m, Sync: m, Identity: softIdentity{}, Dir: t.TempDir(),
		Admin:       func() (*hsm.Token, error) { return m.admin, nil },
		AdminModule: func() string { return "softhsm" },
		PackageLife: func() time.Duration { return time.Hour }})
	return m
}

func (m *machine) Token(slot string) (*hsm.Token, error) {
	if token, open := m.tokens[slot]; open {
		return token, nil
	}
	return nil, acts.Refuse("slot %q is closed", slot)
}

func (m *machine) Here(ctx context.Context, slot string) (hsm.Objects, error) {
	token, err := m.Token(slot)
	if err != nil {
		return hsm.Objects{}, err
	}
	return token.Objects(ctx, 0, true)
}

func (m *machine) KeepFile(file []byte, _ bool) (coverage.Staged, error) {
	return coverage.Staged{SHA256: backup.Digest(file)}, nil
}

func (m *machine) Discard(coverage.Staged) error { return errors.New("no package was to be discarded") }

func (m *machine) Import(_ context.Context, caller callers.Caller, digest string) (*acts.Job, error) {
	m.imports = append(m.imports, digest)
	return m.h.Jobs.Start("import", digest, caller.Actor, func(context.Context, *acts.Progress) error { return nil }), nil
}

// open opens slots of the recording for the console.
func (m *machine) open(slots ...string) Opened {
	m.t.Helper()
	opened, err := m.openAs(console, []byte(recorded().Recovery), slots...)
	if err != nil {
		m.t.Fatal(err)
	}
	return opened
}

func (m *machine) openAs(caller callers.Caller, code []byte, slots ...string) (Opened, error) {
	file := bytes.NewReader(recorded().file)
	return m.Open(m.t.Context(), caller, file, file.Size(), code, nil, slots...)
}

// sent returns the commands of a type that the cluster has accepted.
func sent[C commands.Command](m *machine) (list []C) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, cmd := range m.commands {
		if c, is := cmd.(C); is {
			list = append(list, c)
		}
	}
	return list
}

// A replica only collects commands.
type replica struct {
	acts.Replica
	machine *machine
}

func (r replica) State() *state.State    { return r.machine.state }
func (r replica) Status() cluster.Status { return cluster.Status{Quorum: true} }

func (r replica) Apply(_ context.Context, cmd commands.Command, _ callers.Caller) (uint64, error) {
	m := r.machine
	m.mu.Lock()
	defer m.mu.Unlock()
	if act, _ := cmd.(*commands.BeginAct); act != nil && act.Act == "backup.restore" && act.Slot == m.waits {
		return 0, &model.Error{Code: model.NeedsApproval, Approval: "request-1"}
	}
	m.commands = append(m.commands, cmd)
	return 0, nil
}

// softIdentity has the keys of a node in memory.
type softIdentity struct{}

func (softIdentity) Signer() (crypto.Signer, error) {
	return ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
}
func (softIdentity) Sealing() (hpke.PrivateKey, error) { return hpke.MLKEM1024P384().GenerateKey() }

// checkRefusal fails unless err is a refusal that contains want. If want is empty, there must be no error.
func checkRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if acts.IsRefusal(err) != (want != "") || (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want the refusal %q", err, want)
	}
}

// checkText fails unless got contains want. If want is empty, got must be too.
func checkText(t *testing.T, what, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func isCleared(secret []byte) bool { return bytes.Equal(secret, make([]byte, len(secret))) }
