package situation

import (
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
)

// The states of a node.
var (
	offline   = words.Mark{Tone: words.Bad, Icon: "bad", Word: "offline"}
	failing   = words.Mark{Tone: words.Bad, Icon: "alert", Word: "faulty"}
	troubled  = words.Mark{Tone: words.Warn, Icon: "warn", Word: "needs attention"}
	outdated  = words.Mark{Tone: words.Warn, Icon: "warn", Word: "older version"}
	unchecked = words.Mark{Tone: words.Mute, Icon: "unknown", Word: "not known"}
	healthy   = words.Mark{Tone: words.OK, Icon: "ok", Word: "healthy"}
)

// HealthMark returns the state of one node. For several, NodeMarks is faster.
func (v *Situation) HealthMark(name string) words.Mark { return v.NodeMarks(v.Alerts())[name] }

// Current reports whether this node's replicated state is up to date.
func (v *Situation) Current() bool {
	return v.Status.Quorum && v.Apart == nil && !v.excluded()
}

// NodeMarks returns the state of each node. A node is healthy only if it reports no problem and no other node knows of one.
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
		case !v.Current() || v.omitsFindings(name) || v.State.Nodes[name].Status != cluster.Connected:
			marks[name] = unchecked
		default:
			marks[name] = healthy
		}
	}
	return marks
}

// AlertsOf returns the reasons for the mark of a node: the alerts that concern it, and the keys that it lacks.
func (v *Situation) AlertsOf(name string, alerts []Alert) (list []Alert) {
	older := slices.Contains(v.State.Older(), name)
	concerns := func(p Problem) bool { return !p.note() && (p.Node == name || older && p.Kind == upgrading.Code) }
	for _, a := range alerts {
		if slices.ContainsFunc(Separate(a.Problems()), concerns) {
			list = append(list, a)
		}
	}
	var missing, incomplete []*coverage.KeyCoverage
	for i := range v.Coverage {
		switch k := &v.Coverage[i]; {
		case k.Nodes[name] == coverage.Incomplete:
			incomplete = append(incomplete, k)
		case k.Nodes[name].Gap() && openGap(k):
			missing = append(missing, k)
		}
	}
	return slices.Concat(list, keyAlerts(keysMissing, "missing", name, missing), keyAlerts(keysIncomplete, "incomplete", name, incomplete))
}

// keyAlerts returns one node's part of an alert about keys, if it has one.
func keyAlerts(kind *Kind, state, name string, keys []*coverage.KeyCoverage) []Alert {
	if len(keys) == 0 {
		return nil
	}
	p := kind.problem(name, "").withSeverity(Warn)
	if k := keys[0]; len(keys) == 1 {
		p = p.withText("The key %s of slot %s is %s on %s.", KeyName(k.Key), k.Slot, state, name).
			addRemedy("Its page shows why and what to do.").withLink(paths.Key(k.Slot, k.Key.Fingerprint), "Show key")
	} else {
		p = p.withText("%d keys are %s on %s.", len(keys), state, name).
			addRemedy("The page of each key shows why and what to do.").withLink(KeyFilter{Show: ShowGaps, Node: name}.Path("/coverage"), "Show keys")
	}
	return []Alert{{Severity: p.Severity, Causes: []Problem{p}}}
}

// openGap reports whether some node lacks a key, and the gap is not accepted.
func openGap(k *coverage.KeyCoverage) bool { return k.Accepted == nil && k.Lacks() }

// lackingKeys returns the nodes that lack a key or a part of one, unless that is accepted.
func (v *Situation) lackingKeys() map[string]bool {
	nodes := map[string]bool{}
	if v.Summary.Gaps+v.Summary.Incomplete == 0 {
		return nodes
	}
	for i := range v.Coverage {
		k := &v.Coverage[i]
		gap := openGap(k)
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
