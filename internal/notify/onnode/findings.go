package onnode

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/notify"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

// see turns a situation into findings: all, or those that only its node knows of. An open notice is over if it is not among
// them although it would be.
func see(v *situation.Situation, all bool, open []cluster.Notice) (s notify.Sight) {
	console, listed := v.State.Nodes[v.Node].WebURL, map[string]bool{}
	for _, p := range situation.Separate(v.Problems()) {
		if !listed[p.ID] && (all || situation.KindOf(p.Kind).Local) {
			s.Found = append(s.Found, finding(p, v.Node, console))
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

// details stands in for a remedy that could name a key.
const details = "The console shows the details and what to do."

// finding is a problem as a node has found it. Its text reaches all recipients only if its kind is declared free of key labels.
func finding(p situation.Problem, node, console string) notify.Finding {
	kind := situation.KindOf(p.Kind)
	f := notify.Finding{ID: p.ID, Kind: p.Kind, Node: p.Node, Subject: acts.Line(p.Subject), Severity: p.Severity, Passing: p.Passing(),
		Wording: notify.Wording{Text: clip(p.Text), Remedy: clip(p.Remedy), URL: p.Path}}
	if path := cmp.Or(p.Path, "/"); strings.HasPrefix(path, "/") && console != "" {
		f.Wording.URL = console + path
	}
	if kind.Local {
		f.Witness = node
	}
	if !kind.Plain {
		f.Labeled = notify.Wording{Text: f.Wording.Text, Remedy: f.Wording.Remedy}
		f.Wording.Text, f.Wording.Remedy = kind.Sentence(f.Node, f.Subject), details
	}
	return f
}

// requests are those that wait for somebody to approve them. Their object and detail can name keys.
func requests(v *situation.Situation, console string) (list []notify.Finding) {
	for _, key := range slices.Sorted(maps.Keys(v.State.Approvals)) {
		a := v.State.Approvals[key]
		if a.StateAt(v.Now) != cluster.ApprovalWaiting {
			continue
		}
		if has, needs := v.State.Votes(a); has >= needs && needs > 0 { // its requester has to repeat it
			continue
		}
		id, text := situation.Request(a.ID), fmt.Sprintf("%s asks for approval: %s", a.Asker.Name, words.PolicyWord(a.Act))
		remedy := fmt.Sprintf("Approve or reject request %s. It expires at %s.", a.ID, a.Expires.UTC().Format("2006-01-02 15:04 UTC"))
		list = append(list, notify.Finding{ID: id.ID, Kind: id.Kind, Subject: id.Subject, Severity: situation.Info,
			Wording: notify.Wording{Text: text + ".", Remedy: remedy, URL: console + paths.Approval(a.ID)},
			Labeled: notify.Wording{Text: clip(strings.TrimSpace(fmt.Sprintf("%s (%s). %s", text, a.Object, a.Detail))), Remedy: remedy}})
	}
	return list
}

// describe words a notice by its kind alone.
func describe(n cluster.Notice, console string) notify.Wording {
	w := notify.Wording{Text: situation.KindOf(n.Kind).Sentence(n.Node, n.Subject), Remedy: details}
	if n.Kind == notify.KindApproval && !n.Ended.IsZero() {
		w.Text = "Request " + n.Subject + " no longer waits for approval."
	}
	switch {
	case console == "":
	case n.Kind == notify.KindApproval:
		w.URL = console + paths.Approval(n.Subject)
	default:
		w.URL = console + "/"
	}
	return w
}

// clip bounds a text, which may quote an error of any length.
func clip(text string) string {
	const most = 800
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "…"
}
