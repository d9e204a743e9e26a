package coverage

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// TestSevered counts what would not come any more, by a made-up state.
func TestSevered(t *testing.T) {
	now := time.Now()
	inventory := func(prints ...string) model.Inventory {
		keys := map[string]model.Held{}
		for _, fp := range prints {
			keys[fp] = model.Held{Fingerprint: fp}
		}
		return model.Inventory{}.WithKeys(keys)
	}

	seats := func(names ...string) map[string]model.Seat {
		m := map[string]model.Seat{}
		for _, n := range names {
			m[n] = model.Seat{Node: n}
		}
		return m
	}

	since := now.Add(-time.Hour)
	pack := func(slot, source string, made time.Time, receipts map[string]model.Receipt) model.Package {
		return model.Package{ID: "p" + slot + source + made.Format(time.RFC3339Nano), Slot: slot, Source: source, Receivers: []string{"b"},
			Keys: []string{"k"}, Created: made, Expires: made.Add(2 * time.Hour), Receipts: receipts}
	}

	s := &state.State{
		Nodes: map[string]model.Node{"a": {Name: "a"}, "b": {Name: "b"}, "c": {Name: "c"}, "d": {Name: "d"}},
		Trust: map[string][]model.Edge{
			"b": {{Node: "a", Since: since, By: "account/anna"}, {Node: "c", Since: since}, {Node: "d", Since: since, Removed: now}},
			"a": {{Node: "b", Since: since}},
		},
		Slots: map[string]model.Slot{"one": {Seats: seats("a", "b", "c", "d")}, "two": {Seats: seats("a", "b")}, "three": {Seats: seats("a", "c")}},
		Keys: map[string]map[string]model.Inventory{
			"one": {"a": inventory("1", "2", "3", "4"), "b": inventory("1"), "c": inventory("2"), "d": inventory("3")},
			"two": {"a": inventory("5")}, "three": {"a": inventory("6")},
		},
		Packages: map[string]model.Package{},
	}

	for _, p := range []model.Package{
		pack("one", "a", now, nil), pack("one", "a", now.Add(-time.Minute), map[string]model.Receipt{"b": {Imported: 7}}),
		pack("one", "a", now.Add(-3*time.Hour), nil),   // expired
		pack("one", "a", since.Add(-time.Second), nil), // before the edge, refused already
		pack("one", "c", now, nil),
	} {
		s.Packages[p.ID] = p
	}

	v, err := Sever(s, "b", "a", now)
	if err != nil {
		t.Fatal(err)
	}
	if !v.Mutual || v.Lacks != 4 || v.Only != 3 || v.Got != 7 || len(v.Packages) != 1 || len(v.Slots) != 2 || v.Edge.By != "account/anna" {
		t.Errorf("%+v", v)
	}
	if one := v.Slots[0]; one.Slot != "one" || one.Lacks != 3 || one.Only != 2 || fmt.Sprint(one.Ways) != "[c]" {
		t.Errorf("%+v", one)
	}

	for _, pair := range [][2]string{{"b", "d"}, {"c", "a"}, {"b", "x"}, {"x", "a"}} {
		if _, err := Sever(s, pair[0], pair[1], now); !acts.IsRefusal(err) || !errors.Is(err, model.NotFound) {
			t.Errorf("%v: %v", pair, err)
		}
	}
}
