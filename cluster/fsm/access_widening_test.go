package fsm

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// crowded has 100 nodes, each with a token in 20 slots whose keys travel automatically, 200 accounts, and policies. The first
// slot has 5,000 keys on each node.
func crowded(b *testing.B) *state.State {
	s, _ := planned(b, 0)
	for slot := range 20 {
		label := fmt.Sprintf("slot-%02d", slot)
		for n := 1; n <= 100; n++ {
			s = play(b, s, step{fmt.Sprintf("node%d", n), console, &commands.PutSeat{Slot: label, Seat: testSeat(fmt.Sprintf("%d-%d", slot, n))}})
		}
		s = play(b, s, step{"node1", anna, &commands.SetSync{Slot: label, Sync: model.SyncPolicy{Mode: model.Automatic}}})
	}

	held := model.Inventory{}
	for i := range 5000 {
		held = held.WithKey(fmt.Sprint("key-", i), testHeld(fmt.Sprint("key-", i)))
	}

	for node := range s.Nodes {
		s.Keys = cow.With(s.Keys, "slot-00", cow.With(s.Keys["slot-00"], node, held))
	}

	for i := range model.MaxAccounts - 2 {
		s = play(b, s, person(fmt.Sprintf("person%d", i), model.RoleGrant{Role: model.CryptoOfficer}))
	}
	return play(b, s, person("vera", model.RoleGrant{Role: model.Auditor}),
		step{"node1", anna, &commands.SetPolicy{Act: model.ActKeyDestroy, Needs: 1, Role: model.Auditor}})
}

// compare takes shortcuts. For each step of the test histories it must find what a comparison of all grants finds.
func TestCompareMissesNothing(t *testing.T) {
	s := new(state.State)
	widened := 0
	for _, st := range append(history(), succession()...) {
		next := play(t, s, st)
		var want []access.Change
		for _, label := range next.GuardedLabels() {
			old := s.Slots[label]
			slot := next.Slots[label]
			if old.Label == slot.Label {
				old.Label = label
				slot.Label = label
				was := s.AccessInputs()
				is := next.AccessInputs()
				want = append(want, access.Widened(append(was.HolderGrants(old, nil), was.PlaceGrants(old)...),
					append(is.HolderGrants(slot, nil), is.PlaceGrants(slot)...))...)
			}
		}

		got := slices.DeleteFunc(rules.CompareAccess(s, next), func(c access.Change) bool { // these have no shortcuts
			return c.Way == access.Trust || c.Way == access.Extractable
		})
		if len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
			t.Errorf("%s widens\n%+v, want\n%+v", st.cmd.Kind(), got, want)
		}
		s = next
		widened += len(want)
	}

	if widened < 30 {
		t.Errorf("the histories widen only %d grants", widened)
	}
}

// What the comparison of access costs at the planned size, beside the list of protocol 3. See tools/bench/PROFILES.md.
func BenchmarkAuthorize(b *testing.B) {
	base := crowded(b)
	client := testClient("build")
	client.Slot = "slot-00"
	for _, st := range []step{
		{"node1", daemon1, &commands.ReportKeys{Slot: "slot-00", Put: []model.Held{testHeld("new")}, Complete: true}},
		{"node1", anna, &commands.BeginAct{ID: "act", Act: "slot.activate", Object: "slot/slot-00", Slot: "slot-00", Permission: model.MayActivate}},
		{"node1", anna, &commands.SetPassword{Hash: testHash}},
		{"node1", anna, &commands.AddClient{Client: client}},
		{"node1", anna, &commands.SetLevel{Slot: "slot-00", Node: "node1", Serial: "0-1", Level: 3}},
		{"node1", anna, &commands.PutAccount{Name: "person0", Roles: everyRole}},
		{"node1", anna, &commands.SetTrust{Trusting: "node1", Trusted: "node2"}},
	} {
		for _, protocol := range []int{3, 4} {
			b.Run(fmt.Sprintf("%s/protocol=%d", commands.ActName(st.cmd), protocol), func(b *testing.B) {
				s := *base
				s.Nodes = maps.Clone(s.Nodes)
				n := s.Nodes["node2"]
				n.Protocol = protocol
				s.Nodes["node2"] = n
				data, err := commands.EncodeLogEntry(st.cmd, model.Meta{Time: epoch, Node: st.node, Actor: st.actor})
				if err != nil {
					b.Fatal(err)
				}

				began := spent()
				for b.Loop() {
					e, err := commands.DecodeLogEntry(data)
					if err == nil {
						_, err = Next(&s, s.Index+1, e)
					}
					if err != nil {
						b.Fatal(err)
					}
				}

				b.ReportMetric(float64((spent()-began).Microseconds())/float64(b.N), "cpu-µs/op")
			})
		}
	}
}
