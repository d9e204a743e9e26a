package explore

import (
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// The explorer's tokens are software, so each slot has a risk to accept. The promise: all nodes agree on whether it is accepted.

var riskMisreported = world.Kind{Name: "a node is wrong about whether a risk is accepted"}

var riskActions = []action{
	{name: "accept-risk", weight: 1, takes: seatOfKey, ops: "AcceptRisk WithdrawRisk", run: acceptRisk, when: isCurrent},
}

func acceptRisk(w *world.World, t world.Target) error {
	if _, err := w.Change(t.M, "risk.accept", "", "readiness", "--accept", "hardware", "--slot", t.Slot, "--reason", "exploring"); err != nil {
		return err
	}
	if err := checkRisk(w, t.Slot, false); err != nil {
		return err
	}

	if _, err := w.Change(t.M, "risk.withdraw", "", "readiness", "--withdraw", "hardware", "--slot", t.Slot); err != nil {
		return err
	}
	return checkRisk(w, t.Slot, true)
}

func checkRisk(w *world.World, slot string, open bool) error {
	for _, m := range w.Running() {
		if err := w.Eventually(func() error { return checkRiskOn(w, m, slot, open) }); err != nil {
			return err
		}
	}
	return nil
}

func checkRiskOn(w *world.World, m *world.Machine, slot string, open bool) error {
	type item struct {
		ID    string
		Slots []string
	}
	var report struct{ Items []item }
	if err := m.Get("/readiness", &report); err != nil {
		return err
	}

	isOpen := func(i item) bool { return i.ID == "hardware" && slices.Contains(i.Slots, slot) }
	if slices.ContainsFunc(report.Items, isOpen) != open {
		return w.Broken(riskMisreported, "%s lists %+v", m.Name, report.Items)
	}
	return nil
}
