package explore

import (
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"slices"
)

// carriedActions use downloads. None leaves a carried backup behind, because the explorer's record knows only the files of one destination.
var carriedActions = []action{
	{name: "carry-backup", weight: 2, takes: aNode, ops: "AddCarriedBackup RemoveCarriedBackup", run: (*world).carryBackup,
		when: func(w *world, t target) bool { return w.program.hasOfflineRoots() && hasBackups(w, t) }},
	{name: "restore-certificate", weight: 3, takes: seatOfKey, when: certificateRestorable, run: (*world).restoreCertificate},
}

// certificateRestorable reports whether all copies of a key have the same single certificate, and a client can delete it.
func certificateRestorable(w *world, t target) bool {
	return w.program.hasOfflineRoots() && len(t.k.certs) == 2*sha256.Size && !t.k.stays() && isCurrent(w, t) &&
		clientSees(w, t) && !slices.ContainsFunc(w.holders(t.k), func(m *machine) bool { return !w.current(m, t.k) })
}

// restoreCertificate: a deleted certificate comes back from a backup if its key is named, and the audit log has that as an import.
func (w *world) restoreCertificate(t target) error {
	path := filepath.Join(w.dir, "certified.tar")
	defer os.Remove(path)
	if _, err := w.change(t.m, "", "", "backup", "create", "--file", path); err != nil {
		return err
	}

	deleted := t.k.certs
	if err := w.do(step{action: "client-remove-certificate", key: t.key}); err != nil {
		return err
	}
	if !isCurrent(w, t) {
		return refusal("the node still has the certificate")
	}

	_, err := w.change(t.m, "certificate.import", w.code, "backup", "restore", path, "--slot", t.slot, "--key", t.k.fingerprint)
	if err == nil {
		t.k.certs = deleted
	}
	return err
}

// carryBackup: a download counts only after its drill, for exactly the keys that this has verified in their slots, and until its record is
// removed.
func (w *world) carryBackup(t target) error {
	path := filepath.Join(w.dir, "carried.tar")
	defer os.Remove(path)
	if _, err := w.change(t.m, "", "", "backup", "create", "--file", path); err != nil {
		return err
	}

	add := []string{"backup", "carried", "add", path, "--kept-at", "safe"}
	if _, err := w.run(t.m, "", append(add, "--dry-run")...); err == nil {
		return w.broken(drillOverrated, "a file can be recorded that no drill has read")
	}

	results, err := w.runDrill(t.m, path)
	if err != nil {
		return err
	}
	if _, err := w.change(t.m, "backup.carry", "", add...); err != nil {
		return err
	}

	counted := w.eventually(func() error { return w.checkCarried(t.m, results) })
	if _, err := w.change(t.m, "backup.carry-end", "", "backup", "carried", "remove", "carried.tar"); err != nil {
		return errors.Join(counted, err)
	}
	return errors.Join(counted, w.eventually(func() error { return w.checkCarried(t.m, nil) }))
}

// checkCarried compares the keys that are in a carried backup with the results of its drill.
func (w *world) checkCarried(m *machine, results map[string]string) error {
	var keys []struct {
		Fingerprint string
		InCarried   bool `json:"in_carried_backup"`
	}
	if err := m.get("/backups/coverage", &keys); err != nil {
		return err
	}

	for _, k := range keys {
		if result := results[k.Fingerprint]; k.InCarried != slices.Contains([]string{"proved", "unknown"}, result) {
			return w.broken(drillOverrated, "the key %.16s has the result %q, and is in a carried backup: %t", k.Fingerprint, result, k.InCarried)
		}
	}
	return nil
}
