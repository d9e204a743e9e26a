package apps

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Nodes restart an application one after the other, so that some instance keeps running, and stop if a restart fails. A turn is a node's
// permission to restart, which the cluster records and which expires. A hold is the reason why a node waits.

// An urgency says what a restart waits for.
type urgency int

const (
	running   urgency = iota // the instance is serving: wait until the cluster can do without it
	maybeDown                // wait only for a restart that is under way on another node
	down                     // wait for nothing
)

const (
	// turnMargin extends a turn beyond the timeout of a restart. It covers the audit records and the report.
	turnMargin = time.Minute
	// turnTimeout bounds how long a restart waits for the cluster's answer.
	turnTimeout = 5 * time.Second
)

// A Hold explains why a node postpones a restart that is due.
type Hold struct {
	Cause  string `json:"cause" isolation:"message"`
	Remedy string `json:"remedy,omitempty"` // empty where the wait ends without help
}

// Stopped reports whether the restart may wait until an operator acts.
func (h Hold) Stopped() bool { return h.Remedy != "" }

var inLine = Hold{Cause: "it waits for its turn"}

// A round is the restarts of one application on all nodes, as this node sees them.
type round struct {
	state   *state.State
	app     model.App
	quorum  bool
	answers func(node string) bool
	now     time.Time
}

func (a *Apps) round(name string) round {
	s := a.h.State()
	return round{s, s.Apps[name], a.h.Cluster.Status().Quorum, a.cfg.Answers, a.h.Now()}
}

// others lists the other nodes on which the application runs.
func (r round) others(node string) []string {
	return slices.DeleteFunc(r.state.Instances(r.app), func(n string) bool { return n == node })
}

// hold returns what keeps a node from restarting the application now, or the zero Hold.
func (r round) hold(node string, u urgency) Hold {
	others := r.others(node)
	if len(others) == 0 || u == down || (u == maybeDown && !r.quorum) {
		return Hold{}
	}
	if !r.quorum {
		return Hold{"the cluster has no majority, so the nodes cannot take turns", "Restarts continue when the cluster has a majority again."}
	}
	if i := slices.IndexFunc(others, r.app.Failed); i >= 0 && u == running {
		return Hold{"its restart failed on " + others[i],
			fmt.Sprintf("Fix the application on %[1]s and restart it there, or deselect %[1]s in the application's settings. The other nodes then continue.", others[i])}
	}

	for _, other := range others {
		if r.app.HasTurn(other, r.now) && (u == running || r.answers(other)) {
			return Hold{Cause: "it is being restarted on " + other}
		}
	}

	if u == maybeDown {
		return Hold{}
	}
	if !slices.ContainsFunc(others, r.serving) {
		return Hold{fmt.Sprintf("%s may have its last running instance (%s)", node, r.notServing(others[0])),
			"Restarts continue when it runs on another node."}
	}
	return Hold{}
}

func (r round) serving(node string) bool { return r.notServing(node) == "" }

// notServing returns why the instance on a node cannot be relied on, or "".
func (r round) notServing(node string) string {
	if !r.answers(node) {
		return node + " does not answer"
	}
	if !r.app.Turns[node].Until.IsZero() {
		return node + " has not reported the result of its restart"
	}
	if why := AppWaits(r.state, r.app.Name, node); why != "" {
		return "on " + node + " it waits for " + why
	}
	return ""
}

// turnKind returns the kind of turn that a node without a Hold requests.
func (r round) turnKind(node string, u urgency) string {
	switch {
	case u == running:
		return model.TurnSafe
	case u == maybeDown && !slices.ContainsFunc(r.others(node), func(other string) bool { return r.app.HasTurn(other, r.now) }):
		return model.TurnNext
	}
	return model.TurnNow
}

// hasTurns reports whether a node has to ask for turns, and can.
func (r round) hasTurns(node string) bool {
	return r.quorum && len(r.others(node)) > 0
}

func turnLength(app model.App) time.Duration { return timeoutOf(app) + turnMargin }

// takeTurn takes this node's turn to restart an application, or returns why it has to wait.
func (a *Apps) takeTurn(ctx context.Context, name string, u urgency, since time.Time) Hold {
	a.reportAll(ctx) // a late report would end the new turn
	r := a.round(name)
	me := a.h.Name()
	if r.app.Failed(me) {
		u = max(u, maybeDown)
	}
	if h := r.hold(me, u); h != (Hold{}) || !r.hasTurns(me) {
		return h
	}

	err := errors.New("the last restart is not reported yet")
	if !a.isUnreported(name) {
		err = a.askTurn(ctx, r.app, r.turnKind(me, u))
	}

	switch {
	case errors.Is(err, model.Conflict): // another node was faster
		return inLine
	case err != nil && u == running:
		return Hold{"the cluster has not granted its turn: " + err.Error(), "Keyferry keeps asking."}
	}
	return Hold{}
}

func (a *Apps) setUnderWay(name string) {
	a.reporting.Lock()
	defer a.reporting.Unlock()
	a.inProgress = name
}

// claim makes other nodes wait for a restart that runs without a turn: a person has started it, or there was no quorum.
func (a *Apps) claim(ctx context.Context) {
	a.reporting.Lock()
	defer a.reporting.Unlock()
	app, ok := a.h.State().Apps[a.inProgress]
	if !ok {
		return
	}
	if app.Turns[a.h.Name()].Until.IsZero() {
		a.announce(ctx, app.Name, model.TurnNow)
	}
}

// announce tells the other nodes that this node waits for a turn (model.TurnWait), or restarts without waiting (model.TurnNow). Nothing depends on
// its success.
func (a *Apps) announce(ctx context.Context, name, way string) {
	r := a.round(name)
	me := a.h.Name()
	turn, known := r.app.Turns[me]
	// A turn without an end means that the cluster already knows of the wait.
	if !r.hasTurns(me) || (way == model.TurnWait && known && turn.Until.IsZero()) {
		return
	}
	if err := a.askTurn(ctx, r.app, way); err != nil {
		a.h.Log.Warn("the other nodes do not know of a restart", "application", name, "error", err)
	}
}

func (a *Apps) askTurn(ctx context.Context, app model.App, way string) error {
	ctx, cancel := context.WithTimeout(ctx, turnTimeout)
	defer cancel()
	return a.h.Apply(ctx, &commands.TakeTurn{App: app.Name, Way: way, Seconds: int(turnLength(app).Seconds())}, a.h.Self())
}

// Holds returns, by node, why an application that is due for a restart has not been restarted yet.
func (a *Apps) Holds(name string) map[string]Hold {
	holds := map[string]Hold{}
	r := a.round(name)
	me := a.h.Name()
	for node, turn := range r.app.Turns {
		switch {
		case node == me || r.app.HasTurn(node, r.now) || AppWaits(r.state, name, node) != "":
		case !r.answers(node):
			holds[node] = Hold{Cause: node + " does not answer"} // which is a problem of its own
		case !turn.Until.IsZero():
			holds[node] = Hold{r.notServing(node), "Check the application and the log of Keyferry there."}
		default:
			u := running
			if r.app.Failed(node) {
				u = maybeDown
			}
			if holds[node] = r.hold(node, u); holds[node] == (Hold{}) {
				holds[node] = inLine
			}
		}
	}

	if h := a.runner.held(name); h != (Hold{}) {
		holds[me] = h
	}
	return holds
}

// bootID identifies the current boot of the machine. It returns "" if the system has no such ID.
func bootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}
