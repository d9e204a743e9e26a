package slotpages

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

func TestCustodyFormProposesANewCodeForATokenThatIsLeftOut(t *testing.T) {
	for want, nodes := range map[string][]string{"replace": {"node1", "node2"}, "code": {"node1"}} {
		s := pagetest.PlainSituation(2, 1, 0)
		slot := s.State.Slots["Slot01"]
		slot.Custody = []model.Split{{Generation: 1, Threshold: 2, Nodes: nodes}}
		s.State.Slots["Slot01"] = slot

		v, err := NewCustodiansView(s, "Slot01", nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := v.proposal().Value("what"); got != want {
			t.Errorf("with a shared code for %q, the form proposes %q, want %q", nodes, got, want)
		}
	}
}

func TestModeFormProposesManualModeForAWeakerToken(t *testing.T) {
	s := pagetest.PlainSituation(2, 1, 0)
	slot := s.State.Slots["Slot01"]
	slot.Seats["node2"] = model.Seat{Node: "node2", Mode: model.Manual, State: model.Active}
	v := SlotActionView{slotData: slotData{Slot: slot}, Targets: s.Tokens("Slot01")}

	for _, c := range v.ModeChoices(base.NewForm("mode", nil)) {
		if c.Checked != (c.Mode == model.Manual) {
			t.Errorf("%s mode is checked: %v", c.Mode, c.Checked)
		}
	}
}
