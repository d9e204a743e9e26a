package alertpages

import (
	"testing"

	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// The lists keep their size in a large cluster, and show what is wrong.
func TestOverviewOfALargeCluster(t *testing.T) {
	v := pagetest.PlainSituation(100, 20, 40)
	pagetest.TakeOffline(v, "node50", "node60")
	pagetest.CloseEverywhere(v, "Slot17", "")
	pagetest.BackUp(v.State)
	o := NewOverviewView(v, v.Alerts())
	if len(o.Nodes)+len(o.Slots) != 2*overviewRows || o.MoreNodes != 95 || o.MoreSlots != 15 || o.Nodes[0].Name != "node50" || o.Slots[0].Label != "Slot17" {
		t.Errorf("nodes %+v, slots %+v", o.Nodes, o.Slots)
	}
	if len(o.Alerts) != 2 || o.Alerts[1].Text() != "Nodes node50 and node60 are offline." {
		t.Errorf("alerts: %+v", o.Alerts)
	}
}
