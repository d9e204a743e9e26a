package webconf

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/auditpages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// TestExportAudit: what a browser gets verifies offline; who may not export gets nothing, and that is an
// alert.
func TestExportAudit(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	r := b.post("/audit/export")
	if r.status != http.StatusOK || !strings.HasPrefix(r.header.Get("Content-Disposition"), "attachment; filename=audit_node1_") ||
		r.header.Get("Content-Type") != "application/jsonl" {
		t.Fatalf("%d %v", r.status, r.header)
	}
	v, err := audit.Verify(strings.NewReader(r.body), a.Identity.Owner())
	if err != nil || !v.Intact() || !v.Anchored || v.Exporter != "node1" || v.Entries == 0 {
		t.Errorf("%+v, %v", v, err)
	}
	tomorrow := time.Now().UTC().AddDate(0, 0, 1).Format(time.DateOnly)
	r = b.post("/audit/export", "since", tomorrow)
	if v, err := audit.Verify(strings.NewReader(r.body), nil); err != nil || !v.Intact() || v.Entries != 0 {
		t.Errorf("an export of nothing: %+v, %v", v, err)
	}
	b.post("/audit/export", "since", "yesterday").wants(t, http.StatusBadRequest)
	root := callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "root"})
	officer, user := []model.RoleGrant{{Role: model.SecurityOfficer}}, []model.RoleGrant{{Role: model.CryptoUser}}
	if _, err := a.Accounts.Add(t.Context(), root, people.NewPerson{Name: "sonja", Roles: officer}); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Cluster.Apply(t.Context(), &commands.PutAccount{Name: testAccount, Roles: user}, root); err != nil {
		t.Fatal(err)
	}
	b.post("/audit/export").wants(t, http.StatusForbidden)
}

// auditEntry: each entry has a page with what proves it.
func auditEntry(t *testing.T, a *appliance) {
	b := a.loggedIn(t)
	first, _ := a.State().EntryAt(1)
	b.get("/audit/1").wants(t, http.StatusOK, "Cluster created", "Integrity", first.Hash[:4], model.ChainStart(a.State().Cluster.ID)[:4])
	b.get("/audit/99999").wants(t, http.StatusNotFound, "The audit log has no entry 99999")
	b.get("/audit/x").wants(t, http.StatusBadRequest)
	b.get("/audit?act=cluster.create&who=root&since=2026-01-01").wants(t, http.StatusOK, "Cluster created")
	b.get("/audit?since=x").wants(t, http.StatusBadRequest)
}

func TestSeal(t *testing.T) {
	checked := audit.AuditStatus{CheckedFrom: 5, CheckedTo: 9}
	damaged := checked
	damaged.Damage = "entry 7 does not fit"
	none := func(uint64) (model.Checkpoint, bool, error) { return model.Checkpoint{}, false, nil }
	for _, c := range []struct {
		status audit.AuditStatus
		seq    uint64
		cover  auditpages.Covering
		want   string
	}{
		{checked, 7, coveringOf(nil), "Signed"}, {checked, 7, none, "Not signed yet"}, {checked, 7, coveringOf(http.ErrBodyNotAllowed), "Signature invalid"},
		{checked, 4, coveringOf(nil), "Not checked yet"}, {checked, 10, coveringOf(nil), "Not checked yet"}, {damaged, 7, coveringOf(nil), "Not verified"},
	} {
		if got := auditpages.NewSeal(c.status, c.seq, c.cover).Mark.Word; got != c.want {
			t.Errorf("entry %d: %s, want %s", c.seq, got, c.want)
		}
	}
}

func TestAuditProblems(t *testing.T) {
	v := pagetest.PlainSituation(1, 1, 0)
	if list := v.AuditProblems(); len(list) != 0 {
		t.Errorf("where all is well: %+v", list)
	}
	v.Audit = audit.AuditStatus{Damage: "entry 7 does not fit", Alerts: 2,
		Syslog: audit.SyslogStatus{Address: "log:6514", Error: "connection refused", Waiting: 1}}
	list := v.AuditProblems()
	if len(list) != 3 || list[0].Severity != situation.Bad || list[0].Text != "Entry 7 does not fit." ||
		list[1].Text != "2 security alerts in the last 24 hours." || list[1].Path != "/audit?alerts=1" ||
		!strings.Contains(list[2].Text, "log:6514 does not accept") || !strings.Contains(list[2].Remedy, "one entry is kept") {
		t.Errorf("%+v", list)
	}
}
