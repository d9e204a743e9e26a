package cluster

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
)

// Raft does not look into commands, so these fixtures set little more than the required fields.

// Actors of the tests.
var (
	anna    = callers.Unreviewed(as("anna"))
	console = callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "root"})
	daemon1 = model.Actor{Kind: model.ByNode, Name: "node1"}
	daemon2 = callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: "node2"})
)

func as(account string) model.Actor { return model.Actor{Kind: model.ByAccount, Name: account} }

var everyRole = []model.RoleGrant{{Role: model.SecurityOfficer}, {Role: model.CryptoOfficer}}

func newAuditor(name string) *commands.PutAccount {
	return &commands.PutAccount{Name: name, Hash: samples.PasswordHash, Roles: []model.RoleGrant{{Role: model.Auditor}}, New: true}
}

func testNode(name string) model.Node {
	cert := samples.Identity(name)
	return model.Node{Name: name, Serial: "admin-" + name, PeerAddress: name + ".example:8441", Version: "1.0", Protocol: model.Protocol,
		Identity: cert.Raw, Key: model.KeyHash(cert), Protector: model.ByTPM}
}

func testSeat(serial string) model.Seat {
	return model.Seat{Module: "softhsm2", Serial: serial, Mode: model.Generated, State: model.Active, Receiver: "eyJ.x.y",
		CodeFacts: model.CodeFacts{CodeSince: samples.Epoch, Kept: true}}
}

func testHeld(fingerprint string) model.Held {
	return model.Held{Fingerprint: fingerprint, Class: model.PrivateKey, Type: "EC P-384", ID: "a1b2", Label: "ca-2026", Traits: "u1 p4",
		Extractable: true, Sensitive: true, Stored: "00ff", StoredSince: samples.Epoch, Use: model.UseCA}
}

func testPackage(id, receiver string) model.Package {
	hash := strings.Repeat("ab", 32)
	return model.Package{ID: id, Slot: "payments", Receivers: []string{receiver}, Keys: []string{"key-1", "key-2"}, SHA256: hash, Head: hash, Size: 4096}
}

// A step is a command with its sender.
type step struct {
	node  string
	actor model.Actor
	cmd   commands.Command
}

// founding creates a cluster of node1, with the account anna.
func founding() []step {
	return []step{
		{"node1", console.Actor, &commands.CreateCluster{ID: "c1", Name: "Test", Owner: samples.Identity("owner").Raw, Node: testNode("node1")}},
		{"node1", console.Actor, &commands.PutAccount{Name: "anna", Hash: samples.PasswordHash, Roles: everyRole, New: true}},
	}
}

// play applies steps to s without Raft. Each must succeed.
func play(t testing.TB, s *state.State, steps ...step) *state.State {
	t.Helper()
	for _, st := range steps {
		if err := commands.Validate(st.cmd, st.actor); err != nil {
			t.Fatalf("%s is not valid: %v", st.cmd.Kind(), err)
		}

		index := s.Index + 1
		m := model.Meta{Time: samples.Epoch.Add(time.Duration(index) * time.Second), Node: st.node, Actor: st.actor}
		next, err := fsm.Next(s, index, &commands.LogEntry{Kind: st.cmd.Kind(), Meta: m, Command: st.cmd})
		if err != nil {
			t.Fatalf("%s: %v", st.cmd.Kind(), err)
		}
		s = next
	}
	return s
}

// wantCode checks that err has a code and a message.
func wantCode(t testing.TB, err error, want model.Code) {
	t.Helper()
	e, ok := errors.AsType[*model.Error](err)
	if !ok || e.Code != want || e.Message == "" {
		t.Fatalf("error %v, want an *fsm.Error with a message and the code %v", err, want)
	}
}

// checkChain checks the numbers and hashes of the audit log.
func checkChain(t testing.TB, s *state.State) {
	t.Helper()
	before := s.AuditBase
	for i, e := range s.Audit {
		if e.Hash != e.Chained(before) || e.Seq != s.Audit[0].Seq+uint64(i) {
			t.Fatalf("audit entry %d does not follow the one before it", e.Seq)
		}
		before = e.Hash
	}
}

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
