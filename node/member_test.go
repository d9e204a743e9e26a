package node

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// pastReplica stays at one state, and records the kinds of the commands that it gets.
type pastReplica struct {
	acts.Replica
	state *state.State
	kinds []string
}

func (r *pastReplica) Watch() (*state.State, <-chan struct{}) { return r.state, nil }

func (r *pastReplica) Apply(_ context.Context, cmd commands.Command, _ callers.Caller) (uint64, error) {
	r.kinds = append(r.kinds, cmd.Kind())
	return 0, nil
}

// A new node passes through states with an earlier node of its name. To update that record would be a security alert.
func TestNewNodeLeavesItsNamesakeAlone(t *testing.T) {
	earlier := model.Node{Name: "node2", Key: "earlier", Status: model.Connected, Joined: time.Unix(1000, 0)}
	r := &pastReplica{state: &state.State{Nodes: map[string]model.Node{"node2": earlier}}}
	n := &Node{cfg: Config{Name: "node2", Fault: func(string) {}}}
	id := &Identity{node: n, rec: identityRecord{Members: []model.Node{{Name: "node2", Joined: time.Unix(2000, 0)}}}}
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so there is one round
	(&Member{node: n, Cluster: r, Identity: id, log: slog.New(slog.DiscardHandler)}).connectLoop(ctx)
	if !slices.Equal(r.kinds, []string{"node.connect", "node.connect"}) {
		t.Errorf("it has sent %v", r.kinds)
	}
}
