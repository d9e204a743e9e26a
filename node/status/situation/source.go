package situation

import (
	"crypto/x509"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// A Source gathers the situations of a node, and caches the parts that are slow to compute. Situations share those parts,
// so callers must not change or sort their contents.
type Source struct {
	Console *webcert.Store // nil: the console has no certificate from files

	mu       sync.Mutex // held while keys are compared, so that concurrent readers wait for one result
	coverage coverage.Cache
	waiting  waitingCache

	backups      backupsCache
	certificates certificatesCache
	identities   identitiesCache
	findings     findingsCache
	comparer     comparer

	viewsMu sync.Mutex
	views   map[string]*Source // see of
	isView  bool
}

// Coverage compares all keys. The number changes whenever the visible result does.
func (s *Source) Coverage(m *node.Member) ([]coverage.KeyCoverage, coverage.Summary, uint64) {
	s = s.of(m.State())
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.coverage.Of(m.State(), m.Peers.Seen, time.Now())
}

// Current gathers the situation. It queries no HSM and no other node.
func (s *Source) Current(m *node.Member) *Situation {
	s = s.of(m.State())
	return s.Complete(func() *Situation { return s.gather(m) })
}

// Complete adds the comparison of keys, certificates and backups to the situation that look returns. It calls look under the lock,
// so that the caches never go back to an earlier state.
func (s *Source) Complete(look func() *Situation) *Situation {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := look()
	v.checkCertificates(s.certificates.of(v.State))
	v.Coverage, v.Summary, v.Turn = s.coverage.Of(v.State, func(name string) acts.Seen { return v.Seen[name] }, v.Now)
	v.Waiting, v.backedUp, v.localOnly = s.waiting.of(v.State, v.Now), s.backups.of(v.State), false
	return v
}

// A waitingCache holds the waiting keys of one state. It also expires, because packages expire without a change of the state.
type waitingCache struct {
	keys    keysync.WaitingCache
	state   *state.State
	updated time.Time
	list    []keysync.Waiting
}

func (c *waitingCache) of(s *state.State, now time.Time) []keysync.Waiting {
	if s != c.state || now.Sub(c.updated).Abs() >= coverage.CacheAge {
		c.state = s
		c.updated = now
		c.list = c.keys.Of(s, now)
	}
	return c.list
}

// A backupsCache holds the backup coverage of the last state.
type backupsCache struct {
	mu      sync.Mutex
	keys    catalog.Cache
	state   *state.State
	verdict backedUp
}

// backedUp is what the backups of one state restore, and who can restore them.
type backedUp struct {
	catalog.Coverage
	restorers func() *model.Restorers // slow; nil without a recovery code
	noticed   time.Time               // see unsavedSince
}

func (b backedUp) people() *model.Restorers {
	if b.restorers == nil {
		return nil
	}
	return b.restorers()
}

// of returns a function that computes the backup coverage when it is first called.
func (c *backupsCache) of(s *state.State) func() backedUp {
	return sync.OnceValue(func() backedUp {
		c.mu.Lock()
		defer c.mu.Unlock()
		if s != c.state {
			possible := c.state != nil && catalog.Possible(c.state)
			before := c.verdict.Coverage
			c.verdict.Coverage = c.keys.Of(s)
			c.state = s
			// Restart the clock of unsavedSince if what the backups lack has changed, or if no usable backup could be created until now.
			if now := c.verdict; now.State.ID != before.State.ID || now.Guards != before.Guards || !slices.Equal(now.Codes, before.Codes) || !possible {
				c.verdict.noticed = time.Now()
			}
			c.verdict.restorers = c.keys.Restorers()
		}
		return c.verdict
	})
}

// Restorers returns who has to take part in a restore of a state, or nil if it has no recovery code.
func (s *Source) Restorers(state *state.State) *model.Restorers {
	return s.of(state).backups.of(state)().people()
}

// Backups returns the state of the backups, with the whole restore plan.
func (s *Source) Backups(state *state.State) backups.View {
	b := s.of(state).backups.of(state)()
	v := backups.OverviewWith(state, b.Coverage, time.Now())
	v.Coverage.People = b.people()
	return v
}

// An identitiesCache holds the expiry and the missing host name of each node's identity certificate.
type identitiesCache struct {
	mu      sync.Mutex
	nodes   map[string]model.Node
	ends    map[string]time.Time
	unnamed map[string]string
}

func (c *identitiesCache) of(nodes map[string]model.Node) (ends map[string]time.Time, unnamed map[string]string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !cow.Same(nodes, c.nodes) {
		c.nodes = nodes
		c.ends = map[string]time.Time{}
		c.unnamed = map[string]string{}
		for name, n := range nodes {
			if pic, err := x509.ParseCertificate(n.Identity); err == nil {
				c.ends[name] = pic.NotAfter
			}
			if host := node.Unnamed(n); host != "" {
				c.unnamed[name] = host
			}
		}
	}

	return c.ends, c.unnamed
}

// A node's findings are its problems of Local kinds, which only that node can detect. It sends them in its answers to the health checks
// of the other nodes, so no page waits for another node.

const (
	findingsRefresh = 3 * time.Second // after which the findings are refreshed
	findingsTTL     = time.Minute     // after which they are too old to send
	maxFindings     = 20              // in one answer
)

type findingsCache struct {
	mu         sync.Mutex
	refreshing bool
	updated    time.Time
	last       *acts.PeerProblems
}

// Findings returns this node's cached problems of Local kinds, or nil. It never blocks, and refreshes them in the background.
func (s *Source) Findings(m *node.Member) *acts.PeerProblems {
	c := &s.findings
	c.mu.Lock()
	defer c.mu.Unlock()

	age := time.Since(c.updated)
	if age >= findingsRefresh && !c.refreshing {
		c.refreshing = true
		go func() {
			found := s.CurrentHere(m).findings()
			c.mu.Lock()
			defer c.mu.Unlock()
			c.refreshing = false
			c.updated = time.Now()
			c.last = found
		}()
	}

	if age >= findingsTTL {
		return nil
	}
	return stillTrue(c.last, m.Cluster.Status().Quorum)
}

// stillTrue leaves out the lack of a majority once the node has one. Every start begins with that finding, and the cache outlasts it.
func stillTrue(f *acts.PeerProblems, quorum bool) *acts.PeerProblems {
	if f == nil || !quorum {
		return f
	}
	return &acts.PeerProblems{List: slices.DeleteFunc(slices.Clone(f.List), isNoMajority), More: f.More}
}

func isNoMajority(f acts.PeerProblem) bool { return f.Kind == noMajority.Code }

// LacksMajority reports whether a node has said that it cannot reach a majority.
func LacksMajority(h acts.Health) bool {
	return h.Findings != nil && slices.ContainsFunc(h.Findings.List, isNoMajority)
}

func (v *Situation) findings() *acts.PeerProblems {
	f := &acts.PeerProblems{}
	for _, p := range v.Problems() {
		switch {
		case !KindOf(p.Kind).Local:
		case len(f.List) == maxFindings:
			f.More++
		default:
			p = p.ForOthers(v.Node)
			f.List = append(f.List, acts.PeerProblem{ID: p.ID, Kind: p.Kind, Node: p.Node, Subject: p.Subject,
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

// withPeers adds the problems that other nodes report. One that several nodes find is listed once.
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
				listed[p.ID] = true
				list = append(list, p)
			}
		}
	}

	slices.SortStableFunc(list, byUrgency)
	return list
}

// moreProblems is not a Kind, because only pages show it.
const moreProblems = "more_problems"

// problemsOf returns the problems that another node has reported in its last health check.
func (v *Situation) problemsOf(name string) (list []Problem) {
	h := v.Seen[name].Health
	if h.Findings == nil { // without findings, use the two facts that every version reports
		add := func(p Problem) {
			list = append(list, p.addRemedy("WebConf on that node has the details.").withLink(paths.Node(name), "Show node"))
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
			p.Path = v.PageOn(name, f.Path)
			p.Action = f.Action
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
