package restore

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/members/peers"
)

// startSealedNode returns the address of a listener that answers like a sealed node of a cluster.
func startSealedNode(t *testing.T, clusterID string) string {
	ln := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { ln.Close() })
	go peers.AnswerSealed(ln, clusterID)
	return ln.Addr().String()
}

func TestClusterIsNotLostWhileASealedNodeAnswers(t *testing.T) {
	t.Parallel()
	sealed := startSealedNode(t, "lost")
	stranger := startSealedNode(t, "else")
	withNodeAt := func(address string) *state.State {
		return &state.State{Cluster: model.Info{ID: "lost"}, Nodes: map[string]model.Node{"node2": {Name: "node2", PeerAddress: address}}}
	}

	for _, c := range []struct{ name, address, here, want string }{
		{"a sealed node", sealed, "", "a sealed node runs at the address of node2"},
		{"an open port of something else", stranger, "", ""},
		{"the address that this machine has taken over", sealed, sealed, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkRefusal(t, checkClusterLost(t.Context(), withNodeAt(c.address), c.here), c.want)
		})
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := checkClusterLost(ended, withNodeAt(sealed), ""); !errors.Is(err, context.Canceled) {
		t.Errorf("probes that were canceled: got %v, want that they prove nothing", err)
	}
}
