package webconf

import (
	"html"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/drills"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/internal/backuppages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// pageHas fails unless the HTML of a page has all texts.
func pageHas(t *testing.T, p base.Page, texts ...string) {
	t.Helper()
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}
	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	p.Permits = func(model.Permission, string) bool { return true }
	drawn, err := draw(views, p)
	if err != nil {
		t.Fatal(err)
	}

	for _, text := range texts {
		if !strings.Contains(html.UnescapeString(string(drawn)), text) {
			t.Errorf("the page lacks %q", text)
		}
	}
}

func TestDrillOfAnOlderBackupCountsNewerKeys(t *testing.T) {
	now := time.Now()
	d := syncpkg.Drill{Node: "node1", Time: now, Backup: syncpkg.DrilledBackup{Node: "node1", Created: now}}
	v := backuppages.NewDrillResultView(d, "", "drill-1")
	v.Uncovered = drills.Uncovered(d, false, statetest.New(1, 1, 3, now))

	pageHas(t, backuppages.DrillResultPageOf(v), "<dt>Not in the backup</dt><dd>3</dd>", "lacks 3 keys that node1 did not have", "key-0003")
}

func TestSharedCodeKeepsItsAgeWithOtherCustodians(t *testing.T) {
	v := pagetest.PlainSituation(1, 1, 0)
	set := v.Now.AddDate(0, 0, -40)
	slot := v.State.Slots["Slot01"]
	slot.Custody = []model.Split{{ID: "second", Generation: 1, Threshold: 2, Created: v.Now, By: "account/anna"}}
	slot.Seats["node1"] = model.Seat{Node: "node1", Mode: model.Shared, Generation: 1, CodeFacts: model.CodeFacts{CodeSince: set}}
	v.State.Slots["Slot01"] = slot

	f := base.NewForm("custody", nil)
	data, err := slotpages.NewCustodiansView(v, "Slot01", f)
	if err != nil {
		t.Fatal(err)
	}
	if got := data.Seats[0].CodeSince; !got.Equal(set) {
		t.Errorf("the code was set at %v, want %v", got, set)
	}

	pageHas(t, base.Page{Name: "custodians", Title: "Custodians", Nav: "/slots", Form: f, Data: data},
		"Its custodians were chosen", "Uses the shared code<small>set ")
}
