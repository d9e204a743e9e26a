package webconf

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// TestLockProblems: a lock is a problem for as long as it holds.
func TestLockProblems(t *testing.T) {
	v := pagetest.PlainSituation(3, 1, 0)
	v.State.Accounts["bob"] = model.Account{Name: "bob",
		Locks: []model.Lock{{Node: "node1", Until: v.Now.Add(-time.Second)}, {Node: "node2", Until: v.Now.Add(time.Minute)}}}
	pagetest.BackUp(v.State)
	list := v.Problems()
	if len(list) != 1 || list[0].Severity != situation.Warn || list[0].Path != paths.Login("bob") ||
		list[0].Text != "Too many wrong passwords for the account bob: it is locked on node2." {
		t.Errorf("problems: %+v", list)
	}
}

// TestLoginAPI: sessions, locks and factors as the command line asks for them.
func TestLoginAPI(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	s := newSocket(t, a.web)
	var sessions api.ListSessionsResponse
	s.ask(get, "/people/alice/sessions", nil, 200, &sessions)
	if len(sessions.Sessions) != 1 || sessions.Sessions[0].Method != "password" || sessions.Sessions[0].Address != "127.0.0.1" || len(sessions.Silent) > 0 {
		t.Fatalf("sessions: %+v", sessions)
	}
	s.ask(post, "/people/alice/sessions/end", map[string]string{"id": sessions.Sessions[0].ID, "node": "node1"}, 204, nil)
	b.get("/").wants(t, 303)
	b = a.loggedIn(t)
	s.ask(post, "/people/alice/sessions/end", struct{}{}, 204, nil)
	b.get("/").wants(t, 303)

	cert := clientCertificate(t, "Alice", nil)
	s.ask(post, "/people/alice/factors/certificate", map[string]any{"name": "card", "certificate": cert.Certificate[0]}, 204, nil)
	var factors api.ListFactorsResponse
	s.ask(get, "/people/alice/factors", nil, 200, &factors)
	if len(factors.Factors) != 1 || factors.Factors[0].Name != "card" || factors.Factors[0].Subject != "CN=Alice" || len(factors.Locks) > 0 {
		t.Errorf("factors: %+v", factors)
	}
	s.ask(post, "/people/alice/factors/remove", map[string]string{"factor": "certificate"}, 204, nil)
	if _, err := a.Cluster.Apply(t.Context(), &commands.ReportLock{Name: "alice", Tries: 10, Until: time.Now().Add(time.Hour)},
		callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: "node1"})); err != nil {
		t.Fatal(err)
	}
	s.ask(get, "/people/alice/factors", nil, 200, &factors)
	if len(factors.Factors) > 0 || len(factors.Locks) != 1 {
		t.Errorf("factors and locks: %+v", factors)
	}
	s.ask(post, "/people/alice/unlock", nil, 204, nil)
	for path, want := range map[string]int{"/people/alice/unlock": 404, "/people/emil/unlock": 404, "/people/emil/sessions/end": 404,
		"/people/emil/factors/remove": 404, "/people/emil/factors/certificate": 404} {
		s.refused(s.send(post, path, "application/json", nil), want, "not_found")
	}
	for path, body := range map[string]string{"/people/alice/sessions/end": `{"id":"x"}`, "/people/alice/factors/remove": `{"factor":"password"}`,
		"/people/alice/factors/certificate": `{"certificate":"%%"}`, "/people/alice/unlock": `{"x":1}`} {
		s.refused(s.send(post, path, "application/json", strings.NewReader(body)), 400, "invalid")
	}
}
