package situation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// An Alert holds the problems of one kind and the problems that they cause. Pages show it as one item.
type Alert struct {
	Severity string    // of its worst problem
	Causes   []Problem // the worst first
	Effects  []Problem
}

// Problems returns the causes and their effects.
func (a Alert) Problems() []Problem { return slices.Concat(a.Causes, a.Effects) }

// TextSeverity returns the severity of what Text says. An effect can make the alert as a whole more urgent than that.
func (a Alert) TextSeverity() string { return a.Causes[0].Severity }

// SplitEffects separates the effects that are more urgent than their cause from the others.
func (a Alert) SplitEffects() (worse, others []Problem) {
	for _, p := range a.Effects {
		if rank(p.Severity) < rank(a.TextSeverity()) {
			worse = append(worse, p)
		} else {
			others = append(others, p)
		}
	}
	return worse, others
}

// Note reports whether the alert needs no attention, so that it is not counted.
func (a Alert) Note() bool { return a.Causes[0].note() }

func (p Problem) note() bool { return p.Severity == Info }

// Text says in one sentence what is wrong.
func (a Alert) Text() string {
	first := a.Causes[0]
	if len(a.Causes) == 1 {
		return first.Text
	}

	var nodes, subjects []string
	for _, p := range Separate(a.Causes) {
		nodes = append(nodes, p.Node)
		subjects = append(subjects, p.Subject)
	}

	nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	subjects = slices.Compact(slices.Sorted(slices.Values(subjects)))
	kind := KindOf(first.Kind)
	alike := func(name string, values []string) bool { return len(values) == 1 || !strings.Contains(kind.Says, name) }

	// The singular sentence covers all causes, unless they differ in what it names or the kind counts them.
	if alike("{node}", nodes) && alike("{subject}", subjects) && !strings.Contains(kind.plural, "{count}") {
		return kind.Sentence(nodes[0], subjects[0])
	}
	if kind.plural != "" {
		return strings.NewReplacer("{nodes}", some(nodes), "{subjects}", some(subjects), "{count}", fmt.Sprint(len(a.Causes))).Replace(kind.plural)
	}
	return fmt.Sprintf("%s (%d more like this)", first.Text, len(a.Causes)-1)
}

// Remedy says what to do about all causes. It is empty if their remedies differ.
func (a Alert) Remedy() string {
	first := a.Causes[0]
	switch {
	case slices.ContainsFunc(a.Causes, func(p Problem) bool { return p.Remedy != first.Remedy }):
		return ""
	case len(a.Causes) == 1 || first.Remedy == "":
		return first.Remedy
	}
	return cmp.Or(KindOf(first.Kind).pluralRemedy, "In each case: "+first.Remedy)
}

// Link returns the problem whose link resolves all causes. Its Path is empty if there is none.
func (a Alert) Link() Problem {
	p := a.Causes[0]
	switch {
	case p.Path == "" || !slices.ContainsFunc(a.Causes, func(q Problem) bool { return q.Path != p.Path }):
	case p.Kind == slotClosed.Code:
		p.Path = slotClosed.link.path
	default:
		p.Path = ""
	}
	return p
}

// Alerts groups the problems of all nodes by cause. The most urgent come first, and notes last.
func (v *Situation) Alerts() []Alert { return v.group(v.withPeers(v.Problems())) }

// group puts each problem into exactly one alert.
func (v *Situation) group(problems []Problem) (list []Alert) {
	// Problems whose root causes have the same heading form one alert.
	type heading struct {
		kind string // of the root cause or, if running work will resolve that, the name of the work
		note bool
	}

	causes := newCauseIndex(v, problems)
	at := map[heading]int{}
	for i, p := range problems {
		root := causes.root(i)
		h := heading{cmp.Or(string(problems[root].awaits), problems[root].Kind), problems[root].note()}
		if _, has := at[h]; !has {
			at[h] = len(list)
			list = append(list, Alert{Severity: p.Severity})
		}

		a := &list[at[h]]
		if rank(p.Severity) < rank(a.Severity) {
			a.Severity = p.Severity
		}

		if root == i && (len(a.Causes) == 0 || a.Causes[0].Kind == p.Kind) {
			a.Causes = append(a.Causes, p)
		} else {
			a.Effects = append(a.Effects, p)
		}
	}

	order := func(a Alert) int {
		if a.Note() {
			return len(Severities) + rank(a.Severity)
		}
		return rank(a.Severity)
	}

	slices.SortStableFunc(list, func(a, b Alert) int { return cmp.Compare(order(a), order(b)) })
	return list
}

// A problemKey selects problems. An empty node or subject matches any.
type problemKey struct {
	kind          *Kind
	node, subject string
}

// A causeIndex finds the cause of each problem in a list.
type causeIndex struct {
	v        *Situation
	problems []Problem
	index    map[problemKey]int
}

func newCauseIndex(v *Situation, problems []Problem) causeIndex {
	c := causeIndex{v, problems, map[problemKey]int{}}
	for i, whole := range slices.Backward(problems) { // the list has the worst first, and those must win in the index
		if whole.note() { // a note is never a cause, because its alert is not counted and would hide the effects
			continue
		}
		for _, p := range Separate(problems[i : i+1]) {
			kind := kinds[p.Kind]
			for _, key := range []problemKey{{kind, p.Node, p.Subject}, {kind, p.Node, ""}, {kind, "", p.Subject}, {kind, "", ""}} {
				c.index[key] = i
			}
		}
	}
	return c
}

// root returns the root cause of problem i, which may be i itself. The parts of a problem must all have the same cause.
func (c causeIndex) root(i int) int {
	cause := -1
	for _, p := range Separate(c.problems[i : i+1]) {
		var keys []problemKey
		if causes := KindOf(p.Kind).causes; causes != nil && !p.Passing() {
			keys = causes(c, p)
		}
		j := slices.IndexFunc(keys, c.has)
		if j < 0 || (cause >= 0 && c.index[keys[j]] != cause) {
			return i
		}
		cause = c.index[keys[j]]
	}
	return c.root(cause)
}

func (c causeIndex) has(key problemKey) bool {
	_, ok := c.index[key]
	return ok
}

// forAll explains a problem that needs several causes at once, with one list of candidates for each. It returns the first list if each
// list selects an existing problem, and otherwise nil.
func (c causeIndex) forAll(lists [][]problemKey) []problemKey {
	if len(lists) == 0 || slices.ContainsFunc(lists, func(l []problemKey) bool { return !slices.ContainsFunc(l, c.has) }) {
		return nil
	}
	return lists[0]
}

// onSameNode returns a Kind.causes that selects problems of the given kinds on the node of the effect.
func onSameNode(causes ...*Kind) func(causeIndex, Problem) []problemKey {
	return func(_ causeIndex, p Problem) (keys []problemKey) {
		for _, kind := range causes {
			keys = append(keys, problemKey{kind, p.Node, ""})
		}
		return keys
	}
}

// The states of a node.
var (
	offline   = words.Mark{Tone: words.Bad, Icon: "bad", Word: "offline"}
	cutOff    = words.Mark{Tone: words.Bad, Icon: "bad", Word: "cut off"}
	failing   = words.Mark{Tone: words.Bad, Icon: "alert", Word: "faulty"}
	minority  = words.Mark{Tone: words.Bad, Icon: "alert", Word: "no majority"}
	troubled  = words.Mark{Tone: words.Warn, Icon: "warn", Word: "needs attention"}
	outdated  = words.Mark{Tone: words.Warn, Icon: "warn", Word: "older version"}
	unchecked = words.Mark{Tone: words.Mute, Icon: "unknown", Word: "not known"}
	healthy   = words.Mark{Tone: words.OK, Icon: "ok", Word: "healthy"}
)

// HealthMark returns the state of one node. For several, NodeMarks is faster.
func (v *Situation) HealthMark(name string) words.Mark { return v.NodeMarks(v.Alerts())[name] }

// Current reports whether this node's replicated state is up to date.
func (v *Situation) Current() bool {
	return v.Status.Quorum && v.Apart == nil && !v.excluded() && !v.awaitsUpgrade()
}

// Diverged reports whether nodes have applied different changes.
func (v *Situation) Diverged() bool { return len(v.obstructed(acts.Diverged)) > 0 }

// NodeMarks returns the state of each node. A node is healthy only if it reports no problem and no other node knows of one.
func (v *Situation) NodeMarks(alerts []Alert) map[string]words.Mark {
	fails := map[string]bool{}
	outnumbered := map[string]bool{}
	warned := v.lackingKeys()
	for _, a := range alerts {
		for _, p := range Separate(a.Problems()) {
			switch {
			case p.note():
			case p.Kind == noMajority.Code: // the node itself works
				outnumbered[p.Node] = true
			case p.Severity == Bad && p.Kind != slotClosed.Code: // a node that waits for a code works
				fails[p.Node] = true
			default:
				warned[p.Node] = true
			}
		}
	}

	marks := map[string]words.Mark{}
	older := v.State.Older()
	for name := range v.State.Nodes {
		switch {
		case !v.Seen[name].Runs():
			marks[name] = offline
		case !v.Seen[name].Answers:
			marks[name] = cutOff
		case fails[name]:
			marks[name] = failing
		case outnumbered[name]:
			marks[name] = minority
		case warned[name], v.Diverged(): // neither side is known to be right
			marks[name] = troubled
		case slices.Contains(older, name):
			marks[name] = outdated
		case !v.Verified() || v.omitsFindings(name) || v.State.Nodes[name].Status != model.Connected:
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
	concerns := func(p Problem) bool { return !p.note() && (p.Node == name || (older && p.Kind == upgrading.Code)) }
	for _, a := range alerts {
		if slices.ContainsFunc(Separate(a.Problems()), concerns) {
			list = append(list, a)
		}
	}

	var missing, incomplete []*coverage.KeyCoverage
	for i := range v.Coverage {
		switch k := &v.Coverage[i]; {
		case k.Nodes[name] == coverage.Incomplete && !v.Updating(k):
			incomplete = append(incomplete, k)
		case k.Nodes[name].Gap() && v.openGap(k):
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
	k := keys[0]
	if len(keys) == 1 {
		p = p.withText("The key %s of slot %s is %s on %s.", KeyName(k.Key), k.Slot, state, name).
			addRemedy("Its page shows why and what to do.").withLink(paths.Key(k.Slot, k.Key.Fingerprint), "Show key")
	} else {
		p = p.withText("%d keys are %s on %s.", len(keys), state, name).
			addRemedy("The page of each key shows why and what to do.").withLink(KeyFilter{Show: ShowGaps, Node: name}.Path(paths.KeysByNode), "Show keys")
	}
	return []Alert{{Severity: p.Severity, Causes: []Problem{p}}}
}

// openGap reports whether some node lacks a key, and the gap is neither accepted nor about to close.
func (v *Situation) openGap(k *coverage.KeyCoverage) bool {
	return k.Accepted == nil && k.Lacks() && !v.Copying(k)
}

// lackingKeys returns the nodes that lack a key or a part of one, unless that is accepted.
func (v *Situation) lackingKeys() map[string]bool {
	nodes := map[string]bool{}
	if v.Summary.Gaps+v.Summary.Incomplete == 0 {
		return nodes
	}

	for _, g := range coverage.Groups(v.Coverage) {
		k := g.KeyCoverage
		gap := v.openGap(k)
		incomplete := v.StaysIncomplete(k)
		if !gap && !incomplete {
			continue
		}
		for name, p := range k.Nodes {
			if (gap && p.Gap()) || (incomplete && p == coverage.Incomplete) {
				nodes[name] = true
			}
		}
	}

	return nodes
}
