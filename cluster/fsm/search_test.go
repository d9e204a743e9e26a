//go:build !race

package fsm_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/testenv"
)

// The search looks for sequences of actions by which people gain access to a key that nobody has granted them. It drives the real
// state machine, without Raft and HSMs. It has no goroutines, so it is built without the race detector: see `make test-search`.
//
//	search_world_test.go      its own record of tokens, keys, codes and logins
//	search_promises_test.go   what counts as access, and who may decide about it
//	search_scenarios_test.go  clusters, policies and coalitions
//	search_turn_test.go       what an honest node sends, and does automatically
//	search_{slots,keys,people,api,other}_test.go  the moves
//	search_engine_test.go     breadth-first search and random sequences
//	search_routes_test.go     the known routes, which it must find when their fix is missing
//	search_sets_test.go       the promise of the set of policies two-person
//	search_provider_test.go   the administrator of the identity provider
//	search_offline_test.go    a smaller search, for the promises of an offline machine
//
// A move is atomic: nothing happens between the beginning and the end of an act.

// factor is how many times more effort than usual KEYFERRY_SEARCH asks for.
func factor(t *testing.T) int {
	given := cmp.Or(os.Getenv("KEYFERRY_SEARCH"), "1")
	times, err := strconv.Atoi(given)
	if err != nil || times < 1 {
		t.Fatalf("KEYFERRY_SEARCH must be a factor of 1 or more, not %q", given)
	}
	return times
}

// thorough returns the scenarios that get most of the effort: those in which routes were open, and some more.
func thorough() []string {
	names := []string{"manual,guide,crypto", "known,guide,admin"}
	for _, k := range knownRoutes {
		names = plus(names, k.scenario)
	}
	return names
}

var areas = []area{
	{"tokens of one slot", onTokens, []string{test, vault, spare}},
	{"clients", onClients, []string{vault, spare}},
	{"people", onPeople, []string{test, vault, spare}},
	{"copies", onCopies, []string{vault, spare}},
	{"nodes", onNodes, []string{test, vault, spare}},
	{"tokens", onTokens, nil},
	{"API tokens", onAPI | onClients, []string{vault, spare}},
	{"changes of roles", onRights, nil},
	{name: "everything"},
}

// deepEffort is the number of moves to try in each area.
const deepEffort = 2000

// A tally adds up searches. Two runs with the same trace have made the same moves, and have reached the same worlds.
type tally struct {
	scenarios, states, tried int
	trace                    uint64
}

func (sum *tally) add(s *search) {
	*sum = tally{sum.scenarios + 1, sum.states + len(s.seen), sum.tried + s.tried, mix(sum.trace, s.trace)}
}

func (sum tally) String() string {
	return fmt.Sprintf("%d scenarios, %d distinct states, %d moves tried, trace %016x", sum.scenarios, sum.states, sum.tried, sum.trace)
}

// Some scenarios, breadth-first in each area, and by long sequences.
func TestSearchDeep(t *testing.T) {
	testenv.Extended(t)
	seed := testenv.Seed(t)
	sum := tally{}
	for _, name := range thorough() {
		t.Run(name, func(t *testing.T) {
			s := newSearch(t, scenarioNamed(t, name, model.Protocol))
			s.run(t, seed, map[string]bool{}, func(random *rand.Rand) {
				var depths []string
				for _, in := range areas {
					depth, exhausted := s.breadthFirst(in, factor(t)*deepEffort, nil)
					depths = append(depths, in.name+" "+strconv.Itoa(depth))
					if exhausted {
						depths[len(depths)-1] = in.name + " any"
					}
				}

				longest := 0
				for range 2 * factor(t) {
					longest = max(longest, s.walk(random, 500))
				}
				t.Logf("%d states, %d moves tried, sequences of up to %d; complete up to a length of: %s",
					len(s.seen), s.tried, longest, strings.Join(depths, ", "))
			})

			sum.add(s)
		})
	}

	t.Log(sum)
}

// Every role and pair of roles, under several sets of policies: breadth-first, then at random.
func TestSearchWide(t *testing.T) {
	testenv.Extended(t)
	seed := testenv.Seed(t)
	all := scenarios(model.Protocol)
	reported := map[string]bool{}
	sum := tally{}
	if factor(t) == 1 {
		all = sample(all)
	}

	for _, sc := range all {
		t.Run(sc.String(), func(t *testing.T) {
			s := newSearch(t, sc)
			s.run(t, seed, reported, func(random *rand.Rand) {
				if _, exhausted := s.breadthFirst(area{}, factor(t)*50, nil); !exhausted {
					for range factor(t) {
						s.walk(random, 100)
					}
				}
			})
			sum.add(s)
		})
	}

	t.Log(sum)
}

// The order of a map, in a generator or in the state machine, must not decide which worlds a search reaches.
func TestSearchRepeats(t *testing.T) {
	seed := testenv.Seed(t)
	sc := scenarioNamed(t, "generated,none,crypto+outsider", model.Protocol)
	var runs [2]tally
	for i := range runs {
		s := newSearch(t, sc)
		s.run(t, seed, map[string]bool{}, func(random *rand.Rand) {
			s.breadthFirst(area{}, 500, nil)
			s.walk(random, 500)
		})
		runs[i].add(s)
	}

	if runs[0] != runs[1] {
		t.Errorf("two searches with one seed differ:\n%v\n%v", runs[0], runs[1])
	}
}

// sample keeps each coalition without policies and under those of the guide, in one setup. Under single policies it keeps the
// officers who act alone and have the most to gain, in every setup.
func sample(all []scenario) []scenario {
	everyone := coalitions()
	return slices.DeleteFunc(all, func(sc scenario) bool {
		if len(sc.policies.acts) == 1 {
			return len(sc.people) > 1 || !sc.people[0].worksInCA(setup{})
		}
		i := slices.IndexFunc(everyone, func(people []person) bool {
			return slices.EqualFunc(people, sc.people, func(a, b person) bool { return a.name == b.name })
		})
		return sc.setup != setups[i%len(setups)]
	})
}

// A new command or act fails here until it has a generator, and so does a generator whose moves the cluster never accepts.
func TestSearchTriesEverything(t *testing.T) {
	sent := map[string]bool{consoleOnly: true}
	made := map[string]bool{}
	for _, setup := range setups {
		s := newSearch(t, scenario{setup: setup, people: []person{suspects[0], suspects[1], suspects[2], {"checker", auditor, false}}, protocol: model.Protocol})
		s.sent = sent
		worlds := []world{s.start}
		for i := 0; i < len(worlds); i++ {
			for _, g := range generators {
				g.moves(&worlds[i], func(_ string, do func(*turn) bool) {
					if i > 0 && made[g.name] {
						return
					}
					for _, who := range s.start.logins {
						if t, ok := s.try(&worlds[i], who, do); ok {
							made[g.name] = true
							worlds = append(worlds, t.world)
						}
					}
				})
			}
		}
	}

	for _, g := range generators {
		if !made[g.name] {
			t.Errorf("no move of the generator %q was ever made", g.name)
		}
	}

	for _, name := range slices.Compact(slices.Sorted(slices.Values(Deeds(t)))) {
		if !sent[name] {
			t.Errorf("the search never tries %s: add a generator for it, with its effect on keys, codes and logins", name)
		}
	}
}
