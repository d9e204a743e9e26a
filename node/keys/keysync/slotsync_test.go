package keysync

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

var syncNow = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// syncState is a cluster of three nodes that trust one another, each with an open token in the slot CA under the
// policy. node1 holds the keys k00, k01, ...; the other nodes hold none.
func syncState(p model.SyncPolicy, keys int) *state.State {
	s := &state.State{Nodes: map[string]model.Node{}, Trust: map[string][]model.Edge{}, Slots: map[string]model.Slot{},
		Keys: map[string]map[string]model.Inventory{"CA": {}}}
	slot := model.Slot{Label: "CA", Seats: map[string]model.Seat{}, Sync: p}
	names := []string{"node1", "node2", "node3"}
	for _, name := range names {
		s.Nodes[name] = model.Node{Name: name, Status: model.Connected, Protocol: model.Protocol}
		slot.Seats[name] = model.Seat{Node: name, State: model.Active, Receiver: "statement"}
		s.Keys["CA"][name] = model.Inventory{Reported: syncNow, Gone: map[string]model.Gone{}, Released: map[string]time.Time{}}
		for _, other := range names {
			if other != name {
				s.Trust[name] = append(s.Trust[name], model.Edge{Node: other, Since: syncNow})
			}
		}
	}
	s.Slots["CA"] = slot
	for i := range keys {
		holds(s, "node1", i)
	}
	return s
}

// holds gives a node the key with a number: each third is an RSA key.
func holds(s *state.State, node string, i int) {
	fp := fmt.Sprintf("%064x", i)
	s.Keys["CA"][node] = s.Keys["CA"][node].WithKey(fp, model.Held{
		Fingerprint: fp, Label: fmt.Sprintf("k%02d", i), ID: fmt.Sprintf("%04x", i), Extractable: true, Since: syncNow,
		Class: model.PrivateKey, Type: []string{"RSA 2048", "EC P-256", "EC P-384"}[i%3], Traits: "k0"})
}

func wayStates(m map[coverage.WayState]int) string {
	var list []string
	for state, n := range m {
		list = append(list, fmt.Sprintf("%d %s", n, state))
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

// TestForesee tells what would move before a policy is set.
func TestForesee(t *testing.T) {
	auto, approval, hand := model.SyncPolicy{Mode: model.Automatic}, model.SyncPolicy{Mode: model.OnApproval}, model.SyncPolicy{}
	with := func(p model.SyncPolicy, f func(*model.SyncPolicy)) model.SyncPolicy { f(&p); return p }
	for _, c := range []struct {
		what       string
		from, to   model.SyncPolicy
		now, then  string
		first      string // "key node now -> then from"
		wantSealed int
	}{
		{"by themselves", hand, auto, "12 by hand", "12 due", "k00 node2 by hand -> due node1", 0},
		{"on approval", hand, approval, "12 by hand", "12 waits for release", "k00 node2 by hand -> waits for release node1", 0},
		{"by hand again", auto, hand, "12 due", "12 by hand", "k00 node2 due -> by hand ", 0},
		{"nothing new", auto, auto, "12 due", "12 due", "k00 node2 due -> due node1", 0},
		{"some nodes", hand, with(auto, func(p *model.SyncPolicy) {
			p.Nodes = []string{"node1", "node3"}
		}), "12 by hand", "6 does not take part, 6 due", "k00 node3 by hand -> due node1", 0},
		{"some kinds", hand, with(auto, func(p *model.SyncPolicy) {
			p.Types = []string{"RSA"}
		}), "12 by hand", "4 due, 8 cannot go as it is", "k00 node2 by hand -> due node1", 0},
		{"a few at once", hand, with(auto, func(p *model.SyncPolicy) {
			p.Most = 5
		}), "12 by hand", "12 waits for release", "k00 node2 by hand -> waits for release node1", 0},
		{"sealed", hand, with(auto, func(p *model.SyncPolicy) {
			p.Seal, p.SkipBackup = true, true
		}), "12 by hand", "12 due", "k00 node2 by hand -> due node1", 1},
		{"sealed after a backup", hand, with(auto, func(p *model.SyncPolicy) { p.Seal = true }), "12 by hand", "12 due", "k00 node2 by hand -> due node1", 0},
		{"sealed on some", hand, with(auto, func(p *model.SyncPolicy) {
			p.Seal, p.SkipBackup, p.Nodes = true, true, []string{"node1", "node3"}
		}), "12 by hand", "6 does not take part, 6 due", "k00 node3 by hand -> due node1", 1},
		{"sealed on one", hand, with(auto, func(p *model.SyncPolicy) {
			p.Seal, p.SkipBackup, p.Nodes = true, true, []string{"node1"}
		}), "12 by hand", "12 does not take part", "k00 node2 by hand -> does not take part ", 0}, // it would strand them
	} {
		s := syncState(c.from, 6)
		for _, name := range []string{"node1", "node2", "node3"} {
			holds(s, name, 30) // which all of them have
		}
		f := previewPolicy(s, "CA", c.to, nil, syncNow)
		w := f.Ways[0]
		if got := fmt.Sprintf("%s %s %s -> %s %s", w.Key.Label, w.Node, w.Now, w.Then, w.From); got != c.first {
			t.Errorf("%s: the first line is %q, not %q", c.what, got, c.first)
		}
		if now, then := wayStates(f.Now), wayStates(f.Then); now != c.now || then != c.then || f.Sealed != c.wantSealed || len(f.Ways) != 12 {
			t.Errorf("%s: %q, then %q, %d sealed, %d lines", c.what, now, then, f.Sealed, len(f.Ways))
		}
	}
	if f := previewPolicy(syncState(hand, 500), "CA", auto, nil, syncNow); len(f.Ways) != maxPreviewRows || f.More != 1000-maxPreviewRows ||
		f.Then[coverage.WayDue] != 1000 {
		t.Errorf("of 1000 lines %d are there, and %d more", len(f.Ways), f.More)
	}
}

func TestCarriedBackupIsNoneForSealing(t *testing.T) {
	s := statetest.WithCarried(statetest.New(2, 1, 1, syncNow), "safe")
	s.Backup.Keys = nil

	f := previewPolicy(s, statetest.Slot(0), model.SyncPolicy{Mode: model.Automatic, Seal: true, SkipBackup: true}, nil, syncNow)
	if f.Sealed != 1 || f.SealedUnsaved != 1 {
		t.Errorf("%d keys are sealed, %d of them without a stored backup; want 1 and 1", f.Sealed, f.SealedUnsaved)
	}
}

// TestWaitingKeys lists what people have to decide, and takes their choice.
func TestWaitingKeys(t *testing.T) {
	s := syncState(model.SyncPolicy{Mode: model.OnApproval}, 4)
	s.Keys["CA"]["node2"].Released[fmt.Sprintf("%064x", 0)] = syncNow // which needs nobody any more
	holds(s, "node3", 1)
	s.Keys["CA"]["node2"].Gone[fmt.Sprintf("%064x", 2)] = model.Gone{At: syncNow}
	s.Keys["CA"]["node3"].Gone[fmt.Sprintf("%064x", 77)] = model.Gone{At: syncNow} // which nobody holds
	list := waitingKeys(s, syncNow)
	if len(list) != 1 || list[0].Slot != "CA" {
		t.Fatalf("waiting: %+v", list)
	}
	lines := func(keys []WaitingKey) string {
		var b []string
		for _, k := range keys {
			b = append(b, k.Key.Label+" "+strings.Join(k.Nodes, ","))
		}
		return strings.Join(b, "; ")
	}
	if got := lines(list[0].Releases); got != "k00 node3; k01 node2; k02 node3; k03 node2,node3" {
		t.Errorf("to be released: %s", got)
	}
	if got := lines(list[0].Removed); got != "k02 node2" || !list[0].Removed[0].At["node2"].Equal(syncNow) {
		t.Errorf("removed: %s, %v", got, list[0].Removed[0].At)
	}
	for _, mode := range []model.SyncPolicy{{}, {Mode: model.Automatic}, {Mode: model.Automatic, Most: 100}} {
		if list := waitingKeys(syncState(mode, 4), syncNow); len(list) != 0 {
			t.Errorf("under %+v there wait %+v", mode, list)
		}
	}

	waits := list[0].Releases
	waits[3].Key.Label = "k02" // two have the same label
	for _, c := range []struct {
		what string
		c    Choice
		want string // or the error
	}{
		{"all", Choice{All: true}, "k00 node3; k01 node2; k02 node3; k02 node2,node3"},
		{"by label", Choice{Keys: []string{"k00"}}, "k00 node3"},
		{"by ID", Choice{Keys: []string{"0001", "0000"}}, "k00 node3; k01 node2"},
		{"by fingerprint", Choice{Keys: []string{fmt.Sprintf("%064x", 3)}}, "k02 node2,node3"},
		{"for one node", Choice{All: true, Nodes: []string{"node2"}}, "k01 node2; k02 node2"},
		{"nothing said", Choice{}, "select keys"},
		{"both said", Choice{All: true, Keys: []string{"k00"}}, "select keys"},
		{"two of that name", Choice{Keys: []string{"k02"}}, "2 keys are called"},
		{"no such key", Choice{Keys: []string{"k00", "nix"}}, `no key "nix" waits`},
		{"no such node", Choice{All: true, Nodes: []string{"node9"}}, `for node "node9"`},
		{"not for that node", Choice{Keys: []string{"k00"}, Nodes: []string{"node2"}}, "none of these keys"},
		{"an empty name", Choice{Keys: []string{""}}, "no key"},
		{"a long name", Choice{Keys: []string{strings.Repeat("x", 1<<16)}}, "no key"},
	} {
		got, err := c.c.chosen(waits, "waits to be released")
		switch {
		case err != nil && (!acts.IsRefusal(err) || !strings.Contains(err.Error(), c.want) || len(err.Error()) > 500):
			t.Errorf("%s: %v", c.what, err)
		case err == nil && lines(got) != c.want:
			t.Errorf("%s: %s", c.what, lines(got))
		}
	}
	if g := batches(waits); len(g) != 3 || len(g[0].keys) != 2 {
		t.Errorf("batches: %v", g)
	}
	if _, err := (Choice{Slot: "CA", All: true}).chosen(nil, "waits"); !acts.IsRefusal(err) {
		t.Errorf("with nothing that waits: %v", err)
	}
}
