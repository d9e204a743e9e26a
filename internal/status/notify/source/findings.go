package source

import (
	"cmp"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/notify"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/webconf/paths"
)

// observe returns the problems of a situation: all, or only those of Local kinds. An open notice is resolved if its problem
// is not listed although it would be visible.
func observe(v *situation.Situation, all bool, open []cluster.Notice) (s notify.Observation) {
	console, listed := v.State.Nodes[v.Node].WebURL, map[string]bool{}
	for _, p := range situation.Separate(v.Problems()) {
		if !listed[p.ID] && (all || situation.KindOf(p.Kind).Local) {
			s.Found = append(s.Found, convert(p, v.Node, console))
		}
		listed[p.ID] = true
	}
	if all {
		for _, f := range requests(v, console) {
			s.Found, listed[f.ID] = append(s.Found, f), true
		}
	}
	for _, n := range open {
		// Without a majority, the replicated state may be out of date.
		known := situation.KindOf(n.Kind).Local || all && (v.Status.Quorum || n.Node == v.Node)
		if known && !listed[n.ID] && v.Sees(situation.Identity{ID: n.ID, Kind: n.Kind, Node: n.Node, Subject: n.Subject}) {
			s.Over = append(s.Over, n.ID)
		}
	}
	return s
}

// genericRemedy replaces a remedy that could name a key.
const genericRemedy = "The console shows the details and what to do."

// convert converts a problem that a node has found. Its text reaches all recipients only if its kind is declared free of key labels.
func convert(p situation.Problem, node, console string) notify.Problem {
	kind := situation.KindOf(p.Kind)
	p = p.ForOthers(node)
	f := notify.Problem{ID: p.ID, Kind: p.Kind, Node: p.Node, Subject: acts.Line(p.Subject), Severity: p.Severity, Passing: p.Passing(),
		Wording: notify.Wording{Text: p.Text, Remedy: p.Remedy, URL: p.Path}}
	if path := cmp.Or(p.Path, "/"); strings.HasPrefix(path, "/") && console != "" {
		f.Wording.URL = console + path
	}
	if kind.Local {
		f.Witness = node
	}
	if !kind.Plain {
		f.Labeled = notify.Wording{Text: f.Wording.Text, Remedy: f.Wording.Remedy}
		f.Wording.Text, f.Wording.Remedy = kind.Sentence(f.Node, f.Subject), genericRemedy
	}
	return f
}

// describe returns the wording of a notice whose problem is not at hand.
func describe(n cluster.Notice, state *cluster.State, console string, now time.Time) notify.Wording {
	w, path := notify.Wording{Text: situation.KindOf(n.Kind).Sentence(n.Node, n.Subject)}, "/"
	if n.Kind == notify.KindApproval {
		path = paths.Approval(n.Subject)
	}
	switch {
	case n.Ended.IsZero():
		w.Remedy = genericRemedy
	case n.Kind == notify.KindApproval:
		w.Text = requestEnd(state, n.Subject, now)
	}
	if console != "" {
		w.URL = console + path
	}
	return w
}
