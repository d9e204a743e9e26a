package explore

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// relockOfficers relocks the SO PINs of the slots without a domain. It reports whether some are left, as those of a code before previous are.
func relockOfficers(w *world.World, m *world.Machine, previous string) (left bool, err error) {
	var plan struct {
		Left    []struct{ Slot, Text string }
		Retired []string // the newest first
	}
	if err := m.Get("/backups/change", &plan); err != nil {
		return false, err
	}

	input := w.Code
	older := plan.Retired
	if previous != w.Code && len(older) > 0 {
		input += "\n" + previous
		older = older[1:]
	}

	for _, task := range plan.Left {
		if !strings.HasPrefix(task.Text, "Relock the SO PINs") {
			continue
		}

		needsOlder := slices.ContainsFunc(older, func(code string) bool { return strings.Contains(task.Text, code) })
		if needsOlder || (w.Domain && task.Slot == world.SlotNames[1]) {
			left = true
			continue
		}

		w.Snapshot = nil
		_, err := w.Change(m, "domain.relock", input, "domains", "relock", task.Slot)
		if err != nil && !world.Refused(err) {
			return false, err
		}
		left = left || err != nil
	}
	return left, nil
}
