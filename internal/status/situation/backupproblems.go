package situation

import (
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
)

const (
	drillMost   = 180 * 24 * time.Hour // after which another drill is due
	pendingMost = 10 * time.Minute     // in which a backup follows a change
)

func backupProblem(id Identity, severity, text, remedy string) Problem {
	return Problem{id, severity, text, remedy, paths.Backups, "Show backups"}
}

// pendingBackup is a problem that the next automatic backup ends.
func pendingBackup(id Identity, text string) Problem {
	return Problem{id, Warn, text, words.BackupAdvice(catalog.Pending), paths.BackupsPending, "Show backups"}
}

// Passing reports whether the problem is expected to end within moments, so that it need not interrupt people on other pages.
func (p Problem) Passing() bool { return p.Path == paths.BackupsPending }

// backupProblems tells of what the stored backups would not restore, and of destinations and drills that fail.
func (v *Situation) backupProblems() []Problem {
	if v.keyless {
		return nil
	}
	b := NewBackups(v)
	var list []Problem
	if n := len(b.Still); n > 0 && len(b.After.Nodes) == 0 { // a restore by an older program has no checklist
		list = append(list, Problem{accountsDisabled.of("", ""), Info, fmt.Sprintf("%s %s disabled since the cluster was restored: %s.", words.Plural(n, "account"), words.Are(n), words.And(b.Still)), "Enable the accounts that are still needed, and remove the others.", "/backups/accounts", "Show accounts"})
	}
	if b.Code == nil {
		severity, lost := Info, "its accounts, policies and audit log"
		if n := b.Coverage.Count[catalog.Missing]; n > 0 {
			severity, lost = Warn, words.Plural(n, "key")+" and "+lost
		}
		return append(list, backupProblem(noBackups.of("", ""), severity, "There are no backups of this cluster.", "If all nodes are lost, so are "+lost+". A security officer can create the recovery code; then nodes create backups automatically."))
	}
	if !b.Code.Confirmed {
		list = append(list, backupProblem(codeOutdated.of("", ""), Warn, "The recovery code does not know the new owner of the cluster.", "No backup that can be restored is created until a security officer has entered the recovery code again."))
	}
	return slices.Concat(list, b.keyProblems(v.Now), b.stateProblems(), b.destinationProblems(v.Now), b.drillProblems(v.Now))
}

// keyProblems has one problem for each status and cause that keys lack a backup with.
func (b Backups) keyProblems(now time.Time) (list []Problem) {
	for _, status := range []catalog.Status{catalog.Missing, catalog.Outdated} {
		wanting := b.Coverage.With(status)
		for _, cause := range catalog.Causes {
			keys := slices.DeleteFunc(slices.Clone(wanting), func(k catalog.Key) bool { return k.Cause != cause })
			if len(keys) == 0 {
				continue
			}
			id, text := keysNotBackedUp.of("", ""), keysAre(keys, "in no backup that can be restored")
			if status == catalog.Outdated {
				id, text = keysBackupOld.of("", ""), keysAre(keys, "backed up only with earlier names or certificates")
			}
			if cause == catalog.Pending && !slices.ContainsFunc(keys, func(k catalog.Key) bool { return now.Sub(k.Since) > pendingMost }) {
				list = append(list, pendingBackup(id, text))
			} else {
				list = append(list, backupProblem(id, Warn, text, words.BackupAdvice(cause)))
			}
		}
	}
	if keys := b.Coverage.With(catalog.Local); len(keys) > 0 && b.Coverage.Remote {
		list = append(list, backupProblem(keysBackupLocal.of("", ""), Warn, keysAre(keys, "backed up only on the machines of nodes"), "Such backups are lost with their nodes. Activate the slot on a node that has a destination on another machine, or copy the file to such a destination of its node."))
	}
	return list
}

// keysAre is a sentence about some keys that names the first ones.
func keysAre(keys []catalog.Key, what string) string {
	var names []string
	for _, k := range keys[:min(len(keys), mostNamed)] {
		names = append(names, KeyName(coverage.KeyName{Label: k.Label, ID: k.ID, Fingerprint: k.Fingerprint})+" (slot "+k.Slot+")")
	}
	if more := len(keys) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return fmt.Sprintf("%s %s %s: %s.", words.Plural(len(keys), "key"), words.Are(len(keys)), what, words.And(names))
}

// stateProblems tells of guards and codes that a restore would not bring back.
func (b Backups) stateProblems() (list []Problem) {
	c := b.Coverage
	if !c.Known {
		return []Problem{backupProblem(backupsUnknown.of("", ""), Warn, "It is not known which keys the backups contain.", "Nodes report that once all of them are upgraded. Until then, run a drill to find out.")}
	}
	if !c.Remote {
		list = append(list, backupProblem(backupsLocal.of("", ""), Info, "No backup is stored on another machine.", "Backups on the machine of a node are lost with it. Add a [[backup]] section with a network directory, an S3 store or an SFTP server to the configuration of the nodes, and run keyferry reload there. A directory on the same file system as the data of its node never counts."))
	}
	switch {
	case !b.Code.Confirmed: // which has its own problem, and is the cause
	case c.Guards == catalog.Missing:
		list = append(list, pendingBackup(stateNotBackedUp.of("", ""), "No stored backup opens with the current "+b.secrets()+"."))
	case c.Guards == catalog.Outdated:
		list = append(list, pendingBackup(stateNotBackedUp.of("", ""), "The latest changes to accounts, policies or slots are in no backup."))
	case c.Guards == catalog.Local && c.Remote:
		list = append(list, pendingBackup(stateNotBackedUp.of("", ""), "The latest changes to accounts, policies or slots are in no backup on another machine."))
	}
	if len(c.Codes) > 0 && b.Code.Confirmed && c.Guards != catalog.Missing {
		list = append(list, pendingBackup(codesNotBackedUp.of("", ""), fmt.Sprintf("The current codes of %s are in no backup.", words.And(c.Codes))))
	}
	return list
}

func (b Backups) secrets() string {
	if b.Cards.Need > 0 {
		return "recovery code and smart cards"
	}
	return "recovery code"
}

func (b Backups) destinationProblems(now time.Time) (list []Problem) {
	for _, r := range b.Rows {
		id := backupFails.of(r.Node, r.Target)
		text := fmt.Sprintf("The last good backup of %s in %s was %s.", r.Node, r.Target, words.Relative(r.Good, now))
		if r.Good.IsZero() {
			text = fmt.Sprintf("%s has no good backup in %s.", r.Node, r.Target)
		}
		switch {
		case r.Error != "":
			list = append(list, backupProblem(id, Warn, text, "The last attempt failed: "+words.Sentence(r.Error)))
		case r.Unlisted != "":
			list = append(list, backupProblem(id, Warn, fmt.Sprintf("The backups of %s in %s cannot be verified, so they do not count.", r.Node, r.Target), words.Sentence(r.Unlisted)))
		case ahead(r.Good, now):
			list = append(list, backupProblem(id, Warn, fmt.Sprintf("The last backup of %s in %s is dated in the future.", r.Node, r.Target), "Check that the node is running and that its clock is right."))
		case b.tooOld(r.BackupRun, now):
			list = append(list, backupProblem(id, Warn, text, "Check that the node is running and that its clock is right."))
		}
	}
	return list
}

// drillProblems tells of backups of which nobody knows whether their keys can be restored.
func (b Backups) drillProblems(now time.Time) (list []Problem) {
	if len(b.Drills) > 0 {
		switch d := b.Drills[0]; {
		case !d.Good():
			return []Problem{{drillFailed.of("", ""), Bad, fmt.Sprintf("%s in a backup of %s cannot be restored.", words.Plural(d.Failed, "key"), d.From), "The result of the drill names them. That backup no longer counts. Run a drill with the next one.", paths.Drill(d.ID), "Show result"}}
		case !d.Passed():
			n := d.Absent - d.Excused
			list = append(list, Problem{drillFailed.of("", ""), Warn, fmt.Sprintf("The last drill was incomplete: %s %s not in that backup.", words.Plural(n, "key"), words.Are(n)), "Run a drill with the backups that contain the other keys. The result names them.", paths.Drill(d.ID), "Show result"})
		}
	}
	since, text := b.Changed(), "No drill has shown yet that the backups can be restored."
	if d := b.Drilled(); d != nil {
		since, text = d.Time, fmt.Sprintf("The last drill that passed was %s.", words.Relative(d.Time, now))
	}
	if !b.Newest.IsZero() && now.Sub(since).Abs() >= drillMost {
		list = append(list, Problem{drillDue.of("", ""), Warn, text, "Run a drill with the recovery code. It restores nothing.", paths.Drills, "Run a drill"})
	}
	return list
}
