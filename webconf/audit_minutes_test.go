package webconf

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/minutes"
	"github.com/keyferry/keyferry/webconf/internal/auditpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

func minutesPages(now time.Time, text string) []base.Page {
	hash := strings.Repeat("ab", 32)
	actions := []minutes.Action{{Entry: 7, Time: now, By: text, Title: text, Details: []string{text, hash}}}
	bare := minutes.Minutes{Cluster: text, Began: now, Ended: now, First: 7, Last: 9, Hash: hash, Actions: actions, Notes: []string{text}}

	full := bare
	full.Slot = text
	full.Present = []string{text, text}
	full.Signers = full.Present
	full.Backups = actions
	full.Previous = 1
	full.Next = 10
	return []base.Page{auditpages.MinutesPageOf(bare), auditpages.MinutesPageOf(full)}
}

// TestMinutesOfAnIsolatedSlot: the officer of an isolated slot holds a ceremony, and the other team learns nothing of it.
func TestMinutesOfAnIsolatedSlot(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "open", model.Generated)
	a.slot(t, hiddenSlot, model.Manual)
	ida := a.colleague(t, "ida", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{hiddenSlot}})
	otto := a.colleague(t, "otto", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"open"}})
	if _, err := a.Cluster.Apply(t.Context(), &commands.SetIsolation{Slot: hiddenSlot, Isolated: true}, root); err != nil {
		t.Fatal(err)
	}

	page := "/audit/minutes?slot=" + hiddenSlot
	ida.get(page).wants(t, http.StatusOK, "Slot created", "Nobody was recorded as present")
	ida.get(page+"&entry=x").wants(t, http.StatusBadRequest, "not an entry number")
	ida.post("/audit/attendance", "slot", hiddenSlot, "names", "Ida; Ivo").wants(t, http.StatusUnprocessableEntity, "has a semicolon")
	ida.post("/audit/attendance", "slot", "open", "names", "Ida").wants(t, http.StatusForbidden)
	ida.follow(ida.post("/audit/attendance", "slot", hiddenSlot, "names", "Ida Zyx\r\nIvo, witness\r\n")).wants(t, http.StatusOK, "names are recorded")
	if !strings.Contains(ida.get("/slots/"+hiddenSlot).body, `href="`+page+`"`) {
		t.Error("a slot without custodians has no link to its minutes")
	}
	ida.get(page).wants(t, http.StatusOK, "Ida Zyx; Ivo, witness", "by ida", "Signatures")

	otto.get(page).wants(t, http.StatusNotFound)
	otto.post("/audit/attendance", "slot", hiddenSlot, "names", "Otto").wants(t, http.StatusNotFound)
	if err := a.Settings.DeclareOffline(t.Context(), root); err != nil {
		t.Fatal(err)
	}

	whole := otto.get("/audit/minutes")
	whole.wants(t, http.StatusOK, "slot open", "Isolated slots that you do not see are left out")
	if strings.Contains(strings.ToLower(whole.body), hiddenPrefix) {
		t.Errorf("the minutes of the machine name the isolated slot or its people:\n%s", whole.text())
	}
}
