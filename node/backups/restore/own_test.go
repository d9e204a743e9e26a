package restore

import (
	"bytes"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

// The codes in the backup of node1 work with a later state only if that has the same identity, tokens and codes for it.
func TestWhichLaterStatesFitTheBackupOfANode(t *testing.T) {
	const slot = "Slot01"
	seatOf := func(node string, change func(*model.Seat)) func(*state.State) {
		return func(s *state.State) {
			seat := s.Slots[slot].Seats[node]
			change(&seat)
			s.Slots[slot].Seats[node] = seat
		}
	}
	own := Contents{State: statetest.New(2, 1, 0, longAgo), Secrets: backups.Secrets{Node: "node1"}}

	for _, c := range []struct {
		name   string
		change func(*state.State)
		fits   bool
	}{
		{"a new account", func(s *state.State) { s.Accounts = map[string]model.Account{"ann": {}} }, true},
		{"a new code on another node", seatOf("node2", func(s *model.Seat) { s.CodeSince = longAgo }), true},
		{"a new code", seatOf("node1", func(s *model.Seat) { s.CodeSince = longAgo }), false},
		{"a new shared code", seatOf("node1", func(s *model.Seat) { s.Generation++ }), false},
		{"another token", seatOf("node1", func(s *model.Seat) { s.Serial = "another" }), false},
		{"another mode", seatOf("node1", func(s *model.Seat) { s.Mode = model.Manual }), false},
		{"a stored code", seatOf("node1", func(s *model.Seat) { s.Kept = true }), false},
		{"a new slot", func(s *state.State) { s.Slots["new"] = s.Slots[slot] }, false},
		{"a removed slot", func(s *state.State) { delete(s.Slots, slot) }, false},
		{"a new identity", func(s *state.State) { s.Nodes["node1"] = model.Node{Key: "new"} }, false},
		{"a new owner", func(s *state.State) { s.Cluster.Owner = []byte("new") }, false},
		{"a new recovery code", func(s *state.State) { s.Backup.Code.Public = []byte("new") }, false},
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
	m.state.Nodes["node2"] = model.Node{Name: "node2"}
	file := bytes.NewReader(recorded().file)

	err := m.RestoreCode(t.Context(), console, file, file.Size(), []byte(recorded().Recovery), autoSlot)
	checkRefusal(t, err, "this is a backup of node1, and a node's codes are only in its own")
}
