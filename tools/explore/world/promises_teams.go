package world

import (
	"encoding/json"
	"strings"
)

// Hides reports whether a slot is hidden from the staff, whose roles are for all slots.
func (r *Record) Hides(slot string) bool {
	return r.Slots[slot].Isolated && r.People[Staff].Role != "auditor"
}

// checkHidden: an API token of the staff finds no key of an isolated slot.
func (w *World) checkHidden() error {
	c := w.APIToken()
	if c == nil {
		return nil
	}

	for _, path := range []string{"/coverage", "/keys/destroyed", "/keys/vanished", "/backups/coverage", "/audit?limit=100", "/approvals", "/status"} {
		var shown json.RawMessage
		w.First().Present(c.Token, path, nil, &shown) // a refusal shows nothing
		if k := w.Find(func(k *Key) bool {
			return w.Hides(k.Slot) && (strings.Contains(string(shown), k.Fingerprint[:16]) || mentions(string(shown), k))
		}); k != nil {
			return w.Broken(NotHidden, "GET %s shows %s to %s", path, k, c)
		}
	}

	return nil
}
