package explore

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// An exploration runs the histories of consecutive seeds, several at once.
type exploration struct {
	world.Conditions
	seed       uint64        // the first one
	length     int           // steps in a history
	parallel   int           // histories that run at once
	duration   time.Duration // no history begins after this
	shortening time.Duration // the time for shortening the first history of each kind of violation
	keep       bool          // keep the files of histories that fail
	log        func(format string, args ...any)

	mu                            sync.Mutex
	began                         time.Time
	histories, restored, unjudged int            // all histories; those that passed with a restore; those without a verdict
	done, refused                 map[string]int // steps, by action
	adjacent, ordered             map[pair]bool  // the pairs that have occurred as consecutive steps; anywhere in one history
	findings                      map[world.Kind]*finding
}

// A pair is two actions, of which the first came before the second.
type pair [2]string

// A finding is a kind of violation.
type finding struct {
	seeds    []uint64      // of the histories that it has ended
	after    time.Duration // from the start of the exploration until the first of them ended
	shortest outcome
}

func (e *exploration) run() {
	e.began, e.findings = time.Now(), map[world.Kind]*finding{}
	e.done = map[string]int{}
	e.refused = map[string]int{}
	e.adjacent = map[pair]bool{}
	e.ordered = map[pair]bool{}

	seeds := make(chan uint64)
	var workers sync.WaitGroup
	for range e.parallel {
		workers.Go(func() {
			for seed := range seeds {
				e.explore(seed)
			}
		})
	}

	seeds <- e.seed
	for seed, end := e.seed+1, time.After(e.duration); end != nil; seed++ {
		select {
		case seeds <- seed:
		case <-end:
			end = nil
		}
	}

	close(seeds)
	workers.Wait()
}

// explore runs the history of a seed. If it finds a new kind of violation, it looks for a shorter history with the same one.
func (e *exploration) explore(seed uint64) {
	c := e.Conditions
	c.Known = func(k world.Kind) bool {
		e.mu.Lock()
		defer e.mu.Unlock()
		return e.findings[k] != nil
	}

	began := time.Now()
	o := playRandom(c, e.keep, seed, e.length)
	first := e.count(seed, o)
	e.log("seed %d: %d steps in %s, %d refused: %v", seed, len(o.steps), time.Since(began).Round(time.Second), len(o.refusals), o.done)
	for _, r := range o.refusals {
		e.log("    refused: %.600s", r)
	}

	if o.violation != nil || o.err != nil {
		e.log("seed %d, after %s: %s", seed, time.Since(e.began).Round(time.Second), o)
	}
	if first == nil || len(o.steps) == 0 {
		return
	}

	// The replays must not tolerate the violation that they are to reproduce. They wait less for a promise, so the result is confirmed
	// below.
	known := c.Known
	c.Known = func(k world.Kind) bool { return k != o.violation.Kind && known(k) }
	hasty := c
	hasty.Patience /= 4
	short := shorten(o, time.Now().Add(e.shortening), func(steps []world.Step) outcome { return replay(hasty, false, steps) })
	if len(short.steps) == len(o.steps) {
		return
	}

	if short = replay(c, false, short.steps); short.violation != nil && short.violation.Kind == o.violation.Kind { // also with full patience
		e.log("seed %d, shortened: %s", seed, short)
		e.mu.Lock()
		defer e.mu.Unlock()
		first.shortest = short
	}
}

// count adds a history to the totals. It returns the finding if that is a new one.
func (e *exploration) count(seed uint64, o outcome) (first *finding) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.histories++
	for _, s := range o.steps {
		e.refused[s.Action]++
	}

	for i, action := range o.done {
		e.done[action]++
		e.refused[action]--
		for j, earlier := range o.done[:i] {
			e.ordered[pair{earlier, action}] = true
			if j == i-1 {
				e.adjacent[pair{earlier, action}] = true
			}
		}
	}

	switch {
	case o.err != nil:
		e.unjudged++
	case o.violation != nil:
		if e.findings[o.violation.Kind] == nil {
			first = &finding{after: time.Since(e.began).Round(time.Second), shortest: o}
			e.findings[o.violation.Kind] = first
		}
		f := e.findings[o.violation.Kind]
		f.seeds = append(f.seeds, seed)
	case slices.Contains(o.done, "restore-cluster") || slices.Contains(o.done, comparedRestore):
		e.restored++
	}

	return first
}

// summary says what was covered.
func (e *exploration) summary() string {
	actions := actionsOf(e.Conditions)
	var b strings.Builder
	fmt.Fprintf(&b, "%d histories from seed %d in %s: %d passed with a restore of the cluster, %d ended without a verdict.\n",
		e.histories, e.seed, time.Since(e.began).Round(time.Second), e.restored, e.unjudged)
	fmt.Fprintf(&b, "Of %d ordered pairs of %d actions, %d were in one history, and %d followed each other directly.\n",
		len(actions)*len(actions), len(actions), len(e.ordered), len(e.adjacent))
	fmt.Fprintf(&b, "%-26s %5s %8s  %s\n", "ACTION", "DONE", "NOT DONE", "NEVER FOLLOWED BY")

	for _, a := range actions {
		var never []string
		for _, later := range actions {
			if !e.ordered[pair{a.name, later.name}] {
				never = append(never, later.name)
			}
		}
		if len(never) > 8 {
			never = []string{fmt.Sprint(len(never), " actions")}
		}
		fmt.Fprintf(&b, "%-26s %5d %8d  %s\n", a.name, e.done[a.name], e.refused[a.name], strings.Join(never, " "))
	}

	return b.String()
}

// faults describes each kind of violation, in the order in which they were found.
func (e *exploration) faults() (list []string) {
	for _, f := range slices.SortedFunc(maps.Values(e.findings), func(a, b *finding) int { return int(a.after - b.after) }) {
		list = append(list, fmt.Sprintf("found after %s, with the seeds %v: %s", f.after, f.seeds, f.shortest))
	}
	return list
}
