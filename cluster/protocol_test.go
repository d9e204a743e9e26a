package cluster

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
)

// A cluster is upgraded node by node, in any order; one node goes back meanwhile, and one is away so long that it gets a
// snapshot from a newer leader. Nodes that take part as the older program refuse what that could not read.
func TestUpgrade(t *testing.T) {
	const older = model.MinProtocol
	for _, order := range [][]string{{"node1", "node2", "node3"}, {"node3", "node1", "node2"}} {
		t.Run(strings.Join(order, " "), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.protocol = older
				w.grow(3)
				keys := 0
				works := func() {
					t.Helper()
					for _, name := range order {
						keys++
						h, self := testHeld(fmt.Sprintf("key-%d", keys)), callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: name})
						seat := testSeat(name)
						w.apply(name, &commands.PutSeat{Slot: "payments", Seat: seat}, self)
						w.apply(name, &commands.ReportKeys{Slot: "payments", Put: []model.Held{h}}, self)
					}
					_, err := w.nodes[order[0]].Apply(t.Context(), &commands.RemoveApp{Name: "none"}, anna)
					wantCode(t, err, model.NotFound)
					s := w.check()
					if len(s.Keys["payments"]) != 3 {
						t.Errorf("keys are known of %d nodes", len(s.Keys["payments"]))
					}
					if e := lastRefused(s); e.Detail != `there is no application "none"` || e.Reason == "" {
						t.Errorf("protocol %d records the refusal as %+v", s.Protocol(), e)
					}
					checkChain(t, s)
				}
				replace := func(name string, protocol int) {
					t.Helper()
					w.stop(name)
					w.protocol = protocol
					w.start(name, false)
					w.leader()
					w.apply(name, &commands.SetNode{Node: w.testNode(name)}, callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: name}))
				}
				works()
				replace(order[0], model.Protocol)
				works()
				replace(order[0], older)
				replace(order[0], model.Protocol)
				replace(order[1], model.Protocol)
				works()

				w.stop(order[2])
				for i := range 100 { // more than the 64 entries of a request that waits for the node, and the 10 that compact keeps
					w.apply(order[0], putApp(fmt.Sprintf("app-%d", i)), anna)
				}
				for _, name := range order[:2] {
					compact(t, w.nodes[name])
				}
				w.protocol = older
				m := w.start(order[2], false)
				works()
				if snapshots, err := m.snaps.List(); err != nil || len(snapshots) == 0 {
					t.Errorf("%s caught up without a snapshot: %v, %v", m.name, snapshots, err)
				}
				later := &commands.ChangeClient{Name: "none", Slot: "payments", Uses: []string{model.UseOther},
					Until: samples.Epoch.AddDate(1, 0, 0), PerMinute: 1, Owner: "app"} // Owner is of protocol 8
				for _, name := range order {
					_, err := w.nodes[name].Apply(t.Context(), later, anna)
					wantCode(t, err, model.Upgrade)
				}

				replace(order[2], model.Protocol)
				works()
				_, err := w.nodes[order[2]].Apply(t.Context(), later, anna)
				wantCode(t, err, model.NotFound)
				w.stop(order[0])
				_, err = Open(Config{Dir: filepath.Join(w.dir, order[0]), Protocol: older, noSync: true})
				if err == nil || !strings.Contains(err.Error(), "upgrade") {
					t.Errorf("the older program opens what all newer ones have written: %v", err)
				}
			})
		})
	}
}

// lastRefused is the newest entry about something that was refused.
func lastRefused(s *state.State) (last model.Entry) {
	for _, e := range s.Audit {
		if e.Result == model.Refused {
			last = e
		}
	}
	return last
}
