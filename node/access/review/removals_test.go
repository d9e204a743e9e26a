package review

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func withSeat(s *state.State, node string, change func(*model.Seat)) *state.State {
	return withSlot(s, func(slot *model.Slot) {
		seat := slot.Seats[node]
		change(&seat)
		slot.Seats = statetest.Set(slot.Seats, node, seat)
	})
}

func TestRemovingAToken(t *testing.T) {
	const token = "Token of slot " + slot + " on node1"
	const last = "Last copies in slot " + slot
	alone := withoutKey(healthy(2), "node2", firstKey)
	for name, c := range map[string]struct {
		state         *state.State
		offline       []string
		kind          Kind
		subject, want string
	}{
		"shared":           {withMode(healthy(2), model.Shared), nil, Final, token, "lost for good"},
		"not shared":       {healthy(2), nil, Final, token, ""},
		"refused code":     {withSeat(alone, "node1", func(s *model.Seat) { s.CodeRefused = true }), nil, Next, token, "keeps the stored code"},
		"other copies":     {healthy(2), nil, Keys, last, ""},
		"in a backup":      {alone, nil, Keys, last, "The key key-0001 can be restored"},
		"in no backup":     {withoutBackups(alone), nil, Keys, last, "The key key-0001 cannot be restored"},
		"an offline copy":  {healthy(2), []string{"node2"}, Keys, last, "Copies on offline nodes do not count: node2"},
		"the slot ends":    {healthy(1), nil, Next, "Slot " + slot, "so it ends"},
		"the slot remains": {healthy(2), nil, Next, "Slot " + slot, ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := gateOf(c.state)
			g.Peers = fakePeers{offline: c.offline}
			checkSays(t, dryRunAt(t, g, act("seat.remove"), console), c.kind, c.subject, c.want)
		})
	}
}

func TestRemovingAKeyFromATokenThatLooksLikeAnother(t *testing.T) {
	withSerial := func(s *state.State, node, serial string) *state.State {
		return withSeat(s, node, func(seat *model.Seat) { *seat = model.Seat{Node: node, State: model.Active, Serial: serial} })
	}

	for serial, want := range map[string]string{"1": "same serial number", "2": ""} {
		s := withSerial(withSerial(healthy(2), "node1", "1"), "node2", serial)
		checkSays(t, dryRun(t, s, act("key.remove-here")), Keys, "node2 may lose the key too", want)
	}
}

func TestAStolenNodeCannotDelayItsRemoval(t *testing.T) {
	declare := &commands.RemoveNode{Node: "node3", Stolen: true}
	seen := dryRun(t, healthy(3), declare)
	now := dryRun(t, statetest.WithKey(healthy(3), slot, "node3", statetest.Key(slot, 7, longAgo)), declare)
	if now.Digest != seen.Digest || now.Loss != "" {
		t.Errorf("a new key on the stolen node changes the confirmation: %+v", now)
	}
}

// TestPreviewsNameTheSameKeys compares all that say which keys only a node has, with each other and with the random state's own record.
func TestPreviewsNameTheSameKeys(t *testing.T) {
	const nodes, keys = 3, 5
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := statetest.New(nodes, 1, keys, longAgo)
		if r.IntN(2) == 0 {
			s = withoutBackups(s)
		}

		broken := statetest.Node(1 + r.IntN(nodes)) // never node1; the last is no member
		if _, member := s.Nodes[broken]; member {
			s = withSeat(s, broken, func(seat *model.Seat) { seat.State = model.Broken })
		}

		var want []string
		for i := range keys {
			key := statetest.Key(slot, i, longAgo)
			var holders []string
			for n := range nodes {
				switch node := statetest.Node(n); {
				case r.IntN(3) == 0:
					s = withoutKey(s, node, key)
				case node != broken:
					holders = append(holders, node)
				}
			}

			if slices.Contains(holders, "node1") && r.IntN(4) == 0 {
				p, err := fsm.PreviewOf(s, destroy(key), console.Actor, []string{"node1"}, nil, longAgo)
				if err != nil {
					t.Fatal(err)
				}
				s = p.After
			} else if slices.Equal(holders, []string{"node1"}) {
				want = append(want, key.Label)
			}
		}

		for name, got := range previewsOf(t, s, keys) {
			if !slices.Equal(slices.Sorted(slices.Values(got)), want) {
				t.Fatalf("seed %d: %s names %q, want %q", seed, name, got, want)
			}
		}
		if l := coverage.Lost(s, "node1"); l.Alone != len(want) || (l.Loss == model.NoLoss) != (len(want) == 0) {
			t.Fatalf("seed %d: the losses are %+v, want %q", seed, l, want)
		}
	}
}

// previewsOf returns the labels of the keys that each preview says only node1 has.
func previewsOf(t *testing.T, s *state.State, keys int) map[string][]string {
	named := map[string][]string{"the approval": nil, "the fallbacks": nil}
	for _, k := range s.HeldOnlyBy([]string{"node1"})["node1"] {
		named["the approval"] = append(named["the approval"], k.Key.Label)
	}
	for _, f := range catalog.OnlyOn(s, "node1") {
		named["the fallbacks"] = append(named["the fallbacks"], f.Label)
	}

	for from, cmd := range map[string]commands.Command{"node1": act("seat.remove"), "node2": &commands.RemoveNode{Node: "node1"}} {
		p, err := fsm.PreviewOf(s, cmd, console.Actor, []string{from}, nil, longAgo)
		if err != nil {
			t.Fatal(err)
		}

		rule := "the rule on " + p.Act
		named[rule] = nil
		for _, k := range p.Lost {
			named[rule] = append(named[rule], k.Name)
		}

		g := gateOf(s)
		g.Node = from
		last := slices.DeleteFunc(dryRunAt(t, g, cmd, console).Consequences, func(c Consequence) bool { return !strings.HasPrefix(c.Subject, "Last copies") })
		review := "the review of " + p.Act
		named[review] = nil
		for i := range keys {
			if label := statetest.Key(slot, i, longAgo).Label; strings.Contains(fmt.Sprint(last), label) {
				named[review] = append(named[review], label)
			}
		}
	}
	return named
}
