package acts_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// A cutReplica is cut off from its leader, and learns that only from a command that fails.
type cutReplica struct {
	acts.Replica
	answer  model.Code
	arrives bool // the command is applied, and only the answer is lost
	noticed bool
}

func (r *cutReplica) Status() cluster.Status { return cluster.Status{Quorum: !r.noticed} }

func (r *cutReplica) Apply(ctx context.Context, cmd commands.Command, caller callers.Caller) (uint64, error) {
	r.noticed = true
	if r.arrives {
		if _, err := r.Replica.Apply(ctx, cmd, caller); err != nil {
			return 0, err
		}
	}
	return 0, model.Errorf(r.answer, "cut off")
}

func TestActOnNodeThatWasJustCutOff(t *testing.T) {
	t.Parallel()
	stranger := model.Actor{Kind: model.ByAccount, Name: "nobody"}
	for name, c := range map[string]struct {
		replica cutReplica
		actor   model.Actor
		runs    int
		results []string // in the audit log
	}{
		"no leader":    {cutReplica{answer: model.NoLeader}, nodetest.Console.Actor, 1, []string{model.Started, model.Done}},
		"lost request": {cutReplica{answer: model.Uncertain}, nodetest.Console.Actor, 1, []string{model.Started, model.Done}},
		"lost answer": {cutReplica{answer: model.Uncertain, arrives: true}, nodetest.Console.Actor, 1,
			[]string{model.Started, model.Started, model.Done, model.Refused}},
		"refused by leader": {cutReplica{answer: model.Denied}, nodetest.Console.Actor, 0, nil},
		"not authorized":    {cutReplica{answer: model.Uncertain}, stranger, 0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			h := nodetest.Host(t)
			c.replica.Replica = h.Cluster
			h.Cluster = &c.replica

			runs := 0
			act := acts.Act{Caller: callers.Unreviewed(c.actor), Permission: model.MayActivate, Name: "slot.activate", Object: "slot/demo"}
			err := h.Acts.DoLocally(t.Context(), act, func() error {
				runs++
				return nil
			})
			if runs != c.runs || (runs == 1 && err != nil) || (runs == 0 && !errors.Is(err, model.Denied)) {
				t.Fatalf("it ran %d times: %v", runs, err)
			}

			h.Cluster = c.replica.Replica
			if err := h.Acts.FlushOnce(t.Context()); err != nil {
				t.Fatal(err)
			}

			var results []string
			for _, e := range h.State().Audit {
				if e.Act == act.Name {
					results = append(results, e.Result)
				}
			}
			if !slices.Equal(results, c.results) {
				t.Errorf("the audit log has %v, want %v", results, c.results)
			}
		})
	}
}

// An upgradingReplica has a quorum, but one of its members has last run a version before 1.2.0.
type upgradingReplica struct{ acts.Replica }

func (r upgradingReplica) State() *state.State {
	s := *r.Replica.State()
	s.Nodes = cow.With(s.Nodes, "old", model.Node{Name: "old", Protocol: model.MinProtocol - 1})
	return &s
}

func (r upgradingReplica) Apply(_ context.Context, cmd commands.Command, caller callers.Caller) (uint64, error) {
	return 0, state.CheckProtocol(r.State(), cmd, caller.Actor)
}

func TestLocalActDuringUnfinishedUpgrade(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	upgraded := h.Cluster
	h.Cluster = upgradingReplica{upgraded}

	ran := false
	act := acts.Act{Caller: nodetest.Console, Permission: model.MayActivate, Name: "slot.activate", Object: "slot/demo"}
	err := h.Acts.DoLocally(t.Context(), act, func() error {
		ran = true
		return nil
	})
	if err != nil || !ran {
		t.Fatalf("the act has run: %v; %v", ran, err)
	}
	if err := h.Acts.CheckUpgraded(act); !errors.Is(err, model.Upgrade) {
		t.Errorf("CheckUpgraded: %v", err)
	}
	if err := h.Acts.FlushOnce(t.Context()); !errors.Is(err, model.Upgrade) {
		t.Errorf("its records, before the upgrade is complete: %v", err)
	}

	h.Cluster = upgraded
	if err := h.Acts.FlushOnce(t.Context()); err != nil {
		t.Fatal(err)
	}
	if audit := h.State().Audit; audit[len(audit)-1].Act != act.Name || audit[len(audit)-1].Result != model.Done {
		t.Errorf("the last entry is %+v", audit[len(audit)-1])
	}
}
