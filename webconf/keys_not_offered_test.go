package webconf

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// What an HSM cannot do is not offered, and the page says why.
func TestNotOffered(t *testing.T) {
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}

	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	for _, fixed := range []bool{true, false} {
		v := pagetest.PlainSituation(1, 1, 1)
		v.Slots[0].Fixed = fixed
		v.Slots[0].FixedKeys = fixed
		v.Slots[0].Mode = model.Manual
		custodians, err := slotpages.NewCustodiansView(v, "Slot01", nil)
		if err != nil {
			t.Fatal(err)
		}

		for _, c := range []struct {
			page    base.Page
			offered string
			why     string
		}{
			{slotFormPage(v, "Slot01", "code", nil), "Change code of Slot01", "Only the HSM’s own tools can change the authentication code"},
			{slotFormPage(v, "Slot01", "mode", nil), `value="generated" required`, "only the HSM’s own tools can change the authentication code"},
			{slotMain(v, "Slot01"), "/slots/Slot01/code", "None, because only the HSM’s own tools can change the authentication code"},
			{base.Page{Name: "custodians", Data: custodians}, `action="/slots/Slot01/custody"`, "This slot cannot have custodians."},
			{base.Page{Name: "slotsync", Data: keypages.NewSlotSyncView(v, keysync.SlotSync{Slot: "Slot01"}, nil)},
				`name="seal" value="yes">`, "does not let keys be changed"},
		} {
			c.page.Nav = "/slots"
			c.page.Permits = func(model.Permission, string) bool { return true }
			c.page.AddClusterData(v, c.page, c.page.Nav)
			html, err := draw(views, c.page)
			if err != nil {
				t.Fatal(err)
			}
			if offered, said := strings.Contains(string(html), c.offered), strings.Contains(string(html), c.why); offered == fixed || said != fixed {
				t.Errorf("%s, fixed %v: offered %v, the reason is there %v", c.page.Name, fixed, offered, said)
			}
		}
	}
}
