package restore

import (
	"bytes"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

// The codes in the backup of node1 work with a later state only if that has the same identity, tokens and codes for it.
func TestWhichLaterStatesFitTheBackupOfANode(t *testing.T) {
	const slot = "Slot01"
	seatOf := func(node string, change func(*fsm.Seat)) func(*fsm.State) {
		return func(s *fsm.State) {
			seat := s.Slots[slot].Seats[node]
			change(&seat)
			s.Slots[slot].Seats[node] = seat
		}
	}
	own := Contents{State: statetest.New(2, 1, 0, longAgo), Secrets: backups.Secrets{Node: "node1"}}

	for _, c := range []struct {
		name   string
		change func(*fsm.State)
		fits   bool
	}{
		{"a new account", func(s *fsm.State) { s.Accounts = map[string]fsm.Account{"ann": {}} }, true},
		{"a new code on another node", seatOf("node2", func(s *fsm.Seat) { s.CodeSince = longAgo }), true},
		{"a new code", seatOf("node1", func(s *fsm.Seat) { s.CodeSince = longAgo }), false},
		{"a new shared code", seatOf("node1", func(s *fsm.Seat) { s.Generation++ }), false},
		{"another token", seatOf("node1", func(s *fsm.Seat) { s.Serial = "another" }), false},
		{"another mode", seatOf("node1", func(s *fsm.Seat) { s.Mode = fsm.Manual }), false},
		{"a stored code", seatOf("node1", func(s *fsm.Seat) { s.Kept = true }), false},
		{"a new slot", func(s *fsm.State) { s.Slots["new"] = s.Slots[slot] }, false},
		{"a removed slot", func(s *fsm.State) { delete(s.Slots, slot) }, false},
		{"a new identity", func(s *fsm.State) { s.Nodes["node1"] = fsm.Node{Key: "new"} }, false},
		{"a new owner", func(s *fsm.State) { s.Cluster.Owner = []byte("new") }, false},
		{"a new recovery code", func(s *fsm.State) { s.Backup.Code.Public = []byte("new") }, false},
	} {
		later := statetest.New(2, 1, 0, longAgo)
		c.change(later)
		if got := own.Fits(later); got != c.fits {
			t.Errorf("%s: got %t, want %t", c.name, got, c.fits)
		}
	}
}

func TestNodeReadsNoCodesOfAnotherNode(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.h.Node = "node2"
	m.state.Nodes["node2"] = fsm.Node{Name: "node2"}
	file := bytes.NewReader(recorded().file)

	err := m.RestoreCode(t.Context(), console, file, file.Size(), []byte(recorded().Recovery), autoSlot)
	checkRefusal(t, err, "this is a backup of node1, and a node's codes are only in its own")
}
