package explore

import (
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// carriedActions use downloads. None leaves a carried backup behind, because the explorer's record knows only the files of one destination.
var carriedActions = []action{
	{name: "carry-backup", weight: 2, takes: aNode, ops: "AddCarriedBackup RemoveCarriedBackup", run: carryBackup,
		when: hasBackups},
	{name: "restore-certificate", weight: 3, takes: seatOfKey, when: certificateRestorable, run: restoreCertificate},
}

// certificateRestorable reports whether all copies of a key have the same single certificate, and a client can delete it.
func certificateRestorable(w *world.World, t world.Target) bool {
	return len(t.K.Certs) == 2*sha256.Size && !t.K.Stays() && isCurrent(w, t) &&
		world.ClientSees(w, t) && !slices.ContainsFunc(w.Holders(t.K), func(m *world.Machine) bool { return !w.Current(m, t.K) })
}

// restoreCertificate: a deleted certificate comes back from a backup if its key is named, and the audit log has that as an import.
func restoreCertificate(w *world.World, t world.Target) error {
	path := filepath.Join(w.Dir, "certified.tar")
	defer os.Remove(path)
	if _, err := w.Change(t.M, "", "", "backup", "create", "--file", path); err != nil {
		return err
	}

	deleted := t.K.Certs
	if err := do(w, world.Step{Action: "client-remove-certificate", Key: t.Key}); err != nil {
		return err
	}
	if !isCurrent(w, t) {
		return world.Refusal("the node still has the certificate")
	}

	_, err := w.Change(t.M, "certificate.import", w.Code, "backup", "restore", path, "--slot", t.Slot, "--key", t.K.Fingerprint)
	if err == nil {
		t.K.Certs = deleted
	}
	return err
}

// carryBackup: a download counts only after its drill, for exactly the keys that this has verified in their slots, and until its record is
// removed.
func carryBackup(w *world.World, t world.Target) error {
	path := filepath.Join(w.Dir, "carried.tar")
	defer os.Remove(path)
	if _, err := w.Change(t.M, "", "", "backup", "create", "--file", path); err != nil {
		return err
	}

	add := []string{"backup", "carried", "add", path, "--kept-at", "safe"}
	if _, err := w.Run(t.M, "", append(add, "--dry-run")...); err == nil {
		return w.Broken(world.DrillOverrated, "a file can be recorded that no drill has read")
	}

	results, err := runDrill(w, t.M, path)
	if err != nil {
		return err
	}
	if _, err := w.Change(t.M, "backup.carry", "", add...); err != nil {
		return err
	}

	counted := w.Eventually(func() error { return checkCarried(w, t.M, results) })
	if _, err := w.Change(t.M, "backup.carry-end", "", "backup", "carried", "remove", "carried.tar"); err != nil {
		return errors.Join(counted, err)
	}
	return errors.Join(counted, w.Eventually(func() error { return checkCarried(w, t.M, nil) }))
}

// checkCarried compares the keys that are in a carried backup with the results of its drill.
func checkCarried(w *world.World, m *world.Machine, results map[string]string) error {
	var keys []struct {
		Fingerprint string
		InCarried   bool `json:"in_carried_backup"`
	}
	if err := m.Get("/backups/coverage", &keys); err != nil {
		return err
	}

	for _, k := range keys {
		if result := results[k.Fingerprint]; k.InCarried != slices.Contains([]string{"proved", "unknown"}, result) {
			return w.Broken(world.DrillOverrated, "the key %.16s has the result %q, and is in a carried backup: %t", k.Fingerprint, result, k.InCarried)
		}
	}
	return nil
}
