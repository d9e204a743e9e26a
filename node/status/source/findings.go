package source

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// observe returns the problems of a situation: all, or only those of Local kinds. An open notice is resolved if its problem
// is not listed although it would be visible.
func observe(v *situation.Situation, all bool, open []model.Notice) (s notify.Observation) {
	console := v.State.Nodes[v.Node].WebURL
	listed := map[string]bool{}
	for _, p := range situation.Separate(v.Problems()) {
		if local := situation.KindOf(p.Kind).Local; !listed[p.ID] && !p.Passing() && (all || local) {
			f := convert(p, v.Node, console)
			if local {
				f.Witness = v.Node
			}
			s.Found = append(s.Found, f)
		}
		listed[p.ID] = true
	}

	if all {
		for _, f := range requests(v, console) {
			s.Found = append(s.Found, f)
			listed[f.ID] = true
		}
	}

	for _, n := range open {
		// This node can always judge a problem of a local kind. It judges others if it checks all problems, or if it is their witness, as
		// in notices from before their kind was replicated. Without a majority the replicated state may be out of date, so it then judges
		// only those about itself.
		judges := (all || n.Witness == v.Node) && (v.Status.Quorum || n.Node == v.Node)
		known := situation.KindOf(n.Kind).Local || judges
		if known && !listed[n.ID] && v.Sees(situation.Identity{ID: n.ID, Kind: n.Kind, Node: n.Node, Subject: n.Subject}) {
			s.Over = append(s.Over, n.ID)
		}
	}
	return s
}

// genericRemedy replaces a remedy that could name a key.
const genericRemedy = "WebConf shows the details and what to do."

// convert converts a problem that a node has found. Its text reaches all recipients only if its kind is declared free of key labels.
func convert(p situation.Problem, node, console string) notify.Problem {
	kind := situation.KindOf(p.Kind)
	p = p.ForOthers(node)
	f := notify.Problem{ID: p.ID, Kind: p.Kind, Node: p.Node, Subject: acts.Line(p.Subject), Severity: p.Severity,
		Wording: notify.Wording{Text: p.Text, Remedy: p.Remedy, URL: p.Path}}
	if path := cmp.Or(p.Path, "/"); strings.HasPrefix(path, "/") && console != "" {
		f.Wording.URL = console + path
	}
	if !kind.Plain {
		f.Labeled = notify.Wording{Text: f.Wording.Text, Remedy: f.Wording.Remedy}
		f.Wording.Text = kind.Sentence(f.Node, f.Subject)
		f.Wording.Remedy = genericRemedy
	}
	return f
}

// describe returns the wording of a notice whose problem is not at hand.
func describe(n model.Notice, state *state.State, console string, now time.Time) notify.Wording {
	w := notify.Wording{Text: situation.KindOf(n.Kind).Sentence(n.Node, n.Subject)}
	path := "/"
	if n.Kind == notify.KindApproval {
		path = paths.Approval(n.Subject)
	}

	switch {
	case n.Ended.IsZero():
		w.Remedy = genericRemedy
	case n.Kind == notify.KindApproval:
		w.Text = requestEnd(state, n.Subject, now)
	case state.Backup.After != nil && n.Ended.Equal(state.Backup.After.Time):
		w.Text += " This is no longer watched, because the cluster was restored from a backup. If the problem still exists, it is reported again."
	}

	if console != "" {
		w.URL = console + path
	}
	return w
}

// requests returns the requests that wait for approval. Their object and detail can name keys.
func requests(v *situation.Situation, console string) (list []notify.Problem) {
	for _, key := range slices.Sorted(maps.Keys(v.State.Approvals)) {
		a := v.State.Approvals[key]
		if outcome(v.State, a, v.Now) != "" {
			continue
		}
		id := situation.Request(a.ID)
		asks := a.Asker.Name + a.Asker.Via() + " asks for approval: "
		remedy := fmt.Sprintf("Approve or reject request %s. It expires at %s.", a.ID, a.Expires.UTC().Format("2006-01-02 15:04 UTC"))
		labeled := strings.TrimSpace(fmt.Sprintf("%s%s (%s). %s", asks, actWord(a), words.PlainPolicy(a.Object), words.Detail(a.Act, a.Detail)))
		list = append(list, notify.Problem{ID: id.ID, Kind: id.Kind, Subject: id.Subject, Severity: situation.Info,
			Wording: notify.Wording{Text: asks + action(a) + ".", Remedy: remedy, URL: console + paths.Approval(a.ID)},
			Labeled: notify.Wording{Text: situation.Clip(labeled), Remedy: remedy}})
	}

	return list
}

func actWord(a model.Approval) string {
	return words.RequestWord(a.Act, review.ResetsByLink(commands.Requested(a)))
}

// action says what is requested, and for which node, account or slot. It never names a key.
func action(a model.Approval) string {
	var places []string
	if kind, name, _ := strings.Cut(a.Object, "/"); name != "" && (kind == "node" || kind == "account") {
		places = append(places, kind+" "+name)
	}
	if a.Slot != "" {
		places = append(places, "slot "+a.Slot)
	}
	if places == nil {
		return actWord(a)
	}
	return fmt.Sprintf("%s (%s)", actWord(a), strings.Join(places, ", "))
}

// outcome says how a request ended. It is empty while the request waits for approval.
func outcome(s *state.State, a model.Approval, now time.Time) string {
	switch state := a.StateAt(now); state {
	case model.ApprovalWaiting:
		if has, needs := fsm.Votes(s, a); has >= needs && needs > 0 {
			return "was approved, and the action must now be repeated"
		}
		return ""
	case model.ApprovalUsed:
		return "was approved"
	case model.ApprovalFailed:
		return "was approved, but could not be carried out"
	case model.ApprovalExpired:
		return "has expired"
	default:
		return "was " + string(state)
	}
}

// requestEnd says how a request has ended, if the state still has it.
func requestEnd(s *state.State, id string, now time.Time) string {
	if a, known := s.Approvals[id]; known {
		if how := outcome(s, a, now); how != "" {
			return fmt.Sprintf("The request of %s %s: %s.", a.Asker.Name+a.Asker.Via(), how, action(a))
		}
	}
	return "Request " + id + " no longer waits for approval."
}

// knownRequests returns the notices of requests that the state has. Their ends can be trusted just after a start: a state that
// lags may lack a request or its end, but it does not have an end too early.
func knownRequests(s *state.State, open []model.Notice) []model.Notice {
	return slices.DeleteFunc(slices.Clone(open), func(n model.Notice) bool {
		_, known := s.Approvals[n.Subject]
		return n.Kind != notify.KindApproval || !known
	})
}
