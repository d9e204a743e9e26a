package cluster

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/samples"
)

// Raft does not look into commands, so these fixtures set little more than the required fields.

// Actors of the tests.
var (
	anna    = as("anna").Unreviewed()
	console = fsm.Actor{Kind: fsm.ByConsole, Name: "root"}.Unreviewed()
	daemon1 = fsm.Actor{Kind: fsm.ByNode, Name: "node1"}
	daemon2 = fsm.Actor{Kind: fsm.ByNode, Name: "node2"}.Unreviewed()
)

func as(account string) fsm.Actor { return fsm.Actor{Kind: fsm.ByAccount, Name: account} }

var everyRole = []fsm.RoleGrant{{Role: fsm.SecurityOfficer}, {Role: fsm.CryptoOfficer}}

func newAuditor(name string) *fsm.PutAccount {
	return &fsm.PutAccount{Name: name, Hash: samples.PasswordHash, Roles: []fsm.RoleGrant{{Role: fsm.Auditor}}, New: true}
}

func testNode(name string) fsm.Node {
	cert := samples.Identity(name)
	return fsm.Node{Name: name, Serial: "admin-" + name, PeerAddress: name + ".example:8441", Version: "1.0", Protocol: fsm.Protocol,
		Identity: cert.Raw, Key: fsm.KeyHash(cert), Protector: fsm.ByTPM}
}

func testSeat(serial string) fsm.Seat {
	return fsm.Seat{Module: "softhsm2", Serial: serial, Mode: fsm.Generated, State: fsm.Active, Receiver: "eyJ.x.y",
		CodeFacts: fsm.CodeFacts{CodeSince: samples.Epoch, Kept: true}}
}

func testHeld(fingerprint string) fsm.Held {
	return fsm.Held{Fingerprint: fingerprint, Class: fsm.PrivateKey, Type: "EC P-384", ID: "a1b2", Label: "ca-2026", Traits: "u1 p4",
		Extractable: true, Sensitive: true, Stored: "00ff", StoredSince: samples.Epoch, Use: fsm.UseCA}
}

func testPackage(id, receiver string) fsm.Package {
	hash := strings.Repeat("ab", 32)
	return fsm.Package{ID: id, Slot: "payments", Receivers: []string{receiver}, Keys: []string{"key-1", "key-2"}, SHA256: hash, Head: hash, Size: 4096}
}

// A step is a command with its sender.
type step struct {
	node  string
	actor fsm.Actor
	cmd   fsm.Command
}

// founding creates a cluster of node1, with the account anna.
func founding() []step {
	return []step{
		{"node1", console.Actor, &fsm.CreateCluster{ID: "c1", Name: "Test", Owner: samples.Identity("owner").Raw, Node: testNode("node1")}},
		{"node1", console.Actor, &fsm.PutAccount{Name: "anna", Hash: samples.PasswordHash, Roles: everyRole, New: true}},
	}
}

// play applies steps to s without Raft. Each must succeed.
func play(t testing.TB, s *fsm.State, steps ...step) *fsm.State {
	t.Helper()
	for _, st := range steps {
		if err := fsm.Validate(st.cmd, st.actor); err != nil {
			t.Fatalf("%s is not valid: %v", st.cmd.Kind(), err)
		}

		index := s.Index + 1
		m := fsm.Meta{Time: samples.Epoch.Add(time.Duration(index) * time.Second), Node: st.node, Actor: st.actor}
		next, err := fsm.Next(s, index, &fsm.LogEntry{Kind: st.cmd.Kind(), Meta: m, Command: st.cmd})
		if err != nil {
			t.Fatalf("%s: %v", st.cmd.Kind(), err)
		}
		s = next
	}
	return s
}

// wantCode checks that err has a code and a message.
func wantCode(t testing.TB, err error, want fsm.Code) {
	t.Helper()
	e, ok := errors.AsType[*fsm.Error](err)
	if !ok || e.Code != want || e.Message == "" {
		t.Fatalf("error %v, want an *fsm.Error with a message and the code %v", err, want)
	}
}

// checkChain checks the numbers and hashes of the audit log.
func checkChain(t testing.TB, s *fsm.State) {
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
