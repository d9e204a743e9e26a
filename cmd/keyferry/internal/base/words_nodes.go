package base

import (
	"cmp"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/situation"
)

// SameTokenOn says that nodes see the same token as this one.
func SameTokenOn(nodes []string) string {
	if len(nodes) == 1 {
		return nodes[0] + " sees the same token"
	}
	return strings.Join(nodes, " and ") + " see the same token"
}

// NodeState says whether a node is online. It mentions membership only while the node is still joining.
func NodeState(n api.NodeStatus) string {
	state := "offline"
	switch {
	case n.Blocked:
		state = "online but takes no changes"
	case n.Answers:
		state = "online"
	case n.Runs:
		state = "running but cut off"
	}
	if n.Status != string(model.Connected) {
		return state + ", still joining"
	}
	return state
}

// NodeSummary is the state of a node, with what is unusual about it.
func NodeSummary(s api.Status, n api.NodeStatus) string {
	text := NodeState(n)
	if !n.Voter && n.Status == string(model.Connected) {
		text += ", no vote"
	}
	if n.Clock != nil && n.Answers && n.Name != s.Node {
		text += ", " + clockText(*n.Clock)
	}
	if n.Older {
		text += ", to be upgraded from " + n.Version
	} else if n.Version != s.Version {
		text += ", runs " + n.Version
	}
	return text
}

// clockText describes a clock as the page Cluster does.
func clockText(c api.NodeClock) string {
	seconds := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	n := acts.Clock{Known: true, Ahead: seconds(c.Ahead), Within: seconds(c.Within)}
	switch {
	case c.Past:
		return "clock " + n.String() + ", which is too far off"
	case n.Agrees():
		return "clock in sync"
	}
	return "clock " + n.String()
}

// SeverityWord returns the word that introduces a problem.
func SeverityWord(p situation.Problem) string {
	return cmp.Or(map[string]string{situation.Bad: "Urgent", situation.Warn: "Warning"}[p.Severity], "Note")
}
