package world

import "slices"

var wipeUnaudited = Kind{"a token is wiped, and the audit log does not have exactly one alert for it", true}

// checkWipe: a token that loses its keys in a wipe gets one audit entry with an alert. Where deletions follow, a single key may count as
// deleted by a program, and a wipe as part of the deletions just before it. Then the entry has no alert.
func (w *World) checkWipe(v *View) error {
	if w.Wiped == (Place{}) || w.Mark.Seq == 0 {
		return nil
	}

	entries := slices.DeleteFunc(v.since(w.Mark), func(e AuditEntry) bool {
		loss := e.Act == "key.deleted" || e.Act == "hsm.keys-gone" || e.Act == "hsm.token-erased"
		return !loss || e.Node != w.Wiped.Node || e.Object != "slot/"+w.Wiped.Slot
	})
	alerts := slices.DeleteFunc(slices.Clone(entries), func(e AuditEntry) bool { return e.Alert == "" })
	if len(alerts) == 1 || (len(alerts) == 0 && len(entries) > 0 && w.Slots[w.Wiped.Slot].Follows) {
		return nil
	}

	// A key that an earlier step has deleted there can get its entry just before the wipe.
	if len(alerts) == 2 && alerts[1].Act == "hsm.keys-gone" && alerts[0].Detail != alerts[1].Detail {
		return nil
	}
	if len(alerts) == 2 && alerts[0].Act == "hsm.keys-gone" && alerts[1].Act == "key.deleted" { // the same, if deletions follow by now
		return nil
	}
	return w.Broken(wipeUnaudited, "slot %s on %s has the alerts %+v", w.Wiped.Slot, w.Wiped.Node, alerts)
}
