package approvals

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestApproversSeeWhoCouldTakeKeysInACeremony(t *testing.T) {
	slot := statetest.Slot(0)
	s := statetest.New(2, 1, 1, time.Time{})

	for name, ceremony := range map[string]bool{"domain.create": true, "domain.join": true, "domain.relock": true, "slot.activate": false} {
		act := &commands.BeginAct{Act: name, Object: "slot/" + slot, Slot: slot, Permission: model.MayManageSlots, Domain: ceremony}
		data, err := json.Marshal(act)
		if err != nil {
			t.Fatal(err)
		}

		got := accessPreview(s, model.Approval{Kind: act.Kind(), Act: name, Data: data, Node: "node2", Slot: slot})
		warns := strings.Contains(fmt.Sprint(got.Sections), "Root on node2 Could take all keys of slot "+slot)
		if warns != ceremony || (got.Summary == "Root on node2") != ceremony {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
