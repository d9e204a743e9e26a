package coverage

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// TestChosenKeys: a package holds what was chosen, or nothing is made and the reason is told.
func TestChosenKeys(t *testing.T) {
	held := map[string]model.Held{}
	var planned []PlannedKey
	add := func(fp, id, label, problem string, lacking ...string) {
		held[fp] = model.Held{ID: id, Label: label}
		if len(lacking) > 0 {
			planned = append(planned, PlannedKey{KeyName{ID: id, Label: label, Fingerprint: fp}, lacking, problem})
		}
	}
	add("f1", "0a", "root", "", "node2", "node3")
	add("f2", "0b", "sub", "", "node3")
	add("f3", "0c", "twin", "", "node2")
	add("f4", "0d", "twin", "", "node2")
	add("f5", "0e", "fixed", "it was made not extractable", "node2")
	add("f6", "0f", "there", "")
	add("f7", "10", "far", "", "node4")
	for i := range 6 {
		add(fmt.Sprintf("m%d", i), "", "many", "")
	}
	plan := Plan{Slot: "demo", Keys: planned, Receivers: []Receiver{{Node: "node2", Lacks: 4}, {Node: "node3", Lacks: 2},
		{Node: "node4", Lacks: 1, Problem: "it has no slot \"demo\"; make it there first"}}}
	for _, c := range []struct {
		names string
		want  string // fingerprints, and how many each receiver lacks of them; or what the refusal says
	}{
		{"", "f1 f2 f3 f4 f5 f7 / 4 2 1"},
		{"root", "f1 / 1 1 0"},
		{"0A,f2", "f1 f2 / 1 2 0"},
		{"sub", "f2 / 0 1 0"},
		{"sub,sub,there", "f2 / 0 1 0"},
		{"f3", "f3 / 1 0 0"},
		{"there", "nothing to send"},
		{"twin", `2 keys are called "twin": name the one you mean by its fingerprint (f3; f4)`},
		{"many", `6 keys are called "many": name the one you mean by its fingerprint (m0; m1; m2; m3; and 2 more)`},
		{"nobody", `this node has no key "nobody" in the slot`},
		{" ", `no key " "`},
		{"root,fixed", `key "fixed" cannot be copied: it was made not extractable`},
		{"far", `key "far" cannot be sent to any node that lacks it: node4: it has no slot`},
		{"a,b,c,d,e,g", "and 2 more"},
	} {
		var names []string
		if c.names != "" {
			names = strings.Split(c.names, ",")
		}
		p, err := plan.Only(held, names)
		if err != nil {
			if !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%q: %v", c.names, err)
			}
			continue
		}
		var got []string
		for _, k := range p.Keys {
			got = append(got, k.Key.Fingerprint)
		}
		got = append(got, "/")
		for _, r := range p.Receivers {
			got = append(got, fmt.Sprint(r.Lacks))
		}
		if s := strings.Join(got, " "); s != c.want {
			t.Errorf("%q: %s, want %s", c.names, s, c.want)
		}
	}
	if !slices.EqualFunc(plan.Receivers, []int{4, 2, 1}, func(r Receiver, n int) bool { return r.Lacks == n }) {
		t.Error("choosing has changed the plan itself")
	}
}
