package cluster

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// A cluster is upgraded node by node, in any order; one node goes back meanwhile, and one is away so long that it gets a
// snapshot from a newer leader. Nodes that take part as the older program refuse what that could not read.
func TestUpgrade(t *testing.T) {
	const older = protocolIDs - 1 // which knows no data objects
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
						h, self := testHeld(fmt.Sprintf("key-%d", keys)), Actor{Kind: ByNode, Name: name}
						seat := testSeat(name)
						w.nodes[name].State().Spare(&h)
						w.nodes[name].State().Spare(&seat.CodeFacts)
						w.apply(name, &PutSeat{Slot: "payments", Seat: seat}, self)
						w.apply(name, &ReportKeys{Slot: "payments", Put: []Held{h}}, self)
					}
					_, err := w.nodes[order[0]].Apply(t.Context(), &RemoveApp{Name: "none"}, anna)
					wantCode(t, err, NotFound)
					s := w.check()
					if len(s.Keys["payments"]) != 3 {
						t.Errorf("keys are known of %d nodes", len(s.Keys["payments"]))
					}
					if e := lastRefused(s); e.Detail != `there is no application "none"` || (e.Reason != "") != (s.Protocol() >= protocolReasons) {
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
					w.apply(name, &SetNode{Node: w.testNode(name)}, Actor{Kind: ByNode, Name: name})
				}
				works()
				replace(order[0], Protocol)
				works()
				replace(order[0], older)
				replace(order[0], Protocol)
				replace(order[1], Protocol)
				works()

				w.stop(order[2])
				for i := range 50 {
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
				data := &SetSync{Slot: "payments", Sync: SyncPolicy{Mode: Automatic, Data: true}}
				for _, name := range order {
					_, err := w.nodes[name].Apply(t.Context(), data, anna)
					wantCode(t, err, Upgrade)
				}

				replace(order[2], Protocol)
				works()
				w.apply(order[2], data, anna)
				w.stop(order[0])
				_, err := Open(Config{Dir: filepath.Join(w.dir, order[0]), Protocol: older, noSync: true})
				if err == nil || !strings.Contains(err.Error(), "upgrade") {
					t.Errorf("the older program opens what all newer ones have written: %v", err)
				}
			})
		})
	}
}

// lastRefused is the newest entry about something that was refused.
func lastRefused(s *State) (last Entry) {
	for _, e := range s.Audit {
		if e.Result == Refused {
			last = e
		}
	}
	return last
}

// What older programs read is in testdata/fields.txt: the fields of all commands and snapshots, with the Protocol since which
// they are there. Lines of a Protocol that somebody runs stay as they are. A new field has a tag, since:"...".
func TestFields(t *testing.T) {
	want := readTable(t, filepath.Join("testdata", "fields.txt"))
	roots := map[string]reflect.Type{"snapshot": reflect.TypeFor[State](), "meta": reflect.TypeFor[Meta]()}
	for name, k := range kinds {
		roots[name] = reflect.TypeOf(k.make()).Elem()
	}
	for name := range roots {
		since := max(1, kinds[name].since)
		got := strings.Join(append([]string{fmt.Sprint(since)}, fields(roots[name], since, nil)...), " ")
		if got != want[name] {
			t.Errorf("the fields differ from testdata/fields.txt; they are\n%s %s\nand there stands\n%s %s", name, got, name, want[name])
		}
		delete(want, name)
	}
	for name := range want {
		t.Errorf("there is no %s any more", name)
	}
}

// fields names those of a struct as JSON has them, and those within them. One that came after since says so: "traits:2".
func fields(of reflect.Type, since int, within []reflect.Type) (list []string) {
	if items, ok := of.MethodByName("Items"); ok { // a List
		of = items.Type.Out(0)
	}
	for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice || of.Kind() == reflect.Map {
		of = of.Elem()
	}
	if of.Kind() != reflect.Struct || of.PkgPath() != reflect.TypeFor[State]().PkgPath() || slices.Contains(within, of) {
		return nil
	}
	for field := range of.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if !field.IsExported() || name == "-" {
			continue
		}
		if later := field.Tag.Get("since"); later != "" && later != fmt.Sprint(since) {
			name += ":" + later
		}
		if inner := fields(field.Type, since, append(within, of)); len(inner) > 0 {
			name += "{" + strings.Join(inner, " ") + "}"
		}
		list = append(list, name)
	}
	return list
}
