// Package local lets an action add consequences to its review that the replicated state does not show, such as what a token or an
// uploaded file contains. It is apart from package review, so that any part of a node can import it.
package local

import (
	"sync"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Kind is a kind of consequence, as in package review.
type Kind string

// Kinds of consequences.
const (
	Access   Kind = "access"
	Programs Kind = "programs"
	Keys     Kind = "keys"
	Final    Kind = "final"
	Next     Kind = "next"

	Warning Kind = "warning" // the text goes into the warning of the review, and needs no subject
)

// A Consequence is an effect of an action that only the acting node knows.
type Consequence struct {
	Kind    Kind
	Subject string // whom or what it affects
	Text    string // sentences; the last full stop is optional
	Finding bool   // the action would not give the result that it is for

	Field     string // the JSON field with which a request without a review confirms it; empty if it needs none
	Confirmed bool   // the request has set that field
}

// A List collects the consequences of one request, until its review takes them. The callers.Reviewer of the request embeds it.
type List struct {
	mu    sync.Mutex
	items []Consequence
	steps []commands.Command
	taken bool
}

func (l *List) list() *List { return l }

// listOf returns the List of a caller's review, or nil.
func listOf(caller callers.Caller) *List {
	if r, collects := caller.Reviewer.(interface{ list() *List }); collects {
		return r.list()
	}
	return nil
}

// Take returns the consequences and the announced commands. The List accepts none after that.
func (l *List) Take() ([]Consequence, []commands.Command) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.taken = true
	return l.items, l.steps
}

// Show adds consequences to the review of a request. If it returns true, the next command of the request runs only after a person has
// confirmed them. It returns false if the request has no review, or is past it.
func Show(caller callers.Caller, list ...Consequence) bool {
	l := listOf(caller)
	if l == nil {
		return false
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	if !l.taken {
		l.items = append(l.items, list...)
	}
	return !l.taken
}

// Announce names the commands of a request that has several. Its review, at the first one, then covers them all.
func Announce(caller callers.Caller, steps ...commands.Command) {
	l := listOf(caller)
	if l == nil {
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	l.steps = append(l.steps, steps...)
}

// Confirm is Show for consequences that nobody may cause unknowingly. A request without a review is refused unless it has set their fields.
func Confirm(caller callers.Caller, list ...Consequence) error {
	if Show(caller, list...) {
		return nil
	}
	return Refusal(list...)
}

// Refusal returns the refusal that names each field which the request has not set, or nil.
func Refusal(list ...Consequence) error {
	var u acts.Unconfirmed
	for _, c := range list {
		u.Unless(c.Confirmed || c.Field == "", c.Field, c.Text)
	}
	return u.Refusal()
}
