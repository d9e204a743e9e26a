package webconf

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/overview"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// overviewWithSteps returns the overview as a user with every permission sees it.
func overviewWithSteps(v *situation.Situation, hidden bool) base.Page {
	o := alertpages.NewOverviewView(v, v.Alerts())
	o.SetSteps("officer", func(string) bool { return true })
	o.StepsHidden = hidden
	o.Usage = clientpages.NewUsageView("Use", pagetest.SomeUse(v.Now, "node2"))
	return base.Page{Name: "overview", Title: "Overview", Nav: "/", Data: o}
}

// TestFirstSteps takes one thing away from a safe cluster, and checks which steps are no longer done.
func TestFirstSteps(t *testing.T) {
	type sit = *situation.Situation
	account := func(name string, change func(*model.Account)) func(sit) {
		return func(v sit) {
			a := v.State.Accounts[name]
			change(&a)
			v.State.Accounts[name] = a
		}
	}

	runs := func(change func(*model.BackupRun)) func(sit) {
		return func(v sit) {
			for _, runs := range v.State.Backup.Runs {
				change(&runs[0])
			}
		}
	}

	untested := func(v sit) { v.State.Notices.Recipients[0].Delivered = time.Time{} }
	for name, c := range map[string]struct {
		change func(sit)
		want   string // number, state and link of the steps that are not done
	}{
		"safe":               {func(sit) {}, ""},
		"two nodes":          {func(v sit) { withoutSlot(v, "Slot01", "node3"); delete(v.State.Nodes, "node3") }, "1 open /cluster/invitations"},
		"a node is offline":  {func(v sit) { pagetest.TakeOffline(v, "node3") }, "1 unconfirmed /cluster"},
		"a node has no vote": {func(v sit) { v.Status.Voters = v.Status.Voters[:2] }, "1 unconfirmed /cluster"},
		"a node has no slot": {func(v sit) { withoutSlot(v, "Slot01", "node3") }, "3 open /on/node3/add-slots"},
		"no slot": {func(v sit) {
			v.State.Slots = nil
			v.Slots = nil
			v.Coverage = nil
		}, "3 open /new-slot, 4 open , 6 open "},
		"no key":             {func(v sit) { v.Coverage = nil }, "4 open /new-key, 6 open "},
		"the slot is closed": {func(v sit) { pagetest.CloseEverywhere(v, "Slot01", "") }, "3 unconfirmed /slots"},

		"no recovery code":     {func(v sit) { v.State.Backup = model.Backup{} }, "2 open /backups/code, 5 open , 6 open "},
		"backups on the nodes": {runs(func(r *model.BackupRun) { r.Local = true }), "5 open /backups/new-destination"},
		"nothing was written": {runs(func(r *model.BackupRun) {
			r.Good = time.Time{}
			r.Error = "refused"
		}), "5 open /backups/destinations, 6 open "},
		"the destination is off": {runs(func(r *model.BackupRun) { r.Unlisted = "refused" }), "5 unconfirmed /backups"},
		"no drill":               {func(v sit) { v.State.Backup.Drills = nil }, "6 open /backups/drills"},
		"a drill of no keys":     {func(v sit) { v.State.Backup.Drills[0].Proved = 0 }, "6 open /backups/drills"},
		"a failed drill":         {func(v sit) { v.State.Backup.Drills[0].Failed = 1 }, "6 open /backups/drills"},
		"a drill of an old code": {func(v sit) { v.State.Backup.Drills[0].Opens = "old" }, "6 open /backups/drills"},
		"a later drill failed": {func(v sit) {
			v.State.Backup.Drills = append(v.State.Backup.Drills, model.Drill{Time: v.Now, Failed: 1, Opens: catalog.Opens(v.State)})
		}, "6 unconfirmed /backups/drills"},

		"an added destination on a node": {func(v sit) {
			runs(func(r *model.BackupRun) { r.Local = true })(v)
			v.State.Destinations = map[string]model.Destination{"nas": {}}
		}, "5 open /backups/destinations"},
		"a recipient that no node can use": {func(v sit) {
			v.State.Notices.Recipients = nil
			v.State.Recipients = map[string]model.Recipient{"ops": {}}
		}, "7 open /notifications"},

		"no recipient":          {func(v sit) { v.State.Notices.Recipients = nil }, "7 open /notifications/new"},
		"an untested recipient": {untested, "7 open /notifications"},
		"a test has arrived":    {func(v sit) { untested(v); v.NodeRecipients = []notify.NodeRecipient{{Name: "ops", Delivered: v.Now}} }, ""},
		"a test has failed":     {func(v sit) { v.NodeRecipients = []notify.NodeRecipient{{Name: "ops", Failed: v.Now}} }, "7 unconfirmed /notifications"},
		"no longer allowed":     {func(v sit) { v.NodeRecipients = []notify.NodeRecipient{{Name: "ops", Unusable: "not allowed"}} }, "7 unconfirmed /notifications"},
		"the recipient fails":   {func(v sit) { v.State.Notices.Recipients[0].Failures = 1 }, "7 unconfirmed /notifications"},

		"a disabled officer":   {account("second", func(a *model.Account) { a.Disabled = true }), "8 open /new-person?role=" + model.SecurityOfficer},
		"the founder":          {account("officer", func(a *model.Account) { a.Given.By = "root" }), ""},
		"a temporary password": {account("second", func(a *model.Account) { a.MustChange = true }), "8 open /people"},
		"only a passkey": {account("officer", func(a *model.Account) { a.Factors = model.Factors{Passkeys: []model.Passkey{{}}} }),
			"9 open /account/totp"},
		"the other has no factor": {account("second", func(a *model.Account) { a.Factors = model.Factors{} }), "9 open /people"},
	} {
		v := pagetest.SafeSituation()
		c.change(v)
		v.Summary = coverage.Summarize(v.Coverage)
		pagetest.BackUp(v.State)

		var got []string
		for i, step := range overview.Of(v, v.Alerts()).FirstSteps("officer") {
			if step.State != overview.Done {
				got = append(got, fmt.Sprintf("%d %s %s", i+1, step.State, step.Path))
			}
		}

		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if shown := overviewWithSteps(v, false).Data.(alertpages.OverviewView).Steps != nil; shown != strings.Contains(c.want, "open") {
			t.Errorf("%s: the list is shown: %v", name, shown)
		}
	}

	v := pagetest.SafeSituation()
	v.Status.Quorum = false
	if steps := overview.Of(v, v.Alerts()).FirstSteps("officer"); steps != nil {
		t.Errorf("steps from an outdated state: %+v", steps)
	}
}

// A change is not backed up for a moment. That is neither green nor a warning, unless it lasts.
func TestBackupFollows(t *testing.T) {
	for age, want := range map[time.Duration]string{time.Second: "mute", time.Hour: "warn"} {
		v := pagetest.SafeSituation()
		v.State.Accounts["new"] = model.Account{Name: "new"}
		v.State.Audit = []model.Entry{{Time: v.Now.Add(-age)}}
		if o := overview.Of(v, v.Alerts()); o.Verdict.Tone != want || o.Tiles[3].Mark.Tone != want {
			t.Errorf("after %v: %+v, %+v", age, o.Verdict, o.Tiles[3])
		}
		pagetest.TakeOffline(v, "node3") // an alert about something else
		step := overview.Of(v, v.Alerts()).FirstSteps("officer")[4]
		if follows := want == "mute"; (step.State == overview.Done) != follows || strings.Contains(step.Detail, "latest changes follows") != follows {
			t.Errorf("after %v: %+v", age, step)
		}
	}
}

// firstStepsPages returns the pages of the first steps in each of their states.
func firstStepsPages(v *situation.Situation, text string) []base.Page {
	offers := slotpages.AddSlotsView{Node: v.Node}
	offers.Add(slotpages.SlotOffer{Slot: text, Mode: model.Manual, Module: text, Notes: []string{text}})
	offers.Add(slotpages.SlotOffer{Slot: "b", Mode: model.Generated, Module: text})
	offers.Add(slotpages.SlotOffer{Slot: text, Notes: []string{text}, Link: base.Crumb{Text: "Show tokens", Path: "/hsm"}})
	return []base.Page{overviewWithSteps(v, false), overviewWithSteps(v, true),
		slotpages.AddSlotsPageOf(offers, base.NewForm("add", nil)), slotpages.AddSlotsPageOf(slotpages.AddSlotsView{Node: v.Node}, base.NewForm("add", nil))}
}

// dismissesSteps hides the first steps in one browser, and brings them back.
func dismissesSteps(t *testing.T, b, other *browser) {
	shows := func(b *browser) bool { return strings.Contains(b.get("/").text(), "A recipient for alerts") }
	b.follow(b.post("/first-steps", "steps", "hide")).wants(t, http.StatusOK, "First steps: ")
	if shows(b) || !shows(other) {
		t.Error("the steps are not hidden in exactly the browser that has dismissed them")
	}
	b.post("/first-steps", "steps", "show")
	if !shows(b) {
		t.Error("the steps do not come back")
	}
}

// addsSlots gives node2 the slots that only the node of b has: "CA" in manual mode, and "Web" in generated mode.
func addsSlots(t *testing.T, b, approver *browser, node2 *appliance) {
	const path, code, other = "/on/node2/add-slots", testCode, "a code for node2"
	ca := slotpages.SlotOffer{Slot: "CA"}.Field()
	web := slotpages.SlotOffer{Slot: "Web"}.Field()
	eventually(t, "the overview offers the slots", func() bool {
		front := b.get("/")
		return strings.Contains(front.text(), "No slots: node2") && strings.Contains(front.body, `href="`+path+`"`)
	})
	eventually(t, "node2 knows the slots", func() bool { return len(node2.State().Slots) == 2 })
	b.get(path).wants(t, http.StatusOK, "CA manual mode", "Web generated mode")
	b.post(path).wants(t, http.StatusUnprocessableEntity, "Select at least one slot.")
	b.post(path, "slots", web, "slots", "00").wants(t, http.StatusUnprocessableEntity, "nothing was created")
	b.post(path, "slots", ca, "slots", web, "code-"+ca, code, "again-"+ca, code+"!").wants(t, http.StatusUnprocessableEntity, "authentication code of CA differ")
	b.post(path, "slots", ca, "code-"+ca, other, "again-"+ca, other).wants(t, http.StatusUnprocessableEntity, "is not that of slot", "has created no token")

	// A slot that needs approval does not hold up the others.
	b.follow(b.post("/policies", "act", "slot.create", "slot", "CA", "needs", "1")).wants(t, http.StatusOK, "now needs approval")
	b.post(path, "slots", ca, "slots", web, "code-"+ca, code, "again-"+ca, code).
		wants(t, http.StatusUnprocessableEntity, "Created 1 slot on node2: Web.", "Slot CA waits for approval")
	for id := range node2.State().Approvals {
		eventually(t, "node1 has the request", func() bool { return approver.get(paths.Approval(id)).status == http.StatusOK })
		approver.follow(approver.approves(paths.Approval(id))).wants(t, http.StatusOK, "Your approval has been recorded.")
	}

	b.follow(b.post(path, "slots", ca, "code-"+ca, code, "again-"+ca, code)).wants(t, http.StatusOK, "Created 1 slot on node2: CA.")
	var got []string
	for _, slot := range node2.Slots.Here() {
		got = append(got, fmt.Sprint(slot.Label, " ", slot.Mode, " ", slot.State))
	}

	if !slices.Equal(got, []string{"CA manual active", "Web generated active"}) {
		t.Errorf("node2 has %q", got)
	}
	b.get(path).wants(t, http.StatusOK, "There is no slot to add")
}
