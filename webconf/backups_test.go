package webconf

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/recovery/change"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/internal/backuppages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// backupPages are those about backups, before there are any and in each state.
func backupPages(v *situation.Situation, text string) (list []base.Page) {
	plain := *v.State
	plain.Backup = model.Backup{}
	runs := []model.BackupRun{
		{Target: "nas", Time: v.Now, Good: v.Now.Add(-time.Hour), File: text, Size: 3 << 20, Before: 9 << 20},
		{Target: "usb", Time: v.Now, Good: v.Now.Add(-100 * time.Hour), File: text, Size: 1, Error: text, Local: true},
		{Target: "new"},
	}
	full := plain
	full.Backup = model.Backup{Code: model.RecoveryCode{Public: []byte{1}, Set: v.Now, By: "account/" + text}, Runs: map[string][]model.BackupRun{"node1": runs},
		After: &model.Restored{Time: v.Now.Add(time.Hour), By: "console/" + text, From: "node1", Made: v.Now, Closed: []string{text}}}
	full.Backup.Drills = []model.Drill{
		{ID: "drill-1", Node: "node1", Time: v.Now, By: "account/" + text, From: "node1", Made: v.Now, Proved: 1},
		{ID: "drill-2", Node: "node2", Time: v.Now, By: "console/root", From: "node1", Failed: 1, Absent: 1},
	}
	full.Accounts = map[string]model.Account{text: {Name: text, FullName: text, Disabled: true, Roles: []model.RoleGrant{{Role: model.Auditor}}}}
	good := full

	good.Backup.Code.Owner = model.CertificateHash(v.State.Cluster.Owner)
	good.Backup.After = nil
	carried := statetest.WithCarried(statetest.OnNodesOnly(&good), text)
	lapsed := *carried
	lapsed.Backup.Code.Public = []byte{2}
	for _, s := range []*state.State{&plain, &full, &good, carried, &lapsed} {
		one := *v
		one.State = s
		choice := base.NewNodeChoice(&one, "now", func(string) base.NodeOffer { return base.NodeOffer{Selected: true} })
		list = append(list, backuppages.BackupsPageOf(&one, &model.Restorers{Needed: []string{"alice"}, Instead: []string{"bob"}}, choice, listing.Request{}, nil),
			backuppages.BackupsPageOf(&one, &model.Restorers{Needed: []string{"alice"}, Instead: []string{"bob"}}, choice, listing.Request{}, failed("plan", text)),
			backuppages.DrillPageOf(backuppages.DrillView{List: backuppages.DrillList(listing.Request{}, s)}, nil),
			base.Page{Name: "closed", Title: "Accounts", Nav: "/backups", Data: backuppages.NewDisabledAccountsView(s)})
	}

	key := restore.Key{Key: coverage.KeyName{Label: text, ID: "01", Type: text, Fingerprint: strings.Repeat("ab", 32)}, Action: keysync.ActionImport}
	deleted := key
	destroyed := key
	conflict := key
	deleted.Deleted = text
	destroyed.Destroyed = text
	conflict.Action = keysync.ActionConflict
	conflict.Why = text
	opened := restore.Opened{ID: "1", Cluster: text, Node: text, Created: v.Now, Foreign: true, Slots: []restore.Slot{
		{Slot: text, Keys: []restore.Key{key, deleted, destroyed, conflict}}, {Slot: "ca", Problem: text, Keys: []restore.Key{key}}}}

	for _, p := range []base.Page{
		{Data: backuppages.OpenedView{}},
		{Data: backuppages.OpenedView{}, Form: failed("backup", text)},
		{Data: backuppages.NewOpenedView(opened), Form: base.NewForm("restore", nil)},
		{Data: backuppages.NewOpenedView(opened), Form: failed("restore", text)},
		{Data: backuppages.NewOpenedView(restore.Opened{ID: "2", Node: text}), Form: base.NewForm("restore", nil)},
	} {
		p.Name = "restorekeys"
		p.Title = "Restore keys from a backup"
		p.Nav = "/backups"
		list = append(list, p)
	}

	list = append(list, cardPages(v, opened, text)...)
	list = append(list, base.Page{Name: "restorecode", Title: "Restore code", Nav: "/slots", Form: failed("backup", text),
		Data: backuppages.RestoreCodeView{Label: text, Choice: backuppages.BackupChoice{Path: "/slots/ca/restore-code"}}})
	list = append(list, checklistPages(v, text)...)
	list = append(list, backuppages.ChangeView{OneLoss: text, Plan: change.Plan{Verdict: text, Retired: []string{text}, Code: true, Previous: true,
		Slots: []string{"payments"},
		Left:  []change.Task{{Kind: change.Activate, Slot: "payments", Text: text}}}}.Page(nil))
	return append(list, append(drillPages(v, text), backuppages.RecoveryCodeOf(backuppages.RecoveryCodeView{Code: "0123-4567"}, nil),
		backuppages.RecoveryCodeOf(backuppages.RecoveryCodeView{Replace: true}, nil),
		backuppages.RecoveryCodeOf(backuppages.RecoveryCodeView{}, failed("code", text)))...)
}

// drillPages are the form and the result of a drill.
func drillPages(v *situation.Situation, text string) []base.Page {
	stored := backuppages.DrillView{Choice: backuppages.BackupChoice{Path: paths.Drills, Stored: base.Choices([]string{text})}}
	d := syncpkg.Drill{Node: "node1", Time: v.Now, Backup: syncpkg.DrilledBackup{Node: "node1", Created: v.Now}}
	for _, r := range []syncpkg.DrillResult{syncpkg.Broken, syncpkg.Missing, syncpkg.Unknown, syncpkg.Proved} {
		d.Keys = append(d.Keys, syncpkg.DrilledKey{Slot: text, Label: text, Fingerprint: strings.Repeat("ab", 32), Result: r, Error: text})
	}
	d.Tokens = []syncpkg.DrillToken{{Slot: "ca", HSM: text, Module: text, Serial: text}, {Slot: text, HSM: text, Unproved: text}}
	result := backuppages.NewDrillResultView(d, "", "drill-1")
	result.Sum = model.Drill{By: "account/" + text, Proved: 2, OpenedOnly: 2, Failed: 1, Absent: 1, KeysOnly: true}
	result.Carry.DrilledFile = state.CarriedFiles(statetest.WithCarried(v.State, text))[0]
	result.Carry.Open = true
	cards := backuppages.DrillView{
		Open: &restore.Opened{
			ID:      "1",
			Node:    text,
			Cluster: text,
			Created: v.Now,
			Cards:   &restore.Cards{Need: 2, Missing: 1, Cards: []restore.Card{{Holder: text, Check: "ab"}, {Check: "cd", Read: true}}},
		},
	}
	cards.Prompt = &cardprompt.Prompt{Button: "Read card", Path: backuppages.DrillCardsPath + "1"}
	return []base.Page{
		backuppages.DrillPageOf(cards, nil),
		backuppages.DrillPageOf(cards, failed("card", text)),
		backuppages.DrillPageOf(backuppages.DrillView{}, nil),
		backuppages.DrillPageOf(stored, failed("backup", text)),
		backuppages.DrillResultPageOf(result),
		backuppages.DrillResultPageOf(backuppages.NewDrillResultView(syncpkg.Drill{Node: "node1"}, "", "drill-2")),
	}
}

// restorePages are those of a new node that goes on with a backup.
func restorePages(text string) (list []base.Page) {
	v := restore.ClusterView{Cluster: text, Node: "node1", Created: time.Now(), Nodes: []string{"node1"},
		People: []restore.Account{{Name: text}, {Name: "b"}, {Name: "dora", Company: true}}}
	same := v
	obstacle := v
	same.SameHSM = true
	same.Slots = []string{text}
	same.Approval = &restore.Approval{Needs: 1, Role: model.Auditor}
	same.Restorers = model.Restorers{Needed: []string{text, "b", "c"}, Instead: []string{text}, Beyond: []string{text}}
	same.Clients = []string{text}
	obstacle.Obstacle = text
	files := []restoreflow.File{{Name: text, Node: text, Created: v.Created}}
	texts := []string{text}

	plan := &restoreflow.Plan{
		Files:    files,
		Officers: texts,
		Cards:    texts,
		Warnings: texts,
		Missing:  1,
		Slots:    []restoreflow.SlotPlan{{Slot: text, Needs: texts, Gaps: texts}},
		History:  text,
	}

	changes := []restoreflow.Change{{Time: v.Created, By: "account/" + text, Act: "key.create", Object: text}}
	histories := []restoreflow.History{
		{ID: text, File: files[0], Nodes: texts, Keys: texts, Destroyed: texts, Changed: 3, Changes: changes},
		{ID: "93ca9e47", File: files[0], Nodes: texts},
	}
	chosen := *plan
	chosen.Histories = histories

	list = append(flowPages(text), rehearsalPages(text)...)
	for _, one := range []backuppages.RestoreView{
		{},
		{Files: files},
		{ClusterView: v, Files: files, Plan: plan},
		{Files: files, Plan: &restoreflow.Plan{Histories: histories}},
		{ClusterView: v, Files: files, Plan: &chosen},
		{ClusterView: same, Files: files, Plan: plan},
		{ClusterView: obstacle, Files: files, Plan: plan},
	} {
		for _, f := range []*base.Form{base.NewForm("restore", nil), failed("restore", text), failed("code", text), failed("file", text)} {
			list = append(list, backuppages.RestorePageOf(one, f))
		}
	}
	return list
}

var shownCode = regexp.MustCompile(`([0-9A-Z]{4}-){7}[0-9A-Z]{4}`)

// TestBackupsByPages: a security officer creates the recovery code and downloads a backup. The node is lost, and a new machine goes
// on with file and paper, all of it by forms.
func TestBackupsByPages(t *testing.T) {
	t.Parallel()
	nas := t.TempDir()
	a := newCluster(t, 1, func(c *node.Config) { c.Backups = []backups.DestinationConfig{{Name: "nas", Directory: nas}} })[0]
	a.administrator(t)
	b := a.loggedIn(t)
	a.colleague(t, "bob", model.RoleGrant{Role: model.CryptoOfficer})
	b.get("/alerts").wants(t, http.StatusOK, "There are no backups of this cluster")
	b.get("/backups").wants(t, http.StatusOK, "Create recovery code")

	shown := b.post("/backups/code")
	shown.wants(t, http.StatusOK, "Write all eight groups")
	code := shownCode.FindString(shown.body)
	if page := b.get("/backups/code"); strings.Contains(page.body, code) || code == "" {
		t.Fatalf("the recovery code %q is shown again", code)
	}

	b.post("/backups/code/confirm", "code", code[:len(code)-4]+"0000").wants(t, http.StatusUnprocessableEntity, "Group 8 differs")
	b.follow(b.post("/backups/code/confirm", "code", strings.ToLower(code))).wants(t, http.StatusOK, "The recovery code is correct")
	eventually(t, "the scheduled backup", func() bool { return strings.Contains(b.get("/backups").text(), "On the nodes only") })
	if files, err := os.ReadDir(nas); err != nil || len(files) != 1 {
		t.Errorf("stored are %v, %v", files, err)
	}

	b.post("/backups/plan", "every", "0", "at", "99").wants(t, http.StatusUnprocessableEntity, "from 1 to 168", "from 0 to 23")
	b.follow(b.post("/backups/plan", "every", "12", "at", "3")).wants(t, http.StatusOK, "every 12 hours")
	file := b.post("/backups/file")
	if name := file.header.Get("Content-Disposition"); file.status != http.StatusOK || !strings.Contains(name, "keyferry-") {
		t.Fatalf("the download is %d, %s", file.status, name)
	}
	if length := file.header.Get("Content-Length"); length != strconv.Itoa(len(file.body)) {
		t.Errorf("the download has %d bytes, and announces %q", len(file.body), length)
	}
	if strings.Contains(a.log.String(), code) {
		t.Error("the recovery code is in the log")
	}
	a.Node().Close()

	fresh, empty := newAppliance(t, "node2")
	b = withCode(t, fresh, empty)
	b.get("/").wants(t, http.StatusOK, "Restore a lost cluster")
	b.upload("/restore/file", "package", "half.tar", file.body[:len(file.body)/2]).wants(t, http.StatusUnprocessableEntity, "not copied completely")
	b.follow(b.upload("/restore/file", "package", filepath.Base(nas)+".tar", file.body)).wants(t, http.StatusOK, "The file is intact")
	b.post("/restore/code", "code", "0000"+code[4:]).wants(t, http.StatusUnprocessableEntity, "does not open this backup")
	b.follow(b.post("/restore/code", "code", code)).wants(t, http.StatusOK, "This is a new HSM", testAccount)
	b.post("/restore", "name1", testAccount, "password1", "wrong").wants(t, http.StatusUnprocessableEntity, "is wrong")
	b.post("/restore", "name1", testAccount, "password1", testPassword).wants(t, http.StatusSeeOther)
	b.arrives().wants(t, http.StatusOK, "Before you continue", "Log in as "+testAccount)
	m, err := empty.Member()
	if err != nil {
		t.Fatal(err)
	}

	fresh.Member = m
	b = fresh.loggedIn(t)
	b.get("/alerts").wants(t, http.StatusOK, "disabled since the cluster was restored: bob")
	b.post("/backups/accounts").wants(t, http.StatusUnprocessableEntity, "Select at least one")
	b.follow(b.post("/backups/accounts", "account", "bob")).wants(t, http.StatusOK, "bob enabled", "No account is disabled")
	b.get("/audit").wants(t, http.StatusOK, "Cluster restored from a backup")
	for _, path := range []string{
		"/slots", "/keys?view=nodes", "/slots?open=activation", "/cluster", "/identity", "/hsm", "/sync", "/applications", "/people", "/backups",
	} {
		b.get(path).wants(t, http.StatusOK)
	}
}
