package review

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
)

// A Gate stops a request before its first command, until a person has seen the consequences.
type Gate struct {
	Node   string   // that serves the request
	Others []string // nodes that get the same request
	Peers  Peers
	Log    Log

	DryRun bool   // stop in any case
	Seen   string // Digest of the review that the person has confirmed

	// Further says that an earlier node has acted, after a review for all nodes. The request then stops only for what that review could
	// not know: the local consequences on this node.
	Further bool
}

// Peers has what the replicated state does not know about nodes.
type Peers interface {
	Answers(node string) bool
	HoldsOwner(node string) (holds, known bool)
}

// Log has the replicated state.
type Log interface {
	CatchUp(context.Context) bool
	State() *state.State
}

const catchUpTimeout = 5 * time.Second

// Guard returns a caller whose first command is reviewed. If that command passes, so do all later ones, because an action must not stop halfway.
func (g Gate) Guard(caller callers.Caller) callers.Caller {
	caller.Reviewer = &guard{gate: g}
	return caller
}

// A guard is the Gate of one request.
type guard struct {
	local.List
	gate    Gate
	first   sync.Once
	verdict error
}

// IsDryRun is for local.IsDryRun.
func (g *guard) IsDryRun() bool { return g.gate.DryRun }

// Review implements callers.Reviewer.
func (g *guard) Review(ctx context.Context, s *state.State, cmd commands.Command, actor model.Actor) error {
	if act, _ := cmd.(*commands.BeginAct); act != nil && act.Act == "module.reload" { // it only prepares the action, by finding a token
		if g.gate.DryRun {
			return stopped{Review{Action: act.Act, Consequences: []Consequence{},
				Warning: "The consequences are not known: the module must first be reloaded to see the current tokens."}}
		}
		return nil
	}

	g.first.Do(func() { g.verdict = g.gate.check(ctx, s, cmd, actor, &g.List) })
	return g.verdict
}

// check returns nil if the command may go to the cluster. If the person must first see its consequences, the error has the review.
func (g Gate) check(ctx context.Context, s *state.State, cmd commands.Command, actor model.Actor, list *local.List) error {
	known, steps := list.Take()

	// An action counts its local consequences as confirmed if its command passes, so the shortcuts below may skip only those that the
	// request has confirmed itself.
	mustShow := slices.ContainsFunc(known, func(k local.Consequence) bool { return k.Kind != local.Next && !k.Confirmed })
	if g.Further && !mustShow {
		return nil
	}

	c, err := g.try(s, cmd, actor)
	if err != nil { // only the current state shows that the cluster will refuse it, too
		ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
		if !g.Log.CatchUp(ctx) {
			return &model.Error{Code: model.NoLeader, Message: "this node cannot reach the leader, and its own state does not allow this: " + err.Error()}
		}
		c, err = g.try(g.Log.State().Whole(), cmd, actor)
	}

	repeated := c.Approved && g.Seen == "" // its review was confirmed with the request for approval
	refused := err != nil && !c.Waits      // the cluster will record that; under a policy, it would ask people to approve in vain
	switch {
	case !g.DryRun && !mustShow && (refused || repeated):
		return nil
	case err != nil:
		return err
	}

	c.local = known
	c.later = g.trySteps(c.Before.Whole(), c.After, steps, actor)
	r := c.run()
	if g.DryRun || (r.Asks() && r.Digest != g.Seen) {
		return acts.Refusing(stopped{r}) // as a refusal, so that no caller records it as a failure
	}
	return nil
}

// try previews the command on a state, without applying it to the cluster.
func (g Gate) try(s *state.State, cmd commands.Command, actor model.Actor) (c comparison, err error) {
	others := slices.DeleteFunc(sorted(s.Nodes), func(node string) bool { return node == g.Node || !slices.Contains(g.Others, node) })
	c = comparison{now: time.Now(), peers: g.Peers}
	c.offline = slices.DeleteFunc(sorted(s.Nodes), func(node string) bool { return node == g.Node || g.Peers.Answers(node) })
	c.Preview, err = fsm.PreviewOf(s, cmd, actor, append([]string{g.Node}, others...), c.offline, c.now)
	return c, views.ConcealRefusal(s, err, actor)
}

// trySteps previews commands, each on the result of the one before. It leaves out those that the cluster would refuse, such as a repetition
// of the first command. before is the state before the request, and s the one after its first command.
func (g Gate) trySteps(before, s *state.State, steps []commands.Command, actor model.Actor) (list []comparison) {
	for _, cmd := range steps {
		c, err := g.try(s, cmd, actor)
		if err != nil {
			continue
		}

		if c.Waits { // an act may be announced and also be the first command, whose preview has used up the approval
			fresh, _ := g.try(before, cmd, actor)
			c.Waits = !fresh.Approved
		}
		list = append(list, c)
		s = c.After
	}
	return list
}

type stopped struct{ review Review }

func (stopped) Error() string { return "the consequences have not been confirmed" }

// Of returns the review for which a Gate has stopped a request.
func Of(err error) (Review, bool) {
	s, ok := errors.AsType[stopped](err)
	return s.review, ok
}
