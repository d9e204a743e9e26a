// Package onnodes connects the PKCS#11 clients that run on the nodes. On each node of a client's slot, it gets the client's PIN, enrolls
// the node's agent, and writes the files that the agent and the program read.
package onnodes

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots/codefiles"
	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// Dependencies holds what Clients needs of its node.
type Dependencies struct {
	CodesDir   string
	OwnAddress string // at which programs on this machine reach its WebConf; may be empty
	Sealer     Sealer

	// StartAgent starts the process with the agents. It is nil if something else does that, such as systemd.
	StartAgent func() error

	Nodes   func(s *state.State, slot string) []p11client.Node // that an agent can connect to
	Get     func(ctx context.Context, node, path string, read func(io.Reader) error) error
	Answers func(node string) bool
	CatchUp func(context.Context) bool
}

// Clients connects the clients on the nodes on one node.
type Clients struct {
	h     *acts.Host
	deps  Dependencies
	codes *codefiles.Files

	failing map[string]time.Time // since when each client fails; only Follow uses it

	mu          sync.Mutex
	credentials map[string]storedCredential // by the hash of the PIN; nil until they are loaded
}

// New returns the Clients of a node. Follow does the work.
func New(h *acts.Host, deps Dependencies) *Clients {
	return &Clients{h: h, deps: deps, codes: codefiles.New(deps.CodesDir, h.Name(), h.Write), failing: map[string]time.Time{}}
}

// recheckInterval is the time after which a failed step is repeated, and a lost file or agent is noticed.
const recheckInterval = 3 * time.Second

// Follow keeps this node's clients connected until ctx ends. Their files stay then, so that programs can use the other nodes.
func (c *Clients) Follow(ctx context.Context) {
	tick := time.NewTicker(recheckInterval)
	defer tick.Stop()
	task := c.h.Work.Begin("clients on the nodes")
	defer task.End()

	for ctx.Err() == nil {
		task.Resume()
		s := c.h.State()
		c.update(ctx, s)
		task.Pause(func() bool { return !sameInputs(s, c.h.State()) })
		c.awaitChange(ctx, s, tick.C)
	}
}

// sameInputs reports whether two states need the same work.
func sameInputs(a, b *state.State) bool {
	return cow.Same(a.Clients, b.Clients) && cow.Same(a.Slots, b.Slots) && cow.Same(a.Nodes, b.Nodes)
}

func (c *Clients) awaitChange(ctx context.Context, handled *state.State, tick <-chan time.Time) {
	for {
		s, changed := c.h.Cluster.Watch()
		if !sameInputs(handled, s) {
			return
		}

		select {
		case <-changed:
		case <-tick:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (c *Clients) update(ctx context.Context, s *state.State) {
	for _, client := range c.here(s) {
		if err := c.connect(ctx, s, client); err != nil && !errors.Is(err, model.Behind) {
			c.h.Log.Debug("the state of a client on this node was not reported yet", "client", client.Name, "error", err)
		}
	}

	if err := c.sweep(ctx); err != nil {
		c.h.Log.Debug("what is left of a client on this node was not removed yet", "error", err)
	}
}

// here returns the clients that run on this node, by name.
func (c *Clients) here(s *state.State) (clients []model.Client) {
	if c.h.IsRehearsal() || c.h.Member() != nil {
		return nil
	}

	for _, name := range slices.Sorted(maps.Keys(s.Clients)) {
		if client := s.Clients[name]; s.RunsOn(client, c.h.Name()) && !client.InDoubt() {
			clients = append(clients, client)
		}
	}
	return clients
}

// connect takes the steps that a client still needs on this node, and reports the result.
func (c *Clients) connect(ctx context.Context, s *state.State, client model.Client) error {
	credential, err := c.credentialFor(ctx, s, client)
	if err != nil {
		return c.report(ctx, client, model.NodeAgent{}, err)
	}

	// The enrollment comes first: it is the audit entry for the files, and the nodes would refuse the agent without it.
	own := enrollmentOf(credential)
	if client.Agents[c.h.Name()].Certificate != own.Certificate {
		return c.enroll(ctx, client, credential)
	}

	err = c.serve(ctx, s, client, credential)
	own.Ready = err == nil
	return c.report(ctx, client, own, err)
}

func enrollmentOf(credential agent.NodeCredential) model.NodeAgent {
	return model.NodeAgent{Certificate: model.CertificateHash(credential.Leaf()), PIN: credential.Proof().Hash()}
}

// enroll enrolls this node with a new credential. The stored one may have ended when the node left the slot, and a copy of its file must
// not work again.
func (c *Clients) enroll(ctx context.Context, client model.Client, stored agent.NodeCredential) error {
	// A starting node replays states from before its enrollment, and must not replace a credential that programs use.
	if !c.deps.CatchUp(ctx) {
		return model.Behind
	}
	if c.h.State().Clients[client.Name].Agents[c.h.Name()].Certificate == enrollmentOf(stored).Certificate {
		return nil
	}

	credential, err := c.keep(stored.PIN)
	if err != nil {
		return c.report(ctx, client, model.NodeAgent{}, err)
	}
	return c.report(ctx, client, enrollmentOf(credential), nil)
}

// lasts reports whether a client has failed for long enough that it was tried again. A busy node may just have answered too late.
func (c *Clients) lasts(client string, problem error) bool {
	if problem == nil {
		delete(c.failing, client)
		return false
	}

	if c.failing[client].IsZero() {
		c.failing[client] = time.Now()
	}
	return time.Since(c.failing[client]) >= recheckInterval/2
}

// report sends this node's enrollment and its problem, unless the cluster has both.
func (c *Clients) report(ctx context.Context, client model.Client, own model.NodeAgent, problem error) error {
	if lasts := c.lasts(client.Name, problem); problem != nil && !lasts {
		return nil
	}

	if problem != nil {
		own.Problem = acts.Clip(acts.Line(problem.Error()), model.MaxAgentProblem-len("..."))
	}
	if own == client.Agents[c.h.Name()] || ctx.Err() != nil {
		return nil
	}

	if problem != nil {
		c.h.Log.Error("programs on this node cannot use a client", "client", client.Name, "error", problem)
	}
	return c.h.Apply(ctx, &commands.ReportAgent{Client: client.Name, Code: client.Code.Hash, Agent: own}, c.h.Self())
}

// readyLimit bounds the wait for the nodes after a client was added, or got a new PIN.
const readyLimit = 20 * time.Second

// Await waits until each node of a client that answers serves it, or has reported why it cannot.
func (c *Clients) Await(ctx context.Context, name string) {
	acts.AwaitState(ctx, c.h.Cluster, readyLimit, func(s *state.State) bool {
		client := s.Clients[name]
		for node := range s.Nodes {
			own := client.Agents[node]
			answers := node == c.h.Name() || c.deps.Answers(node)
			if s.RunsOn(client, node) && answers && !own.Ready && own.Problem == "" {
				return false
			}
		}
		return true
	})
}
