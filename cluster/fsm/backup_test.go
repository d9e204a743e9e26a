package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// testRecoveryCode makes a command with a key that was never used to seal anything.
func testRecoveryCode(name, replaces string) *commands.SetRecoveryCode {
	public := bytes.Repeat([]byte{byte(len(name))}, model.RecoveryKeyBytes)
	copy(public, name)
	if replaces != "" {
		replaces = digest(testRecoveryCode(replaces, ""))
	}
	return &commands.SetRecoveryCode{
		Public:   public,
		Owner:    model.CertificateHash(identityOf("owner").Raw),
		Vouch:    make([]byte, 32),
		Replaces: replaces,
		Lock:     []byte(`{"of":"` + name + `"}`),
	}
}

func digest(c *commands.SetRecoveryCode) string { return model.RecoveryCode{Public: c.Public}.Digest() }

func TestRecoveryCode(t *testing.T) {
	s := play(t, new(state.State), founding()...)
	set := func(name, replaces string) step { return step{"node1", anna, testRecoveryCode(name, replaces)} }
	elsewhere := testRecoveryCode("one", "")
	elsewhere.Owner = model.CertificateHash(identityOf("owner-9").Raw)
	s = play(t, s, set("one", ""))
	since := s.Backup.Code.Set

	for name, c := range map[string]struct {
		do   step
		want model.Code
	}{
		"another one":               {set("two", ""), model.Conflict},
		"instead of one that never": {set("two", "three"), model.Changed},
		"for another owner":         {step{"node1", anna, elsewhere}, model.Changed},
		"by a node":                 {step{"node1", daemon1, testRecoveryCode("one", "")}, model.Denied},
	} {
		if _, err := try(t, s, c.do); !isCode(err, c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}

	s = play(t, s, set("one", "")) // after a new owner
	if !s.Backup.Code.Set.Equal(since) {
		t.Error("the same code is another one")
	}

	s = play(t, s, set("two", "one"))
	if s.Backup.Code.Digest() != digest(testRecoveryCode("two", "")) || s.Backup.Code.Set.Equal(since) {
		t.Error("the code was not replaced")
	}
}

// lostCluster has three nodes, people with roles, slots and keys, and something under way.
func lostCluster(t *testing.T) *state.State {
	t.Helper()
	s := play(t, new(state.State), append(append(founding(), admission("node2", 2)...), admission("node3", 3)...)...)
	return play(t, s,
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node2", anna, &commands.PutSeat{Slot: "other", Seat: testSeat("201")}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-1")}, Complete: true}},
		step{"node1", anna, &commands.PutAccount{Name: "carl", Hash: testHash,
			Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"other"}}}, New: true}},
		step{"node1", anna, &commands.PutAccount{Name: "olga", Hash: testHash, Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}, New: true}},
		step{"node1", anna, &commands.PutAccount{Name: "gone", Hash: testHash, New: true, Disabled: true}},
		step{"node1", anna, &commands.AddInvite{Hash: testInvite(9), Seconds: 3600}},
		step{"node1", anna, &commands.SetRotation{Slot: "other", Days: 30}},
		step{"node1", anna, testRecoveryCode("one", "")},
		step{"node2", daemon2, &commands.ReportBackups{Runs: []model.BackupRun{{Target: "nas", Good: epoch}}}},
	)
}

func testRestoring(node string, open ...string) model.Restoring {
	return model.Restoring{Generation: "generation-2", Node: testNode(node), Backup: "backup-1", From: "node1", Made: epoch, Open: open}
}

// Everything is lost, and one new machine with a new HSM goes on.
func TestRestoreOnNewHSM(t *testing.T) {
	lost := lostCluster(t)
	lost.Notices, _ = commands.NoticesAfter(model.Notices{}, testNotices())
	var file bytes.Buffer
	if err := lost.WriteBackup(&file); err != nil {
		t.Fatal(err)
	}

	read, err := state.ReadBackup(&file)
	if err != nil {
		t.Fatal(err)
	}

	r := testRestoring("node9", "anna")
	r.Owner = identityOf("owner-2").Raw
	r.Vouch = bytes.Repeat([]byte{7}, 32)
	s, err := AfterRestore(read, r, model.Meta{Time: epoch.Add(time.Duration(read.Index+1) * time.Second), Node: "node9", Actor: console})
	if err != nil {
		t.Fatal(err)
	}
	if read.Hash() != lost.Hash() {
		t.Error("the restore has changed the state that it was given")
	}

	s = play(t, s, step{"node9", anna, &commands.SetRotation{Slot: "other", Days: 31}}) // it takes commands
	if got := cow.SortedKeys(s.Nodes); !slices.Equal(got, []string{"node9"}) || s.Nodes["node9"].Status != model.Connected {
		t.Errorf("the nodes are %v", got)
	}
	if len(s.Notices.List) != 1 || len(s.Notices.Recipients) > 0 {
		t.Errorf("the restore should keep the end that is owed, and no recipient: %+v of %+v", s.Notices, lost.Notices)
	}
	if !bytes.Equal(s.Cluster.Owner, r.Owner) || len(s.Cluster.Former) != 1 || s.Cluster.Generation != r.Generation || s.Cluster.ID != lost.Cluster.ID {
		t.Errorf("the cluster is %+v", s.Cluster)
	}
	if b := s.Backup; b.Code.Owner != model.CertificateHash(r.Owner) || !bytes.Equal(b.Code.Vouch, r.Vouch) ||
		b.Code.Digest() != lost.Backup.Code.Digest() || len(b.Runs) > 0 {
		t.Errorf("of backups is known: %+v", b)
	}

	if len(s.Slots) != 2 || len(s.Slots["payments"].Seats) > 0 || s.Slots["other"].RotateEvery != 31 || len(s.Keys) > 0 || len(s.Invites) > 0 {
		t.Errorf("slots: %+v, keys: %v, invitations: %v", s.Slots, s.Keys, s.Invites)
	}
	if s.Accounts["anna"].Disabled || !s.Accounts["carl"].Disabled || !s.Accounts["olga"].Disabled ||
		!slices.Equal(s.Accounts["carl"].Roles[0].Slots, []string{"other"}) {
		t.Errorf("accounts: %+v", s.Accounts)
	}
	if got := s.StillClosed(); !slices.Equal(got, []string{"carl", "olga"}) {
		t.Errorf("closed are %v", got)
	}
	if _, left := s.LeftBehind(lost.Nodes["node2"].Key); !left {
		t.Error("node2 would not learn that the cluster goes on without it")
	}

	checkChain(t, s)
	if last := s.Audit[len(s.Audit)-2]; last.Act != commands.ActRestored || !strings.Contains(last.Detail, "2 accounts closed") {
		t.Errorf("the trail says %+v", last)
	}

	s = play(t, s,
		step{"node9", anna, &commands.PutAccount{Name: "carl", Roles: lost.Accounts["carl"].Roles}},
		step{"node9", anna, &commands.PutSeat{Slot: "other", Seat: testSeat("900")}})
	if got := s.StillClosed(); !slices.Equal(got, []string{"olga"}) || s.Slots["other"].RotateEvery != 31 {
		t.Errorf("closed are %v; slot %+v", got, s.Slots["other"])
	}
}

// The disk is lost and the HSM is not: the node has its identity key and its tokens.
func TestRestoreOnSameHSM(t *testing.T) {
	s := lostCluster(t)
	next, err := AfterRestore(s, testRestoring("node1", "anna", "olga"), model.Meta{Time: epoch.Add(time.Hour), Node: "node1", Actor: console})
	if err != nil {
		t.Fatal(err)
	}
	if len(next.Slots["payments"].Seats) != 1 || next.Keys["payments"]["node1"].List().Len() != 1 ||
		!bytes.Equal(next.Cluster.Owner, s.Cluster.Owner) || !next.Nodes["node1"].Joined.Equal(s.Nodes["node1"].Joined) {
		t.Errorf("slots: %+v", next.Slots)
	}
	if got := next.StillClosed(); !slices.Equal(got, []string{"carl"}) {
		t.Errorf("closed are %v", got)
	}
}

func TestRestoreTakesPeople(t *testing.T) {
	s := lostCluster(t)
	ruled := play(t, s,
		person("otto", model.RoleGrant{Role: model.SecurityOfficer}),
		step{"node1", anna, &commands.SetPolicy{Act: model.ActAccountPut, Needs: 1, Role: model.SecurityOfficer}})

	for name, c := range map[string]struct {
		state *state.State
		open  []string
		want  string
	}{
		"nobody":                   {s, nil, "security officer"},
		"somebody else":            {s, []string{"carl"}, "security officer"},
		"nobody of that name":      {s, []string{"anna", "mallory"}, "no account"},
		"one who was disabled":     {s, []string{"anna", "gone"}, "disabled"},
		"too few for a policy":     {ruled, []string{"anna"}, "restore together"},
		"enough people":            {ruled, []string{"anna", "olga"}, ""},
		"one, where none is asked": {s, []string{"olga"}, ""},
	} {
		_, err := AfterRestore(c.state, testRestoring("node9", c.open...), model.Meta{Time: epoch, Node: "node9", Actor: console})
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestBackupsOfARemovedNode(t *testing.T) {
	for name, c := range map[string]struct {
		before   []step
		protocol int
		kept     int
	}{
		"the only one":        {backsUpRoot("node2", false), model.Protocol, 1},
		"lost with the node":  {backsUpRoot("node2", true), model.Protocol, 0},
		"another node has it": {append(backsUpRoot("node2", false), backsUpRoot("node1", false)[1]), model.Protocol, 0},
		"the other is local":  {append(backsUpRoot("node2", false), backsUpRoot("node1", true)[1]), model.Protocol, 1},
		"with an older node":  {backsUpRoot("node2", false), 5, 0},
	} {
		s := *play(t, twoCopies(t), c.before...)
		node := s.Nodes["node2"]
		node.Protocol = c.protocol
		s.Nodes = cow.With(s.Nodes, "node2", node)
		after := play(t, &s, step{"node1", anna, &commands.RemoveNode{Node: "node2"}})
		if kept := after.RemovedBackups("payments"); len(kept) != c.kept || (c.kept > 0 && (kept[0].Node != "node2" || len(kept[0].Files) != 1)) {
			t.Errorf("%s: %+v", name, kept)
		}
		if counts := after.BackedUp("node2", "payments"); len(counts) > 0 {
			t.Errorf("%s: a new node with that name would get %+v", name, counts)
		}
	}
}
