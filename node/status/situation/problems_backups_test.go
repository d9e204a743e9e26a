package situation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

func TestBackupProblems(t *testing.T) {
	now := time.Now()
	longAgo := now.AddDate(-2, 0, 0)
	cards := func(s *state.State) {
		s.Backup.Cards = model.BackupCards{Need: 2, Lock: []byte("2"), Set: longAgo}
		s.Backup.Code.Lock = nil
		s.Backup.Cards.Known = []model.BackupCard{{Share: 1}, {Share: 2}}
	}

	drill := func(d model.Drill) func(*state.State, *model.BackupRun) {
		return func(s *state.State, _ *model.BackupRun) { s.Backup.Drills = []model.Drill{d} }
	}

	for name, c := range map[string]struct {
		change  func(*state.State, *model.BackupRun) // after the backup
		verdict string
		says    string // empty: no problem
	}{
		"all is well":       {func(*state.State, *model.BackupRun) {}, "Good", ""},
		"own disk":          {func(_ *state.State, r *model.BackupRun) { r.Local = true }, "On the nodes only", "No backup is stored on another machine"},
		"clock was ahead":   {func(_ *state.State, r *model.BackupRun) { r.Good = now.AddDate(0, 9, 0) }, "Good", "dated in the future"},
		"failed drill":      {drill(model.Drill{Time: now, Failed: 3}), "Good", "cannot be restored"},
		"old drill":         {drill(model.Drill{Time: longAgo.Add(time.Hour), Proved: 3}), "Good", "The last drill that passed"},
		"incomplete drill":  {drill(model.Drill{Time: now, Absent: 1}), "Good", "was incomplete"},
		"drill of old code": {drill(model.Drill{Time: now, Proved: 3, Opens: "another"}), "Good", "No drill has shown"},
		"new recovery code": {func(s *state.State, _ *model.BackupRun) { s.Backup.Code.Public = []byte{2} }, "Incomplete", "No stored backup opens"},
		"new policy": {func(s *state.State, _ *model.BackupRun) {
			s.Policies = map[string]model.Policy{"key.destroy": {}}
		}, "Incomplete", "The latest changes"},
		"closed slot": {func(s *state.State, _ *model.BackupRun) {
			s.Keys = map[string]map[string]model.Inventory{"ca": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{"ab": {Fingerprint: "ab", Label: "root"}})}}
		}, "Incomplete", "1 key is in no backup that can be restored: root (slot ca)"},
		"no officer": {func(s *state.State, _ *model.BackupRun) { s.Accounts = nil }, "Incomplete", "needs the password of a security officer"},
	} {
		for _, protect := range []func(*state.State){func(*state.State) {}, cards} {
			s := &state.State{Nodes: map[string]model.Node{"node1": {Name: "node1", Protocol: model.Protocol}}}
			s.Accounts = map[string]model.Account{"anna": {Name: "anna", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}}
			s.Backup.Code = model.RecoveryCode{Public: []byte{1}, Owner: model.CertificateHash(nil), Set: longAgo, Lock: []byte("1")}
			protect(s)
			s.Backup.Drills = []model.Drill{{Time: now, Opens: catalog.Opens(s)}}
			runs := []model.BackupRun{{Target: "nas", Time: now, Good: now, Opens: catalog.Opens(s), Guards: catalog.Guards(s), Codes: catalog.Codes(s, "node1")}}
			s.Backup.Runs = map[string][]model.BackupRun{"node1": runs}
			c.change(s, &runs[0])
			v := &Situation{Now: now, Node: "node1", State: s}
			list := v.backupProblems()
			said := slices.ContainsFunc(list, func(p Problem) bool { return strings.Contains(p.Text, c.says) })
			if verdict := NewBackups(v).Verdict().Word; verdict != c.verdict || said != (c.says != "") {
				t.Errorf("%s, %d cards: %s, %+v", name, s.Backup.Cards.Need, verdict, list)
			}
		}
	}
}

// TestLostMasterKey: the status page says it when no HSM can open keys in escrow any more.
func TestLostMasterKey(t *testing.T) {
	v := &Situation{State: &state.State{Keys: map[string]map[string]model.Inventory{}}}
	v.State.Escrow = model.Escrow{
		Masters: map[string]model.MasterKey{"m": {Slot: "Slot01", Label: "escrow-2026"}, "idle": {Slot: "Slot01"}},
		Keys:    map[string]model.Escrowed{"k": {Master: "m"}},
	}
	list := v.escrowProblems()
	if len(list) != 1 || list[0].Severity != Bad ||
		list[0].Text != "No HSM has the master escrow key escrow-2026 any more, so 1 key in escrow cannot be recovered." {
		t.Errorf("%+v", list)
	}
	v.State.Keys["Slot01"] = map[string]model.Inventory{"node1": model.Inventory{}.WithKeys(map[string]model.Held{"m": {Fingerprint: "m"}})}
	if list := v.escrowProblems(); len(list) > 0 {
		t.Errorf("with the key there: %+v", list)
	}
}

// A copy that has failed is a problem at once, and one that is not verified after a minute.
func TestCopyProblems(t *testing.T) {
	now := time.Now()
	held := model.Inventory{}.WithKeys(map[string]model.Held{"m": {Fingerprint: "m"}})
	for want, c := range map[string]struct {
		age    time.Duration
		checks map[string]model.EscrowCheck
	}{
		"": {time.Second, nil},
		"Escrow is not verified for 1 key. To verify the copies, node2 must be online, with slot vault active.": {time.Hour,
			map[string]model.EscrowCheck{"node1": {}}},
		"The copy of the key root in escrow failed its check on node2: it is damaged. Do not rely on it. Add the key to escrow again, on a node that has it.": {
			time.Second, map[string]model.EscrowCheck{"node1": {}, "node2": {Problem: "it is damaged"}}},
	} {
		s := &state.State{
			Nodes: map[string]model.Node{"node1": {Protocol: model.Protocol}},
			Keys:  map[string]map[string]model.Inventory{"vault": {"node1": held, "node2": held}},
		}
		s.Escrow = model.Escrow{Masters: map[string]model.MasterKey{"m": {Slot: "vault"}}, Keys: map[string]model.Escrowed{
			"k":    {Label: "root", Node: "node1", Master: "m", Time: now.Add(-c.age), Checks: c.checks},
			"good": {Label: "good", Node: "node1", Master: "m", Checks: map[string]model.EscrowCheck{"node2": {}}}}}
		got := ""
		for _, p := range (&Situation{State: s, Now: now}).escrowProblems() {
			got += p.Text + " " + p.Remedy
		}
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// What the next backup resolves is one note, until that backup fails or is late.
func TestPendingBackup(t *testing.T) {
	for _, c := range []struct {
		age           time.Duration
		failure, want string
	}{{time.Second, "", "info"}, {time.Second, "no space", "warn"}, {time.Hour, "", "warn warn warn"}} {
		now := time.Now()
		s := &state.State{Nodes: map[string]model.Node{"a": {Protocol: model.Protocol}}, Audit: []model.Entry{{Time: now.Add(-c.age)}},
			Accounts: map[string]model.Account{"anna": {Name: "anna", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}},
			Slots:    map[string]model.Slot{"ca": {Seats: map[string]model.Seat{"a": {Mode: model.Generated, State: model.Active}}}},
			Keys: map[string]map[string]model.Inventory{"ca": {"a": model.Inventory{}.WithKeys(map[string]model.Held{"ab": {Fingerprint: "ab",
				Since: now.Add(-c.age)}})}}}
		s.Backup.Code = model.RecoveryCode{Public: []byte{1}, Owner: model.CertificateHash(nil), Set: now.AddDate(0, 0, -1), Lock: []byte("1")}
		s.Backup.Runs = map[string][]model.BackupRun{"a": {{Target: "nas", Good: now, Error: c.failure, Opens: catalog.Opens(s), Guards: "old", Codes: "old"}}}
		v := &Situation{Now: now, Node: "a", State: s, Seen: map[string]acts.Seen{"a": {Answers: true}}}
		var got []string
		for _, a := range v.group(v.backupProblems()) {
			got = append(got, a.Severity)
		}

		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %+v", c, v.group(v.backupProblems()))
		}
	}
}

// The alert names a destination that does not count, because its owner may take it for a remote one.
func TestLocalDestinationIsNamed(t *testing.T) {
	for address, want := range map[string]string{
		"sftp://u@127.0.0.1/backups": "The destination nas does not count, because its server is on the same machine as node1.",
		"/srv/backups":               "The destination nas does not count, because its directory on node1 is not on NFS, SMB or CephFS.",
	} {
		b := Backups{Rows: []BackupRow{{Node: "node1", BackupRun: model.BackupRun{Target: "local", Local: true}},
			{Node: "node1", BackupRun: model.BackupRun{Target: "nas", Local: true, Address: address}}}}
		if remedy := b.allLocal().Remedy; !strings.HasPrefix(remedy, want) || !strings.Contains(remedy, "accept its item backup") {
			t.Errorf("%s: the remedy is %q", address, remedy)
		}
	}
}
