package node

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/node/base/acts"
)

// A node that the leader does not reach learns nothing and can change nothing, also where all others reach it: Raft sees
// a leader and a majority, and leaves it at that. So a leader gives the lead to a node that reaches more.

// handOver does that, where this node leads.
func (p *Peers) handOver() {
	status := p.m.Cluster.Status()
	if status.Leader != p.m.Name() {
		return
	}
	p.mu.Lock()
	to := reachesMore(p.m.Name(), status.Voters, maps.Clone(p.seen), time.Now())
	p.mu.Unlock()
	if to == "" {
		return
	}
	p.m.log.Info("the lead goes to a node that reaches more others", "node", to)
	if err := p.m.Cluster.HandOver(to); err != nil {
		p.m.log.Warn("the lead was not taken over", "node", to, "error", err)
	}
}

// reachesMore finds the voter that reaches most others, if that is more than the leader does. Who was silent for a moment
// only counts as reached: what restarts is silent for some sooner than for others.
func reachesMore(leader string, voters []string, seen map[string]acts.Seen, now time.Time) string {
	mine := 0
	for _, v := range voters {
		if v == leader || seen[v].Error == "" || now.Sub(seen[v].Last) < 2*silence {
			mine++
		}
	}
	best := ""
	for _, v := range voters {
		if v == leader || !answering(seen[v]) {
			continue
		}
		reached := 1
		for _, other := range voters {
			if other != v && slices.Contains(seen[v].Health.Sees, other) {
				reached++
			}
		}
		if reached > mine {
			best, mine = v, reached
		}
	}
	return best
}
