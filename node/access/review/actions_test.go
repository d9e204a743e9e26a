package review

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestIsolationNamesWhoIsExcluded(t *testing.T) {
	open := withAccount(healthy(1), "otto", model.CryptoOfficer)
	r := dryRun(t, open, &commands.SetIsolation{Slot: slot, Isolated: true})
	checkSays(t, r, Programs, "Slot "+slot, "can no longer work with it: otto.")
	checkSays(t, r, Programs, "Slot "+slot, "No role names it yet")

	isolated := withSlot(open, func(s *model.Slot) { s.Isolated = true })
	checkSays(t, compare(isolated, open), Access, "Everybody with a role", "past audit entries")
	checkSays(t, compare(open, open), Access, "Everybody with a role", "")
}

func TestHiddenSlotsAreComparedWithoutNames(t *testing.T) {
	whole := withAccount(healthy(3), "otto", model.CryptoOfficer)
	whole = withSlot(whole, func(s *model.Slot) { s.Isolated = true })
	seen := new(views.Cache).For(whole, model.Actor{Kind: model.ByAccount, Name: "otto"})

	r := compare(seen, withoutKey(whole, "node3", firstKey))
	checkSays(t, r, Keys, "Slots that you do not see", "lose copies")
	if text := r.Paragraph(); strings.Contains(text, slot) || strings.Contains(text, firstKey.Label) {
		t.Errorf("the review names what is isolated: %s", text)
	}
	checkSays(t, compare(seen, whole), Keys, "Slots that you do not see", "")
}

func TestNewCodeClosesTheSlotWhereTheTokenIsShared(t *testing.T) {
	apart := withMode(healthy(2), model.Manual)
	shared := withSlot(apart, func(s *model.Slot) {
		for node, seat := range s.Seats {
			seat.KeyRing = "one"
			s.Seats = statetest.Set(s.Seats, node, seat)
		}
	})

	checkSays(t, dryRun(t, shared, act("slot.change-code")), Programs, "Slot "+slot, "The same token is seen by node2")
	checkSays(t, dryRun(t, apart, act("slot.change-code")), Programs, "Slot "+slot, "")
}

func TestEachCustodianIsNeeded(t *testing.T) {
	before := healthy(1)
	for threshold, want := range map[int]string{2: "", 3: "Every custodian is needed"} {
		split := model.Split{Generation: 1, Threshold: threshold, Shares: []model.Share{{Account: "anna"}, {Account: "bert"}, {Account: "carl"}}}
		after := withSlot(before, func(s *model.Slot) { s.Custody = []model.Split{split} })
		checkSays(t, compare(before, after), Keys, "Slot "+slot, want)
	}
}
