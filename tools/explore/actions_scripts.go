package explore

import (
	"cmp"
	"encoding/json"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

var notRepeatable = world.Kind{Name: "a command with --if-not-exists fails beside its own copies, or not exactly one of them reports a change"}

// scriptActions are what a playbook does on all nodes at once.
var scriptActions = []action{
	{name: "ensure-key", weight: 2, takes: aSlot | aNumber, run: ensureKey,
		when: func(w *world.World, t world.Target) bool {
			return fewKeys(w) && w.AllRunning() && allOpen(w, t.Slot) && w.Slots[t.Slot].Sync == "automatic" && !w.HasPolicies()
		}},
}

// An ensured is the result of "keys create --if-not-exists".
type ensured struct {
	Changed bool
	Result  struct{ Fingerprint string }
}

// ensureKey creates one key on all nodes at once.
func ensureKey(w *world.World, t world.Target) error {
	k := newKey(t, p11child.Plain)
	k.Use = "ca"
	machines := w.Seated(t.Slot)
	results := make([]ensured, len(machines))
	failures := make([]error, len(machines))

	w.Turn = new(sync.Mutex)
	var runs sync.WaitGroup
	for i, m := range machines {
		runs.Go(func() {
			w.Turn.Lock()
			defer w.Turn.Unlock()
			out, err := w.Typed(m, "", "keys", "create", t.Slot, "--label", k.Label, "--id", k.ID, "--if-not-exists", "-o", "json")
			failures[i] = cmp.Or(err, json.Unmarshal([]byte(out), &results[i]))
		})
	}
	runs.Wait()
	w.Turn = nil

	creator := slices.IndexFunc(results, func(r ensured) bool { return r.Changed })
	err := cmp.Or(failures...)
	if err != nil && (creator < 0 || !world.Refused(err)) {
		return err
	}
	if err != nil || creator < 0 || slices.ContainsFunc(results[creator+1:], func(r ensured) bool { return r.Changed }) {
		return w.Broken(notRepeatable, "%s: %+v, %v", k.Label, results, err)
	}
	return awaitNewKey(w, machines[creator], k, results[creator].Result.Fingerprint)
}
