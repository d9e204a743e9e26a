package apiserver

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
)

func (f *fixture) testAuthentication(t *testing.T) {
	f.account(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	id, token := f.token(t, "bob", "ci", time.Hour)
	network := f.server.NetworkHandler()
	for header, want := range map[string]string{
		"Bearer " + token: "", "bearer  " + token + " ": "",
		"": "needs an API token", token: "needs an API token", "Basic " + token: "needs an API token",
		"Bearer " + token + "A": "is not valid", "Bearer " + secret: "is not an API token", "Bearer kfs_" + secret: "client secret",
	} {
		w := caller{handler: network}.send(t, http.MethodGet, "/status", nil, "Authorization", header)
		e := errorOf(w)
		if (w.Code == http.StatusOK) != (want == "") || !strings.Contains(e.Message, want) || strings.Contains(e.Message, token) {
			t.Errorf("%q: %d %s, want %q", header, w.Code, e.Message, want)
		}
		if want != "" && (e.Code != api.Unauthenticated || w.Header().Get("WWW-Authenticate") == "" || w.Header().Get(api.IndexHeader) != "") {
			t.Errorf("%q: %s with %v", header, e.Code, w.Header())
		}
	}

	// Failures are throttled by address, but do not stop a valid token at that address.
	wrong := caller{network, token + "A", "192.0.2.1"}
	right := caller{network, token, "192.0.2.1"}
	for range authn.TryBurst {
		wrong.send(t, http.MethodGet, "/status", nil)
	}

	if w := wrong.send(t, http.MethodGet, "/status", nil); errorOf(w).Code != api.Throttled || w.Header().Get("Retry-After") == "" {
		t.Errorf("after %d failures: %d %v", authn.TryBurst, w.Code, w.Header())
	}
	if w := right.send(t, http.MethodPut, "/backups/plan", strings.NewReader(`{"every": 12}`), "Content-Type", api.JSON); w.Code != http.StatusOK {
		t.Errorf("a valid token at a throttled address: %d %s", w.Code, w.Body)
	}
	if want := (model.Actor{Kind: model.ByAccount, Name: "bob", Token: id}); !slices.ContainsFunc(f.State().Audit, func(e model.Entry) bool {
		return e.Actor == want
	}) {
		t.Error("the audit log does not name the token")
	}

	if !f.log.contains(id) {
		t.Error("the log of requests does not name the token")
	}
	if w := right.send(t, http.MethodPost, "/people/admin/sessions/end", nil); w.Code != http.StatusNoContent || f.State().Accounts["admin"].SessionEpoch == 0 {
		t.Errorf("ending all sessions of another account: %d %s", w.Code, w.Body)
	}

	// A token that is pasted where a name belongs is repeated neither in the response nor in the log.
	if w := right.send(t, http.MethodGet, "/slots/"+token+"/sync", nil); w.Code != http.StatusNotFound ||
		strings.Contains(w.Body.String(), token) || f.log.contains(token) {
		t.Errorf("a token in the path: %d %s", w.Code, w.Body)
	}
}

func (f *fixture) testIndex(t *testing.T) {
	_, token := f.token(t, "admin", "index", time.Hour)
	c := caller{handler: f.server.NetworkHandler(), token: token}
	before := f.State().Index
	index := c.send(t, http.MethodPut, "/backups/plan", strings.NewReader(`{"every": 6}`), "Content-Type", api.JSON).Header().Get(api.IndexHeader)
	if index == "" || index == fmt.Sprint(before) {
		t.Fatalf("the index after a change is %q, and was %d", index, before)
	}
	for demanded, want := range map[string]api.Code{index: "", index + "000": api.Behind, "x": api.Invalid} {
		if w := c.send(t, http.MethodGet, "/backups", nil, api.IndexHeader, demanded); errorOf(w).Code != want || w.Header().Get(api.StaleHeader) != "" {
			t.Errorf("index %s: %d %s %v", demanded, w.Code, w.Body, w.Header())
		}
	}
}

var nextLink = regexp.MustCompile(`^<` + api.Prefix + `(.*)>; rel="next"$`)

func (f *fixture) testPaging(t *testing.T) {
	c := caller{handler: f.server.SocketHandler()}
	remove := func(name string) { must(t, f.Accounts.Remove(t.Context(), console, name)) }
	page := func(target string) (names []string, next string) {
		w := c.send(t, http.MethodGet, target, nil)
		var list []people.Person
		must(t, json.Unmarshal(w.Body.Bytes(), &list))
		for _, p := range list {
			names = append(names, p.Name)
		}
		return names, nextLink.ReplaceAllString(w.Header().Get("Link"), "$1")
	}

	for _, name := range []string{"a1", "a2", "a3", "a4"} {
		f.account(t, name)
	}

	all, next := page("/people")
	if next != "" {
		t.Errorf("the whole list links to %s", next)
	}

	got, second := page("/people?limit=3")
	remove(got[0]) // an offset would now skip a4
	for next = second; next != ""; {
		var names []string
		if names, next = page(next); len(names) == 0 || len(names) > 3 {
			t.Fatalf("a page has %v", names)
		}
		got = append(got, names...)
	}

	if !slices.Equal(got, all) {
		t.Errorf("the pages have %v, the list %v", got, all)
	}

	remove(got[2])
	if w := c.send(t, http.MethodGet, second, nil); errorOf(w).Code != api.Changed {
		t.Errorf("after the last item of the previous page was removed: %d %s", w.Code, w.Body)
	}
}

func (f *fixture) testRevokedWhileWaiting(t *testing.T) {
	id, token := f.token(t, "admin", "waiting", time.Hour)
	stub := New(f.server.cfg)
	stub.routes = []route{handle(api.GetJob, func(c *call, _ api.GetJobRequest) (acts.Job, error) {
		_, err := authn.RevokeToken(c.ctx, f.Cluster, console, f.Name(), id, time.Now())
		return acts.Job{}, err
	})}
	if w := (caller{handler: stub.NetworkHandler(), token: token}).send(t, http.MethodGet, "/jobs/x?wait=60", nil); w.Code != http.StatusUnauthorized {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func (f *fixture) testPendingToken(t *testing.T) {
	must(t, f.Approvals.PutPolicy(t.Context(), console, &commands.SetPolicy{Act: "account.put", Needs: 1, Role: model.SecurityOfficer}))
	owner := model.Actor{Kind: model.ByAccount, Name: "admin"}
	request := authn.TokenRequest{Name: "pending", Roles: f.State().Accounts["admin"].Roles}
	token, _, err := authn.CreateToken(t.Context(), f.Cluster, callers.Unreviewed(owner), request, time.Now())
	approval := httperr.Approval(err)
	if !slices.ContainsFunc(authn.ListTokens(f.State(), owner, f.Name(), time.Now()), func(l authn.Token) bool { return l.ID == token.ID && l.Pending }) {
		t.Fatalf("the token is not listed as pending: %v", err)
	}
	w := caller{handler: f.server.SocketHandler()}.send(t, http.MethodPost, "/tokens/revoke", strings.NewReader(`{"id": "`+token.ID+`"}`),
		"Content-Type", api.JSON)
	if state := f.State().Approvals[approval].State; w.Code != http.StatusOK || state != model.ApprovalWithdrawn {
		t.Errorf("%d %s; the request is %s", w.Code, w.Body, state)
	}
}
