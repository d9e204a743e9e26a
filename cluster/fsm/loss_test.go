package fsm

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// accepting is try for a request that names a loss.
func accepting(s *state.State, st step, id string) (*state.State, error) {
	return Next(s, s.Index+1, &commands.LogEntry{Kind: st.cmd.Kind(),
		Meta: model.Meta{Time: s.LastTime(), Node: st.node, Actor: st.actor, Loss: id}, Command: st.cmd})
}

// playLosing is play for people who accept each loss.
func playLosing(t testing.TB, s *state.State, steps ...step) *state.State {
	t.Helper()
	for _, st := range steps {
		var err error
		if s, err = try(t, s, st); model.LossID(err) != "" {
			s, err = accepting(s, st, model.LossID(err))
		}
		if err != nil {
			t.Fatalf("%s: %v", st.cmd.Kind(), err)
		}
	}
	return s
}

func byNode(node string, cmd commands.Command) step {
	return step{node, model.Actor{Kind: model.ByNode, Name: node}, cmd}
}

func holdsKey(node, fp string) step {
	return byNode(node, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld(fp)}})
}

func reportsGone(node string) step {
	return byNode(node, &commands.ReportKeys{Slot: "payments", Remove: []string{"root"}})
}

func beginsRemoval(node, id string, offline ...string) step {
	return step{node, anna, &commands.BeginAct{ID: id, Act: model.ActKeyRemoveHere, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys,
		Keys: model.ListOf(model.ActKey{Fingerprint: "root"}), Offline: model.ListOf(offline...)}}
}

func beginsLeaving(node string, keys ...model.ActKey) step {
	return step{node, anna, &commands.BeginAct{ID: "leave-" + node, Act: model.ActSeatRemove, Object: "slot/payments", Slot: "payments",
		Permission: model.MayManageSlots,
		Keys:       model.ListOf(keys...)}}
}

// twoCopies has the key "root" on two nodes.
func twoCopies(t *testing.T) *state.State {
	t.Helper()
	return play(t, paidUp(t), holdsKey("node1", "root"), holdsKey("node2", "root"))
}

func sharedByTwo() []step {
	return []step{{"node1", anna, &commands.PutSplit{Slot: "payments", Split: testSplit(1, 2, "berta", "clara")}},
		{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: sharedSeat("200", 1)}}}
}

func backsUpRoot(node string, local bool) []step {
	code := testRecoveryCode("first", "")
	id := model.MarkID("root")
	return []step{{"node1", anna, code}, byNode(node, &commands.ReportBackedUp{Slot: "payments", Files: []model.StoredBackup{
		{Target: "nas", File: "b.tar", ID: "b1", Local: local, Opens: model.BackupOpens(digest(code), code.Lock), Keys: append(id[:], 0, 0, 0, 0)}}})}
}

func TestLossRule(t *testing.T) {
	seat := func(node string, r commands.ReportSeat) step { r.Slot = "payments"; return byNode(node, &r) }
	statement := "e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"transport":"one"}`)) + ".x"
	oneToken := []step{seat("node1", commands.ReportSeat{State: model.Active, Receiver: statement}),
		seat("node2", commands.ReportSeat{State: model.Active, Receiver: statement})}
	remove := beginsRemoval("node1", "mine")
	removing := beginsRemoval("node2", "theirs")
	failed := step{"node2", anna, &commands.EndAct{ID: "theirs", Result: model.Failed}}
	disable := step{"node1", anna, &commands.PutAccount{Name: "berta", Roles: []model.RoleGrant{{Role: model.CryptoUser}}, Disabled: true}}
	forget := step{"node1", anna, &commands.RemoveAccount{Name: "berta"}}

	reset := step{"node1", anna, &commands.ResetPassword{Name: "berta", Hash: testHash}}
	newCode := step{"node1", anna, testRecoveryCode("second", "first")}
	for name, c := range map[string]struct {
		before []step
		step   step
		reason string
	}{
		"another copy":  {nil, remove, ""},
		"closed token":  {[]step{seat("node2", commands.ReportSeat{State: model.Down})}, remove, ""},
		"failed token":  {[]step{seat("node2", commands.ReportSeat{State: model.Broken})}, remove, "loss-of-keys"},
		"missing token": {[]step{seat("node2", commands.ReportSeat{State: model.Down, CodeFacts: model.CodeFacts{NoToken: true}})}, remove, "loss-of-keys"},
		"refused code": {[]step{seat("node2", commands.ReportSeat{State: model.Down, CodeFacts: model.CodeFacts{CodeRefused: true}})}, remove,
			"loss-of-keys"},
		"offline node":         {nil, beginsRemoval("node1", "mine", "node2"), "loss-of-keys"},
		"one token":            {oneToken, remove, "loss-of-keys"},
		"leaving one token":    {oneToken, beginsLeaving("node1"), ""},
		"running removal":      {[]step{removing}, remove, "loss-of-keys"},
		"failed removal":       {[]step{removing, failed}, remove, "loss-of-keys"},
		"key has survived":     {[]step{removing, failed, byNode("node2", &commands.ReportKeys{Slot: "payments", Survived: []string{"theirs"}})}, remove, ""},
		"key is back":          {[]step{removing, reportsGone("node2"), holdsKey("node2", "root")}, remove, ""},
		"other token leaves":   {[]step{beginsLeaving("node2")}, remove, "loss-of-keys"},
		"both tokens leave":    {[]step{beginsLeaving("node2")}, beginsLeaving("node1"), "loss-of-keys"},
		"act names the key":    {[]step{beginsLeaving("node2")}, beginsLeaving("node1", model.ActKey{Fingerprint: "root"}), ""},
		"backup remains":       {append(backsUpRoot("node1", false), removing), remove, "loss-of-copies"},
		"new recovery code":    {backsUpRoot("node1", false), newCode, ""},
		"only in old backups":  {append(backsUpRoot("node1", false), reportsGone("node1"), reportsGone("node2")), newCode, "loss-of-keys"},
		"custodian disabled":   {sharedByTwo(), disable, "loss-of-custodians"},
		"slot isolated":        {sharedByTwo(), step{"node1", anna, &commands.SetIsolation{Slot: "payments", Isolated: true}}, "loss-of-custodians"},
		"password reset":       {sharedByTwo(), reset, ""},
		"reset and removed":    {append(sharedByTwo(), reset), forget, "loss-of-shares"},
		"disabled and removed": {append(sharedByTwo(), disable), forget, "loss-of-shares"},
		"locked out copy":      {append(sharedByTwo(), disable), remove, "loss-of-keys"},
		"stolen node":          {[]step{reportsGone("node1")}, step{"node1", anna, &commands.RemoveNode{Node: "node2", Stolen: true}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := try(t, playLosing(t, twoCopies(t), c.before...), c.step)
			if (err == nil) != (c.reason == "") || (err != nil && model.AsError(err).Reason != c.reason) {
				t.Fatalf("got %v, want the reason %q", err, c.reason)
			}
			if err == nil {
				return
			}
			if _, again := accepting(s, c.step, "000000000000-9"); model.LossID(again) != model.LossID(err) {
				t.Errorf("with the ID of another loss: %v", again)
			}
			if s, err = accepting(s, c.step, model.LossID(err)); err != nil ||
				!slices.ContainsFunc(s.Audit[len(s.Audit)-2:], func(e model.Entry) bool { return e.Act == model.ActLoss }) {
				t.Errorf("the loss was not accepted and recorded: %v", err)
			}
		})
	}
}

func TestLossIDIsExact(t *testing.T) {
	remove := step{"node1", anna, &commands.RemoveNode{Node: "node2"}}
	alone := []step{reportsGone("node1")}
	for name, c := range map[string]struct {
		before, meanwhile []step
		holds             bool
	}{
		"nothing changes":    {alone, nil, true},
		"a backup arrives":   {alone, backsUpRoot("node2", false), true},
		"another key":        {alone, []step{holdsKey("node2", "new")}, false},
		"a removal begins":   {nil, []step{beginsRemoval("node1", "act")}, false},
		"the backup is gone": {append(backsUpRoot("node2", false), alone...), []step{byNode("node2", &commands.ReportBackedUp{Slot: "payments"})}, false},
	} {
		s := play(t, twoCopies(t), c.before...)
		id, _ := LossWithNode(s, "node2")
		if _, err := accepting(play(t, s, c.meanwhile...), remove, id); (err == nil) != c.holds {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestNewKeysDoNotPreventShuttingOut(t *testing.T) {
	s := play(t, twoCopies(t), sharedByTwo()...)
	disable := step{"node1", anna, &commands.PutAccount{Name: "berta", Roles: []model.RoleGrant{{Role: model.CryptoUser}}, Disabled: true}}
	s, refusal := try(t, s, disable)
	withNode, _ := LossWithNode(s, "node2")
	s = play(t, s, holdsKey("node2", "new"))
	if _, err := accepting(s, disable, model.LossID(refusal)); err != nil {
		t.Errorf("a custodian: %v", err)
	}
	if _, err := accepting(s, step{"node1", anna, &commands.RemoveNode{Node: "node2", Stolen: true}}, withNode); err != nil {
		t.Errorf("a stolen node: %v", err)
	}
}

func TestLossIDIsChecked(t *testing.T) {
	id, _ := LossWithNode(twoCopies(t), "node2")
	if err := model.CheckLossID(id); err != nil {
		t.Error(err)
	}
	if err := model.CheckLossID("secret-1234"); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("other text: %v", err)
	}
}

func TestLossOfEscrow(t *testing.T) {
	s := play(t, twoCopies(t), holdsKey("node2", "master"), reportsGone("node1"), reportsGone("node2"))
	s.Escrow = model.Escrow{Masters: map[string]model.MasterKey{"master": {Slot: "payments"}},
		Keys: map[string]model.Escrowed{
			"root": {Slot: "payments", Node: "node1", Label: "root", Master: "master", Time: epoch, Checks: map[string]model.EscrowCheck{"node2": {}}},
		}}
	s.Vanished = nil // as if a person had removed its last copy
	if _, indirect := LossWithNode(s, "node2"); indirect != 1 {
		t.Errorf("%d keys depend on the node with the master escrow key", indirect)
	}
	if _, err := try(t, s, step{"node1", anna, &commands.DropEscrowed{Key: "root", Label: "root"}}); model.LossID(err) == "" {
		t.Errorf("removing the only copy from escrow: %v", err)
	}

	_, refusal := CheckRejoin(s, callers.Unreviewed(anna), epoch.Add(-time.Hour))
	if loss, err := CheckRejoin(s, callers.Unreviewed(anna).AcceptLoss(model.LossID(refusal)), epoch.Add(-time.Hour)); refusal == nil ||
		loss != "1 key without a usable copy" {
		t.Errorf("giving up the history that has the copy: %v, and with its ID: %v", refusal, err)
	}
	if loss, err := CheckRejoin(s, callers.Unreviewed(anna), epoch); loss != "" || err != nil {
		t.Errorf("both histories have the copy: %v", err)
	}
}

// TestLossWithApproval removes the account of a needed custodian, which amounts to destroying the keys.
func TestLossWithApproval(t *testing.T) {
	cmd := &commands.RemoveAccount{Name: "berta"}
	for _, changes := range []bool{false, true} {
		s := play(t, twoCopies(t), slices.Concat(sharedByTwo(), admission("node3", 3), []step{person("otto", everyRole...),
			{"node1", anna, &commands.SetPolicy{Act: model.ActKeyDestroy, Needs: 1, Role: model.SecurityOfficer}}})...)
		request := asks("r1", "node1", anna, cmd)
		if _, err := try(t, s, request); model.LossID(err) == "" {
			t.Fatalf("approvers are asked before the loss is accepted: %v", err)
		}

		s = playLosing(t, s, request)
		if changes {
			s = play(t, s, holdsKey("node2", "new"))
		}

		s = play(t, s, approves("otto", "r1", "node1", anna, cmd))
		if _, stays := s.Accounts["berta"]; stays != changes {
			t.Errorf("with a further key (%t): %s", changes, s.Approvals["r1"].Result)
		}
	}
}

// TestRemovalsInAnyOrder interleaves the steps of removals on all nodes, and compares with what the tokens really hold.
func TestRemovalsInAnyOrder(t *testing.T) {
	start := play(t, twoCopies(t), append(admission("node3", 3), step{"node3", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("300")}},
		holdsKey("node3", "root"))...)
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := start
		holds := map[string]bool{"node1": true, "node2": true, "node3": true}
		pending := map[string][]step{}
		for i := range 100 {
			node := fmt.Sprint("node", 1+r.IntN(3))
			id := fmt.Sprint("act-", i)
			if steps := pending[node]; len(steps) > 0 {
				s = play(t, s, steps[0])
				pending[node] = steps[1:]
				continue
			}

			if !holds[node] {
				continue
			}

			var err error
			if s, err = try(t, s, beginsRemoval(node, id)); err != nil {
				continue
			}

			result := byNode(node, &commands.ReportKeys{Slot: "payments", Survived: []string{id}})
			if r.IntN(3) > 0 {
				result = reportsGone(node)
				delete(holds, node)
			}
			pending[node] = []step{{node, anna, &commands.EndAct{ID: id, Result: []string{model.Done, model.Failed}[r.IntN(2)]}}, result}
		}

		if len(holds) != 1 {
			t.Fatalf("seed %d: %d copies are left, want 1", seed, len(holds))
		}
	}
}
