package explore

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func (w *world) drill(t target) error {
	var b backups
	if err := t.m.get("/backups", &b); err != nil {
		return err
	}

	var args []string
	if t.how != "all" {
		args = []string{"--slot", t.how}
	}

	_, failed := w.runDrill(t.m, args...)
	if k := w.find(func(k *key) bool { return k.usable() && !k.stays() }); refused(failed) && t.how == "all" && b.Coverage.Survives && k != nil {
		return w.broken(drillWrong, "%v", failed)
	}
	if failed != nil {
		return failed
	}
	return w.checkLastDrill(t.m)
}

type drilledKey struct {
	Slot, Fingerprint, Result string
	OpenedOnly                bool `json:"opened_only"`
}

// runDrill runs a drill, and records it. It returns the results that the tokens of slots gave, by fingerprint.
func (w *world) runDrill(m *machine, args ...string) (map[string]string, error) {
	out, failed := w.typed(m, w.code, append([]string{"backup", "drill", "-o", "json"}, args...)...)
	var result struct {
		Verdict string
		Keys    []drilledKey
		Tokens  []struct{ Slot, Serial, Unproved string }
	}
	if json.Unmarshal([]byte(out), &result) == nil {
		w.drilled = true
		w.drillMissed = false
	}

	// A drill in which the admin token has stood in has done its job, and says with its exit status that this proves no restore.
	if slices.ContainsFunc(result.Keys, func(k drilledKey) bool { return k.OpenedOnly }) {
		if failed == nil {
			return nil, w.broken(drillOverrated, "the command succeeds, although a key was opened only")
		}
		if refused(failed) && result.Verdict != "failed" {
			failed = nil
		}
	}

	inSlot := map[string]bool{}
	results := map[string]string{}
	for _, t := range result.Tokens {
		if inSlot[t.Slot] = t.Unproved == ""; inSlot[t.Slot] && (!m.open(t.Slot) || m.seats[t.Slot].serial != t.Serial) {
			return nil, w.broken(drillOverrated, "it names the token %s, which %s has not open in slot %s", t.Serial, m.name, t.Slot)
		}
	}

	for _, r := range result.Keys {
		w.recordDrilled(r.Fingerprint, r.Result, inSlot[r.Slot] || result.Tokens == nil) // earlier releases name no token
		if inSlot[r.Slot] {
			results[r.Fingerprint] = r.Result
		}
	}
	return results, failed
}

// failDrill runs a drill while a token takes no keys, and another after its repair. In between, new backups must not count.
func (w *world) failDrill(t target) error {
	path := filepath.Join(w.dir, "drill.tar")
	defer os.Remove(path)
	if _, err := w.change(t.m, "", "", "backup", "create", "--file", path); err != nil {
		return err
	}

	drill := func() (string, error) {
		results, err := w.runDrill(t.m, path, "--slot", t.slot)
		return results[t.k.fingerprint], err
	}

	if result, err := drill(); err != nil {
		return err
	} else if result != "proved" {
		return refusal("the drill does not test the key in its slot")
	}

	if _, err := w.asProgram(t.m, t.slot, call{Do: block}); err != nil {
		return err
	}

	result, failed := drill()
	if _, err := w.asProgram(t.m, t.slot, call{Do: unblock}); err != nil {
		return err
	}
	if result != "failed" {
		return w.broken(drillOverrated, "%s is %q although its token takes no keys: %v", t.k, result, failed)
	}

	backedUp := w.backUp(w.running()...)
	if err := w.eventually(func() error { return w.checkFailed(t.k) }); err != nil {
		return err
	}
	if _, err := drill(); err != nil {
		return fmt.Errorf("the drill after the repair: %v", err) // no refusal, because the key stays failed
	}
	return backedUp
}

// checkFailed: no node names a backup for a key that has failed in a drill, and each has an alert.
func (w *world) checkFailed(k *key) error {
	for _, m := range w.running() {
		var s status
		var saved []savedKey
		if err := m.getAll(query{"/status", &s}, query{"/backups/coverage", &saved}); err != nil {
			return err
		}
		if slices.ContainsFunc(saved, func(b savedKey) bool { return b.Fingerprint == k.fingerprint && b.Backup.File != "" }) ||
			!slices.ContainsFunc(s.Problems, func(p problem) bool { return p.Kind == "drill_failed" }) {
			return w.broken(drillIgnored, "%s names a backup of %s, or has no alert", m.name, k)
		}
	}
	return nil
}

// recordDrilled records the result of a key in a drill. An "unknown" key has proved itself too: the backup was created before its
// node had listed it.
func (w *world) recordDrilled(fingerprint, result string, inSlot bool) {
	w.note("    %.16s: %s", fingerprint, result)
	verified := result == "proved" || result == "unknown"
	w.drillMissed = w.drillMissed || !verified
	if k := w.find(func(k *key) bool { return k.fingerprint == fingerprint }); k != nil {
		k.tested = k.tested || (verified && inSlot)
		k.opened = k.opened || verified
		k.missed = k.missed || (result == "missing" && !k.stays() && k.expected()) // a destroyed key needs no backup
	}
}

// checkLastDrill: the console says "Passed" only if drills with the current code have verified the keys that had a backup before.
func (w *world) checkLastDrill(m *machine) error {
	k := w.find(func(k *key) bool { return k.usable() && !k.tested && w.last.backup(k).Status == "backed-up" })
	if !w.drilled || k == nil {
		return nil
	}
	return w.eventually(func() error {
		p, err := w.visit(m, "anna", "/backups", nil)
		if err == nil && strings.Contains(p.text, "Last drill Passed") {
			return w.broken(drillOverrated, "the page Backups says \"Passed\", although no drill with the current code has verified %s", k)
		}
		return err
	})
}
