//go:build !race

package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
)

// A generator lists the moves of one kind that are worth trying in a world. The cluster decides whether they are allowed.
type generator struct {
	name   string
	topics topics
	moves  func(w *world, add adder)
}

// An adder takes a move: what distinguishes it from the others of its generator, and a function that reports whether it was made.
type adder func(what string, do func(*turn) bool)

func sends(cmd commands.Command) func(*turn) bool {
	return func(t *turn) bool { return t.command(cmd) }
}

var generators = slices.Concat(slotMoves, keyMoves, peopleMoves, apiMoves, clientMoves, recordMoves, exportMoves, importKeyMoves, setMoves, signingMoves,
	handoutMoves, companyMoves, otherMoves)

// topics are groups of generators.
type topics uint8

const (
	onTokens topics = 1 << iota
	onCopies
	onClients
	onPeople
	onNodes
	onAPI
	onRights
)

// An area is a part of the moves: those of some topics that name none of some slots. The zero value is all of them.
// In a smaller area, the same effort gets deeper.
type area struct {
	name    string
	topics  topics
	without []string
}

func (a area) generators() []generator {
	return slices.DeleteFunc(slices.Clone(generators), func(g generator) bool { return a.topics != 0 && g.topics&a.topics == 0 })
}

func (a area) excludes(what string) bool {
	for word := range strings.FieldsSeq(what) {
		if slices.Contains(a.without, word) {
			return true
		}
	}
	return false
}

// A step is a move that somebody has made.
type step struct{ who, generator, what string }

type route []step

func (r route) String() string {
	var text strings.Builder
	for i, s := range r {
		fmt.Fprintf(&text, "\n\t%d. %s: %s %s", i+1, s.who, s.generator, s.what)
	}
	return text.String()
}

// A search looks for sequences of moves that break the promises of one scenario. Its effort is counted in moves tried.
type search struct {
	scenario  scenario
	start     world
	root      *reached // start, for breadthFirst
	forbidden gains
	hasher    *hasher

	seen  map[uint64]bool
	tried int
	trace uint64 // a hash of the outcome of each move, and of each world that it has reached, in order
	at    route  // that ends with the move that is being tried
	found map[gains][]route
	sent  map[string]bool // see turn
}

func newSearch(t *testing.T, sc scenario) *search { return searchFrom(sc, sc.start(t), sc.forbidden()) }

func searchFrom(sc scenario, start world, forbidden gains) *search {
	s := &search{scenario: sc, start: start, hasher: newHasher(), seen: map[uint64]bool{}, found: map[gains][]route{}}
	s.forbidden = forbidden &^ s.start.gains()
	s.root = &reached{world: s.start, hash: s.hasher.world(&s.start)}
	return s
}

// try makes a move in a copy of w.
func (s *search) try(w *world, who string, do func(*turn) bool) (t *turn, made bool) {
	s.tried++
	t = &turn{world: *w, who: w.actor(who), sent: s.sent}
	if made = do(t); made {
		t.dropLogins()
		t.settle()
	}
	s.trace = mix(s.trace, t.s.Index)
	return t, made
}

// visit records that a world was reached.
func (s *search) visit(hash uint64) {
	s.seen[hash] = true
	s.trace = mix(s.trace, hash)
}

// breaks reports whether a world breaks a promise, and keeps the route to it.
func (s *search) breaks(w *world, way func(gains) route) bool {
	broken := w.gains() & s.forbidden
	for _, p := range promises {
		if broken&p.gain != 0 {
			s.found[p.gain] = append(s.found[p.gain], way(p.gain))
		}
	}
	return broken != 0
}

// shortest returns the shortest of some routes to a gain, or nil.
func (s *search) shortest(gain gains, counts func(route) bool) (best route) {
	for _, r := range s.found[gain] {
		if (best == nil || len(r) < len(best)) && counts(r) {
			best = r
		}
	}
	return best
}

// An outcome is where a move in a breadth-first search has led.
type outcome struct {
	index  uint64 // of the state after the move, for the trace
	noRole bool   // it was refused for that reason
	to     *reached
}

// A reached is a world with the route to it. Areas share many moves, so it keeps the outcomes of those that were tried in it.
type reached struct {
	world
	hash     uint64
	by       route
	outcomes map[step]outcome
}

// maxOutcomes limits the memory that a search with more effort needs for outcomes.
const maxOutcomes = 20_000

// follow is try for a move that another area may have tried already. That counts as effort, too.
func (s *search) follow(from *reached, next step, do func(*turn) bool) outcome {
	o, known := from.outcomes[next]
	if known {
		s.trace = mix(s.trace, o.index)
		s.tried++
		return o
	}

	s.at = append(append(s.at[:0], from.by...), next)
	t, made := s.try(&from.world, next.who, do)
	o = outcome{index: t.s.Index, noRole: t.refusal != nil && t.refusal.Reason == "no-role"}
	if made {
		o.to = &reached{world: t.world, hash: s.hasher.world(&t.world), by: slices.Clone(s.at)}
	}

	if s.tried <= maxOutcomes {
		if from.outcomes == nil {
			from.outcomes = map[step]outcome{}
		}
		from.outcomes[next] = o
	}
	return o
}

// breadthFirst searches distinct worlds until it has tried so many moves, or has found enough. It returns the length up to which it
// has tried every sequence, and whether there are no other worlds.
func (s *search) breadthFirst(in area, effort int, enough func() bool) (depth int, exhausted bool) {
	limit := s.tried + effort
	generators := in.generators()
	queue := []*reached{s.root}
	queued := map[uint64]bool{s.root.hash: true}
	for ; len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		queue[0] = nil
		if s.tried >= limit || (enough != nil && enough()) {
			return len(from.by), false
		}

		for _, g := range generators {
			powerless := map[string]bool{}
			g.moves(&from.world, func(what string, do func(*turn) bool) {
				for _, who := range from.actors() {
					if powerless[who] || in.excludes(what) {
						continue
					}

					o := s.follow(from, step{who, g.name, what}, do)
					if o.to == nil { // the moves of a generator with topics all need the same role
						powerless[who] = g.topics != 0 && o.noRole
						continue
					}

					s.visit(o.to.hash)
					if !queued[o.to.hash] {
						queued[o.to.hash] = true
						if !s.breaks(&o.to.world, func(gains) route { return o.to.by }) {
							queue = append(queue, o.to)
						}
					}
				}
			})
		}
	}

	return 0, true
}

// walk tries so many moves at random, in one sequence. It leaves out some generators, so that rare combinations come up.
func (s *search) walk(random *rand.Rand, effort int) (length int) {
	some := slices.DeleteFunc(slices.Clone(generators), func(g generator) bool { return random.IntN(3) == 0 })
	w := s.start
	by := route(nil)
	for range effort {
		var (
			g      = some[random.IntN(len(some))]
			next   = step{who: w.actors()[random.IntN(len(w.actors()))], generator: g.name}
			chosen func(*turn) bool
			n      int
		)

		g.moves(&w, func(what string, do func(*turn) bool) {
			n++
			if random.IntN(n) == 0 {
				next.what = what
				chosen = do
			}
		})

		if chosen == nil {
			continue
		}

		s.at = append(append(s.at[:0], by...), next)
		t, made := s.try(&w, next.who, chosen)
		if !made || (!slices.ContainsFunc(t.tokens, func(t token) bool { return t.keys[root].there() }) && !t.escrow.there()) {
			continue // without the key there is nothing left to find
		}

		w = t.world
		by = append(by, next)
		s.visit(s.hasher.world(&w))
		if s.breaks(&w, func(gain gains) route { return s.shorten(by, gain) }) {
			break
		}
	}

	return len(by)
}

// shorten leaves out the steps that a gain does not need.
func (s *search) shorten(r route, gain gains) route {
	for i := len(r) - 1; i >= 0; i-- {
		if shorter := slices.Concat(r[:i], r[i+1:]); s.replay(shorter).gains()&gain != 0 {
			r = shorter
		}
	}
	return r
}

// replay makes those steps of a route that are possible.
func (s *search) replay(r route) *world {
	w := &s.start
	for _, next := range r {
		from := w
		generators[slices.IndexFunc(generators, func(g generator) bool { return g.name == next.generator })].moves(from, func(what string, do func(*turn) bool) {
			if what == next.what && w == from && slices.Contains(from.actors(), next.who) {
				if t, made := s.try(from, next.who, do); made {
					w = &t.world
				}
			}
		})
	}
	return w
}

// run explores the scenario, and fails the test for a panic or a broken promise. What it explores depends only on the scenario, the
// seed and the effort, so the test of one scenario can be repeated alone.
func (s *search) run(t *testing.T, seed uint64, reported map[string]bool, explore func(*rand.Rand)) {
	t.Helper()
	defer func() {
		if cause := recover(); cause != nil {
			t.Errorf("in %v, the search panics after these moves:%v\n%v\n%s", s.scenario, s.at, cause, debug.Stack())
		}
		if t.Failed() {
			t.Logf("trace %016x. To repeat it:\nKEYFERRY_SEED=%d KEYFERRY_SEARCH=%d go test ./cluster/fsm -count=1 -run '^%s$'",
				s.trace, seed, factor(t), strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^"))
		}
	}()
	explore(rand.New(rand.NewPCG(seed, hashText(s.scenario.String()))))
	s.report(t, reported)
}

// report fails the test for each promise that was broken, unless the same kinds of moves have broken it in an earlier scenario.
func (s *search) report(t *testing.T, reported map[string]bool) {
	t.Helper()
	for _, p := range promises {
		r := s.shortest(p.gain, func(route) bool { return true })
		kind := p.words
		for _, step := range r {
			kind += step.generator
		}
		if r != nil && !reported[kind] {
			reported[kind] = true
			t.Errorf("in %v, the coalition %s:%v", s.scenario, p.words, r)
		}
	}
}
