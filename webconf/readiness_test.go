package webconf

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/readiness"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/overview"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// setupItems are the items of the readiness that SafeSituation has closed.
var setupItems = strings.Fields("nodes recovery-code slot key backup drill recipient officers second-factor")

// TestStepsOfTheSetup takes one thing away from a safe cluster, and checks which items are no longer closed.
func TestStepsOfTheSetup(t *testing.T) {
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
		want   string // ID, state and link of the items that are not closed and confirmed
	}{
		"safe":               {func(sit) {}, ""},
		"two nodes":          {func(v sit) { withoutSlot(v, "Slot01", "node3"); delete(v.State.Nodes, "node3") }, "nodes open /cluster/invitations"},
		"a node is offline":  {func(v sit) { pagetest.TakeOffline(v, "node3") }, "nodes unconfirmed /cluster"},
		"a node has no vote": {func(v sit) { v.Status.Voters = v.Status.Voters[:2] }, "nodes unconfirmed /cluster"},
		"a node has no slot": {func(v sit) { withoutSlot(v, "Slot01", "node3") }, "slot open /on/node3/add-slots"},
		"no slot": {func(v sit) {
			v.State.Slots = nil
			v.Slots = nil
			v.Coverage = nil
		}, "slot open /new-slot, key open /slots, drill open /backups/drills"},
		"no key":             {func(v sit) { v.Coverage = nil }, "key open /new-key, drill open /backups/drills"},
		"the slot is closed": {func(v sit) { pagetest.CloseEverywhere(v, "Slot01", "") }, ""},

		"no recovery code":     {func(v sit) { v.State.Backup = model.Backup{} }, "recovery-code open /backups/code, backup open /backups, drill open /backups/drills"},
		"backups on the nodes": {runs(func(r *model.BackupRun) { r.Local = true }), "backup open /backups/new-destination"},
		"nothing was written": {runs(func(r *model.BackupRun) {
			r.Good = time.Time{}
			r.Error = "refused"
		}), "backup open /backups/destinations, drill open /backups/drills"},
		"the destination is off": {runs(func(r *model.BackupRun) { r.Unlisted = "refused" }), "backup unconfirmed /backups"},
		"no drill":               {func(v sit) { v.State.Backup.Drills = nil }, "drill open /backups/drills"},
		"a drill of no keys":     {func(v sit) { v.State.Backup.Drills[0].Proved = 0 }, "drill open /backups/drills"},
		"a failed drill":         {func(v sit) { v.State.Backup.Drills[0].Failed = 1 }, "drill open /backups/drills"},
		"a drill of an old code": {func(v sit) { v.State.Backup.Drills[0].Opens = "old" }, "drill open /backups/drills"},
		"a later drill failed": {func(v sit) {
			v.State.Backup.Drills = append(v.State.Backup.Drills, model.Drill{Time: v.Now, Failed: 1, Opens: catalog.Opens(v.State)})
		}, "drill open /backups/drills"},

		"an added destination on a node": {func(v sit) {
			runs(func(r *model.BackupRun) { r.Local = true })(v)
			v.State.Destinations = map[string]model.Destination{"nas": {}}
		}, "backup open /backups/new-destination"},
		"a recipient that no node can use": {func(v sit) {
			v.State.Notices.Recipients = nil
			v.State.Recipients = map[string]model.Recipient{"ops": {}}
		}, "recipient open /notifications"},

		"no recipient":          {func(v sit) { v.State.Notices.Recipients = nil }, "recipient open /notifications/new"},
		"an untested recipient": {untested, "recipient open /notifications"},
		"a test has arrived":    {func(v sit) { untested(v); v.NodeRecipients = []notify.NodeRecipient{{Name: "ops", Delivered: v.Now}} }, ""},
		"a test has failed":     {func(v sit) { v.NodeRecipients = []notify.NodeRecipient{{Name: "ops", Failed: v.Now}} }, "recipient unconfirmed /notifications"},
		"no longer allowed":     {func(v sit) { v.NodeRecipients = []notify.NodeRecipient{{Name: "ops", Unusable: "not allowed"}} }, "recipient unconfirmed /notifications"},
		"the recipient fails":   {func(v sit) { v.State.Notices.Recipients[0].Failures = 1 }, "recipient unconfirmed /notifications"},

		"a disabled officer":   {account("second", func(a *model.Account) { a.Disabled = true }), "officers open /new-person?role=" + model.SecurityOfficer},
		"the founder":          {account("officer", func(a *model.Account) { a.Given.By = "root" }), ""},
		"a temporary password": {account("second", func(a *model.Account) { a.MustChange = true }), "officers open /people"},
		"only a passkey": {account("officer", func(a *model.Account) { a.Factors = model.Factors{Passkeys: []model.Passkey{{}}} }),
			"second-factor open /account/totp"},
		"the other has no factor": {account("second", func(a *model.Account) { a.Factors = model.Factors{} }), "second-factor open /account/totp"},
	} {
		v := pagetest.SafeSituation()
		c.change(v)
		v.Summary = coverage.Summarize(v.Coverage)
		pagetest.BackUp(v.State)

		var got []string
		for _, item := range readiness.ReportOf(v).Items {
			switch {
			case !slices.Contains(setupItems, item.ID):
			case item.Unconfirmed:
				got = append(got, item.ID+" unconfirmed "+item.Path)
			case item.State != readiness.Closed:
				got = append(got, fmt.Sprint(item.ID, " ", item.State, " ", item.Path))
			}
		}

		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}

	v := pagetest.SafeSituation()
	v.Status.Quorum = false
	if o := alertpages.NewOverviewView(v, v.Alerts()); o.ShowsItems || !o.Readiness.Outdated {
		t.Errorf("items from an outdated state: %+v", o.Readiness)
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
		item, _ := readiness.ReportOf(v).Find("backup")
		if follows := want == "mute"; item.Unconfirmed == follows || strings.Contains(item.Detail, "latest changes follows") != follows {
			t.Errorf("after %v: %+v", age, item)
		}
	}
}

// readinessPages returns the pages of the readiness, with items in each state.
func readinessPages(v *situation.Situation, text string) []base.Page {
	offers := slotpages.AddSlotsView{Node: v.Node}
	offers.Add(slotpages.SlotOffer{Slot: text, Mode: model.Manual, Module: text, Notes: []string{text}})
	offers.Add(slotpages.SlotOffer{Slot: "b", Mode: model.Generated, Module: text})
	offers.Add(slotpages.SlotOffer{Slot: text, Notes: []string{text}, Link: base.Crumb{Text: "Show tokens", Path: "/hsm"}})

	accepted := []readiness.Acceptance{{Slots: []string{text}, By: "account/" + text, Time: v.Now, Reason: text}}
	advice := readiness.Advice{Detail: text, Action: text, Path: "/slots"}
	open := readiness.Item{ID: "hardware", Title: "Open", State: readiness.Open, Risk: text, Advice: advice, Slots: []string{text, "b"}, Acceptances: accepted}
	r := readiness.ReportOf(v)
	r.AcceptedKeys = 2
	r.Items = append(r.Items, open, readiness.Item{ID: "a", Title: "Accepted", State: readiness.Accepted, Advice: advice, Acceptances: accepted},
		readiness.Item{ID: "b", Title: "Closed", State: readiness.Closed, Advice: advice, Unconfirmed: true})

	withCA := alertpages.NewOverviewView(v, v.Alerts())
	withCA.Readiness.CAKeys = true
	withCA.Usage = clientpages.NewUsageView("Use", pagetest.SomeUse(v.Now, "node2"))

	return []base.Page{{Name: "overview", Title: "Overview", Nav: "/", Data: withCA},
		alertpages.ReadinessPageOf(r, nil), alertpages.AcceptRiskDialog(open).Page(base.NewForm("accept", nil)),
		slotpages.AddSlotsPageOf(offers, base.NewForm("add", nil)), slotpages.AddSlotsPageOf(slotpages.AddSlotsView{Node: v.Node}, base.NewForm("add", nil))}
}

// acceptsRisk accepts an item in the browser of an officer, and withdraws that.
func acceptsRisk(t *testing.T, officer, auditor *browser) {
	const item = paths.Readiness + "/nodes"
	officer.get(item+"/accept").wants(t, http.StatusOK, "If one node fails", "2 so far")
	officer.post(item+"/accept", "reason", " ").wants(t, http.StatusUnprocessableEntity, "reason is needed")
	officer.post(item+"/accept", "reason", "a lab", "version", "earlier").wants(t, http.StatusUnprocessableEntity, "has changed since you saw it")
	officer.get(paths.Readiness+"/unknown/accept").wants(t, http.StatusNotFound)
	auditor.post(item+"/accept", "reason", "a lab").wants(t, http.StatusForbidden)

	page := auditor.get(paths.Readiness)
	page.wants(t, http.StatusOK, "“Add node” needs the role security-officer.")
	if !regexp.MustCompile(`class="banner warn">.*<b>Not ready for production`).MatchString(page.body) {
		t.Error("the verdict is not shown as a warning")
	}

	officer.follow(officer.post(item+"/accept", "reason", "a lab")).wants(t, http.StatusOK, "Accepted by "+testAccount, "a lab")
	if text := auditor.get(paths.Readiness).text(); !strings.Contains(text, "a lab") || strings.Contains(text, "Withdraw") {
		t.Errorf("an auditor sees: %s", text)
	}
	if text := officer.follow(officer.post(item + "/withdraw")).text(); strings.Contains(text, "a lab") {
		t.Errorf("after the withdrawal: %s", text)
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
		wants(t, http.StatusOK, "Created 1 slot on node2: Web.", "Slot CA waits for approval", "Show request")
	for id := range node2.State().Approvals {
		if !strings.Contains(b.get(path).body, paths.Approval(id)+`"`) {
			t.Error("the form has no link to its request")
		}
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

// The overview is green only if no open item puts the key of a CA at risk.
func TestVerdictWithOpenItems(t *testing.T) {
	v := pagetest.SafeSituation()
	pagetest.BackUp(v.State)
	if o := overview.Of(v, v.Alerts()); o.Verdict.Tone != "ok" || o.Readiness.Open == 0 {
		t.Errorf("without a CA: %+v, %d open items", o.Verdict, o.Readiness.Open)
	}

	v.CAs = []issuing.CA{{Slot: "Slot01", Ends: v.Now.AddDate(9, 0, 0)}}
	if o := overview.Of(v, v.Alerts()); o.Verdict.Tone != "mute" || !o.Readiness.Urgent() {
		t.Errorf("with a CA: %+v", o.Verdict)
	}
}

func TestLocalDestinationIsNamed(t *testing.T) {
	v := pagetest.SafeSituation()
	for _, runs := range v.State.Backup.Runs {
		runs[0].Target = "nas"
		runs[0].Local = true
	}
	v.State.Destinations = map[string]model.Destination{"nas": {}}

	item, _ := readiness.ReportOf(v).Find("backup")
	if !strings.Contains(item.Detail, "The destination nas does not count") || !strings.Contains(item.Command, "destinations create") {
		t.Errorf("the advice is %+v", item.Advice)
	}
}
