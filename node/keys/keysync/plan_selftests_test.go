package keysync

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

// An unchangingReplica has one state forever.
type unchangingReplica struct {
	acts.Replica
	state *state.State
}

func (r unchangingReplica) State() *state.State                    { return r.state }
func (r unchangingReplica) Watch() (*state.State, <-chan struct{}) { return r.state, nil }

// onlineExcept says that all nodes answer but one.
type onlineExcept struct {
	Peers
	node string
}

func (p onlineExcept) Seen(node string) acts.Seen { return acts.Seen{Answers: node != p.node} }

// A package waits for minutes only where a self-test can be running.
func TestPackageWaitsForSelfTests(t *testing.T) {
	untested := model.Wrapping{Sends: coverage.Untested, Opens: coverage.Untested}
	state := &state.State{Slots: map[string]model.Slot{"ca": {Seats: map[string]model.Seat{
		"sender":  {State: model.Active},
		"testing": {State: model.Active, Wrapping: untested},
		"closed":  {State: model.Down, Wrapping: untested},
		"offline": {State: model.Active, Wrapping: untested},
	}}}}
	y := &Builder{h: &acts.Host{Node: "sender", Cluster: unchangingReplica{state: state}}, deps: Deps{Peers: onlineExcept{node: "offline"}}}

	for to, want := range map[string]time.Duration{"testing": selfTestTimeout + settleTimeout, "closed": settleTimeout, "offline": 0} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			y.awaitSelfTests(t.Context(), "ca", []string{to})
			if waited := time.Since(began); waited != want {
				t.Errorf("a package for %s waits %v, want %v", to, waited, want)
			}
		})
	}
}
