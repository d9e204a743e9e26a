package model

import (
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

// Nodes restart an application one after the other, by taking turns. The state machine decides only what must be atomic: that no other
// node has the turn, and that no restart has failed. Package node/slots/apps decides all that depends on which nodes answer.

// A Turn is a restart of an application that a node has not reported yet; see commands.ReportRun.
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

// HasTurn reports whether a node may be restarting the application at that time.
func (a App) HasTurn(node string, now time.Time) bool { return now.Before(a.Turns[node].Until) }

// Failed reports whether the last restart of the application on a node failed.
func (a App) Failed(node string) bool {
	run, ran := a.Runs[node]
	return ran && !run.OK
}

// EndTurn drops the turn of a node. An empty map becomes nil, as in a state that was read from a snapshot.
func (a *App) EndTurn(node string) {
	if a.Turns = cow.Without(a.Turns, node); len(a.Turns) == 0 {
		a.Turns = nil
	}
}

// KeepTurns takes over the turns of the nodes that still restart the application after a change.
func (a *App) KeepTurns(old App) {
	a.Turns = old.Turns
	for node := range old.Turns {
		if !a.On(node) || a.Restart.Kind == RestartNone {
			a.EndTurn(node)
		}
	}
}
