package review

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

func TestIsolationNamesWhoIsExcluded(t *testing.T) {
	open := withAccount(healthy(1), "otto", fsm.CryptoOfficer)
	r := dryRun(t, open, &fsm.SetIsolation{Slot: slot, Isolated: true})
	checkSays(t, r, Programs, "Slot "+slot, "can no longer work with it: otto.")
	checkSays(t, r, Programs, "Slot "+slot, "No role names it yet")

	isolated := withSlot(open, func(s *fsm.Slot) { s.Isolated = true })
	checkSays(t, compare(isolated, open), Access, "Everybody with a role", "past audit entries")
	checkSays(t, compare(open, open), Access, "Everybody with a role", "")
}

func TestHiddenSlotsAreComparedWithoutNames(t *testing.T) {
	whole := withAccount(healthy(3), "otto", fsm.CryptoOfficer)
	whole = withSlot(whole, func(s *fsm.Slot) { s.Isolated = true })
	seen := new(fsm.Views).For(whole, fsm.Actor{Kind: fsm.ByAccount, Name: "otto"})

	r := compare(seen, withoutKey(whole, "node3", firstKey))
	checkSays(t, r, Keys, "Slots that you do not see", "lose copies")
	if text := r.Paragraph(); strings.Contains(text, slot) || strings.Contains(text, firstKey.Label) {
		t.Errorf("the review names what is isolated: %s", text)
	}
	checkSays(t, compare(seen, whole), Keys, "Slots that you do not see", "")
}

func TestEachCustodianIsNeeded(t *testing.T) {
	before := healthy(1)
	for threshold, want := range map[int]string{2: "", 3: "Every custodian is needed"} {
		split := fsm.Split{Generation: 1, Threshold: threshold, Shares: []fsm.Share{{Account: "anna"}, {Account: "bert"}, {Account: "carl"}}}
		after := withSlot(before, func(s *fsm.Slot) { s.Custody = []fsm.Split{split} })
		checkSays(t, compare(before, after), Keys, "Slot "+slot, want)
	}
}
