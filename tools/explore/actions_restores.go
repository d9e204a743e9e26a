package explore

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// asksForFile matches the refusals of "keys restore" that advise to name a backup file, in the words of each release.
var asksForFile = regexp.MustCompile(`backup restore FILE|with --file`)

// restoreKey brings back a key of which no copy is left.
func (w *world) restoreKey(t target) error {
	path, err := w.fileWith(t.k)
	if err != nil || path == "" {
		return errors.Join(err, refusal("no stored backup has the key"))
	}

	c, err := w.open(path)
	if err != nil {
		return err
	}

	args := []string{"backup", "restore", path, "--slot", t.slot, "--key", t.k.fingerprint}
	if w.program.has("restore") && c.code == w.code {
		args = []string{"keys", "restore", t.slot, t.k.fingerprint}
	}
	if t.k.ordered || w.last.listsDestroyed(t.k) { // a confirmed loss is listed too
		args = append(args, "--destroyed")
	}

	came, failed := w.restoreWith(t, c.code, args...)
	// Only the node that stored a backup knows its keys, and those of a removed token have not vanished.
	if args[0] == "keys" && refused(failed) && (w.nodeLost || w.emptied[t.slot] || asksForFile.MatchString(failed.Error())) {
		came, failed = w.restoreWith(t, c.code, slices.Concat([]string{"backup", "restore", path, "--slot", t.slot, "--key"}, args[3:])...)
	}
	if (failed != nil && !refused(failed)) || slices.Contains(came, t.k) {
		return failed
	}
	if _, err := os.Stat(path); err == nil && w.twin(t.k) == nil && !w.slots[t.slot].limited {
		return w.broken(keyNotRestored, "%s is in %s: %v", t.k, filepath.Base(path), failed)
	}
	return failed
}

// restoreWith runs a command that restores keys to a token, and returns those that have come back.
func (w *world) restoreWith(t target, code string, args ...string) (came []*key, err error) {
	_, failed := w.change(t.m, "", code, args...)
	if failed != nil && !refused(failed) {
		return nil, failed
	}

	after, err := w.read(t.m, t.slot)
	if err != nil {
		return nil, err
	}

	for _, k := range w.keys {
		if k.slot != t.slot || !after.has(k) || t.m.holds(k) {
			continue
		}
		if k.ordered && !slices.Contains(args, "--escrow") && !slices.Contains(args, "--destroyed") {
			return nil, w.broken(notDestroyed, "%s was restored without --destroyed", k)
		}
		k.revive()
		if k.use == "other" && k.wasCA {
			k.use = ""
		}
		came = append(came, k)
	}

	return came, failed
}

// restoreFromFile restores from the oldest backup that has a key, after a dry run of the same command.
func (w *world) restoreFromFile(t target) error {
	stored := w.storedFiles()
	i := slices.IndexFunc(t.k.files, func(name string) bool { return slices.Contains(stored, name) })
	if i < 0 {
		return refusal("the backups of the key are deleted")
	}

	path := filepath.Join(w.dir, t.k.files[i]) // a copy, which no node deletes meanwhile
	if err := copyFile(filepath.Join(w.nas, t.k.files[i]), path); err != nil {
		return err
	}

	c, err := w.open(path)
	if err != nil {
		return err
	}

	args := []string{"backup", "restore", path, "--slot", t.slot}
	what, flag, _ := strings.Cut(t.how, "-")
	if what == "key" {
		args = append(args, "--key", t.k.fingerprint)
	} else if w.find(func(k *key) bool { return !k.ordered && w.twin(k) != nil }) != nil {
		return refusal("keys with the same names could come back")
	}

	if flag != "" {
		args = append(args, "--"+flag)
	}

	lacked := slices.DeleteFunc(slices.Clone(w.keys), t.m.holds)
	shown, err := w.typed(t.m, c.code, append(args, "--dry-run")...)
	if err != nil && !refused(err) {
		return err
	}
	if err := w.settle(); err != nil { // with the record unchanged
		return err
	}

	var predicted []*key
	for _, k := range w.keys {
		if regexp.MustCompile(k.fingerprint[:16] + ` +(would be )?restored`).MatchString(shown) { // earlier releases say "restored"
			predicted = append(predicted, k)
		}
	}

	predicted = slices.DeleteFunc(predicted, func(k *key) bool { // another node has sent it since
		return slices.Contains(lacked, k) && t.m.holds(k) && len(w.holders(k)) > 1
	})

	came, failed := w.restoreWith(t, c.code, args...)
	if (failed == nil || refused(failed)) && !slices.Equal(predicted, came) {
		return w.broken(dryRunWrong, "it showed %v as restored, and the command restored %v", predicted, came)
	}
	return failed
}
