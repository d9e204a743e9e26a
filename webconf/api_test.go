package webconf

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/user"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// TestAPIBeforeMembership: a new node has a status, can found and can join, and nothing else.
func TestAPIBeforeMembership(t *testing.T) {
	t.Parallel()
	a, n := newAppliance(t, "node1")
	s := newSocket(t, a.web)
	var st api.Status
	s.ask(get, "/status", nil, http.StatusOK, &st)
	if st.Node != "node1" || st.Member || st.Version != "1.0-test" || st.Nodes == nil || st.Problems == nil {
		t.Errorf("status: %+v", st)
	}
	for _, r := range api.Operations() {
		path := fill(r.Path)
		if r.Always || r.Reach > api.Network {
			continue
		}
		got := s.send(r.Method, path, "application/json", strings.NewReader("{}"))
		if r.Method == head {
			if got.status != http.StatusConflict {
				t.Errorf("HEAD %s: %d", path, got.status)
			}
			continue
		}
		if m := s.refused(got, http.StatusConflict, "not_member"); m != node.ErrNotMember.Error() {
			t.Errorf("%s %s: %s", r.Method, path, m)
		}
	}
	var code api.FirstCode
	s.ask(post, "/first-code", struct{}{}, http.StatusOK, &code)
	if own, err := n.Entrance().Fingerprint(); err != nil || code.Fingerprint != own || code.For != "node" || code.WebConf != a.site.URL ||
		n.Entrance().CheckCode(code.Code) != nil {
		t.Errorf("the code of a new node: %+v, %v", code, err)
	}
	a.browser(t).get("/").wants(t, http.StatusOK, "This node does not belong to a cluster yet")
	a.browser(t).get("/slots").wants(t, http.StatusNotFound)
	s.refused(s.send(post, "/cluster/init", "application/json", strings.NewReader(`{"name":" "}`)), http.StatusBadRequest, "invalid")
	s.refused(s.send(post, "/cluster/join", "application/json", strings.NewReader(`{"address":"127.0.0.1:1","fingerprint":"x","code":"y"}`)),
		http.StatusBadRequest, "invalid")
	for path, more := range map[string]string{"/cluster/init": `"name":"x"`, "/cluster/join": `"code":"x"`} {
		if m := s.refused(s.send(post, path, "application/json", strings.NewReader(`{"owner":"no","identity":"no",`+more+`}`)), http.StatusBadRequest,
			"invalid"); !strings.Contains(m, "the owner's answer") {
			t.Errorf("%s with no certificates: %s", path, m)
		}
	}
	good := fmt.Sprintf(`{"address":"127.0.0.1:1","fingerprint":%q,"code":"0000-0000-0000-0000-0000"}`, strings.Repeat("AA:", 31)+"AA")
	if m := s.refused(s.send(post, "/cluster/join", "application/json", strings.NewReader(good)), http.StatusConflict, "refused"); !strings.Contains(m,
		"no connection to 127.0.0.1:1") {
		t.Errorf("join: %s", m)
	}
}

// TestAPI goes through everything that the command line asks for, on two nodes.
func TestAPI(t *testing.T) {
	t.Parallel()
	first, _ := newAppliance(t, "node1")
	one := newSocket(t, first.web)
	var founded node.Founded
	one.ask(post, "/cluster/init", map[string]string{"name": "ca-prod"}, http.StatusOK, &founded)
	if founded.Code == "" || founded.Fingerprint == "" || founded.WebURL != first.site.URL {
		t.Errorf("founded: %+v", founded)
	}
	one.refused(one.send(post, "/cluster/init", "application/json", strings.NewReader(`{"name":"again"}`)), http.StatusConflict, "refused")
	var code map[string]string
	one.ask(post, "/first-code", struct{}{}, http.StatusOK, &code)
	if code["code"] == founded.Code || code["fingerprint"] != founded.Fingerprint || code["webconf"] != founded.WebURL {
		t.Errorf("first code: %v", code)
	}
	second, _ := newAppliance(t, "node2")
	two := newSocket(t, second.web)
	var invitation node.Invitation
	one.ask(post, "/cluster/invitations", map[string]any{"node": "node2", "hours": 1}, http.StatusOK, &invitation)
	for _, hours := range []string{"0", "25", "-1"} {
		one.refused(one.send(post, "/cluster/invitations", "application/json", strings.NewReader(`{"hours":`+hours+`}`)), http.StatusBadRequest, "invalid")
	}
	var joined api.Membership
	two.ask(post, "/cluster/join", map[string]string{"address": invitation.Address, "fingerprint": invitation.Fingerprint,
		"code": invitation.Code}, http.StatusOK, &joined)
	if joined.Cluster != "ca-prod" || joined.Node != "node2" || joined.WebConf != second.site.URL || joined.Fingerprint == "" {
		t.Errorf("joined: %v", joined)
	}
	first.Member, _ = first.web.console.Node.Member()
	second.Member, _ = second.web.console.Node.Member()
	first.administrator(t)
	one.refused(one.send(post, "/first-code", "application/json", strings.NewReader("{}")), http.StatusConflict, "refused")
	eventually(t, "the status of both nodes is good", func() bool {
		var st api.Status
		one.ask(get, "/status", nil, http.StatusOK, &st)
		return st.Member && st.Quorum && len(st.Nodes) == 2 && st.Nodes[1].Answers && st.Nodes[1].Status == "connected" && len(st.Problems) == 1 &&
			st.Problems[0].Severity == situation.Info && st.Cluster.Name == "ca-prod"
	})
	apiSlotsTest(t, first, second, one, two)
	apiSyncTest(t, first, second, one, two)
	apiAppsTest(t, one)
	var entries []model.Entry
	one.ask(get, "/audit?limit=1000", nil, http.StatusOK, &entries)
	if len(entries) < 20 || entries[0].Seq <= entries[1].Seq || entries[len(entries)-1].Seq != 1 {
		t.Errorf("%d entries", len(entries))
	}
	me, _ := user.Current()
	if a := entries[len(entries)-1].Actor; a != (model.Actor{Kind: model.ByConsole, Name: me.Username}) {
		t.Errorf("the cluster was founded by %v", a)
	}
	var older []model.Entry
	one.ask(get, fmt.Sprintf("/audit?limit=2&before=%d", entries[3].Seq), nil, http.StatusOK, &older)
	if len(older) != 2 || older[0].Seq != entries[4].Seq {
		t.Errorf("older: %v", older)
	}
	for query, want := range map[string]string{
		"limit=2&before=4": `</api/v1/audit?before=2&limit=2>; rel="next"`,
		"limit=2&before=3": "", // exactly the oldest two
	} {
		if got := one.send(get, "/audit?"+query, "", nil).header.Get("Link"); got != want {
			t.Errorf("the link after %s is %q, want %q", query, got, want)
		}
	}
	for _, secret := range []string{testCode, testPassword, founded.Code, invitation.Code, code["code"]} {
		if strings.Contains(first.log.String()+second.log.String(), secret) {
			t.Errorf("the log contains a secret (%d characters)", len(secret))
		}
	}
	apiWrongInputs(t, one)
}

func apiSlotsTest(t *testing.T, first, second *appliance, one, two *socket) {
	t.Helper()
	var v slots.View
	for i, s := range []*socket{one, two} { // the second has what the first has said
		n := slots.NewSlot{Label: "a/b c", Mode: model.Manual, Code: []byte(testCode), Sync: []string{model.ByHand, ""}[i]}
		s.ask(post, "/slots", slots.Request{NewSlot: n, OnlyHere: true, NoBackup: true, WithDomain: new(false)}, http.StatusOK, &v)
		if v.Label != "a/b c" || v.State != model.Active || v.Mode != model.Manual {
			t.Errorf("slot: %+v", v)
		}
		nodetest.CatchUp(t, first.Member, second.Member)
	}
	const slot = "/slots/a%2Fb%20c"
	one.ask(post, slot+"/deactivate", struct{}{}, http.StatusOK, &v)
	if v.State != model.Down {
		t.Errorf("deactivated: %+v", v)
	}
	if m := one.refused(one.send(post, slot+"/activate", "application/json", strings.NewReader(`{"code":"d3Jvbmc="}`)), http.StatusConflict,
		"refused"); !strings.Contains(m, "is wrong") {
		t.Errorf("a wrong code: %s", m)
	}
	one.ask(post, slot+"/activate", map[string][]byte{"code": []byte(testCode)}, http.StatusOK, &v)
	one.ask(post, slot+"/code", map[string][]byte{"old": []byte(testCode), "new": []byte("another code")}, http.StatusOK, &v)
	one.ask(post, slot+"/mode", map[string]any{"mode": model.Generated, "old": []byte("another code")}, http.StatusOK, &v)
	if v.Mode != model.Generated || v.State != model.Active {
		t.Errorf("generated: %+v", v)
	}
	since := v.CodeSince
	one.ask(post, slot+"/try", struct{}{}, http.StatusOK, &v)
	var tested modules.SlotTest
	if one.ask(post, slot+"/test", struct{}{}, http.StatusOK, &tested); tested.Slot != "a/b c" || len(tested.Abilities) == 0 || len(tested.Limits) > 0 {
		t.Errorf("tested: %+v", tested)
	}
	if one.ask(post, slot+"/rotate", struct{}{}, http.StatusOK, &v); !v.CodeSince.After(since) || v.State != model.Active {
		t.Errorf("after a new code: %+v", v)
	}
	var custody []custody.HeldCode
	one.ask(get, "/custody", nil, http.StatusOK, &custody)
	var forecasts []coverage.Forecast
	one.ask(get, "/forecast?node=node2", nil, http.StatusOK, &forecasts)
	if len(custody) != 2 || len(forecasts) != 1 || forecasts[0].Node != "node2" || len(forecasts[0].Closed()) != 1 {
		t.Errorf("custody %+v, forecast %+v", custody, forecasts)
	}
	one.refused(one.send(get, "/forecast?node=node9", "", nil), http.StatusNotFound, "not_found")
	var rotation map[string]any
	one.ask(post, slot+"/rotation", map[string]int{"days": 90}, http.StatusOK, &rotation)
	one.ask(post, slot+"/mode", map[string]any{"mode": model.Manual, "new": []byte(testCode)}, http.StatusOK, &v)
	var all api.ListSlotsResponse
	one.ask(get, "/slots", nil, http.StatusOK, &all)
	if len(all.Here) != 1 || len(all.Slots) != 1 || len(all.Slots[0].Seats) != 2 || all.Slots[0].Seats["node2"].Mode != model.Manual {
		t.Errorf("slots: %+v", all)
	}
	var modules []modules.View
	one.ask(get, "/hsm", nil, http.StatusOK, &modules)
	if len(modules) != 1 || !modules[0].Up || len(modules[0].Tokens) < 3 {
		t.Errorf("hsm: %+v", modules)
	}
}

func apiSyncTest(t *testing.T, first, second *appliance, one, two *socket) {
	t.Helper()
	token := first.application(t, "a/b c")
	one.waitForKey(token)
	var keys []coverage.KeyCoverage
	one.ask(get, "/coverage", nil, http.StatusOK, &keys)
	if len(keys) != 2 || keys[0].Nodes["node1"] != coverage.Present {
		t.Fatalf("keys made a moment ago: %+v", keys)
	}
	eventually(t, "node2 says what it lacks", func() bool {
		keys = nil
		one.ask(get, "/coverage", nil, http.StatusOK, &keys)
		return keys[0].Nodes["node2"] == coverage.Missing
	})
	eventually(t, "node2 can receive", func() bool { return first.State().Slots["a/b c"].Seats["node2"].Receiver != "" })
	var plan coverage.Plan
	one.ask(get, "/sync/plan?slot=a%2Fb+c&to=node2", nil, http.StatusOK, &plan)
	if len(plan.Keys) != 2 || len(plan.Receivers) != 1 || plan.Receivers[0].Lacks != 2 {
		t.Errorf("plan: %+v", plan)
	}
	one.refused(one.send(post, "/sync/packages", "application/json", strings.NewReader(`{"slot":"a/b c","keys":["ca","nobody"]}`)), http.StatusConflict, "refused")
	var job acts.Job
	one.ask(post, "/sync/packages", map[string]any{"slot": "a/b c", "to": nil, "keys": []string{"ca", fingerprintOf(t, first, "tsa")}}, http.StatusAccepted, &job)
	one.ask(get, "/jobs/"+job.ID+"?wait=30", nil, http.StatusOK, &job)
	if job.State != acts.JobDone || job.Result == "" {
		t.Fatalf("job: %+v", job)
	}
	digest := job.Result
	var list []coverage.PackageView
	one.ask(get, "/sync/packages?state=waiting", nil, http.StatusOK, &list)
	if len(list) != 1 || list[0].SHA256 != digest || !list[0].Mine || !list[0].Here || list[0].Detail != "pending on node2" {
		t.Errorf("packages: %+v", list)
	}
	var staged coverage.Staged
	one.ask(get, "/sync/packages/"+digest, nil, http.StatusOK, &staged)
	file := one.send(get, "/sync/packages/"+digest+"/file", "", nil)
	h := one.send(head, "/sync/packages/"+digest+"/file", "", nil)
	if file.status != 200 || h.status != 200 || h.header.Get("Content-Length") != fmt.Sprint(len(file.body)) ||
		h.header.Get("Content-Type") != "application/octet-stream" ||
		h.header.Get("Content-Disposition") != "attachment; filename="+staged.Name() || !strings.HasPrefix(h.header.Get("Repr-Digest"), "sha-256=:") {
		t.Errorf("file: %d, HEAD %d %v", file.status, h.status, h.header)
	}
	apiImportTest(t, one, two, digest, file.body)
	apiPolicyTest(t, one, two, token)
}

// waitForKey asks for a key before it is made, and makes it then, with another.
func (s *socket) waitForKey(token *hsm.Token) {
	s.t.Helper()
	const path = "/slots/a%2Fb%20c/keys/ready?label=ca"
	var early, ready coverage.Readiness
	s.ask(get, path, nil, http.StatusOK, &early)
	if early.Ready || early.Key.Fingerprint != "" || early.Wanted != 2 || len(early.Missing) != 2 {
		s.t.Errorf("before the key is made: %+v", early)
	}
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		s.ask(get, path+"&nodes=1&wait=60", nil, http.StatusOK, &ready)
	}()
	generate(s.t, token, ecKey("ca"), ecKey("tsa"))
	<-answered
	if !ready.Ready || ready.Key.Label != "ca" || len(ready.Nodes) != 1 || ready.Nodes[0] != "node1" || len(ready.Missing) != 1 {
		s.t.Errorf("once the key is made: %+v", ready)
	}
	for query, code := range map[string]string{"?label=ca&nodes=3": "invalid", "?label=ca&nodes=-1": "invalid", "?label=ca&wait=x": "invalid",
		"?id=zz": "invalid", "": "invalid"} {
		s.refused(s.send(get, "/slots/a%2Fb%20c/keys/ready"+query, "", nil), http.StatusBadRequest, code)
	}
	s.refused(s.send(get, "/slots/nowhere/keys/ready?label=ca", "", nil), http.StatusNotFound, "not_found")
}

// apiImportTest brings a package to the other node and imports it there.
func apiImportTest(t *testing.T, one, two *socket, digest, file string) {
	t.Helper()
	var inspection keysync.Inspection
	r := two.send(post, "/sync/inspect", "application/octet-stream", strings.NewReader(file))
	if err := json.Unmarshal([]byte(r.body), &inspection); err != nil || !inspection.Verified || !inspection.ForMe {
		t.Errorf("inspect: %s", r.body)
	}
	var list []coverage.PackageView
	two.ask(get, "/sync/packages", nil, http.StatusOK, &list)
	if len(list) != 1 || list[0].Here {
		t.Error("a package that was only looked at is kept")
	}
	var staged coverage.Staged
	if r := two.send(post, "/sync/uploads", "application/octet-stream", strings.NewReader(file)); json.Unmarshal([]byte(r.body),
		&staged) != nil || staged.SHA256 != digest {
		t.Fatalf("upload: %d %s", r.status, r.body)
	}
	damaged := file[:len(file)-1] + string([]byte{file[len(file)-1] ^ 1})
	two.refused(two.send(post, "/sync/uploads", "application/octet-stream", strings.NewReader(damaged)), http.StatusUnprocessableEntity, "package")
	two.refused(two.send(post, "/sync/uploads", "application/json", strings.NewReader(file)), http.StatusUnsupportedMediaType, "invalid")
	var preview keysync.Preview
	two.ask(get, "/sync/packages/"+digest+"/preview", nil, http.StatusOK, &preview)
	if preview.New != 2 || preview.Problem != "" {
		t.Errorf("preview: %+v", preview)
	}
	one.refused(one.send(post, "/sync/packages/"+digest+"/import", "application/json", strings.NewReader("{}")), http.StatusUnprocessableEntity, "package")
	var job acts.Job
	two.ask(post, "/sync/packages/"+digest+"/import", struct{}{}, http.StatusAccepted, &job)
	two.ask(get, "/jobs/"+job.ID+"?wait=30", nil, http.StatusOK, &job)
	if job.State != acts.JobDone || job.Report == nil || job.Report.Imported != 2 {
		t.Errorf("import: %+v", job)
	}
	receipt := one.send(get, "/sync/receipts/"+digest+"/node2/jws", "", nil)
	if r := one.send(post, "/sync/receipts", "application/jose", strings.NewReader(receipt.body)); r.status != http.StatusOK ||
		!strings.Contains(r.body, `"node":"node2"`) {
		t.Errorf("bringing a receipt: %d %s", r.status, r.body)
	}
	one.refused(one.send(post, "/sync/receipts", "application/jose", strings.NewReader(receipt.body+"x")), http.StatusUnprocessableEntity, "package")
	if r := one.send(post, "/sync/receipts/verify", "application/jose", strings.NewReader(receipt.body)); r.status != http.StatusOK ||
		!strings.Contains(r.body, `"node":"node2"`) {
		t.Errorf("verifying a receipt: %d %s", r.status, r.body)
	}
	one.refused(one.send(post, "/sync/receipts/verify", "application/jose", strings.NewReader(file)), http.StatusUnprocessableEntity, "package")
	one.refused(one.send(post, "/sync/receipts", "text/plain", strings.NewReader(receipt.body)), http.StatusUnsupportedMediaType, "invalid")
	one.refused(one.send(get, "/sync/receipts/"+digest+"/node1/jws", "", nil), http.StatusNotFound, "not_found")
	var jobs []acts.Job
	two.ask(get, "/jobs", nil, http.StatusOK, &jobs)
	if len(jobs) != 1 {
		t.Errorf("%d jobs", len(jobs))
	}
}

func apiAppsTest(t *testing.T, s *socket) {
	t.Helper()
	app := model.App{Name: "ejbca", Slots: []string{"a/b c"}, Restart: model.Restart{Kind: model.RestartCommand, Target: "restart-ok"}}
	var got model.App
	s.ask(put, "/applications/ejbca", app, http.StatusOK, &got)
	if got.Name != "ejbca" || got.Restart.Target != "restart-ok" {
		t.Errorf("application: %+v", got)
	}
	s.refused(s.send(put, "/applications/other", "application/json", strings.NewReader(`{"name":"ejbca"}`)), http.StatusBadRequest, "invalid")
	var run acts.RestartResult
	s.ask(post, "/applications/ejbca/restart", struct{}{}, http.StatusOK, &run)
	if !run.OK {
		t.Errorf("restart: %+v", run)
	}
	app.Delivery = model.Delivery{Kind: model.DeliverFile, Owner: "nobody"}
	s.ask(put, "/applications/ejbca", app, http.StatusOK, &got)
	var state api.GetApplicationResponse
	s.ask(get, "/applications/ejbca", nil, http.StatusOK, &state)
	if state.Delivery.Mode != model.ModeOwner || len(state.Files) != 1 || state.Files[0].Problem == "" || !state.Runs["node1"].OK {
		t.Errorf("state of the application: %+v", state)
	}
	s.refused(s.send(get, "/applications/other", "", nil), http.StatusNotFound, "not_found")
	app.Delivery, app.Restart.Target = model.Delivery{}, "restart-broken"
	s.ask(put, "/applications/ejbca", app, http.StatusOK, nil)
	s.ask(post, "/applications/ejbca/restart", struct{}{}, http.StatusOK, &run)
	if run.OK || !strings.Contains(run.Detail, "not installed") {
		t.Errorf("a restart that fails: %+v", run)
	}
	var list []model.App
	s.ask(get, "/applications", nil, http.StatusOK, &list)
	if len(list) != 1 || !strings.Contains(list[0].Runs["node1"].Detail, "not installed") { // node2 may have restarted it after a late import
		t.Errorf("applications: %+v", list)
	}
	s.ask(remove, "/applications/ejbca", nil, http.StatusOK, nil)
	s.refused(s.send(remove, "/applications/ejbca", "", nil), http.StatusNotFound, "not_found")
	s.refused(s.send(post, "/applications/ejbca/restart", "application/json", strings.NewReader("{}")), http.StatusNotFound, "not_found")
}

func apiWrongInputs(t *testing.T, s *socket) {
	t.Helper()
	for _, c := range []struct {
		method, path, kind, body string
		status                   int
		code                     string
	}{
		{post, "/slots", "application/json", `{"label":"x","mode":"manual","colour":"red"}`, 400, "invalid"},
		{post, "/slots", "application/json", `{"label":"x"`, 400, "invalid"},
		{post, "/slots", "application/json", `{"label":"x"} {}`, 400, "invalid"},
		{post, "/slots", "application/json", `{"label":7}`, 400, "invalid"},
		{post, "/slots", "application/json", `{"code":"!!!"}`, 400, "invalid"},
		{post, "/slots", "text/plain", `{"label":"x","mode":"manual"}`, 415, "invalid"},
		{post, "/slots", "application/json", `{"label":"` + strings.Repeat("x", base.MaxForm) + `"}`, 413, "invalid"},
		{post, "/slots", "application/json", `{"label":"x","mode":"secret","no_backup":true}`, 409, "refused"},
		{post, "/slots", "application/json", `{"label":"a/b c","mode":"generated"}`, 409, "conflict"},
		{post, "/slots", "application/json", `{"label":"` + strings.Repeat("x", 33) + `","mode":"generated"}`, 400, "invalid"},
		{post, "/slots", "", "", 400, "invalid"},
		{post, "/slots/none/activate", "application/json", `{"code":"eA=="}`, 404, "not_found"},
		{post, "/slots", "application/json", `{"label":"x","mode":"generated","sync":"soon","no_backup":true}`, 409, "refused"},
		{get, "/slots/none/sync", "", "", 404, "not_found"},
		{put, "/slots/none/sync", "application/json", `{"mode":"automatic"}`, 404, "not_found"},
		{put, "/slots/a%2Fb%20c/sync", "application/json", `{"mode":"sometimes"}`, 400, "invalid"},
		{put, "/slots/a%2Fb%20c/sync", "application/json", `{"mode":7}`, 400, "invalid"},
		{put, "/slots/a%2Fb%20c/sync", "application/json", `{"most":-1}`, 400, "invalid"},
		{put, "/slots/a%2Fb%20c/sync", "application/json", `{"ready":-1,"dry_run":true}`, 400, "invalid"},
		{put, "/slots/a%2Fb%20c/sync", "application/json", `{"ready":3}`, 409, "refused"},
		{put, "/slots/a%2Fb%20c/sync", "application/json", `{"nodes":["node9"]}`, 409, "refused"},
		{put, "/slots/a%2Fb%20c/sync", "application/json", `{"types":["DSA"]}`, 400, "invalid"},
		{put, "/slots/a%2Fb%20c/sync", "application/json", `{"mode":"automatic","version":1}`, 409, "changed"},
		{put, "/slots/a%2Fb%20c/sync", "application/json", `{"by":"root"}`, 400, "invalid"},
		{get, "/sync/waiting?slot=none", "", "", 404, "not_found"},
		{post, "/sync/release", "application/json", `{"slot":"none","all":true}`, 404, "not_found"},
		{post, "/sync/release", "application/json", `{"slot":"a/b c"}`, 409, "refused"},
		{post, "/sync/release", "application/json", `{"slot":"a/b c","all":true,"keys":["ca"]}`, 409, "refused"},
		{post, "/sync/restore", "application/json", `{"slot":"a/b c","keys":["ca"]}`, 409, "refused"},
		{get, "/sync/plan", "", "", 400, "invalid"},
		{get, "/sync/plan?slot=none", "", "", 404, "not_found"},
		{get, "/sync/plan?slot=a%2Fb+c&to=node9", "", "", 409, "refused"},
		{get, "/sync/packages/none", "", "", 404, "not_found"},
		{post, "/sync/packages", "application/json", `{"slot":"a/b c","to":["node2"]}`, 409, "refused"},
		{post, "/sync/packages", "application/json", `{"slot":"a/b c","certificates":true}`, 409, "refused"},
		{get, "/sync/plan?slot=a%2Fb+c&certificates=1", "", "", 400, "invalid"},
		{get, "/sync/packages?state=lost", "", "", 409, "refused"},
		{post, "/sync/inspect", "application/octet-stream", "no package", 422, "package"},
		{get, "/jobs/none", "", "", 404, "not_found"},
		{get, "/jobs/none?wait=x", "", "", 400, "invalid"},
		{remove, "/cluster/nodes/node2?stolen=1", "", "", 400, "invalid"},
		{get, "/audit?limit=0", "", "", 400, "invalid"},
		{get, "/audit?before=-1", "", "", 400, "invalid"},
		{get, "/audit?since=x", "", "", 400, "invalid"},
		{post, "/audit/export", "application/json", `{"since":"x"}`, 400, "invalid"},
		{put, "/applications/Bad_Name", "application/json", `{}`, 400, "invalid"},
		{get, "/nowhere", "", "", 404, "not_found"},
		{put, "/slots", "", "", 405, "invalid"},
	} {
		var body io.Reader
		if c.body != "" {
			body = strings.NewReader(c.body)
		}
		r := s.send(c.method, c.path, c.kind, body)
		if m := s.refused(r, c.status, c.code); strings.Contains(m, "!!!") || strings.Contains(m, "eA==") {
			t.Errorf("%s %s: the message repeats what was sent: %s", c.method, c.path, m)
		}
	}
}

// apiNeedsToKnowWhoAsks: over TCP nobody is known, so nothing is done.
func apiNeedsToKnowWhoAsks(t *testing.T, a *appliance) {
	for _, path := range []string{"/api/v1/status", "/api/v1/slots"} {
		w := httptest.NewRecorder()
		a.web.API().ServeHTTP(w, httptest.NewRequest(get, path, nil))
		if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), `"denied"`) {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}
