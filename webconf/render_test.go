package webconf

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/auditpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/nodepages"
	"github.com/keyferry/keyferry/webconf/internal/overview"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/peoplepages"
)

// draw returns the HTML of a page.
func draw(v *base.Views, p base.Page) ([]byte, error) {
	d, err := v.RenderPage(p)
	return d.HTML, err
}

// A drawn page is one page in one state.
type drawnPage struct {
	state string
	base.Page
}

// everyPage is every page in every state: without anything, with one of each, with many, when much is
// wrong, and with text that wants to be more than text. With names of states, it returns only those.
func everyPage(only ...string) []drawnPage {
	var list []drawnPage
	for state, v := range map[string]*situation.Situation{
		"empty":    pagetest.PlainSituation(1, 0, 0),
		"one":      pagetest.WithHistory(pagetest.PlainSituation(2, 1, 1), 1, "text"),
		"many":     pagetest.WithHistory(pagetest.PlainSituation(9, 30, 350), 60, "text"),
		"degraded": pagetest.WithCustody(pagetest.Degraded(pagetest.WithHistory(pagetest.PlainSituation(3, 4, 12), 5, "text")), "text"),
		"shared":   pagetest.WithCustody(pagetest.PlainSituation(3, 2, 3), "text"),
		"silent":   silentSituation(),
		"closed":   closedSituation(),
		"together": together(pagetest.PlainSituation(3, 2, 3)),
		"hostile": pagetest.WithHostile(pagetest.WithCustody(pagetest.Degraded(pagetest.WithHistory(pagetest.PlainSituation(3, 1, 6), 6, pagetest.Evil)),
			pagetest.Evil), pagetest.Evil),
	} {
		if len(only) > 0 && !slices.Contains(only, state) {
			continue
		}
		text := "text"
		if state == "hostile" {
			text = pagetest.Evil
		}
		for _, p := range slices.Concat(domainPages(v, text), guidePages(), oneLoginPages(v, text), plainPages(v, text), meansPages(v, text), tokenPages(v, text),
			slotPages(v, text), packagePages(v, text), jobPages(v, text), identityPages(v, text), keysPages(v, text), settingsPages(v, text), slotSyncPages(v, text),
			waitingPages(v, text), backupPages(v, text), destinationPages(text), notificationPages(v.Now, text), issuingPages(v, text), escrowPages(v, text),
			exportPages(text), minutesPages(v.Now, text), signingPages(v, text), modulePages(v, text)) {
			p.Permits = func(model.Permission, string) bool { return state != "silent" }
			p.Account, p.Node, p.Cluster, p.Notes = "alice", v.Node, v.State.Cluster.Name, []string{text}
			p.AddClusterData(v, p, p.Nav)
			list = append(list, drawnPage{state, p})
		}
		for _, p := range slices.Concat(outsidePages(text), startPages(text), restorePages(text)) {
			p.Node, p.Cluster, p.Theme = v.Node, v.State.Cluster.Name, "dark"
			list = append(list, drawnPage{state, p})
		}
	}
	return list
}

// silentSituation is a cluster of which this node sees nothing but itself.
func silentSituation() *situation.Situation {
	v := pagetest.PlainSituation(3, 2, 3)
	for _, name := range []string{"node2", "node3"} {
		v.Seen[name] = acts.Seen{Error: "no route to host"}
		for i := range v.Coverage {
			v.Coverage[i].Nodes[name] = coverage.Unknown
		}
	}
	v.Summary = coverage.Summarize(v.Coverage)
	return v
}

func failed(name, text string) *base.Form {
	f := base.NewForm(name, map[string]string{"name": text, "label": text, "kind": "command", "target": text, "mode": "manual", "hours": text})
	f.Fail("", "%s", text)
	for _, field := range []string{"name", "code", "old", "new", "again", "password", "present", "package", "to", "node", "hours", "label", "days",
		"passphrase", "threshold", "cluster", "address", "end", "id", "last"} {
		f.Fail(field, "%s", text)
	}
	return f
}

func plainPages(v *situation.Situation, text string) []base.Page {
	list := []base.Page{
		{Name: "overview", Title: "Overview", Nav: "/", Data: alertpages.NewOverviewView(v, v.Alerts())},
		{Name: "alerts", Title: "Alerts", Nav: "/alerts", Data: alertpages.NewAlertsView(v, v.Alerts())},
		{Name: "alerts", Title: "Alerts", Nav: "/alerts", Data: alertpages.NewAlertsView(v, v.Alerts()), Compared: v.Now.Add(-time.Minute)},
		{Name: "comparing", Title: "Overview", Nav: "/"},
		{Name: "error", Title: text, Data: base.ErrorView{Status: 500, Message: text}},
		base.ReviewView{Review: review.Review{Loss: "0123456789ab-1", Warning: text,
			Consequences: []review.Consequence{{Kind: review.Keys, Subject: text, Text: text}}},
			Path: "/people/anna/remove", Back: "/people", Nodes: []string{"node2"}, Results: "/results/1"}.Page(),
	}
	for _, l := range []coverage.Losses{{Node: "node2", Member: true, Owner: true, Alone: 1, Keys: 2, Apps: []string{text},
		Slots: []coverage.LossesSlot{{Slot: text, Keys: 1, Alone: 1, Shared: true}, {Slot: "b", Others: []string{"node1", text}}}},
		{Node: "node2", Member: true, Answers: true}, {Node: "node9"}} {
		list = append(list, nodepages.ReplacingRemoval.PageOf(v, coverage.Theft{Losses: l}, base.NewForm("replace", nil)))
	}
	list = append(list, readinessPages(v, text)...)
	list = append(list, nodePages(v, text)...)
	list = append(list, stolenPages(v, text)...)
	list = append(list, recoverPages(v, text)...)
	list = append(list, destroyPages(v, text)...)
	list = append(list, conflictPages(v, text)...)
	list = append(list, auditEntryPages(v, text)...)
	list = append(list, approvalPages(v, text)...)
	list = append(list, adminPages(v, text)...)
	list = append(list, keyListPages(v, text)...)
	if len(v.Coverage) > 0 {
		list = append(list, keyPages(v, text)...)
	}
	return list
}

// coveringOf is a signature of node2 that is good, or not.
func coveringOf(err error) auditpages.Covering {
	return func(seq uint64) (model.Checkpoint, bool, error) {
		return model.Checkpoint{Node: "node2", Seq: seq + 1, Time: time.Now()}, true, err
	}
}

func auditEntryPages(v *situation.Situation, text string) (list []base.Page) {
	if len(v.State.Audit) == 0 {
		return nil
	}
	none := func(uint64) (model.Checkpoint, bool, error) { return model.Checkpoint{}, false, nil }
	for _, cover := range []auditpages.Covering{coveringOf(nil), coveringOf(errors.New(text)), none} {
		for _, seq := range []uint64{1, 2, uint64(len(v.State.Audit))} {
			data, err := auditpages.NewAuditEntryView(v, seq, cover)
			if err != nil {
				panic(err)
			}
			list = append(list, base.Page{Name: "auditentry", Title: "Entry", Nav: "/audit", Data: data})
		}
	}
	return list
}

func approvalPages(v *situation.Situation, text string) []base.Page {
	plain := approvals.View{ID: "abc", Hash: fmt.Sprintf("%064x", 7), Act: "node.remove", Object: "node/" + text, Detail: text, Exactly: text, Node: "node1",
		Asker: model.Actor{Kind: model.ByAccount, Name: text}, Created: v.Now, Expires: v.Now.Add(time.Hour), State: model.ApprovalWaiting, Has: 1, Needs: 2,
		Votes: []model.Vote{{Account: text, Node: "node2", Time: v.Now}}}
	change := func(f func(*approvals.View)) approvals.View { a := plain; f(&a); return a }
	all := []approvals.View{plain,
		change(func(a *approvals.View) { a.MayDecide = true }),
		change(func(a *approvals.View) { a.MayDecide, a.Voted, a.Votes = true, true, nil }),
		change(func(a *approvals.View) { a.Mine, a.Repeats, a.Exactly = true, true, "" }),
		change(func(a *approvals.View) { a.Mine, a.Repeats, a.Has = true, true, 2 }),
		change(func(a *approvals.View) { a.Needs, a.Access = 0, &explain.ApprovalPreview{Summary: text, Warning: text} }),
		change(func(a *approvals.View) {
			a.From, a.Requires = []string{text, "ca"}, []model.Requirement{{Act: text, Role: text, Signed: true, Needs: 2},
				{Act: "seat.level", Officer: true, Role: model.SecurityOfficer, Needs: 1}}
			a.Access = &explain.ApprovalPreview{Summary: text,
				Sections: []explain.Section{{Title: text, Note: text, Lines: []explain.Line{{Who: text, How: text, Before: text, Names: []string{text, "b"}}}}}}
		}),
		change(func(a *approvals.View) {
			key := approvals.Key{Slot: text, Label: text, Type: "EC P-384", Fingerprint: fmt.Sprintf("%064x", 8)}
			a.Keys, a.Reaches, a.Notes, a.Void = []approvals.Key{key, {Slot: "ca", Fingerprint: "12"}}, []approvals.Key{key}, []string{text}, []string{text}
		}),
	}
	for _, state := range []model.ApprovalState{model.ApprovalUsed, model.ApprovalFailed, model.ApprovalRejected, model.ApprovalWithdrawn, model.ApprovalExpired} {
		all = append(all, change(func(a *approvals.View) { a.State, a.Ended, a.Result, a.Act = state, v.Now, text, "policy.remove" }))
	}
	policies := []approvals.PolicyView{{Policy: model.Policy{Act: "sync.build", Needs: 2, Role: model.SecurityOfficer, Set: v.Now, By: "account/" + text},
		Could: 3}, {Policy: model.Policy{Act: text, Needs: 1, Role: text}, Could: 1}}
	list := []base.Page{
		{Name: "approvals", Title: "Approvals", Nav: "/approvals", Data: peoplepages.NewApprovalsView(listing.Request{}, nil, nil, nil)},
		{Name: "approvals", Title: "Approvals", Nav: "/approvals",
			Data: peoplepages.NewApprovalsView(listing.Request{}, all, overview.Waits(v, model.Actor{Kind: model.ByAccount, Name: "alice"}), policies)},
	}
	for _, sign := range []approvals.Signing{{Password: true}, {Password: true, Passkey: "{}"}} {
		data := peoplepages.NewRequestView(v, change(func(a *approvals.View) { a.MayDecide = true }), base.SavedForm{})
		data.Sign = sign
		list = append(list, base.Page{Name: "approval", Title: "Approval", Nav: "/approvals", Data: data})
	}
	for _, a := range all {
		for _, f := range []*base.Form{nil, failed("reject", text), failed("approve", text)} {
			list = append(list, base.Page{Name: "approval", Title: "Approval", Nav: "/approvals", Form: f, Data: peoplepages.NewRequestView(v, a, base.SavedForm{})})
		}
		a.Node = "node2"
		list = append(list, base.Page{Name: "approval", Title: "Approval", Nav: "/approvals", Data: peoplepages.NewRequestView(v, a, base.SavedForm{})})
		a.Node = "node1"
		list = append(list, base.Page{Name: "approval", Title: "Approval", Nav: "/approvals",
			Data: peoplepages.NewRequestView(v, a, base.SavedForm{Path: "/sync/make", Fields: []base.Given{{Name: "slot", Value: text}}})})
	}
	return list
}

func jobPages(v *situation.Situation, text string) []base.Page {
	actor := model.Actor{Kind: model.ByAccount, Name: text}
	staged := &coverage.Staged{SHA256: fmt.Sprintf("%064x", 1),
		Header: syncpkg.Header{ID: fmt.Sprintf("%032x", 1), Slot: text, Receivers: []string{"node2", "node3"}, Expires: v.Now}}
	report := &acts.ImportReport{Package: staged.Header.ID, Slot: text, Imported: 1, There: 1, Conflicts: 1, Failed: 1, Keys: receiptOf(text).Keys,
		Receipt: true, Unkept: text,
		Restarts: []acts.RestartResult{{App: text, OK: true}, {App: "b", Detail: text}}}
	jobs := []acts.Job{
		{ID: "a", Kind: "build", Object: "slot/" + text, Actor: actor, State: acts.JobRunning, Began: v.Now},
		{ID: "b", Kind: "import", Object: "slot/" + text, Actor: actor, State: acts.JobRunning, Began: v.Now, Done: 3, Total: 10,
			Log: []acts.JobLine{{Time: v.Now, Text: text}}, Report: report},
		{ID: "c", Kind: "build", Object: "slot/" + text, Actor: actor, State: acts.JobDone, Began: v.Now, Ended: v.Now, Result: "x"},
		{ID: "d", Kind: "import", Object: "slot/" + text, Actor: actor, State: acts.JobFailed, Began: v.Now, Ended: v.Now, Error: text, Report: report},
		{ID: "f", Kind: "activate", Object: "cluster/" + text, Actor: actor, State: acts.JobFailed, Began: v.Now, Ended: v.Now, Done: 1, Total: 5,
			Error: text, Openings: []acts.Opening{
				{Slot: text, Node: "node1", Result: acts.Opened}, {Slot: text, Node: "node2", Result: acts.NotOpened, Detail: text},
				{Slot: text, Node: "node3", Result: acts.Waits, Detail: "1 of 2"},
				{Slot: text, Node: "node4", Result: acts.Unreachable, Detail: text}, {Slot: text, Node: "node5", Result: acts.Changed}}},
		{ID: "h", Kind: acts.OnNodes, Act: model.ActSlotSetMode, Object: "slot/" + text, Actor: actor, State: acts.JobFailed, Began: v.Now, Ended: v.Now,
			Done: 1, Total: 2, Error: text, Turns: []acts.Turn{{Node: "node1", Result: "done"}, {Node: "node2", Result: "refused", Detail: text}}},
		{ID: "g", Kind: "activate", Object: "cluster/" + text, Actor: actor, State: acts.JobRunning, Began: v.Now, Done: 1, Total: 5},
		{ID: "e", Kind: text, Object: text, Actor: actor, State: acts.JobDone, Began: v.Now, Report: &acts.ImportReport{Package: "p"}},
	}
	list := []base.Page{{Name: "jobs", Title: "Jobs", Nav: "/jobs", Data: listing.New(listing.Request{}, nil, 5, alertpages.JobColumns...)},
		{Name: "jobs", Title: "Jobs", Nav: "/jobs", Refresh: 3, Data: listing.New(listing.Request{}, jobs, 5, alertpages.JobColumns...)}}
	for _, j := range jobs {
		list = append(list, base.Page{Name: "job", Title: "Job", Nav: "/jobs", Data: alertpages.NewJobView(j, staged)},
			base.Page{Name: "job", Title: "Job", Nav: "/jobs", Data: alertpages.NewJobView(j, nil)})
	}
	return list
}

// outsidePages are for people who are not logged in.
func outsidePages(text string) []base.Page {
	list := []base.Page{
		{Name: "login", Title: "Log in", Form: base.NewForm("login", nil),
			Data: peoplepages.LoginView{Next: "/", Ended: true, Notice: strings.Repeat("staffonly", 55), Idle: "15 min", Life: "8 h"}},
		{Name: "login", Title: "Log in", Form: failed("login", text),
			Data: peoplepages.LoginView{Notice: text, Next: text, Idle: "15 min", Life: "8 h", Passkeys: true, Company: true, Outage: text,
				Certificate: &peoplepages.CertificateView{Account: text, Subject: text}}},
		{Name: "code", Title: "Code", Form: base.NewForm("code", nil), Data: peoplepages.CodeView{Next: "/"}},
		{Name: "code", Title: "Code", Form: failed("code", text), Data: peoplepages.CodeView{Next: text}},
		{Name: "passkey", Title: "Log in with a passkey", Script: peoplepages.PasskeyScript,
			Data: peoplepages.PasskeyView{Act: "get", Options: `{"a":"` + text + `"}`, Action: "/login/passkey", Next: text, Button: "Log in", Other: "/login"}},
		{Name: "passkey", Title: "Log in with a passkey", Script: peoplepages.PasskeyScript, Form: failed("passkey", text),
			Data: peoplepages.PasskeyView{Act: "get", Options: "{}", Action: "/login/passkey", Next: "/", Button: "Log in", Other: "/login"}},
		{Name: "setup", Title: "First start", Form: base.NewForm("setup", nil), Data: peoplepages.SetupView{Fingerprint: "AA:BB", Cluster: "ca"}},
		{Name: "setup", Title: "First start", Form: failed("setup", text), Data: peoplepages.SetupView{Fingerprint: "", Cluster: text}},
		{Name: "removed", Title: "Removed", Data: nodepages.RemovedView{Node: "node1", Cluster: text, Module: text, Since: time.Now(), Left: nil}},
		{Name: "removed", Title: "Removed", Data: nodepages.RemovedView{Node: "node1", Cluster: text, Module: text, Since: time.Now(),
			Left: &node.LeftBehind{Node: text, Time: time.Now(), By: text}}},
		{Name: "leave", Title: "Leave", Form: failed("leave", text), Data: nodepages.LeaveView{Node: "node1", Cluster: text}},
		{Name: "leave", Title: "Leave", Form: base.NewForm("leave", nil), Data: nodepages.LeaveView{Node: "node1", Cluster: text, Obstacle: text}},
		{Name: "leave", Title: "Left", Data: nodepages.LeaveView{Node: "node1", Cluster: text, Done: true}},
		base.OnwardPage("You are being taken to your company’s login.", "/login?next="+text),
	}
	for _, status := range []int{403, 404, 409, 429, 500, 503} {
		list = append(list, base.Page{Name: "error", Title: "Error", Data: base.ErrorView{Status: status, Message: text}})
	}
	return list
}

// TestEveryPage draws every page in every state, looks at the HTML as a strict reader would, and compares its icons with the sprite.
func TestEveryPage(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}
	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}
	drawn, icons := map[string]int{}, map[string]bool{}
	for _, p := range everyPage() {
		html, err := draw(views, p.Page)
		if err != nil {
			t.Errorf("%s, %s: %v", p.Name, p.state, err)
			continue
		}
		drawn[p.Name]++
		for _, m := range iconUse.FindAllSubmatch(html, -1) {
			icons[string(m[1])] = true
		}
		for _, script := range []string{p.Script, base.ConsoleScript} { // any other script is a complaint
			html = bytes.Replace(html, []byte(`<script src="`+files.URL(script)+`" defer></script>`), nil, 1)
		}
		for _, complaint := range inspect(string(html)) {
			t.Errorf("%s, %s: %s", p.Name, p.state, complaint)
		}
	}
	for _, name := range views.Pages {
		if drawn[name] < 2 {
			t.Errorf("template %s was drawn %d times", name, drawn[name])
		}
	}
	checkIcons(t, icons)
}

func newViews(files *base.Static) (*base.Views, error) {
	v := base.NewLazyViews(files, templateFunctions())
	return v, v.Parse()
}
