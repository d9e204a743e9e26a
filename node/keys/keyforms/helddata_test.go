package keyforms

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

// TestHeldData: what a token holds, as the cluster is told of it.
func TestHeldData(t *testing.T) {
	fact := func(application, label, value string) hsm.Data {
		return hsm.Data{Application: []byte(application), Label: []byte(label), Size: len(value), Value: []byte(value)}
	}

	one := fact("shop", "a\x00\n\xff"+strings.Repeat("é", model.MaxDataName), "v")
	held := HeldData(hsm.Objects{
		Data: []hsm.Data{one, one, fact("a", "b", "1"), fact("a", "b", "2"), fact("ab", "", "1"), fact("", "ab", "1"), fact("", "", "nameless")},
	})
	if len(held) != 5 {
		t.Fatalf("%d data objects, want 5: %v", len(held), held)
	}

	report := &commands.ReportData{Slot: "x", Put: held}
	if d := held[DataName(one)]; d.Digest != Digest([]byte("v")) || len(d.Label) > model.MaxDataName || !strings.HasPrefix(d.Label, "a  ?é") {
		t.Errorf("what the cluster is told is %+v in %v", d, report)
	}

	for _, d := range []hsm.Data{fact("a", "b", ""), fact("", "", "")} {
		if h := held[DataName(d)]; h.Digest != "" || h.Obstacle == "" {
			t.Errorf("what cannot be told apart is %+v", h)
		}
	}
}

// TestDataReport: the cluster is told of what has changed, and why a token takes no more.
func TestDataReport(t *testing.T) {
	some := func(n int) map[string]model.Datum {
		m := map[string]model.Datum{}
		for i := range n {
			m[fmt.Sprint(i)] = model.Datum{Size: i}
		}
		return m
	}

	known := map[string]model.Datum{"99": {Size: 99}, "0": {Size: 7}, "gone": {}}
	for _, c := range []struct {
		what        string
		is          map[string]model.Datum
		none        bool
		known       model.Inventory
		put, remove int
		problem     string
	}{
		{"nothing", nil, false, model.Inventory{}, 0, 0, ""},
		{"nothing new", some(5), false, model.Inventory{Data: some(5)}, 0, 0, ""},
		{"new ones, another value, and one that is gone", some(100), false, model.Inventory{Data: known}, 99, 1, ""},
		{"more than are listed", some(model.MaxData + 10), false, model.Inventory{Data: known}, model.MaxData - 1, 1, "has 510 public data objects"},
		{"the same again", some(model.MaxData), false, model.Inventory{Data: some(model.MaxData)}, 0, 0, "has 500 public"},
		{"room again", some(1), false, model.Inventory{Data: some(1), DataProblem: "full"}, 0, 0, ""},
		{"a module that keeps none", nil, true, model.Inventory{}, 0, 0, "cannot store data objects"},
	} {
		got := DataReport(c.is, c.none, c.known)
		if got == nil {
			if c.put+c.remove > 0 || c.problem != c.known.DataProblem {
				t.Errorf("%s: no report", c.what)
			}
			continue
		}

		if len(got.Put) != c.put || len(got.Remove) != c.remove || !strings.Contains(got.Problem, c.problem) || (c.problem == "" && got.Problem != "") {
			t.Errorf("%s: %d put, %d removed, %q", c.what, len(got.Put), len(got.Remove), got.Problem)
		}

		got.Slot, c.known.DataProblem = "x", got.Problem
		c.known.Data = ListedData(c.is, c.known.Data)
		if DataReport(c.is, c.none, c.known) != nil {
			t.Errorf("%s: it is told again and again", c.what)
		}
	}
}
