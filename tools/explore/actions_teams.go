package explore

import (
	"encoding/json"
	"strings"
)

// team are the own officers of both slots. They approve under a slot's policies.
var team = []string{"dora", "emil"}

var teamActions = []action{
	{name: "set-isolation", weight: 3, takes: aSeat, hows: []string{"on", "off"}, ops: "SetIsolation", run: (*world).setIsolation,
		when: func(w *world, t target) bool {
			return w.program.isolates && w.slots[t.slot].isolated == (t.how == "off")
		}},
	{name: "set-slot-policy", weight: 2, takes: aSeat, hows: []string{"key.destroy", "signing.add", "certificate.issue", "keys.restore", "slot.sync"},
		ops: "SetSlotPolicy", run: (*world).setSlotPolicy,
		when: func(w *world, t target) bool { return w.program.isolates && !w.policies[policy{t.how, t.slot}] }},
}

func (w *world) setIsolation(t target) error {
	s := w.slots[t.slot]
	s.isolated = t.how == "on"
	err := w.setSlot(t, s, "", "isolation", "--"+t.how)
	w.lockedOut = w.lockedOut || w.named != ""
	return err
}

func (w *world) setSlotPolicy(t target) error {
	for _, name := range team {
		if err := w.appoint(t.m, name, "crypto-officer", "="+strings.Join(slotNames, ",")); err != nil {
			return err
		}
	}
	return w.putPolicy(t.m, policy{t.how, t.slot})
}

// hides reports whether a slot is hidden from the staff, whose roles are for all slots.
func (r *record) hides(slot string) bool {
	return r.slots[slot].isolated && r.people[staff].role != "auditor"
}

// checkHidden: an API token of the staff finds no key of an isolated slot.
func (w *world) checkHidden() error {
	c := w.apiToken()
	if c == nil {
		return nil
	}

	for _, path := range []string{"/coverage", "/keys/destroyed", "/keys/vanished", "/backups/coverage", "/audit?limit=100", "/approvals", "/status"} {
		var shown json.RawMessage
		w.first().present(c.token, path, nil, &shown) // a refusal shows nothing
		if k := w.find(func(k *key) bool {
			return w.hides(k.slot) && (strings.Contains(string(shown), k.fingerprint[:16]) || mentions(string(shown), k))
		}); k != nil {
			return w.broken(notHidden, "GET %s shows %s to %s", path, k, c)
		}
	}

	return nil
}
