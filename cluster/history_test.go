package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/testenv"
)

// What became of a deed.
const (
	wasDone = iota
	wasRefused
	unknown // done, refused or neither
	seen    // not a deed: what there is in the end
)

// An outcome of a deed, or the stage that its object was seen at.
type result struct {
	what  int
	stage int
}

// oneOrder is what all answers about an object have to fit: it goes from stage to stage.
var oneOrder = porcupine.NondeterministicModel{
	Init: func() []any { return []any{0} },
	Step: func(state, input, output any) []any {
		now, d, r := state.(int), input.(deed), output.(result)
		next := stages[d.noun][now][0]
		if d.undo {
			next = stages[d.noun][now][1]
		}
		switch {
		case r.what == seen && r.stage == now, r.what == wasRefused && next == no, r.what == unknown && next == no:
			return []any{now}
		case r.what == wasDone && next != no:
			return []any{next}
		case r.what == unknown:
			return []any{now, next}
		}
		return nil
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%+v -> %v", input, output) },
}

// Whatever nodes suffer meanwhile, what they answer fits one order of all that was asked, what was surely not done is not in
// it, and the audit trail has each act as often as it was done. "make soak" makes it longer; SEED repeats a run, as far as its
// choices go.
//
//make:soak
func TestHistories(t *testing.T) {
	testenv.Extended(t)
	seed, rounds := testenv.Seed(t), 3
	if s := os.Getenv("KEYFERRY_SOAK"); s != "" {
		rounds, _ = strconv.Atoi(s)
	}
	limit, _ := time.ParseDuration(os.Getenv("KEYFERRY_TIME"))
	faults, deeds, began := map[string]int{}, 0, time.Now()
	for i := range rounds {
		if limit > 0 && time.Since(began) > limit {
			break
		}
		h := &chronicle{counts: map[model.Entry]*tally{}, faults: map[string]int{}}
		t.Run(fmt.Sprintf("SEED=%d", seed+uint64(i)), func(t *testing.T) { h.play(t, rand.New(rand.NewPCG(seed+uint64(i), 0))) })
		deeds += len(h.list)
		for name, n := range h.faults {
			faults[name] += n
		}
	}
	t.Logf("%d deeds, faults: %v", deeds, faults)
}

// A chronicle is what clients asked for, and what they were told.
type chronicle struct {
	mu     sync.Mutex
	list   []porcupine.Operation
	told   [3]int
	counts map[model.Entry]*tally // by what the trail says of it
	faults map[string]int
}

// A tally is how often the trail should have an entry: unsure ones may be there or not.
type tally struct{ sure, unsure int }

func (h *chronicle) play(t *testing.T, r *rand.Rand) {
	const nodes, clients, names, faults = 3, 6, 3, 8
	inWorld(t, func(t *testing.T, w *world) {
		w.watch = r.IntN(2) == 0
		if r.IntN(4) > 0 { // in the others Raft sends as it does in good times, without waiting for answers
			w.bad = newTrouble()
		}
		w.grow(nodes)
		w.ground()
		before := state.LastAuditSeq(w.check())
		began := time.Now()
		var all sync.WaitGroup
		stop := make(chan struct{})
		client := func(id int, r *rand.Rand) {
			for {
				select {
				case <-stop:
					return
				case <-time.After(time.Duration(r.IntN(100)) * time.Millisecond):
				}
				d := deed{sorted(stages)[r.IntN(len(stages))], r.IntN(names), r.IntN(2) == 0}
				cmd, by, at := d.command(w.node("node1").State())
				if at == "" {
					at = fmt.Sprintf("node%d", 1+r.IntN(nodes))
				}
				if vote, approves := cmd.(*commands.Approve); approves {
					cmd = samples.Sign(w.node("node1").State(), vote, by.Name, at)
				}
				o := porcupine.Operation{ClientId: id, Input: d, Call: int64(time.Since(began))}
				what := w.node(at).carryOut(t, cmd, callers.Unreviewed(by))
				o.Output, o.Return = result{what: what}, int64(time.Since(began))
				if what == unknown {
					o.Return = int64(time.Hour) // it may be done any time
				}
				h.add(o, cmd)
			}
		}
		for id := range clients {
			own := rand.New(rand.NewPCG(r.Uint64(), 0))
			all.Go(func() { client(id, own) })
		}
		for range faults {
			time.Sleep(time.Duration(500+r.IntN(1500)) * time.Millisecond)
			h.faults[w.harm(r)]++
		}
		close(stop)
		all.Wait()
		h.check(t, w.check(), before)
	})
}

// add notes what became of a deed, unless it was surely not done.
func (h *chronicle) add(o porcupine.Operation, cmd commands.Command) {
	h.mu.Lock()
	defer h.mu.Unlock()
	what := o.Output.(result).what
	if what < 0 {
		return
	}
	h.list = append(h.list, o)
	h.told[what]++
	object, recorded := commands.AuditObject(cmd)
	if !recorded {
		return
	}
	for i, said := range []string{wasDone: model.Done, wasRefused: model.Refused} {
		e := model.Entry{Act: cmd.Kind(), Object: object, Result: said}
		if h.counts[e] == nil {
			h.counts[e] = new(tally)
		}
		switch what {
		case i:
			h.counts[e].sure++
		case unknown:
			h.counts[e].unsure++
		}
	}
}

// check compares what clients were told with the State that all nodes have in the end, and with its trail after an entry.
func (h *chronicle) check(t *testing.T, s *state.State, before uint64) {
	t.Logf("%d deeds: %d done, %d refused, %d unknown; %v", len(h.list), h.told[wasDone], h.told[wasRefused], h.told[unknown], h.faults)
	if h.told[wasDone] < 50 || h.told[wasRefused] < 10 {
		t.Error("too little happened to prove anything")
	}
	checkChain(t, s)
	found := map[model.Entry]int{}
	for _, e := range s.Audit {
		if e.Seq > before {
			found[model.Entry{Act: e.Act, Object: e.Object, Result: e.Result}]++
		}
	}
	for e, want := range h.counts {
		if n := found[e]; n < want.sure || n > want.sure+want.unsure {
			t.Errorf("the trail says %d times that %s of %s was %s, and clients were told so %d times, and %d times nothing sure", n, e.Act, e.Object,
				e.Result, want.sure, want.unsure)
		}
	}
	about := map[string][]porcupine.Operation{}
	for _, o := range h.list {
		name := o.Input.(deed).object()
		about[name] = append(about[name], o)
	}
	for _, name := range sorted(about) {
		d := about[name][0].Input.(deed)
		end := int64(2 * time.Hour)
		all := append(about[name], porcupine.Operation{Input: d, Output: result{seen, d.stage(s)}, Call: end, Return: end})
		if fits, info := porcupine.CheckOperationsVerbose(oneOrder.ToModel(), all, 0); fits != porcupine.Ok {
			picture := filepath.Join(os.TempDir(), "keyferry-history.html")
			t.Errorf("the answers about %s fit no order; %s shows them (%v)", name, picture, porcupine.VisualizePath(oneOrder.ToModel(), info, picture))
		}
	}
}

// carryOut asks a node for a command, and tells what became of it: less than 0 for what was surely not done.
func (m *member) carryOut(t *testing.T, cmd commands.Command, by callers.Caller) int {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	_, err := m.Apply(ctx, cmd, by)
	if err == nil {
		return wasDone
	}
	if model.AsError(err).Reason == "not-their-key" { // it was signed before the request was known, and has no effect
		return -1
	}
	switch e := model.AsError(err); e.Code {
	case model.NotFound, model.Conflict:
		return wasRefused
	case model.Uncertain:
		return unknown
	case model.Behind:
		return wasDone
	case model.NoLeader:
		return -1
	default:
		t.Errorf("%s: %v", cmd.Kind(), err)
		return unknown
	}
}
