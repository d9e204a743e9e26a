package situation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/hsms/modules"
)

// Whatever problems come together, each is in exactly one alert, and none is shown as less urgent than it is.
func TestGroupingLosesNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	all := Kinds()
	effects := 0
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	for range 500 {
		now := time.Now()
		v := &Situation{
			Now:          now,
			Node:         "a",
			State:        &state.State{},
			Status:       cluster.Status{Quorum: random.IntN(2) == 0},
			IdentityEnds: map[string]time.Time{"b": now.Add(-time.Hour)},
		}
		var problems []Problem
		for i := range random.IntN(80) {
			kind := kinds[all[random.IntN(len(all))].Code]
			p := Problem{Identity: kind.of(pick("", "a", "b"), pick("", "ca", "tls")), Severity: pick(Severities...), Text: fmt.Sprint("problem ", i)}
			if random.IntN(10) == 0 {
				p.Identity = ofAll([]Problem{p, {Identity: kind.of(pick("a", "b"), "ca"), Severity: p.Severity}})
			}
			if random.IntN(10) == 0 {
				p = p.until(nextBackup, p.Parts == nil)
			}
			problems = append(problems, p)
		}

		slices.SortStableFunc(problems, byUrgency)
		alerts := v.group(problems)
		seen := map[string]int{}
		headings := map[string]bool{}
		for i, a := range alerts {
			effects += len(a.Effects)
			heading := fmt.Sprint(a.Causes[0].Kind, a.Note(), a.Causes[0].Passing())
			if headings[heading] || a.Text() == "" {
				t.Fatalf("%s is listed twice, or has no text", heading)
			}

			headings[heading] = true
			if before := alerts[max(0, i-1)]; !a.Note() && (before.Note() || rank(a.Severity) < rank(before.Severity)) {
				t.Fatalf("%+v comes after %+v", a, before)
			}

			for _, p := range a.Problems() {
				seen[p.Text]++
				if rank(p.Severity) < rank(a.Severity) || (a.Note() && !p.note()) {
					t.Fatalf("%+v is hidden in %+v", p, a)
				}
			}
		}

		for _, p := range problems {
			if seen[p.Text] != 1 {
				t.Fatalf("%+v is in %d alerts", p, seen[p.Text])
			}
		}
	}

	if effects < 100 {
		t.Errorf("only %d problems had a cause", effects)
	}
}

// A node with more problems than it sends says so, and another node's view of them stays as urgent.
func TestManyFindings(t *testing.T) {
	now := time.Now()
	state := &state.State{Nodes: map[string]model.Node{"a": {}, "b": {}}}
	there := &Situation{Now: now, Node: "b", State: state, AdminOpen: true, localOnly: true, Status: cluster.Status{Quorum: true}}
	there.Modules = map[string]modules.Health{}
	for i := range maxFindings + 3 {
		there.Modules[fmt.Sprint("module", i)] = modules.Health{Since: now.Add(-time.Hour)}
	}

	here := &Situation{Now: now, Node: "a", State: state, Seen: map[string]acts.Seen{"b": {Answers: true, Health: acts.Health{Findings: there.findings()}}}}
	list := here.withPeers(there.tokenProblems()[:1]) // a problem that both have found is listed once
	if last := list[len(list)-1]; len(list) != maxFindings+1 || last.Text != "b has 3 more problems." || last.Severity != Bad {
		t.Errorf("%d problems, and the last is %+v", len(list), last)
	}
}
