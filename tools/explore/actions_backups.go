package explore

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var backupActions = []action{
	{name: "back-up", weight: 4, takes: aNode, ops: "CreateBackup", run: func(w *world.World, t world.Target) error { return backUp(w, t.M) }},
	{name: "await-backups", weight: 5, when: unthrottled(1), run: func(w *world.World, _ world.Target) error { return awaitBackups(w) }},
	{name: "routine-changes", weight: 6, run: routineChanges,
		when: func(w *world.World, t world.Target) bool { // only then can it matter which backups are deleted
			return unthrottled(routineRounds+1)(w, t) && len(w.Policies) == 0 && !w.Routine &&
				w.Find(func(k *world.Key) bool { return len(k.Files) > 0 && !k.Usable() && k.End != world.ByPerson }) != nil
		}},
	{name: "delete-backups", weight: 1, run: deleteBackups,
		when: func(w *world.World, t world.Target) bool { return hasBackups(w, t) && w.AllRunning() && !w.NodeLost }},
	{name: "copy-local-backup", weight: 10, takes: aKey, run: copyLocalBackup,
		when: func(w *world.World, t world.Target) bool { return w.NeedsCopyOfBackup(w.Last, t.K) }},
	{name: "download-backup", weight: 3, takes: aNode, ops: "DownloadBackup", run: downloadBackup},
	{name: "replace-recovery-code", weight: 2, takes: aNode, ops: "CreateRecoveryCode ConfirmRecoveryCode ContinueBackupChange",
		run: replaceRecoveryCode},
	{name: "abandon-recovery-code", weight: 1, takes: aNode, ops: "CreateRecoveryCode ConfirmRecoveryCode", run: abandonRecoveryCode},
	{name: "drill", weight: 4, takes: aNode, hows: append([]string{"all", "all"}, world.SlotNames...), ops: "StartDrill", when: hasBackups, run: drill},
	{name: "fail-drill", weight: 2, takes: seatOfKey, ops: "StartDrill", run: failDrill,
		when: func(w *world.World, t world.Target) bool {
			return isCurrent(w, t) && !t.K.Stays() && len(w.Running()) == len(w.Members) && unthrottled(4)(w, t)
		}},
	{name: "restore-key", weight: 10, takes: seatOfKey, ops: "OpenBackup RestoreBackupKeys", run: restoreKey,
		when: func(w *world.World, t world.Target) bool {
			return len(t.K.Files) > 0 && len(w.Holders(t.K)) == 0 && restorable(w, t)
		}},
	{name: "restore-from-file", weight: 4, takes: seatOfKey, hows: []string{"key", "key-destroyed", "slot", "slot-deleted"}, run: restoreFromFile,
		when: func(w *world.World, t world.Target) bool {
			return len(t.K.Files) > 0 && !t.M.Holds(t.K) && restorable(w, t)
		}},
}

func hasBackups(w *world.World, _ world.Target) bool { return len(w.Stored) > 0 }

// restorable reports whether a key can be offered to a token. A key with a twin is offered only where the twin has its ID, so that the
// restore meets a conflict, and both keys never exist at once.
func restorable(w *world.World, t world.Target) bool {
	twin := w.Twin(t.K)
	return t.M.Open(t.Slot) && (twin == nil || (t.M.Holds(twin) && t.M.Seats[t.Slot].Seen[twin.Fingerprint].ID == t.K.ID))
}

// unthrottled returns the precondition that each node can create some more backups before it has to slow down.
func unthrottled(more int) func(*world.World, world.Target) bool {
	return func(w *world.World, _ world.Target) bool {
		counts := map[string]int{}
		for name := range w.Stored {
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

func createRecoveryCode(w *world.World, m *world.Machine, flags ...string) error {
	var current []string
	if len(w.Codes)%2 == 1 { // the current code and a second officer take turns
		current = []string{w.Code}
	}

	args := append([]string{"backup", "code"}, flags...)
	code, err := w.WithApprovals(m, "backup.code", func() (string, error) {
		return w.Accepting(args, func(args []string) (string, error) { return typeBack(w, m, args, current...) })
	})
	if err == nil {
		w.Code = code
		w.Codes = append([]string{code}, w.Codes...)
	}
	return err
}

// typeBack runs a command that prints a code and asks for it, and then for more. It returns the code, also if the command fails.
func typeBack(w *world.World, m *world.Machine, args []string, more ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), world.CommandLimit)
	defer cancel()
	w.Note("%s$ keyferry %s", m.Name, strings.Join(args, " "))
	var messages strings.Builder
	cmd := w.Command(ctx, m, args...)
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

	in.Close()
	io.Copy(io.Discard, out)
	if err = cmd.Wait(); err != nil {
		err = world.Failure(m, args, err, messages.String())
	}
	return strings.TrimSpace(code), err
}

// confirmRecoveryCode enters the code again, if the cluster has a new owner.
func confirmRecoveryCode(w *world.World, m *world.Machine) error {
	var b backups
	if err := m.Get("/backups", &b); err != nil || b.Code.Confirmed {
		return err
	}
	_, err := w.Change(m, "", w.Code, "backup", "code", "--again")
	return err
}

func replaceRecoveryCode(w *world.World, t world.Target) error {
	previous := w.Code
	if err := createRecoveryCode(w, t.M, "--replace"); err != nil {
		return err
	}
	return afterNewLock(w, t.M, previous)
}

// abandonRecoveryCode does not type a new code back. Later drills and restores show that the current one still counts.
func abandonRecoveryCode(w *world.World, t world.Target) error {
	w.Note("%s$ keyferry backup code --replace </dev/null", t.M.Name)
	void, err := w.Run(t.M, "", "backup", "code", "--replace")
	switch {
	case err == nil:
		return w.Broken(world.VoidCode, "it was not typed back")
	case !world.Refused(err) || void == "":
		return err
	}

	if _, err = w.Run(t.M, void, "backup", "code", "--again"); err == nil {
		return w.Broken(world.VoidCode, "it was confirmed later")
	} else if !world.Refused(err) {
		return err
	}
	return nil
}

// afterNewLock does what is due after the recovery code or the card that opens backups was replaced. The key domain is locked again, and
// earlier drills no longer count. previous is the recovery code before the change.
func afterNewLock(w *world.World, m *world.Machine, previous string) error {
	if err := relockDomain(w, m, previous); err != nil {
		return err
	}
	for _, k := range w.Keys {
		k.Tested = false
		k.Opened = false
		k.Missed = false
	}
	return checkLastDrill(w, m)
}

// deleteBackups empties the destination, as a rule of the storage can. Nodes notice that with their next backup.
func deleteBackups(w *world.World, _ world.Target) error {
	w.Note("All files in nas are deleted.")
	for _, name := range w.StoredFiles() {
		if err := os.RemoveAll(filepath.Join(w.NAS, name)); err != nil {
			return err
		}
	}

	if err := backUp(w, w.Members...); err != nil {
		return fmt.Errorf("a backup after the deletion: %v", err)
	}

	return w.Eventually(func() error {
		var v world.View
		err := w.First().Get("/backups/coverage", &v.Saved)
		for _, k := range w.Keys {
			k.Files = nil
			b := v.Backup(k).Backup
			if _, missing := os.Stat(pathOf(w, b)); b.File != "" && missing != nil {
				return w.Broken(world.RestoreFails, "the backup of %s is %s, which is gone", k, b.File)
			}
		}
		return err
	})
}

// copyLocalBackup follows Keyferry's advice to copy that file to the destination. The node finds it with its next backup.
func copyLocalBackup(w *world.World, t world.Target) error {
	b := w.Last.Backup(t.K).Backup
	w.Note("%s is copied from the disk of %s to nas.", b.File, b.Node)
	if err := world.CopyFile(pathOf(w, b), filepath.Join(w.NAS, b.File)); err != nil {
		return err
	}
	if err := backUp(w, w.Member(b.Node)); err != nil {
		return err
	}

	return w.Eventually(func() error {
		var v world.View
		err := w.First().Get("/backups/coverage", &v.Saved)
		if err == nil && v.Backup(t.K).Backup.Local {
			return w.Broken(remedyFails, "the copy of %s in nas does not count for %s", b.File, t.K)
		}
		return err
	})
}

// pathOf returns where a backup is, according to Keyferry.
func pathOf(w *world.World, b world.SavedFile) string {
	if m := w.Member(b.Node); b.Local && m != nil {
		return filepath.Join(m.Path("data/backups"), b.File)
	}
	return filepath.Join(w.NAS, b.File)
}

func backUp(w *world.World, machines ...*world.Machine) error {
	for _, m := range machines {
		if _, err := w.Change(m, "", "", "backup", "create"); err != nil {
			return err
		}
	}
	return nil
}

// awaitBackups waits for the automatic backups that the changes so far cause.
func awaitBackups(w *world.World) error {
	w.Note("Wait for automatic backups.")
	return w.Eventually(func() error {
		var s world.Status
		var saved []world.SavedKey
		if err := w.First().GetAll(world.Query{Path: "/status", Into: &s}, world.Query{Path: "/backups/coverage", Into: &saved}); err != nil {
			return err
		}
		if i := slices.IndexFunc(s.Problems, func(p world.Problem) bool { return p.Kind == "state_not_backed_up" }); i >= 0 {
			return w.Broken(world.BackupLate, "%s", s.Problems[i].Text)
		}

		for _, b := range saved { // the key of a node that is offline seems to be pending, too
			k := w.Find(func(k *world.Key) bool { return k.Fingerprint == b.Fingerprint })
			canBackUp := func(m *world.Machine) bool { return w.Current(m, k) && !needsOtherCopy(w, m, k) }
			if b.Cause == "pending" && k != nil && slices.ContainsFunc(w.Members, canBackUp) {
				return w.Broken(world.BackupLate, "%s stays %s", k, b.Status)
			}
		}
		return nil
	})
}

// needsOtherCopy reports whether a node's copy of a key is sealed, while a token that has missed the sealing can still back the key up.
func needsOtherCopy(w *world.World, m *world.Machine, k *world.Key) bool {
	return m.Seats[k.Slot].Seen[k.Fingerprint].Sealed && w.ExtractableOnlyWhereClosed(k)
}

const routineRounds = 4

// routineChanges stands for the weeks in which later backups displace earlier ones.
func routineChanges(w *world.World, _ world.Target) error {
	w.Routine = true
	for range routineRounds {
		t := world.Target{M: w.First(), Step: world.Step{How: "auditor"}}
		if w.People[world.Staff].Role == t.How {
			t.How = "crypto-user"
		}

		before := w.StoredFiles()
		if err := errors.Join(setRole(w, t), awaitBackups(w)); err != nil {
			return err
		}

		if err := w.Eventually(func() error {
			for _, m := range w.Running() {
				if !slices.ContainsFunc(w.StoredFiles(), func(name string) bool { return strings.Contains(name, m.Name) && !slices.Contains(before, name) }) {
					return w.Broken(world.BackupLate, "%s creates no backup after a change", m.Name)
				}
			}
			return nil
		}); err != nil {
			return err
		}
	}

	return nil
}

// downloadBackup always uses the same name, as a script would.
func downloadBackup(w *world.World, t world.Target) error {
	path := filepath.Join(w.Dir, "download.tar")
	before := w.Opened[path]
	_, failed := w.Change(t.M, "", "", "backup", "create", "--file", path)
	if _, err := os.Stat(path); err != nil {
		return errors.Join(failed, err)
	}

	delete(w.Opened, path)
	after, err := w.Open(path)
	if err != nil {
		return err
	}

	if k := w.Find(func(k *world.Key) bool {
		return k.Expected() && slices.Contains(before.Keys, k.Fingerprint) && !slices.Contains(after.Keys, k.Fingerprint)
	}); k != nil {
		return w.Broken(world.BackupReplaced, "the file no longer has %s", k)
	}
	return failed
}
