package webconf

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// A turnGate holds up the forms that one node gets from another.
type turnGate struct {
	t       *testing.T
	current atomic.Pointer[heldTurn]
}

type heldTurn struct {
	node    string
	reached atomic.Bool
	held    context.Context
}

func newTurnGate(t *testing.T, nodes []*appliance) *turnGate {
	g := &turnGate{t: t}
	for _, a := range nodes {
		routes := slices.Clone(consoleRoutes())
		for i, r := range routes {
			routes[i].Handle = func(c *base.Call) error {
				if turn := g.current.Load(); turn != nil && turn.node == a.Name() && (r.Selects() || r.Path == "/sync/uploads") {
					turn.reached.Store(true)
					<-turn.held.Done()
				}
				return r.Handle(c)
			}
		}
		a.answerForwarded(routes)
	}
	return g
}

// answerForwarded replaces the handlers of the requests that other nodes forward. It is safe while the node serves pages.
func (a *appliance) answerForwarded(routes []base.Route) {
	a.Node().ServeForwarded(a.web.console.ForwardedRouter(routes))
}

func (g *turnGate) hold(node string) (reached func() bool, release func()) {
	held, release := context.WithCancel(g.t.Context())
	turn := &heldTurn{node: node, held: held}
	g.current.Store(turn)
	return turn.reached.Load, release
}

// jobsOnNodes returns the jobs for several nodes, the newest first.
func (a *appliance) jobsOnNodes(t *testing.T) []acts.Job {
	t.Helper()
	list, err := a.Jobs.List()
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(list, func(j acts.Job) bool { return j.Kind != acts.OnNodes })
}

func TestFormsForSeveralNodesNameTheirAct(t *testing.T) {
	for _, r := range consoleRoutes() {
		if r.Selects() && (words.JobWord(r.Act()) == r.Act() || words.ActWord(r.Act()) == r.Act()) {
			t.Errorf("%s needs an act that jobs and the audit log have words for, not %q", r.Key(), r.Act())
		}
	}
}

// manualOnAll returns three nodes with the manual slot ca, and a browser on the first.
func manualOnAll(t *testing.T) ([]*appliance, *browser) {
	nodes := newCluster(t, 3)
	nodes[0].administrator(t)
	b := nodes[0].loggedIn(t)
	form := selecting("slot", "/new-slot", "node1 node2 node3", "label", "ca", "mode", model.Manual, "code", testCode, "again", testCode)
	b.follow(b.post("/new-slot", form...))
	eventually(t, "all nodes have the slot", func() bool { return len(nodes[0].State().Slots["ca"].Seats) == 3 })
	return nodes, b
}

var jobStamp = regexp.MustCompile(`name="job-stamp" value="(\d+)"`)

func (b *browser) stampOn(page string) string {
	b.t.Helper()
	m := jobStamp.FindStringSubmatch(b.get(page).body)
	if m == nil {
		b.t.Fatalf("%s has no stamp", page)
	}
	return m[1]
}

// TestRepeatedFormLeadsToItsJob sends forms again after their jobs have ended.
func TestRepeatedFormLeadsToItsJob(t *testing.T) {
	t.Parallel()
	nodes, b := manualOnAll(t)
	one := nodes[0]

	const page = "/slots/ca/deactivate"
	form := selecting("deactivate", page, "node1 node2 node3", "job-stamp", b.stampOn(page))
	b.follow(b.post(page, form...)).wants(t, http.StatusOK, "deactivated on node1, node2 and node3.")
	jobs := one.jobsOnNodes(t)

	again := b.post(page, form...)
	b.follow(again).wants(t, http.StatusOK, "Done on 3 of 3 nodes")
	if again.location() != base.ResultsPath(jobs[0].ID) || len(one.jobsOnNodes(t)) != len(jobs) {
		t.Errorf("the same form leads to %s", again.location())
	}
	one.colleague(t, "dora", model.RoleGrant{Role: model.Auditor}).get(paths.Job(jobs[0].ID)).wants(t, http.StatusOK, "node1 Done", "node3 Done")

	// A wrong code uses up one attempt, however often it is sent. The page that is opened again can try it again.
	activate := func(stamp string) string {
		id := path.Base(b.post("/activate", slotpages.CodeField("ca", ""), "a typing error", "job-stamp", stamp).location())
		if _, err := one.Jobs.Await(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		return id
	}

	stamp := b.stampOn(paths.Activation)
	first := activate(stamp)
	if second := activate(stamp); second != first {
		t.Error("the same form has started another activation")
	}
	if third := activate(b.stampOn(paths.Activation)); third == first {
		t.Error("a new form leads to the earlier activation")
	}
}

func TestInterruptedJobIsAnAlert(t *testing.T) {
	t.Parallel()
	nodes, b := manualOnAll(t)
	one, three := nodes[0], nodes[2]
	reached, release := newTurnGate(t, nodes).hold("node2")

	const page = "/slots/ca/deactivate"
	var sending sync.WaitGroup
	sending.Go(func() { b.post(page, selecting("deactivate", page, "node1 node2 node3")...) })
	eventually(t, "it is the turn of node2", reached)

	// The other nodes must know before node1 can tell them anything else.
	if known := three.Peers.Seen("node1").Health.Unfinished; len(known) != 1 || !slices.Equal(known[0].Left, []string{"node2", "node3"}) {
		t.Errorf("node3 knows these jobs of node1: %+v", known)
	}

	one.Jobs.Stop()
	sending.Wait()
	elsewhere := three.loggedIn(t)
	const alert = "node1 has stopped in the middle of the job"
	eventually(t, "the alert", func() bool {
		text := elsewhere.get("/alerts").text()
		return strings.Contains(text, alert) && strings.Contains(text, "It is done on node1, and left on node2 and node3.")
	})

	release()
	elsewhere.follow(elsewhere.post(page, selecting("deactivate", page, "node2 node3")...))
	eventually(t, "the alert ends", func() bool { return !strings.Contains(elsewhere.get("/alerts").text(), alert) })
}

// scriptClient returns a client with a new API token that has the roles of the administrator.
func (a *appliance) scriptClient(t *testing.T, name string) *api.Client {
	alice := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: testAccount})
	request := authn.TokenRequest{Name: name, Roles: a.State().Accounts[testAccount].Roles}
	_, secret, err := authn.CreateToken(t.Context(), a.Cluster, alice, request, time.Now())
	succeeds(t, err)

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(a.OwnerPEM())
	c, err := api.NewRemoteClient(api.Remote{URL: a.site.URL, Token: secret, RootCAs: roots})
	succeeds(t, err)
	return c
}

func TestJobOfTheAPI(t *testing.T) {
	t.Parallel()
	nodes, _ := manualOnAll(t)
	one := nodes[0]

	c := one.scriptClient(t, "script")
	changeCode := func(old string) (job acts.Job, results string) {
		body, err := json.Marshal(api.ChangeCodeRequest{Old: []byte(old), New: []byte("another horse 2")})
		if err != nil {
			t.Fatal(err)
		}

		var q api.StartJobRequest
		for _, a := range nodes {
			q.Calls = append(q.Calls, api.NodeCall{Node: a.Name(), Path: "/slots/ca/code", Body: body})
		}

		job = finishJob(t, c, api.StartJob, q)
		for _, turn := range job.Turns {
			results += turn.Result + " "
		}
		return job, results
	}

	if job, results := changeCode("a typing error"); results != "refused skipped skipped " || api.ErrorIn(job.Turns[0].Answer).Reason != acts.WrongCode {
		t.Errorf("a wrong code: %+v", job)
	}

	job, results := changeCode(testCode)
	if results != "done done done " || job.State != acts.JobDone {
		t.Fatalf("the right code: %+v", job)
	}

	var token slots.View
	if err := json.Unmarshal(job.Turns[2].Answer, &token); err != nil || token.Node != "node3" {
		t.Errorf("the answer of node3: %s, %v", job.Turns[2].Answer, err)
	}
	if seen := mustCall(t, one.scriptClient(t, "other"), api.GetJob, api.GetJobRequest{ID: job.ID}); seen.Turns[2].Answer != nil {
		t.Errorf("another caller gets the answer %s", seen.Turns[2].Answer)
	}

	for name, calls := range map[string][]api.NodeCall{
		"no call":           nil,
		"another operation": {{Node: "node1", Path: "/people"}},
		"two operations":    {{Node: "node1", Path: "/slots/ca/try"}, {Node: "node2", Path: "/slots/ca/test"}},
		"a node twice":      {{Node: "node1", Path: "/slots/ca/try"}, {Node: "node1", Path: "/slots/ca/try"}},
	} {
		if _, err := api.StartJob.Call(t.Context(), c, api.StartJobRequest{Calls: calls}); api.CodeOf(err) != api.Invalid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
