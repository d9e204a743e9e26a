package alertpages

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

func TestOverviewOfAnOfflineMachine(t *testing.T) {
	v := pagetest.PlainSituation(1, 1, 1)
	v.State.Settings.Offline = true
	v.Slots[0].Mode = model.Manual

	o := NewOverviewView(v, v.Alerts())
	if o.Ceremony == nil || len(o.Tiles) > 0 || !strings.Contains(o.Verdict.Word, "close the slots") {
		t.Fatalf("the overview is not the ceremony: %+v", o.Overview)
	}

	for _, item := range o.Readiness.Items {
		if text := item.Title + item.Action; strings.Contains(text, "node") || strings.Contains(text, "recipient") || strings.Contains(text, "destination") {
			t.Errorf("an item asks for this: %+v", item)
		}
	}
}
