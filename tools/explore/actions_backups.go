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
	{name: "copy-local-backup", weight: 10, takes: aKey, run: (*world).copyLocalBackup,
		when: func(w *world, t target) bool { return w.needsCopyOfBackup(w.last, t.k) }},
	{name: "download-backup", weight: 3, takes: aNode, ops: "DownloadBackup", run: (*world).downloadBackup},
	{name: "replace-recovery-code", weight: 2, takes: aNode, ops: "CreateRecoveryCode ConfirmRecoveryCode ContinueBackupChange",
		run: (*world).replaceRecoveryCode},
	{name: "abandon-recovery-code", weight: 1, takes: aNode, ops: "CreateRecoveryCode ConfirmRecoveryCode", run: (*world).abandonRecoveryCode},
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

// restorable reports whether a key can be offered to a token. A key with a twin is offered only where the twin has its ID, so that the
// restore meets a conflict, and both keys never exist at once.
func restorable(w *world, t target) bool {
	twin := w.twin(t.k)
	return t.m.open(t.slot) && (twin == nil || (t.m.holds(twin) && t.m.seats[t.slot].seen[twin.fingerprint].id == t.k.id))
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
			File             string
			State, Unchecked bool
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
		w.code = code
		w.codes = append([]string{code}, w.codes...)
	}
	return err
}

// typeBack runs a command that prints a code and asks for it, and then for more. It returns the code, also if the command fails.
func (w *world) typeBack(m *machine, args []string, more ...string) (string, error) {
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
	for _, line := range more {
		io.WriteString(in, line+"\n")
	}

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

// abandonRecoveryCode does not type a new code back. Later drills and restores show that the current one still counts.
func (w *world) abandonRecoveryCode(t target) error {
	w.note("%s$ keyferry backup code --replace </dev/null", t.m.name)
	void, err := w.run(t.m, "", "backup", "code", "--replace")
	switch {
	case err == nil:
		return w.broken(voidCode, "it was not typed back")
	case !refused(err) || void == "":
		return err
	}

	if _, err = w.run(t.m, void, "backup", "code", "--again"); err == nil {
		return w.broken(voidCode, "it was confirmed later")
	} else if !refused(err) {
		return err
	}
	return nil
}

// afterNewLock does what is due after the recovery code or the card that opens backups was replaced. The key domain is locked again, and
// earlier drills no longer count. previous is the recovery code before the change.
func (w *world) afterNewLock(m *machine, previous string) error {
	if err := w.relockDomain(m, previous); err != nil {
		return err
	}
	for _, k := range w.keys {
		k.tested = false
		k.opened = false
		k.missed = false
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
			b := v.backup(k).Backup
			if _, missing := os.Stat(w.pathOf(b)); b.File != "" && missing != nil {
				return w.broken(restoreFails, "the backup of %s is %s, which is gone", k, b.File)
			}
		}
		return err
	})
}

// needsCopyOfBackup reports whether a key can get no further backup, and only one on a node's own disk has it.
func (w *world) needsCopyOfBackup(v *view, k *key) bool {
	b := v.backup(k).Backup
	m := w.member(b.Node)
	return k.sealed && b.Local && m != nil && m.running() && !w.withoutNAS
}

// copyLocalBackup follows Keyferry's advice to copy that file to the destination. The node finds it with its next backup.
func (w *world) copyLocalBackup(t target) error {
	b := w.last.backup(t.k).Backup
	w.note("%s is copied from the disk of %s to nas.", b.File, b.Node)
	if err := copyFile(w.pathOf(b), filepath.Join(w.nas, b.File)); err != nil {
		return err
	}
	if err := w.backUp(w.member(b.Node)); err != nil {
		return err
	}

	return w.eventually(func() error {
		var v view
		err := w.first().get("/backups/coverage", &v.saved)
		if err == nil && v.backup(t.k).Backup.Local {
			return w.broken(remedyFails, "the copy of %s in nas does not count for %s", b.File, t.k)
		}
		return err
	})
}

// pathOf returns where a backup is, according to Keyferry.
func (w *world) pathOf(b savedFile) string {
	if m := w.member(b.Node); b.Local && m != nil {
		return filepath.Join(m.path("data/backups"), b.File)
	}
	return filepath.Join(w.nas, b.File)
}

func (w *world) backUp(machines ...*machine) error {
	for _, m := range machines {
		if _, err := w.change(m, "", "", "backup", "create"); err != nil {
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
			canBackUp := func(m *machine) bool { return w.current(m, k) && !w.needsOtherCopy(m, k) }
			if b.Cause == "pending" && k != nil && slices.ContainsFunc(w.members, canBackUp) {
				return w.broken(backupLate, "%s stays %s", k, b.Status)
			}
		}
		return nil
	})
}

// needsOtherCopy reports whether a node's copy of a key is sealed, while a token that has missed the sealing can still back the key up.
func (w *world) needsOtherCopy(m *machine, k *key) bool {
	return m.seats[k.slot].seen[k.fingerprint].sealed && w.extractableOnlyWhereClosed(k)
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

// open returns the contents of a backup. It tries each recovery code that the cluster has had, in a dry run of a restore.
func (w *world) open(path string) (contents, error) {
	c, known := w.opened[path]
	if known {
		return c, nil
	}

	var err error
	for _, tried := range w.codes {
		c.code = tried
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
	_, failed := w.change(t.m, "", "", "backup", "create", "--file", path)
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

func copyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o600)
}
