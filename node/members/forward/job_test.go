package forward

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
)

func newStore(t *testing.T) *store.Store {
	db := must(store.Open(t.TempDir(), nil))
	db.NoSync()
	t.Cleanup(func() { db.Close() })
	return db
}

// newStarter returns one process of node1.
func newStarter(t *testing.T, db *store.Store) *Peer {
	h := acts.NewHost(acts.Host{Node: "node1", Cluster: fixed{state: &state.State{}}, Store: db, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(h.Jobs.Close)
	return New(h, Deps{Announce: func(context.Context) {}})
}

func finish(job *Job) []Result {
	<-job.Finished
	results, _ := job.Results()
	return results
}

func resultsOfTurns(job acts.Job) string {
	var results []string
	for _, turn := range job.Turns {
		results = append(results, turn.Result)
	}
	return strings.Join(results, " ")
}

// heldPlan returns a plan whose second turn lasts until release is closed, or the node stops.
func heldPlan(reached chan<- struct{}, release <-chan struct{}) Plan {
	turn := func(ctx context.Context, node string) Result {
		if node != "node2" {
			return Result{Node: node, Outcome: Done}
		}

		close(reached)
		select {
		case <-release:
			return Result{Node: node, Outcome: Done}
		case <-ctx.Done():
			return Result{Node: node, Outcome: Unknown}
		}
	}
	return Plan{Act: model.ActSlotSetMode, Object: "slot/ca", Nodes: []string{"node1", "node2", "node3"}, Turn: turn}
}

func wantInterrupted(t *testing.T, p *Peer, id string) {
	t.Helper()
	list := p.h.Jobs.Unfinished()
	if len(list) != 1 || !list[0].Interrupted || !slices.Equal(list[0].Done, []string{"node1"}) || !slices.Equal(list[0].Left, []string{"node2", "node3"}) {
		t.Errorf("unfinished: %+v", list)
	}
	if job := must(p.h.Jobs.Get(id)); job.State != acts.JobFailed || resultsOfTurns(job) != "done unknown skipped" {
		t.Errorf("the job: %+v", job)
	}
}

func TestJobOutlastsItsProcess(t *testing.T) {
	db := newStore(t)
	p := newStarter(t, db)
	reached := make(chan struct{})
	release := make(chan struct{})
	job := p.Start(heldPlan(reached, release))
	<-reached

	if list := must(p.h.Jobs.List()); len(list) != 1 || list[0].State != acts.JobRunning || resultsOfTurns(list[0]) != "done running queued" {
		t.Errorf("while it runs: %+v", list)
	}
	if _, busy := p.h.Jobs.On("slot/ca"); busy {
		t.Error("the job keeps its own turns from the slot")
	}

	// This is what a process would find after a crash.
	wantInterrupted(t, newStarter(t, db), job.ID)

	close(release)
	finish(job)
	next := newStarter(t, db)
	if stored := must(next.h.Jobs.Get(job.ID)); stored.State != acts.JobDone || resultsOfTurns(stored) != "done done done" {
		t.Errorf("after its end: %+v", stored)
	}
	if list := slices.Concat(p.h.Jobs.Unfinished(), next.h.Jobs.Unfinished()); len(list) > 0 {
		t.Errorf("unfinished after its end: %+v", list)
	}
}

func TestStoppingNodeLeavesTheRest(t *testing.T) {
	db := newStore(t)
	p := newStarter(t, db)
	reached := make(chan struct{})
	wiped := false
	plan := heldPlan(reached, nil)
	plan.Wipe = func() { wiped = true }

	job := p.Start(plan)
	<-reached
	p.h.Jobs.Close()

	wantInterrupted(t, p, job.ID)
	wantInterrupted(t, newStarter(t, db), job.ID)
	if !wiped {
		t.Error("the secrets are still in memory")
	}
}

func TestTrivialJobLeavesNoRecord(t *testing.T) {
	p := newStarter(t, newStore(t))
	refuse := func(_ context.Context, node string) Result { return Result{Node: node, Outcome: Refused} }
	finish(p.Start(Plan{Nodes: []string{"node1", "node2"}, Turn: refuse, Trivial: func([]Result) bool { return true }}))
	p.h.Jobs.Close()

	if list := must(p.h.Jobs.List()); len(list) > 0 {
		t.Errorf("%+v", list)
	}
}

func TestPanicEndsOnlyTheJob(t *testing.T) {
	p := newStarter(t, newStore(t))
	results := finish(p.Start(Plan{Nodes: []string{"node1", "node2"}, Turn: func(context.Context, string) Result { panic("a fault") }}))
	if results[0].Outcome != Unknown || results[1].Outcome != Skipped {
		t.Errorf("%+v", results)
	}
}
