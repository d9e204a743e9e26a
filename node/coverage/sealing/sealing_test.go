package sealing

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

const slot = "Slot01"

var (
	longAgo = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)
	key     = statetest.Key(slot, 0, longAgo)
)

type change func(*state.State)

func stateWith(nodes int, changes ...change) *state.State {
	s := statetest.New(nodes, 1, 1, longAgo)
	for _, change := range changes {
		change(s)
	}
	return s
}

func settings(p model.SyncPolicy) change {
	return func(s *state.State) {
		changed := s.Slots[slot]
		changed.Sync = p
		s.Slots[slot] = changed
	}
}

func ordered(cause string, tokens int) change {
	return func(s *state.State) {
		s.Seals = map[string]model.SealOrder{key.Fingerprint + " " + slot: {Slot: slot, Key: key.Fingerprint, Cause: cause, Tokens: tokens, Backup: true}}
	}
}

func onNode2(edit func(*model.Held)) change {
	return func(s *state.State) {
		h := key
		edit(&h)
		s.Keys[slot]["node2"] = s.Keys[slot]["node2"].WithKey(key.Fingerprint, h)
	}
}

// imported gives the key the promise of an import, in a slot whose code people know.
func imported(s *state.State) {
	promise := model.Unmet{Slot: slot, Key: key.Fingerprint, Sealable: true, Promised: true, ImportedBy: "anna"}
	s.Unmet = map[string]model.Unmet{model.DestructionName(slot, key.Fingerprint): promise}

	seat := s.Slots[slot].Seats["node1"]
	seat.Mode = model.Manual
	s.Slots[slot].Seats["node1"] = seat
}

func missingOnNode2(s *state.State) {
	s.Keys[slot]["node2"] = s.Keys[slot]["node2"].WithoutKey(key.Fingerprint)
}

// onlyLocal turns each destination into one on its node's own disk.
func onlyLocal(s *state.State) {
	for _, runs := range s.Backup.Runs {
		runs[0].Local = true
	}
	for _, report := range s.Backup.Keys {
		report.Files[0].Local = true
	}
}

// lookingAlike gives all tokens one serial number, and no transport key.
func lookingAlike(s *state.State) {
	for node, seat := range s.Slots[slot].Seats {
		seat.Serial = "7"
		seat.Receiver = ""
		seat.Software = false
		s.Slots[slot].Seats[node] = seat
	}
}

func upgrading(s *state.State) {
	n := s.Nodes["node2"]
	n.Protocol = 7
	s.Nodes["node2"] = n
}

func TestConditions(t *testing.T) {
	atOnce := settings(model.SyncPolicy{Mode: model.Automatic, Seal: true, SkipBackup: true})
	backupFirst := settings(model.SyncPolicy{Mode: model.Automatic, Seal: true, BackupFirst: true})
	earlier := settings(model.SyncPolicy{Mode: model.Automatic, Seal: true})
	byHand := settings(model.SyncPolicy{})
	client := ordered(model.SealForClient, 2)
	restore := ordered(model.SealForRestore, 1)
	traits := func(traits string) change { return onNode2(func(h *model.Held) { h.Traits = traits }) }

	original := onNode2(func(h *model.Held) { h.Extractable = false })
	originalWithMore := onNode2(func(h *model.Held) {
		entry := h.Entry.Decode()
		entry.Objects = append(entry.Objects, reconcile.Object{Digest: strings.Repeat("f", model.CertDigestLength)})
		h.Entry = entry.Encode()
		h.Extractable = false
	})

	const ready = "as soon as the slot is active"
	for _, c := range []struct {
		name  string
		state *state.State
		want  string
	}{
		{"all conditions are met", stateWith(2, backupFirst), ready},
		{"a node lacks the key", stateWith(2, atOnce, missingOnNode2), "waits for a verified copy on node2"},
		{"a node is in doubt", stateWith(2, atOnce, traits("u1 k3")), "a verified copy on node2"},
		{"its program knows no doubt", stateWith(2, atOnce, traits("u1")), "a verified copy on node2"},
		{"another node has sealed it", stateWith(2, atOnce, onNode2(func(h *model.Held) { h.Extractable = false })), "on node1 " + ready},
		{"one token", stateWith(1, backupFirst), "waits for a second token"},
		{"tokens that look alike", stateWith(2, backupFirst, lookingAlike), "the tokens of node1, node2 count as one"},
		{"the setting needs no backup", stateWith(2, atOnce, onlyLocal), ready},
		{"only local backups", stateWith(2, backupFirst, onlyLocal), "a backup on another machine, which needs a destination there"},
		{"likewise with the settings of an earlier version", stateWith(2, earlier, onlyLocal), "a backup on another machine"},
		{"likewise during an upgrade", stateWith(2, backupFirst, onlyLocal, upgrading), "a backup on another machine"},
		{"likewise for a client", stateWith(2, client, onlyLocal), "a backup on another machine"},
		{"the client is gone", stateWith(2, client), ready},
		{"its slot copies nothing", stateWith(2, client, byHand), "settings under which the slot copies"},
		{"an imported copy is like its original", stateWith(2, imported, original), ready},
		{"it has yet to get a certificate", stateWith(2, imported, originalWithMore), "a backup on another machine"},
		{"a restored key on one token", stateWith(1, restore, byHand), ready},
		{"it needs its backup despite the setting", stateWith(1, restore, atOnce, onlyLocal), "a backup on another machine"},
	} {
		t.Run(c.name, func(t *testing.T) {
			order, pending := OrderOf(c.state, slot, key.Fingerprint)
			if got := order.Progress(c.state); !pending || !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if due := slices.Contains(Due(c.state, slot, "node1"), key.Fingerprint); due != strings.Contains(c.want, ready) {
				t.Errorf("node1 seals the key: %t", due)
			}
		})
	}
}

func TestNoSealWithoutAnOrder(t *testing.T) {
	otherType := settings(model.SyncPolicy{Mode: model.Automatic, Seal: true, Types: []string{"RSA"}})
	for _, s := range []*state.State{stateWith(2), stateWith(2, otherType)} {
		if len(Orders(s, slot)) > 0 || len(Due(s, slot, "node1")) > 0 {
			t.Errorf("with the settings %+v, the key has an order", s.Slots[slot].Sync)
		}
	}
}

// inNSS puts the tokens of some nodes in a module that does not enforce CKA_EXTRACTABLE.
func inNSS(nodes ...string) change {
	return func(s *state.State) {
		for _, node := range nodes {
			seat := s.Slots[slot].Seats[node]
			seat.NoSeal = true
			s.Slots[slot].Seats[node] = seat
		}
	}
}

func TestTokenThatCannotSeal(t *testing.T) {
	atOnce := settings(model.SyncPolicy{Mode: model.Automatic, Seal: true, SkipBackup: true})
	withoutNode2 := settings(model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1"}})
	restore := ordered(model.SealForRestore, 1)
	sealedOnNode1 := func(s *state.State) {
		h := key
		h.Extractable = false
		s.Keys[slot]["node1"] = s.Keys[slot]["node1"].WithKey(key.Fingerprint, h)
	}

	const (
		stays = "it stays extractable on node2, because the HSM of node2 does not enforce CKA_EXTRACTABLE"
		ready = "it becomes so on node1 as soon as the slot is active there. Even then, " + stays
	)
	for _, c := range []struct {
		name  string
		state *state.State
		want  string
	}{
		{"the setting", stateWith(2, inNSS("node2"), atOnce), ready},
		{"a client", stateWith(2, inNSS("node2"), ordered(model.SealForClient, 2)), ready},
		{"a restore", stateWith(2, inNSS("node2"), restore), ready},
		{"it does not participate", stateWith(2, inNSS("node2"), restore, withoutNode2), ready},
		{"it has no copy yet", stateWith(2, inNSS("node2"), atOnce, missingOnNode2), "it waits for a verified copy on node2. Even then, " + stays},
		{"the other node has sealed the key", stateWith(2, inNSS("node2"), atOnce, sealedOnNode1), stays},
	} {
		t.Run(c.name, func(t *testing.T) {
			order, _ := OrderOf(c.state, slot, key.Fingerprint)
			if got := order.Progress(c.state); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if due := Due(c.state, slot, "node2"); len(due) > 0 {
				t.Errorf("node2 tries to seal %v", due)
			}
			if due := len(Due(c.state, slot, "node1")) > 0; due != (c.want == ready) {
				t.Errorf("node1 seals the key: %t", due)
			}
			if got := StayExtractable(c.state.Slots[slot], Orders(c.state, slot)); !slices.Equal(got, []string{"node2"}) {
				t.Errorf("keys stay extractable on %v, want node2", got)
			}
		})
	}
}

func TestUnable(t *testing.T) {
	mixed := stateWith(3, inNSS("node2")).Slots[slot]
	p := model.SyncPolicy{Mode: model.Automatic, Seal: true}
	for _, want := range []string{"the HSM of node2 does not enforce CKA_EXTRACTABLE", "Move the slot to another HSM on node2"} {
		if got := Unable(mixed, p); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	p.Nodes = []string{"node1", "node3"}
	if got := Unable(mixed, p); got != "" {
		t.Errorf("without node2: %q", got)
	}
	if got := StayExtractable(mixed, nil); len(got) > 0 {
		t.Errorf("without the setting or an order, %v are named", got)
	}
}
