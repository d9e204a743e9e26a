package recovery

import (
	"log/slog"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// cutOff stands in for a node that has lost its majority again right after it was forced, with new nodes under the old names.
type cutOff struct {
	acts.Replica
	state  *state.State
	forced int
}

func (c *cutOff) State() *state.State           { return c.state }
func (c *cutOff) Status() cluster.Status        { return cluster.Status{Voters: []string{"node1", "node2"}} }
func (c *cutOff) Reach() (cluster.Reach, error) { return cluster.Reach{}, nil }
func (c *cutOff) Force(*commands.ForceRule, model.Actor) error {
	c.forced++
	return nil
}

// An agreement counts once, like an approval.
func TestAgreementIsUsedOnce(t *testing.T) {
	member := model.Node{Protocol: model.Protocol, Joined: time.Unix(1, 0)}
	replica := &cutOff{state: &state.State{Nodes: map[string]model.Node{"node1": member, "node2": member}, Forced: []model.Forced{{}},
		Accounts: map[string]model.Account{"vera": {Name: "vera", Roles: []model.RoleGrant{{Role: model.Auditor}}}},
		Policies: map[string]model.Policy{"node.remove": {Needs: 1, Role: model.Auditor}}}}
	r := New(&acts.Host{Node: "node1", Cluster: replica, Log: slog.New(slog.DiscardHandler), Member: func() error { return nil }},
		Deps{Seen: func(string) acts.Seen { return acts.Seen{} }, HoldsOwner: func() bool { return true }, Reconnect: func() {}})
	force := func() error {
		_, err := r.Force(model.Actor{Kind: model.ByAccount, Name: "anna"}, "FORCE NODE1 TO RULE WITHOUT NODE2", false)
		return err
	}

	if err := r.Agree(model.Actor{Kind: model.ByAccount, Name: "vera"}); err != nil {
		t.Fatal(err)
	}
	if err := force(); err != nil {
		t.Fatal(err)
	}
	if err := force(); !acts.IsRefusal(err) || replica.forced != 1 {
		t.Errorf("forced %d times with one agreement: %v", replica.forced, err)
	}
}
