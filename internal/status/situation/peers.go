package situation

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/webconf/paths"
)

// Problems of Local kinds reach the other nodes in the answers to their health checks, so no page waits for another node.

const (
	findingsRefresh = 3 * time.Second // after which the findings are refreshed
	findingsTTL     = time.Minute     // after which they are too old to send
	maxFindings     = 20              // in one answer
)

type findingsCache struct {
	mu         sync.Mutex
	refreshing bool
	updated    time.Time
	last       *acts.Findings
}

// Findings returns this node's cached problems of Local kinds, or nil. It never blocks, and refreshes them in the background.
func (s *Source) Findings(m *node.Member) *acts.Findings {
	c := &s.findings
	c.mu.Lock()
	defer c.mu.Unlock()
	age := time.Since(c.updated)
	if age >= findingsRefresh && !c.refreshing {
		c.refreshing = true
		go func() {
			found := s.LookHere(m).findings()
			c.mu.Lock()
			defer c.mu.Unlock()
			c.refreshing, c.updated, c.last = false, time.Now(), found
		}()
	}
	if age >= findingsTTL {
		return nil
	}
	return c.last
}

func (v *Situation) findings() *acts.Findings {
	f := &acts.Findings{}
	for _, p := range v.Problems() {
		switch {
		case !KindOf(p.Kind).Local:
		case len(f.List) == maxFindings:
			f.More++
		default:
			p = p.ForOthers(v.Node)
			f.List = append(f.List, acts.Finding{ID: p.ID, Kind: p.Kind, Node: p.Node, Subject: p.Subject,
				Severity: p.Severity, Text: p.Text, Remedy: p.Remedy, Path: p.Path, Action: p.Action})
		}
	}
	return f
}

// Unheard returns the nodes that are online but do not report their own problems.
func (v *Situation) Unheard() []string {
	return slices.DeleteFunc(v.Names(), func(n string) bool { return !v.omitsFindings(n) })
}

func (v *Situation) omitsFindings(name string) bool {
	return name != v.Node && v.Seen[name].Answers && v.Seen[name].Health.Findings == nil
}

// withPeers adds the problems that other nodes report. One that several nodes find, such as an expiring certificate, is listed once.
func (v *Situation) withPeers(list []Problem) []Problem {
	if v.excluded() {
		return list
	}
	listed := map[string]bool{}
	for _, p := range list {
		listed[p.ID] = true
	}
	for _, name := range v.Names() {
		if name == v.Node || !v.Seen[name].Answers {
			continue
		}
		for _, p := range v.problemsOf(name) {
			if !listed[p.ID] {
				listed[p.ID], list = true, append(list, p)
			}
		}
	}
	slices.SortStableFunc(list, byUrgency)
	return list
}

// moreProblems is not a Kind, because only pages show it.
const moreProblems = "more_problems"

func (v *Situation) problemsOf(name string) (list []Problem) {
	h := v.Seen[name].Health
	if h.Findings == nil { // every version reports these
		add := func(p Problem) {
			list = append(list, p.addRemedy("The console of that node has the details.").withLink(paths.Node(name), "Show node"))
		}
		for _, module := range h.Modules {
			add(moduleStopped.problem(name, module))
		}
		if !h.Admin {
			add(adminClosed.problem(name, ""))
		}
		return list
	}
	for _, f := range h.Findings.List {
		p := Problem{Identity: Identity{ID: f.ID, Kind: f.Kind, Node: f.Node, Subject: f.Subject}, Severity: f.Severity, Text: f.Text, Remedy: f.Remedy}
		if rank(p.Severity) < 0 { // of a newer version
			p.Severity = Warn
		}
		if strings.HasPrefix(f.Path, "/") {
			p.Path, p.Action = v.PageOn(name, f.Path), f.Action
		}
		list = append(list, p)
	}
	if n := h.Findings.More; n > 0 && len(list) > 0 {
		p := Problem{Identity: Identity{ID: moreProblems + "-" + name, Kind: moreProblems, Node: name}, Severity: list[len(list)-1].Severity}
		list = append(list, p.withText("%s has %s.", name, words.Plural(n, "more problem")).
			addRemedy("Run keyferry status on that node to list all of them.").withLink(paths.Node(name), "Show node"))
	}
	return list
}
