package situation

import (
	"slices"

	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/words"
)

var (
	nodeTooOld = define(Kind{Code: "node_too_old", severity: Bad, Plain: true, link: showNodes, visible: nodeConnected,
		Says:         "{node} runs a version before 1.2.0, which cannot work with upgraded nodes.",
		plural:       "{nodes} run a version before 1.2.0, which cannot work with upgraded nodes.",
		remedy:       upgradeTogether,
		pluralRemedy: upgradeTogether})
	upgrading = define(Kind{Code: "upgrade_unfinished", severity: Warn, Plain: true, link: showNodes,
		causes: func(causeIndex, Problem) []problemKey { return []problemKey{{kind: nodeTooOld}} },
		Says:   "Some nodes run an older version.",
		remedy: "Everything works as before. New functions become available once every node runs the new version. " +
			"Until then, nodes can go back to the older one."})
)

const upgradeTogether = "Stop all nodes, upgrade them together, and start them again."

// tooOldProblems reports the nodes that answer with a version that cannot work with this one.
func (v *Situation) tooOldProblems() (list []Problem) {
	for _, name := range v.obstructed(acts.TooOld) {
		list = append(list, nodeTooOld.problem(name, ""))
	}
	return list
}

// upgradeProblems reports the nodes that are not upgraded yet. That is urgent if their version cannot work with this one.
func (v *Situation) upgradeProblems() []Problem {
	older := v.State.Older()
	if len(older) == 0 {
		return nil
	}

	p := upgrading.problem("", "").
		withText("The cluster is being upgraded: %s still %s an older version.", words.And(older), inflect(len(older), "runs", "run"))
	if v.awaitsUpgrade() {
		p = p.withSeverity(Bad).withRemedy("Nothing can be changed while a node has last run a version before 1.2.0. " +
			"Upgrade and start each such node, or remove it if it is gone for good. " +
			"Until then, you can activate and deactivate slots, but pages show old data, and new audit entries wait on their nodes.")
	}
	return []Problem{p}
}

// awaitsUpgrade reports whether an upgrade has begun, and the cluster takes no commands until it is complete.
func (v *Situation) awaitsUpgrade() bool { return v.State.NeedsUpgrade() && len(v.State.Older()) > 0 }

// upgradeKeys selects the unfinished upgrade if it keeps the cluster from taking commands.
func (c causeIndex) upgradeKeys() []problemKey {
	if !c.v.awaitsUpgrade() {
		return nil
	}
	return []problemKey{{kind: upgrading}}
}

// orUpgrade adds the unfinished upgrade to a Kind.causes, for work that needs the cluster to take commands.
func orUpgrade(causes func(causeIndex, Problem) []problemKey) func(causeIndex, Problem) []problemKey {
	return func(c causeIndex, p Problem) []problemKey { return append(causes(c, p), c.upgradeKeys()...) }
}

// onlyAwaitsUpgrade reports whether a report is late only because the cluster takes no commands, or has taken none until just now.
// Nodes of 1.2.0 hold up no report, so a refusal for their sake is a problem of its own.
func (v *Situation) onlyAwaitsUpgrade(o acts.Overdue) bool {
	return o.Cause == acts.CauseUpgrade && (v.State.NeedsUpgrade() || len(v.State.Older()) == 0)
}

// Version returns the version of a node's program. Without a majority, a node cannot record a new one, so its answer counts.
func (v *Situation) Version(name string) string {
	if seen := v.Seen[name]; !v.Status.Quorum && seen.Answers && seen.Health.Version != "" {
		return seen.Health.Version
	}
	return v.State.Nodes[name].Version
}

// IsOlder reports whether a node must be upgraded, because others have a newer program.
func (v *Situation) IsOlder(name string) bool {
	if v.Seen[name].Obstacle == acts.TooOld {
		return true
	}
	return slices.Contains(v.State.Older(), name) && v.Version(name) == v.State.Nodes[name].Version
}
