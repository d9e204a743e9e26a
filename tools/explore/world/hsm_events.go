package explore

import "slices"

var wipeUnaudited = kind{"a token is wiped, and the audit log does not have exactly one alert for it", true}

// checkWipe: a token that loses its keys in a wipe gets one audit entry with an alert. Where deletions follow, a single key may count as
// deleted by a program, and a wipe as part of the deletions just before it. Then the entry has no alert.
func (w *world) checkWipe(v *view) error {
	if w.wiped == (place{}) || w.mark.Seq == 0 {
		return nil
	}

	entries := slices.DeleteFunc(v.since(w.mark), func(e auditEntry) bool {
		loss := e.Act == "key.deleted" || e.Act == "hsm.keys-gone" || e.Act == "hsm.token-erased"
		return !loss || e.Node != w.wiped.node || e.Object != "slot/"+w.wiped.slot
	})
	alerts := slices.DeleteFunc(slices.Clone(entries), func(e auditEntry) bool { return e.Alert == "" })
	if len(alerts) == 1 || (len(alerts) == 0 && len(entries) > 0 && w.slots[w.wiped.slot].follows) {
		return nil
	}

	// A key that an earlier step has deleted there can get its entry just before the wipe.
	if len(alerts) == 2 && alerts[1].Act == "hsm.keys-gone" && alerts[0].Detail != alerts[1].Detail {
		return nil
	}
	if len(alerts) == 2 && alerts[0].Act == "hsm.keys-gone" && alerts[1].Act == "key.deleted" { // the same, if deletions follow by now
		return nil
	}
	return w.broken(wipeUnaudited, "slot %s on %s has the alerts %+v", w.wiped.slot, w.wiped.node, alerts)
}
