package situation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/apps"
	"github.com/keyferry/keyferry/webconf/paths"
)

// An AppState is the state of an application on one node, with its last restart there.
type AppState struct {
	Node       string
	Waits      string    // what its restart is waiting for
	Again      time.Time // when a failed restart is repeated; known only for this node
	Hold       apps.Hold // why a restart that is due is postponed
	Restarting bool      // the node has the turn
	cluster.Run
}

// AppStates returns the state of an application on each node where it runs or was restarted.
func (v *Situation) AppStates(a cluster.App) []AppState {
	var list []AppState
	for _, name := range v.Names() {
		run, ran := a.Runs[name]
		if !a.On(name) && !ran {
			continue
		}
		s := AppState{Node: name, Run: run, Hold: v.AppHolds[a.Name][name], Restarting: a.HasTurn(name, v.Now)}
		if a.On(name) && a.Restart.Kind != cluster.RestartNone {
			s.Waits = apps.AppWaits(v.State, a.Name, name)
		}
		if name == v.Node { // known better here than by the cluster
			if s.Waits = v.AppWaits[a.Name]; s.Waits == "" {
				s.Again = v.AppAgain[a.Name]
			}
		}
		list = append(list, s)
	}
	return list
}

// stoppedRestarts lists applications whose restart is postponed until something is fixed, with one problem for each cause.
func (v *Situation) stoppedRestarts() []Problem {
	var list []Problem
	for _, name := range slices.Sorted(maps.Keys(v.AppHolds)) {
		var holds []apps.Hold
		nodes := map[apps.Hold][]string{}
		for _, node := range slices.Sorted(maps.Keys(v.AppHolds[name])) {
			h := v.AppHolds[name][node]
			if h.Stopped() && nodes[h] == nil {
				holds = append(holds, h)
			}
			nodes[h] = append(nodes[h], node)
		}
		for _, h := range holds {
			list = append(list, Problem{restartPostponed.of("", name), Warn, fmt.Sprintf("The restart of application %s on %s is postponed, because %s", name, words.And(nodes[h]), words.Stopped(h.Cause)),
				fmt.Sprintf("During this time it may not see new keys, certificates or codes. %s To restart it anyway, use its page or \"keyferry apps restart %s\" on the node.", h.Remedy, name),
				paths.Application(name), "Show application"})
		}
	}
	return list
}
