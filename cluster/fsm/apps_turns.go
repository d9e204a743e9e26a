package fsm

import (
	"slices"
	"time"
)

// Nodes restart an application one after the other, by taking turns. This file decides only what must be atomic: that no other node has
// the turn, and that no restart has failed. Package node/slots/apps decides all that depends on which nodes answer.

// A Turn is a restart of an application that a node has not reported yet; see ReportRun.
type Turn struct {
	Since time.Time `json:"since"`
	Until time.Time `json:"until,omitzero"` // when the turn expires; zero while the node waits for it
}

// Ways to ask for a turn.
const (
	TurnWait = "wait" // only records that the node waits
	TurnSafe = "safe" // refused while another node has the turn, or its last restart failed
	TurnNext = "next" // refused while another node has the turn
	TurnNow  = "now"  // never refused; other nodes wait for it
)

// maxTurn is the longest turn, in seconds.
const maxTurn = 3600

// Instances lists the members on which an application runs: those of its nodes that have one of its slots.
func (s *State) Instances(a App) []string {
	return slices.DeleteFunc(sorted(s.Nodes), func(node string) bool {
		has := func(label string) bool { _, ok := s.Slots[label].Seats[node]; return ok }
		return !a.On(node) || (len(a.Slots) > 0 && !slices.ContainsFunc(a.Slots, has))
	})
}

// HasTurn reports whether a node may be restarting the application at that time.
func (a App) HasTurn(node string, now time.Time) bool { return now.Before(a.Turns[node].Until) }

// Failed reports whether the last restart of the application on a node failed.
func (a App) Failed(node string) bool {
	run, ran := a.Runs[node]
	return ran && !run.OK
}

// TakeTurn announces that the proposing node restarts an application, or waits to do so. The audit log records the
// restart itself, as an act.
type TakeTurn struct {
	App     string `json:"app"`
	Way     string `json:"way"`
	Seconds int    `json:"seconds"` // until the turn expires
}

func (c *TakeTurn) Kind() string               { return "app.turn" }
func (c *TakeTurn) rules() rules               { return report(noScope) }
func (c *TakeTurn) describe() (string, string) { return "app/" + c.App, c.Way }

func (c *TakeTurn) validate() error {
	return check(checkName("application name", c.App), checkOneOf("way to take a turn", c.Way, TurnWait, TurnSafe, TurnNext, TurnNow),
		checkRange("the length of the turn", c.Seconds, 1, maxTurn))
}

func (c *TakeTurn) apply(s *State, m Meta) error {
	a, ok := s.Apps[c.App]
	if !ok {
		return refuse("no-app", c.App)
	}

	for _, other := range s.Instances(a) {
		switch {
		case other == m.Node || c.Way == TurnWait || c.Way == TurnNow:
		case a.HasTurn(other, m.Time):
			return refuse("app-turn-taken", c.App, other)
		case a.Failed(other) && c.Way == TurnSafe:
			return refuse("app-failed", c.App, other)
		}
	}

	turn := Turn{Since: m.Time}
	if c.Way != TurnWait {
		turn.Until = m.Time.Add(time.Duration(c.Seconds) * time.Second)
	}

	a.Turns = with(a.Turns, m.Node, turn)
	s.Apps = with(s.Apps, c.App, a)
	return nil
}

// endTurn drops the turn of a node. An empty map becomes nil, as in a state that was read from a snapshot.
func (a *App) endTurn(node string) {
	if a.Turns = without(a.Turns, node); len(a.Turns) == 0 {
		a.Turns = nil
	}
}

// keepTurns takes over the turns of the nodes that still restart the application after a change.
func (a *App) keepTurns(old App) {
	a.Turns = old.Turns
	for node := range old.Turns {
		if !a.On(node) || a.Restart.Kind == RestartNone {
			a.endTurn(node)
		}
	}
}
