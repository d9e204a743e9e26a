package fsm

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/internal/testenv"
)

// restoreOn restores a cluster on a node with a new HSM, and reads the snapshot as that node would.
func restoreOn(t *testing.T, lost *state.State, node string, open ...string) *state.State {
	t.Helper()
	r := testRestoring(node, open...)
	r.Node.Identity = identityOf("new-" + node).Raw
	r.Node.Key = model.KeyHash(identityOf("new-" + node))
	r.Owner = identityOf("owner-2").Raw
	r.Vouch = bytes.Repeat([]byte{7}, 32)
	before := lost.Hash()
	s, err := AfterRestore(lost, r, model.Meta{Time: epoch, Node: node, Actor: console})
	if err != nil {
		t.Fatal(err)
	}
	if lost.Hash() != before {
		t.Error("the restore has changed the state of the backup")
	}

	var snapshot bytes.Buffer
	if err := state.WriteSnapshot(s, &snapshot); err != nil {
		t.Fatal(err)
	}
	if s, err = state.ReadSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	return s
}

// enteredSeat is a token whose code people enter, and no node keeps.
func enteredSeat(serial string) model.Seat {
	seat := manualSeat(serial)
	seat.Kept = false
	return seat
}

// manualSlot is guardedSlot with such a token.
func manualSlot(t *testing.T) *state.State {
	return play(t, guardedSlot(t, model.Manual), step{"node1", anna, &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("100")}})
}

// creates is the beginning of the act by which a token is created.
func creates(node string, by model.Actor, slot, mode string) step {
	return step{node, by, &commands.BeginAct{ID: "create-" + node, Act: model.ActSlotCreate, Object: "slot/" + slot, Slot: slot,
		Permission: model.MayManageSlots, Mode: mode}}
}

func enables(s *state.State, name string) step {
	return step{cow.SortedKeys(s.Nodes)[0], anna, &commands.PutAccount{Name: name, Roles: s.Accounts[name].Roles}}
}

// The backup is of protocol 3, and the restored cluster remembers everything all the same.
func TestRestoreRemembers(t *testing.T) {
	root := testHeld("key-root")
	bound := testHeld("key-bound")
	root.Use = model.UseCA
	root.Extractable = true
	root.Obstacle = ""
	bound.Use = ""
	bound.Extractable = false
	client := testClient("build")
	client.Slot = "rootca"
	lost := play(t, manualSlot(t),
		step{"node1", anna, &commands.SetLevel{Slot: "rootca", Node: "node1", Serial: "100", Level: 3}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "rootca", Put: []model.Held{root, bound}}},
		step{"node1", anna, &commands.DestroyKey{Slot: "rootca", Key: "key-1", Label: "ca-2026"}},
		step{"node1", anna, &commands.AddClient{Client: client}},
		step{"node1", anna, &commands.SetSlotSettings{Slot: "rootca", Uses: []string{model.UseNewCA, model.UseOther}, Accounts: model.SelectedAccounts,
			Selected: []string{"anna"}}},
		step{"node1", anna, &commands.BeginAct{ID: "act-1", Act: commands.ActBackupCreate, Object: "node/node1", Permission: model.MayMakeBackups}})
	for name, n := range lost.Nodes {
		n.Protocol = 3
		lost.Nodes = cow.With(lost.Nodes, name, n)
	}

	want := model.LostSlot{Label: "rootca", Mode: model.Manual, Level: 3, Module: testSeat("").Module, Access: state.LostAccessOf(lost, "rootca"),
		Keys: map[string]model.LostKey{"key-root": {Label: root.Label, Use: model.UseCA, Guard: model.Manual},
			"key-bound": {Label: bound.Label, Bound: true, Guard: model.Manual, Sealed: true}}}
	s := restoreOn(t, lost, "node9", "anna")
	if after := s.Backup.After; !after.NewOwner || !slices.Equal(after.Nodes, []string{"node1", "node2", "node3"}) {
		t.Errorf("remembered: %+v", after)
	}
	if e := s.Audit[len(lost.Audit)]; e.Act != commands.ActBackupCreate || e.Result != model.Done || len(s.Acts) > 0 {
		t.Errorf("the creation of the backup has ended as %+v", e)
	}

	for when, s := range map[string]*state.State{"restored": s, "lost again before the restore was finished": restoreOn(t, s, "node8", "anna")} {
		got := s.Backup.After.Slots["rootca"]
		if !slices.Equal(got.Access.LastTokens(), want.Access.Tokens) {
			t.Errorf("%s: the last tokens were %+v", when, got.Access.LastTokens())
		}

		got.Access.Interim = nil
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the slot was %+v", when, got)
		}
		if !reflect.DeepEqual(s.Slots["rootca"].Settings, lost.Slots["rootca"].Settings) || s.KeyKind("rootca", "key-root") != model.UseCA ||
			!slices.Equal(s.ClientsClosedByEvents(), []string{"build"}) {
			t.Errorf("%s: slot %+v, clients %+v", when, s.Slots["rootca"], s.Clients)
		}
	}

	resume := step{"node9", anna, &commands.ReopenClient{Name: "build", Slot: "rootca"}}
	s = play(t, s, step{"node9", anna, &commands.SetSlotSettings{Slot: "rootca", Uses: model.Uses(), Accounts: model.AllAccounts}}, resume)
	if _, err := try(t, s, resume); len(s.ClientsClosedByEvents()) > 0 || reasonOf(err) != "signing-active build" {
		t.Errorf("after the client was resumed: %v, %v", s.ClientsClosedByEvents(), err)
	}
}

func TestTokensFillVacancies(t *testing.T) {
	lost := play(t, manualSlot(t), person("aud", model.RoleGrant{Role: model.Auditor}),
		step{"node1", anna, &commands.SetLevel{Slot: "rootca", Node: "node1", Serial: "100", Level: 3}})
	base := restoreOn(t, lost, "node9", "anna")
	base = play(t, base, enables(base, "carl"), enables(base, "aud"))
	under := func(policy string) *state.State {
		s := *base
		if policy != "" {
			s.Policies = map[string]model.Policy{policy: {Act: policy, Needs: 1, Role: model.Auditor}}
		}
		return &s
	}

	for name, c := range map[string]struct {
		by     model.Actor
		policy string
		change func(*model.Seat)
		begins string // the reason for which the act is refused
		waits  bool   // if the node tells of the token all the same
		level  int
	}{
		"as it was":                      {by: carl, level: 3},
		"as it was, under a policy":      {by: carl, policy: model.ActSlotSetMode, level: 3},
		"generated":                      {carl, "", func(s *model.Seat) { s.Mode = model.Generated }, "mode-before-restore", true, 3},
		"generated, by an officer":       {anna, "", func(s *model.Seat) { s.Mode = model.Generated }, "", false, 3},
		"generated, under a policy":      {anna, model.ActSlotSetMode, func(s *model.Seat) { s.Mode = model.Generated }, "needs-approval", true, 3},
		"kept":                           {carl, "", func(s *model.Seat) { s.Kept = true }, "", true, 3},
		"shared without custodians":      {carl, "", func(s *model.Seat) { s.Mode = model.Shared }, "mode-before-restore", true, 3},
		"in software":                    {carl, "", func(s *model.Seat) { s.Software = true }, "", true, 1},
		"in another module":              {carl, "", func(s *model.Seat) { s.Module = "other" }, "", true, 0},
		"another module, by an officer":  {anna, "", func(s *model.Seat) { s.Module = "other" }, "", false, 0},
		"another module, under a policy": {anna, model.ActSeatLevel, func(s *model.Seat) { s.Module = "other" }, "", true, 0},
	} {
		seat := enteredSeat("900")
		if c.change != nil {
			c.change(&seat)
		}

		s, err := try(t, under(c.policy), creates("node9", c.by, "rootca", seat.Mode))
		if (err == nil) != (c.begins == "") || (err != nil && model.AsError(err).Reason != c.begins) {
			t.Errorf("%s: %v", name, err)
		}

		put := step{"node9", c.by, &commands.PutSeat{Slot: "rootca", Seat: seat}}
		s = play(t, s, put, put) // saying it again changes nothing
		if slot := s.Slots["rootca"]; slot.Seats["node9"].Waits != c.waits || slot.Seats["node9"].Level != c.level || (len(slot.Vacant) > 0) != c.waits {
			t.Errorf("%s: %+v", name, slot)
		}
		if !c.waits {
			continue
		}

		s, err = try(t, s, step{"node9", anna, &commands.AdmitSeat{Slot: "rootca", Node: "node9", Serial: "900"}})
		if c.policy != "" != isCode(err, model.NeedsApproval) || (c.policy == "" && (err != nil || len(s.Slots["rootca"].Vacant) > 0)) {
			t.Errorf("%s, admitted: %v", name, err)
		}
	}

	if base.CheckRestore("rootca", "node1", 0, "node9") == nil {
		t.Error("keys in a backup from before the level was set can go to a token without one")
	}
}

// Each lost token passes on its level once, and a node with the name of a lost one gets the mode of that.
func TestVacanciesOfSeveralNodes(t *testing.T) {
	lost := play(t, guardedSlot(t, model.Generated), step{"node2", anna, &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("200")}},
		step{"node1", anna, &commands.SetLevel{Slot: "rootca", Node: "node2", Serial: "200", Level: 2}},
		step{"node3", as("carl"), &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("300")}}) // waits
	if v, _ := restoreOn(t, lost, "node9", "anna").Slots["rootca"].Vacancy("node9"); v.Mode != model.Manual {
		t.Errorf("a node with a new name takes %+v", v)
	}
	s := play(t, restoreOn(t, lost, "node1", "anna"), slices.Concat(admission("node2", 2), admission("node3", 3), []step{
		{"node1", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat("101")}},
		{"node2", anna, &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("201")}},
		{"node3", anna, &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("301")}}})...)
	if slot := s.Slots["rootca"]; slot.Seats["node1"].Level != 0 || slot.Seats["node2"].Level != 2 || slot.Seats["node3"].Level != 0 || slot.Vacant != nil {
		t.Errorf("%+v", slot)
	}
}

func TestCustodiansTakeOverAfterRestore(t *testing.T) {
	split := testSplit(1, 2, "frida", "greta")
	split.Nodes = []string{"node1"}
	lost := play(t, manualSlot(t), append(custodians("frida", "greta"),
		step{"node1", anna, &commands.PutSplit{Slot: "rootca", Split: split}}, step{"node1", anna, &commands.PutSeat{Slot: "rootca", Seat: sharedSeat("100", 1)}})...)
	base := restoreOn(t, lost, "node9", "anna")
	manual := step{"node9", anna, &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("900")}}
	if s := play(t, base, manual); s.Slots["rootca"].Due("node9") {
		t.Error("custodians are asked for a token that nobody has created")
	}

	s := play(t, base, creates("node9", anna, "rootca", model.Manual), manual)
	if slot := s.Slots["rootca"]; !slot.Seats["node9"].Waits || !slot.Due("node9") {
		t.Fatalf("before the custodians have come: %+v", slot)
	}

	s = play(t, s, step{"node9", anna, &commands.PutSeat{Slot: "rootca", Seat: sharedSeat("900", 1)}})
	if p, _ := s.Slots["rootca"].Newest(); !s.Slots["rootca"].Takes("node9") || !slices.Equal(p.Holders(), split.Holders()) || p.Threshold != 2 {
		t.Errorf("afterwards: %+v", s.Slots["rootca"])
	}
}

// A running cluster has forgotten a key, and its backup says what it is for.
func TestPackageFromBackupTellsPurpose(t *testing.T) {
	known := testHeld("key-3")
	known.Use = ""
	s := play(t, guardedSlot(t, model.Generated), step{"node1", daemon1, &commands.ReportKeys{Slot: "rootca", Put: []model.Held{known}}},
		step{"node1", anna, &commands.SetSlotSettings{Slot: "rootca", Uses: []string{model.UseNewCA}, Accounts: model.AllAccounts}})
	record := func(fp string, uses map[string]string) step {
		p := testPackage("pkg-1", "node1")
		p.Slot = "rootca"
		p.Keys = []string{fp}
		p.Backup = &model.FromBackup{ID: "backup-1", Node: "node1", Made: epoch, Uses: uses}
		return step{"node1", anna, &commands.RecordPackage{Package: p}}
	}

	for name, st := range map[string]step{"a key for another purpose": record("key-2", nil),
		"a key that the cluster knows better": record("key-3", map[string]string{"key-3": model.UseCA})} {
		if _, err := try(t, s, st); !strings.HasPrefix(reasonOf(err), "slot-not-for") {
			t.Errorf("%s: %v", name, err)
		}
	}

	if kind := play(t, s, record("key-2", map[string]string{"key-2": model.UseCA})).KeyKind("rootca", "key-2"); kind != model.UseCA {
		t.Errorf("the key is for %q", kind)
	}
}

func TestRecoveryCodeBeforeProtocol4(t *testing.T) {
	s := lostCluster(t)
	n := s.Nodes["node2"]
	n.Protocol = 3
	s.Nodes = cow.With(s.Nodes, "node2", n)
	if acts := s.LegacyAccessActs(testRecoveryCode("two", ""), "node1"); !slices.Equal(acts, []string{model.ActSyncRelease, model.ActSyncBuild}) {
		t.Errorf("with an older member, a new recovery code amounts to %v", acts)
	}
}

// Under each policy, with each role and each group of people: where the restore is allowed, real requests and votes enable every
// account. Where it is refused, they could not, and the people whom it names are enough.
func TestRestorersCanFinish(t *testing.T) {
	testenv.Extended(t)
	officer := model.RoleGrant{Role: model.SecurityOfficer}
	crypto := model.RoleGrant{Role: model.CryptoOfficer}
	base := play(t, manualSlot(t), person("olga", officer), person("otto", officer), person("cora", crypto), person("aud", model.RoleGrant{Role: model.Auditor}))
	others := []string{"aud", "carl", "cora", "olga", "otto"}
	for _, p := range []model.Policy{{Act: model.ActEscrowRecover, Needs: 2, Role: model.SecurityOfficer},
		{Act: model.ActAccountPut, Needs: 1, Role: model.SecurityOfficer}, {Act: model.ActSlotCreate, Needs: 1, Role: model.CryptoOfficer},
		{Act: model.ActBackupRestore, Needs: 2, Role: model.CryptoOfficer}, {Act: "trust.set", Needs: 1, Role: model.Auditor}} {
		lost := *base
		lost.Policies = map[string]model.Policy{p.Act: p}
		for group := range 1 << len(others) {
			open := []string{"anna"}
			for i, name := range others {
				if group>>i&1 == 1 {
					open = append(open, name)
				}
			}
			err := CheckRestorers(&lost, open)
			if finished := enablesAll(t, lost, open); finished != (err == nil) {
				t.Errorf("%+v, restored by %v: finished %v, and the check says %v", p, open, finished, err)
			}
			if more := Restorers(&lost, open).Needed; err != nil &&
				(!strings.Contains(err.Error(), "add "+strings.Join(more, ", ")) || !enablesAll(t, lost, append(open, more...))) {
				t.Errorf("%+v, restored by %v: %v", p, open, err)
			}
		}
	}

	base.Policies = map[string]model.Policy{model.ActEscrowRecover: {Act: model.ActEscrowRecover, Needs: 1, Role: model.SecurityOfficer},
		model.ActSigningAdd:    {Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor},
		model.ActBackupRestore: {Act: model.ActBackupRestore, Needs: 3, Role: model.CryptoOfficer}}
	r := Restorers(base, nil)
	if !slices.Equal(r.Needed, []string{"anna", "aud", "carl", "cora", "olga"}) || !slices.Equal(r.Instead, []string{"otto"}) ||
		!strings.Contains(fmt.Sprint(r.Beyond), "restoring the keys of slot rootca needs 3 approvals") {
		t.Errorf("beforehand: %+v", r)
	}
}

// enablesAll reports whether people who restore get every other account enabled, by commands and votes.
func enablesAll(t *testing.T, lost state.State, open []string) bool {
	s := &lost
	s.Audit = slices.Clip(s.Audit)
	closed := disableAccounts(s, open)
	for before := -1; len(closed) != before; {
		before = len(closed)
		closed = slices.DeleteFunc(closed, func(name string) bool {
			cmd := &commands.PutAccount{Name: name, Roles: s.Accounts[name].Roles}
			for _, asker := range s.Holders(model.SecurityOfficer) {
				next, err := try(t, s, step{"node1", as(asker), cmd})
				if isCode(err, model.NeedsApproval) {
					id := "enable-" + name
					next = play(t, next, asks(id, "node1", as(asker), cmd))
					for _, voter := range cow.SortedKeys(s.Accounts) {
						next, _ = try(t, next, step{"node1", as(voter), &commands.Approve{ID: id, Hash: next.Approvals[id].Hash}})
					}
				}
				if !next.Accounts[name].Disabled {
					s = next
					return true
				}
			}

			return false
		})
	}

	return len(closed) == 0
}

// rememberAll sets the fields that only a restore sets.
func rememberAll(s *state.State) {
	after := s.Backup.After
	after.Nodes = []string{"node1"}
	after.NewOwner = true
	after.Slots = map[string]model.LostSlot{"payments": {Label: "payments", Mode: model.Manual, Level: 3, Module: "hsm",
		Keys: map[string]model.LostKey{"key-1": {Label: "root", Use: model.UseCA, Bound: true}}}}
	slot := s.Slots["payments"]
	slot.Vacant = []model.Vacancy{{Node: "node9", Module: "hsm", Mode: model.Manual, Kept: true, Level: 3}}

	s.Slots = cow.With(s.Slots, slot.Label, slot)
	for id, p := range s.Packages {
		if p.Backup != nil {
			b := *p.Backup
			b.Uses, p.Backup = map[string]string{"key-1": model.UseCA}, &b
			s.Packages = cow.With(s.Packages, id, p)
		}
	}

	for name, c := range s.Clients {
		c.Closed = true
		s.Clients = cow.With(s.Clients, name, c)
	}
}

// suspend gives s a signing client as a restore leaves it.
func suspend(s *state.State, name, slot, use string) {
	s.Clients = cow.With(s.Clients, name,
		model.Client{Name: name, Slot: slot, Uses: []string{use}, Token: name, Until: epoch.AddDate(1, 0, 0), PerMinute: 1, Closed: true})
}
