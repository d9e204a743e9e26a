package simulation

import (
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/keyferry/keyferry/internal/testenv"
)

// explore checks every history of up to depth more steps, and returns their number. Nodes that no step has involved yet are alike,
// so only the first of them is tried.
func explore(t *testing.T, w *World, history []Step, involved, depth int) int {
	if err := w.Clone().Check(); err != nil {
		t.Fatalf("%+v %v: %v", w.start, history, err)
	}

	count := 1
	if depth == 0 {
		return count
	}

	for _, s := range w.Steps() {
		now := max(involved, s.Node+1)
		if s.Node > involved || ((s.Op == Copy || s.Op == Send) && s.Arg > now) {
			continue
		}
		if s.Op == Copy || s.Op == Send {
			now = max(now, s.Arg+1)
		}
		next := w.Clone()
		longer := append(slices.Clip(history), s)
		if err := next.Take(s); err != nil {
			t.Fatalf("%+v %v: %v", w.start, longer, err)
		}
		count += explore(t, next, longer, now, depth-1)
	}

	return count
}

// setting returns the number in an environment variable, which "make soak" sets.
func setting(name string, otherwise int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return otherwise
}

//make:soak-models
func TestEveryShortHistory(t *testing.T) {
	testenv.Extended(t)
	depth := setting("KEYFERRY_DEPTH", 4)
	for name, start := range map[string]Start{
		"certified":    {Holders: Nodes, Prompt: true},
		"bare":         {Holders: Nodes, Prompt: true, Bare: true},
		"late reports": {Holders: Nodes},
		"new":          {Prompt: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			depth := depth
			if start.Holders == 0 {
				depth++ // for the creation
			}
			t.Logf("%d histories of up to %d steps", explore(t, New(start), nil, 0, depth), depth)
		})
	}
}

//make:soak-models
func TestLongHistories(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	const steps = 60

	first := testenv.Seed(t)
	count := uint64(setting("KEYFERRY_HISTORIES", 2000))
	for seed := first; seed < first+count; seed++ {
		r := rand.New(rand.NewPCG(seed, 0))
		w := New(Start{Holders: r.IntN(Nodes + 1), Bare: r.IntN(2) == 0, Prompt: r.IntN(2) == 0})
		var history []Step
		for len(history) < steps {
			s := w.Pick(r)
			history = append(history, s)
			err := w.Take(s)
			if err == nil && len(history)%10 == 0 {
				err = w.Clone().Check()
			}
			if err != nil {
				t.Fatalf("KEYFERRY_SEED=%d %+v %v: %v", seed, w.start, history, err)
			}
		}
	}

	t.Logf("%d histories of %d steps", count, steps)
}
