package explore

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

func drill(w *world.World, t world.Target) error {
	var b backups
	if err := t.M.Get("/backups", &b); err != nil {
		return err
	}

	var args []string
	if t.How != "all" {
		args = []string{"--slot", t.How}
	}

	_, failed := runDrill(w, t.M, args...)
	if k := w.Find(func(k *world.Key) bool { return k.Usable() && !k.Stays() }); world.Refused(failed) && t.How == "all" && b.Coverage.Survives && k != nil {
		return w.Broken(world.DrillWrong, "%v", failed)
	}
	if failed != nil {
		return failed
	}
	return checkLastDrill(w, t.M)
}

type drilledKey struct {
	Slot, Fingerprint, Result string
	OpenedOnly                bool `json:"opened_only"`
}

// runDrill runs a drill, and records it. It returns the results that the tokens of slots gave, by fingerprint.
func runDrill(w *world.World, m *world.Machine, args ...string) (map[string]string, error) {
	out, failed := w.Typed(m, w.Code, append([]string{"backup", "drill", "-o", "json"}, args...)...)
	var result struct {
		Verdict string
		Keys    []drilledKey
		Tokens  []struct{ Slot, Serial, Unproved string }
	}
	if json.Unmarshal([]byte(out), &result) == nil {
		w.Drilled = true
		w.DrillMissed = false
	}

	// A drill in which the admin token has stood in has done its job, and says with its exit status that this proves no restore.
	if slices.ContainsFunc(result.Keys, func(k drilledKey) bool { return k.OpenedOnly }) {
		if failed == nil {
			return nil, w.Broken(world.DrillOverrated, "the command succeeds, although a key was opened only")
		}
		if world.Refused(failed) && result.Verdict != "failed" {
			failed = nil
		}
	}

	inSlot := map[string]bool{}
	results := map[string]string{}
	for _, t := range result.Tokens {
		if inSlot[t.Slot] = t.Unproved == ""; inSlot[t.Slot] && (!m.Open(t.Slot) || m.Seats[t.Slot].Serial != t.Serial) {
			return nil, w.Broken(world.DrillOverrated, "it names the token %s, which %s has not open in slot %s", t.Serial, m.Name, t.Slot)
		}
	}

	for _, r := range result.Keys {
		w.RecordDrilled(r.Fingerprint, r.Result, inSlot[r.Slot])
		if inSlot[r.Slot] {
			results[r.Fingerprint] = r.Result
		}
	}
	return results, failed
}

// failDrill runs a drill while a token takes no keys, and another after its repair. In between, new backups must not count.
func failDrill(w *world.World, t world.Target) error {
	path := filepath.Join(w.Dir, "drill.tar")
	defer os.Remove(path)
	if _, err := w.Change(t.M, "", "", "backup", "create", "--file", path); err != nil {
		return err
	}

	drill := func() (string, error) {
		results, err := runDrill(w, t.M, path, "--slot", t.Slot)
		return results[t.K.Fingerprint], err
	}

	if result, err := drill(); err != nil {
		return err
	} else if result != "proved" {
		return world.Refusal("the drill does not test the key in its slot")
	}

	if _, err := asProgram(w, t.M, t.Slot, p11child.Call{Do: p11child.Block}); err != nil {
		return err
	}

	result, failed := drill()
	if _, err := asProgram(w, t.M, t.Slot, p11child.Call{Do: p11child.Unblock}); err != nil {
		return err
	}
	if result != "failed" {
		return w.Broken(world.DrillOverrated, "%s is %q although its token takes no keys: %v", t.K, result, failed)
	}

	backedUp := backUp(w, w.Running()...)
	if err := w.Eventually(func() error { return checkFailed(w, t.K) }); err != nil {
		return err
	}
	if _, err := drill(); err != nil {
		return fmt.Errorf("the drill after the repair: %v", err) // no refusal, because the key stays failed
	}
	return backedUp
}

// checkFailed: no node names a backup for a key that has failed in a drill, and each has an alert.
func checkFailed(w *world.World, k *world.Key) error {
	for _, m := range w.Running() {
		var s world.Status
		var saved []world.SavedKey
		if err := m.GetAll(world.Query{Path: "/status", Into: &s}, world.Query{Path: "/backups/coverage", Into: &saved}); err != nil {
			return err
		}
		if slices.ContainsFunc(saved, func(b world.SavedKey) bool { return b.Fingerprint == k.Fingerprint && b.Backup.File != "" }) ||
			!slices.ContainsFunc(s.Problems, func(p world.Problem) bool { return p.Kind == "drill_failed" }) {
			return w.Broken(world.DrillIgnored, "%s names a backup of %s, or has no alert", m.Name, k)
		}
	}
	return nil
}

// checkLastDrill: the console says "Passed" only if drills with the current code have verified the keys that had a backup before.
func checkLastDrill(w *world.World, m *world.Machine) error {
	k := w.Find(func(k *world.Key) bool { return k.Usable() && !k.Tested && w.Last.Backup(k).Status == "backed-up" })
	if !w.Drilled || k == nil {
		return nil
	}
	return w.Eventually(func() error {
		p, err := w.Visit(m, "anna", "/backups", nil)
		if err == nil && strings.Contains(p.Text, "Last drill Passed") {
			return w.Broken(world.DrillOverrated, "the page Backups says \"Passed\", although no drill with the current code has verified %s", k)
		}
		return err
	})
}
