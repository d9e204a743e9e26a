package change

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

// Each case takes one thing from a finished change, and must then keep the old paper.
func TestWhenToDestroy(t *testing.T) {
	slot := statetest.Slot(0)
	node := statetest.Node(0)
	now := time.Now()
	unsaved := func(s *state.State, obstacle string) {
		s.Keys[slot][node] = s.Keys[slot][node].WithKey("root", model.Held{Fingerprint: "root", Obstacle: obstacle})
	}

	for want, change := range map[string]func(*state.State){
		"":     func(*state.State) {},
		Drill:  func(s *state.State) { s.Backup.Drills[0].Opens = "old" },
		BackUp: func(s *state.State) { s.Backup.Keys[node+" "+slot].Files[0].Local = true },
		Download: func(s *state.State) {
			s.Backup.Keys[node+" "+slot].Files[0].Local = true
			s.Backup.Runs[node][0].Local = true
		},
		Keep:      func(s *state.State) { unsaved(s, "not-extractable") },
		Checklist: func(s *state.State) { s.Backup.After = &model.Restored{Nodes: []string{"node9"}} },
		Activate: func(s *state.State) {
			unsaved(s, "")
			seat := s.Slots[slot].Seats[node]
			seat.State = model.Down
			s.Slots[slot].Seats[node] = seat
		},
		"relock keep back-up": func(s *state.State) {
			removed := model.Slot{Label: "safe", Domain: model.Domain{ID: "d"}, Removed: model.RemovedParts{Keys: map[string]model.RemovedKey{"root": {}}}}
			s.Removed = map[string]model.Slot{removed.ID(): removed}
		},
	} {
		s := statetest.New(1, 1, 1, now)
		s.Accounts = map[string]model.Account{"anna": {Name: "anna", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}}
		s.Backup.Runs[node][0].Guards = catalog.Guards(s)
		s.Backup.Drills = []model.Drill{{Opens: catalog.Opens(s), Proved: 1}}
		s.Backup.Earlier = []model.EarlierKey{{Opens: "old", Code: "old"}}
		change(s)
		p := Of(s, nil)
		kinds := []string{}
		for _, task := range p.Left {
			kinds = append(kinds, task.Kind)
		}

		if strings.Join(kinds, " ") != want || p.Destroy != (want == "") {
			t.Errorf("want %q, got %+v", want, p)
		}
	}
}

func TestSOPINsThatOnlyTheOldCodeOpensKeepItsPaper(t *testing.T) {
	node := statetest.Node(0)
	s := statetest.New(1, 1, 1, time.Now())
	s.Accounts = map[string]model.Account{"anna": {Name: "anna", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}}
	s.Backup.Runs[node][0].Guards = catalog.Guards(s)
	s.Backup.Drills = []model.Drill{{Opens: catalog.Opens(s), Proved: 1}}
	s.Backup.Earlier = []model.EarlierKey{{Opens: "old", Code: "old"}}
	s.Backup.OfficerLocks = []model.SealedDomain{{Lock: []byte("replaced"), Code: "old"}}

	for lock, want := range map[string]string{"replaced": Relock, "only its node has it": Keep, string(s.Backup.KeyLock()): ""} {
		slot := s.Slots[statetest.Slot(0)]
		slot.Officers = map[string]model.Officer{node: {Serial: slot.Seats[node].Serial, Lock: model.LockID([]byte(lock))}}
		s.Slots[slot.Label] = slot

		p := Of(s, nil)
		var kinds []string
		for _, task := range p.Left {
			kinds = append(kinds, task.Kind)
		}
		if strings.Join(kinds, " ") != want || p.Destroy != (want == "") || p.Finished == (want == Relock) || p.Previous != (want == Relock) {
			t.Errorf("an SO PIN under the lock %q: got %+v, want the task %q", lock, p, want)
		}
	}
}

func TestNamesTheOlderBackupOfASealedKey(t *testing.T) {
	slot := statetest.Slot(0)
	node := statetest.Node(0)
	s := statetest.New(1, 1, 1, time.Now())
	for fp, h := range s.Keys[slot][node].List().All() {
		h.Obstacle = "not-extractable"
		s.Keys[slot][node] = s.Keys[slot][node].WithKey(fp, h)
	}

	old := s.Backup.Code.Digest()
	want := "Keep the backup node1.tar (destination nas of node1), with " + codeWords(old)
	if before := Of(s, nil).Another; len(before) != 1 || !strings.Contains(before[0].Text, want) {
		t.Errorf("before the change: %+v", before)
	}

	s.Backup.Earlier = []model.EarlierKey{{Opens: catalog.Opens(s), Code: old}}
	s.Backup.Code.Public = []byte{2}
	if left := Of(s, nil).Left; left[0].Kind != Keep || !strings.Contains(left[0].Text, want) {
		t.Errorf("after the change: %+v", left)
	}
}

// The old paper may open the last backup of a key that has left its slot. A person's word does not end that.
func TestCarriedBackupFreesNoOldPaper(t *testing.T) {
	slot := statetest.Slot(0)
	s := statetest.WithCarried(statetest.New(1, 1, 1, time.Time{}), "safe")
	gone := statetest.Key(slot, 0, time.Time{})
	s.Slots[slot] = model.Slot{Label: slot, Removed: model.RemovedParts{Keys: map[string]model.RemovedKey{gone.Fingerprint: {Label: gone.Label}}}}
	s.Keys = nil
	s.Backup.Keys = nil

	keys := survey{State: s}.absent(slot)
	if !catalog.OfKey(s, slot, gone.Fingerprint).InCarried || len(keys) != 1 || keys[0].Backup.File != "" {
		t.Errorf("the key is only in a carried backup, which must not count here: %+v", keys)
	}
}
