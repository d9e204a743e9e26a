package explore

import (
	"cmp"
	"encoding/json"
	"slices"
	"sync"
)

var notRepeatable = kind{"a command with --if-not-exists fails beside its own copies, or not exactly one of them reports a change", false}

// scriptActions are what a playbook does on all nodes at once.
var scriptActions = []action{
	{name: "ensure-key", weight: 2, takes: aSlot | aNumber, run: (*world).ensureKey,
		when: func(w *world, t target) bool {
			return w.program.ensures && w.fewKeys() && w.allRunning() && w.allOpen(t.slot) && w.slots[t.slot].sync == "automatic" && !w.hasPolicies()
		}},
}

// An ensured is the result of "keys create --if-not-exists".
type ensured struct {
	Changed bool
	Result  struct{ Fingerprint string }
}

// ensureKey creates one key on all nodes at once.
func (w *world) ensureKey(t target) error {
	k := newKey(t, plain)
	k.use = "ca"
	machines := w.seated(t.slot)
	results := make([]ensured, len(machines))
	failures := make([]error, len(machines))

	w.turn = new(sync.Mutex)
	var runs sync.WaitGroup
	for i, m := range machines {
		runs.Go(func() {
			w.turn.Lock()
			defer w.turn.Unlock()
			out, err := w.typed(m, "", "keys", "create", t.slot, "--label", k.label, "--id", k.id, "--if-not-exists", "-o", "json")
			failures[i] = cmp.Or(err, json.Unmarshal([]byte(out), &results[i]))
		})
	}
	runs.Wait()
	w.turn = nil

	creator := slices.IndexFunc(results, func(r ensured) bool { return r.Changed })
	err := cmp.Or(failures...)
	if err != nil && (creator < 0 || !refused(err)) {
		return err
	}
	if err != nil || creator < 0 || slices.ContainsFunc(results[creator+1:], func(r ensured) bool { return r.Changed }) {
		return w.broken(notRepeatable, "%s: %+v, %v", k.label, results, err)
	}
	return w.awaitNewKey(machines[creator], k, results[creator].Result.Fingerprint)
}
