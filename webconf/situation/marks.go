package situation

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/words"
)

// The states of a node.
var (
	offline   = words.Mark{Tone: Bad, Icon: "bad", Word: "offline"}
	failing   = words.Mark{Tone: Bad, Icon: "alert", Word: "faulty"}
	troubled  = words.Mark{Tone: Warn, Icon: "warn", Word: "needs attention"}
	outdated  = words.Mark{Tone: Warn, Icon: "warn", Word: "older version"}
	unchecked = words.Mark{Tone: "mute", Icon: "unknown", Word: "not known"}
	healthy   = words.Mark{Tone: "ok", Icon: "ok", Word: "healthy"}
)

// HealthMark is the state of one node. For several, NodeMarks is faster.
func (v *Situation) HealthMark(name string) words.Mark { return v.NodeMarks(v.Alerts())[name] }

// Current reports whether the replicated state is that of the cluster now.
func (v *Situation) Current() bool {
	return v.Status.Quorum && v.Apart == nil && v.Left == nil && v.Removed.IsZero()
}

// NodeMarks returns the state of each node. It is healthy only if it has said so itself, and the cluster knows nothing else.
func (v *Situation) NodeMarks(alerts []Alert) map[string]words.Mark {
	fails, warned := map[string]bool{}, v.lackingKeys()
	for _, a := range alerts {
		for _, p := range Separate(a.Problems()) {
			switch {
			case p.note():
			case p.Severity == Bad && p.Kind != slotClosed.Code: // a node that waits for a code works
				fails[p.Node] = true
			default:
				warned[p.Node] = true
			}
		}
	}
	older := map[string]bool{}
	for _, name := range v.State.Older() {
		older[name] = true
	}
	marks := map[string]words.Mark{}
	for name := range v.State.Nodes {
		switch {
		case !v.Seen[name].Answers:
			marks[name] = offline
		case fails[name]:
			marks[name] = failing
		case warned[name]:
			marks[name] = troubled
		case older[name]:
			marks[name] = outdated
		case !v.Current() || v.unheard(name) || v.State.Nodes[name].Status != cluster.Connected:
			marks[name] = unchecked
		default:
			marks[name] = healthy
		}
	}
	return marks
}

// lackingKeys returns the nodes that lack a key or a part of one, unless that is accepted.
func (v *Situation) lackingKeys() map[string]bool {
	nodes := map[string]bool{}
	if v.Summary.Gaps+v.Summary.Incomplete == 0 {
		return nodes
	}
	for _, k := range v.Coverage {
		gap := k.Accepted == nil && k.Lacks()
		if !gap && !k.Incomplete() {
			continue
		}
		for name, p := range k.Nodes {
			if gap && p.Gap() || p == coverage.Incomplete {
				nodes[name] = true
			}
		}
	}
	return nodes
}
