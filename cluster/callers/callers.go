// Package callers carries what one request asks for, besides its actor: an accepted loss, and a review.
package callers

import (
	"context"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A Caller is an actor with what one request of it asks for. Each operation that may propose a command takes one, and passes it on.
//
// What is stored, replicated or remembered names an Actor instead, so that no later work inherits an accepted loss or a review. Callers
// cannot be compared, for the same reason.
type Caller struct {
	model.Actor

	// Reviewer sees each command before it is proposed, and stops a dry run there. It is nil for a request without a review.
	Reviewer Reviewer `json:"-"`

	// Once says that the request must not repeat an earlier one. It requests no approval if one for the same thing waits, and an action
	// that either creates or replaces something refuses to replace it.
	Once bool `json:"-"`

	loss string // see AcceptLoss

	_ [0]func()
}

// Unreviewed returns the caller for work that no request is waiting to review, such as a job or a node's own report. Its commands are
// proposed at once, so a step of a request must never use it: that would turn a dry run into an act. A test in package review lists each use.
func Unreviewed(a model.Actor) Caller { return Caller{Actor: a} }

// As returns the same request in the name of another actor.
func (c Caller) As(a model.Actor) Caller {
	c.Actor = a
	return c
}

// AcceptLoss returns a caller who accepts the loss with an ID, and no other.
func (c Caller) AcceptLoss(id string) Caller {
	c.loss = strings.ToLower(strings.TrimSpace(id))
	return c
}

// AcceptNoLoss returns a caller who accepts model.NoLoss, unless c has another ID.
func (c Caller) AcceptNoLoss() Caller {
	if c.HasLossID() {
		return c
	}
	return c.AcceptLoss(model.NoLoss)
}

// LossIDs returns the IDs of all losses that the caller accepts, as one text.
func (c Caller) LossIDs() string { return c.loss }

// HasLossID reports whether the caller has given the ID of any loss.
func (c Caller) HasLossID() bool { return c.loss != "" }

// AcceptedLoss returns the ID of the loss for a log entry. That has room for one, so of several it is the first:
// fsm.CheckLoss chooses the right one.
func (c Caller) AcceptedLoss() string {
	id, _, _ := strings.Cut(c.loss, model.LossSeparator)
	return id
}

// A Reviewer sees each command of a person before it is proposed, and stops it with an error. It informs, and authorizes nothing.
type Reviewer interface {
	Review(context.Context, *state.State, commands.Command, model.Actor) error
}

// Review shows a command to the caller's Reviewer, if there is one. If an action takes other steps before its main command, the action
// calls Review itself.
func (c Caller) Review(ctx context.Context, s *state.State, cmd commands.Command) error {
	if c.Reviewer == nil || c.Kind == model.ByNode {
		return nil
	}
	return c.Reviewer.Review(ctx, s.Whole(), cmd, c.Actor)
}
