package acts

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/internal/pending"
	"github.com/keyferry/keyferry/node/base/store"
)

// A Host holds the services that all parts of a node use.
type Host struct {
	Node    string // its name
	Cluster Replica
	Store   *store.Store
	Log     *slog.Logger

	Now     func() time.Time                             // the clock for signatures and validity checks
	Fault   func(step string)                            // around steps that change something; tests end the process there
	Write   func(place string, write func() error) error // around each write to a disk or a token
	Removed func() time.Time                             // when the node learned that it was removed from its cluster; zero while it is a member
	Member  func() error                                 // fails once the node was removed
	Go      func(task func())                            // starts a task that ends with the node

	Rehearses func() bool // see IsRehearsal; may be nil

	Acts    *Recorder
	Jobs    *Jobs
	Overdue *OverdueList
	Work    *pending.Work

	views *views.Cache
}

// NewHost completes h.
func NewHost(h Host) *Host {
	h.Acts, h.Jobs, h.Overdue, h.views = newRecorder(&h), newJobs(&h), &OverdueList{}, new(views.Cache)
	h.Work = new(pending.Work)
	return &h
}

// Name returns the node's name.
func (h *Host) Name() string { return h.Node }

// State returns this node's copy of the replicated state.
func (h *Host) State() *state.State { return h.Cluster.State() }

// StateFor returns the state as an actor may see it: without the isolated slots of others.
func (h *Host) StateFor(actor model.Actor) *state.State { return h.views.For(h.State(), actor) }

// Apply is Cluster.Apply for callers that do not need the log index.
func (h *Host) Apply(ctx context.Context, cmd commands.Command, caller callers.Caller) error {
	_, err := h.Cluster.Apply(ctx, cmd, caller)
	return err
}

// Self returns the actor for the node's automatic actions.
func (h *Host) Self() callers.Caller {
	return callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: h.Node})
}

// NoSlot returns the error for a slot in which this node has no token.
func (h *Host) NoSlot(label string) error {
	return Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no slot %q on node %s", label, h.Node)})
}

// A Replica gives access to the replicated state. It is a *cluster.Cluster; simulated nodes in one process share one.
type Replica interface {
	State() *state.State
	Watch() (*state.State, <-chan struct{})
	Status() cluster.Status
	Apply(ctx context.Context, cmd commands.Command, caller callers.Caller) (uint64, error)
	Ask(ctx context.Context, cmd commands.Command, caller callers.Caller) error
	HandOver(to string) error
	Reach() (cluster.Reach, error)
	Forged() []cluster.Forged
	Force(cmd *commands.ForceRule, actor model.Actor) error
	Close() error
}

// AwaitState returns the first state for which done reports true. After limit, or when ctx ends, it returns the current state.
func AwaitState(ctx context.Context, r Replica, limit time.Duration, done func(*state.State) bool) *state.State {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		s, changed := r.Watch()
		if done(s) || ctx.Err() != nil {
			return s
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// ReadQuestion decodes the request of another node strictly. If it returns false, it has responded with an error.
func ReadQuestion(w http.ResponseWriter, r *http.Request, q any) bool {
	d := json.NewDecoder(http.MaxBytesReader(w, r.Body, MaxQuestion))
	d.DisallowUnknownFields()
	err := d.Decode(q)
	if err != nil {
		Respond(w, http.StatusBadRequest, json.RawMessage(`{"error": "the request cannot be read"}`))
	}
	return err == nil
}

// Respond writes v as the JSON response to another node.
func Respond(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(v)
}

// MaxQuestion limits the size of requests between nodes. It fits a certificate, or a list of 100 nodes.
const MaxQuestion = 64 << 10
