package explore

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// asksForFile matches the refusals of "keys restore" that advise to name a backup file.
var asksForFile = regexp.MustCompile(`backup restore FILE|with --file`)

// restoreKey brings back a key of which no copy is left.
func restoreKey(w *world.World, t world.Target) error {
	path, err := w.FileWith(t.K)
	if err != nil || path == "" {
		return errors.Join(err, world.Refusal("no stored backup has the key"))
	}

	c, err := w.Open(path)
	if err != nil {
		return err
	}

	args := []string{"backup", "restore", path, "--slot", t.Slot, "--key", t.K.Fingerprint}
	if c.Code == w.Code {
		args = []string{"keys", "restore", t.Slot, t.K.Fingerprint}
	}
	if t.K.Ordered || w.Last.ListsDestroyed(t.K) { // a confirmed loss is listed too
		args = append(args, "--destroyed")
	}

	came, failed := restoreWith(w, t, c.Code, args...)
	// Only the node that stored a backup knows its keys, and those of a removed token have not vanished.
	if args[0] == "keys" && world.Refused(failed) && (w.NodeLost || w.Emptied[t.Slot] || asksForFile.MatchString(failed.Error())) {
		came, failed = restoreWith(w, t, c.Code, slices.Concat([]string{"backup", "restore", path, "--slot", t.Slot, "--key"}, args[3:])...)
	}
	if (failed != nil && !world.Refused(failed)) || slices.Contains(came, t.K) {
		return failed
	}
	if _, err := os.Stat(path); err == nil && w.Twin(t.K) == nil && !w.Slots[t.Slot].Limited {
		return w.Broken(world.KeyNotRestored, "%s is in %s: %v", t.K, filepath.Base(path), failed)
	}
	return failed
}

// restoreWith runs a command that restores keys to a token, and returns those that have come back.
func restoreWith(w *world.World, t world.Target, code string, args ...string) (came []*world.Key, err error) {
	_, failed := w.Change(t.M, "", code, args...)
	if failed != nil && !world.Refused(failed) {
		return nil, failed
	}

	after, err := w.Read(t.M, t.Slot)
	if err != nil {
		return nil, err
	}

	for _, k := range w.Keys {
		if k.Slot != t.Slot || !after.Has(k) || t.M.Holds(k) {
			continue
		}
		if k.Ordered && !slices.Contains(args, "--escrow") && !slices.Contains(args, "--destroyed") {
			return nil, w.Broken(world.NotDestroyed, "%s was restored without --destroyed", k)
		}
		k.Revive()
		if k.Use == "other" && k.WasCA {
			k.Use = ""
		}
		came = append(came, k)
	}

	return came, failed
}

// restoreFromFile restores from the oldest backup that has a key, after a dry run of the same command.
func restoreFromFile(w *world.World, t world.Target) error {
	stored := w.StoredFiles()
	i := slices.IndexFunc(t.K.Files, func(name string) bool { return slices.Contains(stored, name) })
	if i < 0 {
		return world.Refusal("the backups of the key are deleted")
	}

	path := filepath.Join(w.Dir, t.K.Files[i]) // a copy, which no node deletes meanwhile
	if err := world.CopyFile(filepath.Join(w.NAS, t.K.Files[i]), path); err != nil {
		return err
	}

	c, err := w.Open(path)
	if err != nil {
		return err
	}

	args := []string{"backup", "restore", path, "--slot", t.Slot}
	what, flag, _ := strings.Cut(t.How, "-")
	if what == "key" {
		args = append(args, "--key", t.K.Fingerprint)
	} else if w.Find(func(k *world.Key) bool { return !k.Ordered && w.Twin(k) != nil }) != nil {
		return world.Refusal("keys with the same names could come back")
	}

	if flag != "" {
		args = append(args, "--"+flag)
	}

	lacked := slices.DeleteFunc(slices.Clone(w.Keys), t.M.Holds)
	shown, err := w.Typed(t.M, c.Code, append(args, "--dry-run")...)
	if err != nil && !world.Refused(err) {
		return err
	}
	if err := w.Settle(); err != nil { // with the record unchanged
		return err
	}

	var predicted []*world.Key
	for _, k := range w.Keys {
		if regexp.MustCompile(k.Fingerprint[:16] + ` +would be restored`).MatchString(shown) {
			predicted = append(predicted, k)
		}
	}

	predicted = slices.DeleteFunc(predicted, func(k *world.Key) bool { // another node has sent it since
		return slices.Contains(lacked, k) && t.M.Holds(k) && len(w.Holders(k)) > 1
	})

	came, failed := restoreWith(w, t, c.Code, args...)
	if (failed == nil || world.Refused(failed)) && !slices.Equal(predicted, came) {
		return w.Broken(world.DryRunWrong, "it showed %v as restored, and the command restored %v", predicted, came)
	}
	return failed
}
