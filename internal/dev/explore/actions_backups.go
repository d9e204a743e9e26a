package explore

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var backupActions = []action{
	{name: "back-up", weight: 4, takes: aNode, ops: "CreateBackup", run: func(w *world, t target) error { return w.backUp(t.m) }},
	{name: "await-backups", weight: 5, when: unthrottled(1), run: func(w *world, _ target) error { return w.awaitBackups() }},
	{name: "routine-changes", weight: 6, run: (*world).routineChanges,
		when: func(w *world, t target) bool { // only then can it matter which backups are deleted
			return unthrottled(routineRounds+1)(w, t) && len(w.policies) == 0 && !w.routine &&
				w.find(func(k *key) bool { return len(k.files) > 0 && !k.usable() && k.end != byPerson }) != nil
		}},
	{name: "delete-backups", weight: 1, run: (*world).deleteBackups,
		when: func(w *world, t target) bool { return hasBackups(w, t) && w.allRunning() && !w.nodeLost }},
	{name: "download-backup", weight: 3, takes: aNode, ops: "DownloadBackup", run: (*world).downloadBackup},
	{name: "replace-recovery-code", weight: 2, takes: aNode, ops: "CreateRecoveryCode ConfirmRecoveryCode", run: (*world).replaceRecoveryCode},
	{name: "drill", weight: 4, takes: aNode, hows: append([]string{"all", "all"}, slotNames...), ops: "StartDrill", when: hasBackups, run: (*world).drill},
	{name: "fail-drill", weight: 2, takes: seatOfKey, ops: "StartDrill", run: (*world).failDrill,
		when: func(w *world, t target) bool {
			return isCurrent(w, t) && !t.k.stays() && len(w.running()) == len(w.members) && unthrottled(4)(w, t)
		}},
	{name: "restore-key", weight: 10, takes: seatOfKey, ops: "OpenBackup RestoreBackupKeys", run: (*world).restoreKey,
		when: func(w *world, t target) bool {
			return len(t.k.files) > 0 && len(w.holders(t.k)) == 0 && restorable(w, t)
		}},
	{name: "restore-from-file", weight: 4, takes: seatOfKey, hows: []string{"key", "key-destroyed", "slot", "slot-deleted"}, run: (*world).restoreFromFile,
		when: func(w *world, t target) bool { return len(t.k.files) > 0 && !t.m.holds(t.k) && restorable(w, t) }},
}

var backupName = regexp.MustCompile(`keyferry-[\w-]+\.tar`)

func hasBackups(w *world, _ target) bool { return len(w.stored) > 0 }

// restorable reports whether a key can be offered to a token. One with a twin only conflicts there, so that both never exist at once.
func restorable(w *world, t target) bool {
	twin := w.twin(t.k)
	return t.m.open(t.slot) && (twin == nil || t.m.holds(twin) && t.m.seats[t.slot].seen[twin.fingerprint].id == t.k.id)
}

// unthrottled returns the precondition that each node can create some more backups before it has to slow down.
func unthrottled(more int) func(*world, target) bool {
	return func(w *world, _ target) bool {
		counts := map[string]int{}
		for name := range w.stored {
			counts[name[:strings.LastIndex(name, "-")]]++
		}
		return !slices.ContainsFunc(slices.Collect(maps.Values(counts)), func(n int) bool { return n+more > 15 })
	}
}

// backups is what "keyferry backup" says.
type backups struct {
	Coverage struct {
		Survives bool // the verdict "good"
		Files    []struct {
			File  string
			State bool
		}
	}
	Code struct{ Confirmed bool } `json:"recovery_code"`
}

func (w *world) createRecoveryCode(m *machine, flags ...string) error {
	args := append([]string{"backup", "code"}, flags...)
	code, err := w.withApprovals(m, "backup.code", func() (string, error) {
		return w.accepting(args, func(args []string) (string, error) { return w.typeBack(m, args) })
	})
	if err == nil {
		w.code, w.codes = code, append([]string{code}, w.codes...)
	}
	return err
}

// typeBack runs a command that prints a code and asks for it. It returns the code, also if the command fails.
func (w *world) typeBack(m *machine, args []string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandLimit)
	defer cancel()
	w.note("%s$ keyferry %s", m.name, strings.Join(args, " "))
	var messages strings.Builder
	cmd := w.command(ctx, m, args...)
	cmd.Stderr = &messages
	in, err := cmd.StdinPipe()
	out, other := cmd.StdoutPipe()
	if err := errors.Join(err, other, cmd.Start()); err != nil {
		return "", err
	}
	code, _ := bufio.NewReader(out).ReadString('\n') // Wait reports a failure
	io.WriteString(in, code)
	io.Copy(io.Discard, out)
	if err = cmd.Wait(); err != nil {
		err = failure(m, args, err, messages.String())
	}
	return strings.TrimSpace(code), err
}

// confirmRecoveryCode enters the code again, if the cluster has a new owner.
func (w *world) confirmRecoveryCode(m *machine) error {
	var b backups
	if err := m.get("/backups", &b); err != nil || b.Code.Confirmed {
		return err
	}
	_, err := w.change(m, "", w.code, "backup", "code", "--again")
	return err
}

func (w *world) replaceRecoveryCode(t target) error {
	previous := w.code
	if err := w.createRecoveryCode(t.m, "--replace"); err != nil {
		return err
	}
	return w.afterNewLock(t.m, previous)
}

// afterNewLock follows a new recovery code or card.
func (w *world) afterNewLock(m *machine, previous string) error {
	if err := w.relockDomain(m, previous); err != nil {
		return err
	}
	for _, k := range w.keys {
		k.tested, k.opened, k.missed = false, false, false
	}
	return w.checkLastDrill(m)
}

// deleteBackups empties the destination, as a rule of the storage can. Nodes notice that with their next backup.
func (w *world) deleteBackups(target) error {
	w.note("All files in nas are deleted.")
	for _, name := range w.storedFiles() {
		if err := os.RemoveAll(filepath.Join(w.nas, name)); err != nil {
			return err
		}
	}
	if err := w.backUp(w.members...); err != nil {
		return fmt.Errorf("a backup after the deletion: %v", err)
	}
	return w.eventually(func() error {
		var v view
		err := w.first().get("/backups/coverage", &v.saved)
		for _, k := range w.keys {
			k.files = nil
			if file := v.backup(k).Backup.File; file != "" && !slices.Contains(w.storedFiles(), file) {
				return w.broken(restoreFails, "the backup of %s is %s, which is gone", k, file)
			}
		}
		return err
	})
}

func (w *world) backUp(machines ...*machine) error {
	for _, m := range machines {
		if _, err := w.change(m, "", "", "backup", "now"); err != nil {
			return err
		}
	}
	return nil
}

// awaitBackups waits for the automatic backups that the changes so far cause.
func (w *world) awaitBackups() error {
	w.note("Wait for automatic backups.")
	return w.eventually(func() error {
		var s status
		var saved []savedKey
		if err := w.first().getAll(query{"/status", &s}, query{"/backups/coverage", &saved}); err != nil {
			return err
		}
		if i := slices.IndexFunc(s.Problems, func(p problem) bool { return p.Kind == "state_not_backed_up" }); i >= 0 {
			return w.broken(backupLate, "%s", s.Problems[i].Text)
		}
		for _, b := range saved { // the key of a node that is offline seems to be pending, too
			k := w.find(func(k *key) bool { return k.fingerprint == b.Fingerprint })
			if b.Cause == "pending" && k != nil && slices.ContainsFunc(w.members, func(m *machine) bool { return w.current(m, k) }) {
				return w.broken(backupLate, "%s stays %s", k, b.Status)
			}
		}
		return nil
	})
}

const routineRounds = 4

// routineChanges stands for the weeks in which later backups displace earlier ones.
func (w *world) routineChanges(target) error {
	w.routine = true
	for range routineRounds {
		t := target{m: w.first(), step: step{how: "auditor"}}
		if w.people[staff].role == t.how {
			t.how = "crypto-user"
		}
		before := w.storedFiles()
		if err := errors.Join(w.setRole(t), w.awaitBackups()); err != nil {
			return err
		}
		if err := w.eventually(func() error {
			for _, m := range w.running() {
				if !slices.ContainsFunc(w.storedFiles(), func(name string) bool { return strings.Contains(name, m.name) && !slices.Contains(before, name) }) {
					return w.broken(backupLate, "%s creates no backup after a change", m.name)
				}
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// contents are the fingerprints of the keys in a backup, and the recovery code that opens it.
type contents struct {
	code string
	keys []string
}

var errBackupDeleted error = refusal("a node has just deleted the backup")

func (w *world) open(path string) (contents, error) {
	c, known := w.opened[path]
	if known {
		return c, nil
	}
	var err error
	for _, c.code = range w.codes {
		var out string
		var preview struct {
			Slots []struct{ Keys []row }
		}
		out, err = w.run(w.first(), c.code+"\n", "backup", "restore", path, "--all-slots", "--dry-run", "-o", "json")
		if json.Unmarshal([]byte(out), &preview) != nil {
			if err != nil && strings.Contains(err.Error(), "recovery code does not open") {
				continue
			}
			break
		}
		for _, s := range preview.Slots {
			for _, k := range s.Keys {
				c.keys = append(c.keys, k.Key.Fingerprint)
			}
		}
		w.opened[path] = c
		return c, nil
	}
	if err != nil && strings.Contains(err.Error(), "no keys") {
		w.opened[path] = c
		return c, nil
	}
	if _, gone := os.Stat(path); gone != nil {
		return c, errBackupDeleted
	}
	return c, fmt.Errorf("%s cannot be opened: %v", path, err)
}

// fileWith returns a stored backup that has a key, or nothing.
func (w *world) fileWith(k *key) (string, error) {
	stored := w.storedFiles()
	for _, name := range slices.Backward(k.files) {
		if slices.Contains(stored, name) {
			return filepath.Join(w.nas, name), nil
		}
	}
	for _, name := range stored {
		path := filepath.Join(w.nas, name)
		if c, err := w.open(path); errors.Is(err, errBackupDeleted) { // a later one has replaced it
			return w.fileWith(k)
		} else if err != nil || slices.Contains(c.keys, k.fingerprint) {
			return path, err
		}
	}
	return "", nil
}

// downloadBackup always uses the same name, as a script would.
func (w *world) downloadBackup(t target) error {
	path := filepath.Join(w.dir, "download.tar")
	before := w.opened[path]
	_, failed := w.change(t.m, "", "", "backup", "now", "--file", path)
	if _, err := os.Stat(path); err != nil {
		return errors.Join(failed, err)
	}
	delete(w.opened, path)
	after, err := w.open(path)
	if err != nil {
		return err
	}
	if k := w.find(func(k *key) bool {
		return k.expected() && slices.Contains(before.keys, k.fingerprint) && !slices.Contains(after.keys, k.fingerprint)
	}); k != nil {
		return w.broken(backupReplaced, "the file no longer has %s", k)
	}
	return failed
}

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

// runDrill runs a drill, and records it. It returns the results that the tokens of slots gave, by fingerprint.
func (w *world) runDrill(m *machine, args ...string) (map[string]string, error) {
	out, failed := w.typed(m, w.code, append([]string{"backup", "drill", "-o", "json"}, args...)...)
	var result struct {
		Keys   []struct{ Slot, Fingerprint, Result string }
		Tokens []struct{ Slot, Serial, Unproved string }
	}
	if json.Unmarshal([]byte(out), &result) == nil {
		w.drilled, w.drillMissed = true, false
	}
	inSlot, results := map[string]bool{}, map[string]string{}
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
	if _, err := w.change(t.m, "", "", "backup", "now", "--file", path); err != nil {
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
		k.tested, k.opened = k.tested || verified && inSlot, k.opened || verified
		k.missed = k.missed || result == "missing" && !k.stays() && k.expected() // a destroyed key needs no backup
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
	if w.nodeLost && args[0] == "keys" && refused(failed) { // only the node that stored a backup knows its keys
		came, failed = w.restoreWith(t, c.code, slices.Concat([]string{"backup", "restore", path, "--slot", t.slot, "--key"}, args[3:])...)
	}
	if failed != nil && !refused(failed) || slices.Contains(came, t.k) {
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
		if k.ordered && args[0] != "escrow" && !slices.Contains(args, "--destroyed") {
			return nil, w.broken(notDestroyed, "%s was restored without --destroyed", k)
		}
		if k.revive(); k.use == "other" && k.wasCA {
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
		if regexp.MustCompile(k.fingerprint[:16] + ` +restored`).MatchString(shown) {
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

func copyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o600)
}
