package situation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/backups/checklist"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/escrow"
	"github.com/keyferry/keyferry/webconf/paths"
)

// This file reports what the backups would not restore. Coverage.Guards is the backup status of the accounts, policies and settings of
// slots. A drill is a test that the keys in a backup can be restored.

// backupDelay is the time within which a backup follows a change.
const backupDelay = 10 * time.Minute

var (
	showBackups = link{paths.Backups, "Show backups"}
	showPending = link{paths.BackupsPending, "Show backups"}
)

var (
	accountsDisabled = define(Kind{Code: "accounts_disabled", severity: Info, Plain: true, link: link{"/backups/accounts", "Show accounts"},
		Says:   "Accounts are disabled since the cluster was restored.",
		remedy: "Enable the accounts that are still needed, and remove the others."})
	noBackups = define(Kind{Code: "no_backups", severity: Info, Plain: true, link: showBackups, visible: backupStored,
		Says: "There are no backups of this cluster."})
	codeOutdated = define(Kind{Code: "recovery_code_outdated", severity: Warn, Plain: true, link: showBackups,
		Says:   "The recovery code does not know the new owner of the cluster.",
		remedy: "No backup that can be restored is created until a security officer has entered the recovery code again."})
)

// backupProblems reports what the stored backups would not restore, and the destinations and drills that fail.
func (v *Situation) backupProblems() (list []Problem) {
	if v.localOnly || v.State.IsRehearsal() {
		return nil
	}

	b := NewBackups(v)
	if n := len(b.Still); n > 0 && len(b.After.Nodes) == 0 { // a restore by an older program has no checklist
		list = append(list, accountsDisabled.problem("", "").
			withText("%s %s disabled since the cluster was restored: %s.", words.Plural(n, "account"), words.Are(n), words.And(b.Still)))
	}

	if b.Code == nil {
		p := noBackups.problem("", "")
		lost := "its accounts, policies and audit log"
		if n := b.Coverage.Count[catalog.Missing]; n > 0 {
			p.Severity = Warn
			lost = words.Plural(n, "key") + " and " + lost
		}
		return append(list, p.addRemedy("If all nodes are lost, so are %s.", lost).
			addRemedy("A security officer can create the recovery code; then nodes create backups automatically."))
	}

	if !b.Code.Confirmed {
		list = append(list, codeOutdated.problem("", ""))
	}
	return slices.Concat(list, b.keyProblems(), b.stateProblems(), b.destinationProblems(v.Now), b.drillProblems(v.Now))
}

// backupsKnown reports whether there is a confirmed recovery code, and the nodes report what their backups contain.
func backupsKnown(v *Situation, _ Identity) bool {
	b := NewBackups(v)
	return b.Code != nil && b.Code.Confirmed && b.Coverage.Known
}

// backupStored reports whether a backup exists that the current recovery code opens.
func backupStored(v *Situation, id Identity) bool {
	if c := v.BackedUp(); c.Known {
		return backupsKnown(v, id) && c.Guards != catalog.Missing
	}
	return !NewBackups(v).Newest.IsZero()
}

var (
	keysNotBackedUp = define(Kind{Code: "keys_not_backed_up", severity: Warn, link: showBackups, visible: backupsKnown, causes: backupCauses(catalog.Missing),
		Says: "Keys are in no backup that can be restored."})
	keysBackupOld = define(Kind{Code: "key_backups_outdated", severity: Warn, link: showBackups, visible: keysBackedUp, causes: backupCauses(catalog.Outdated),
		Says: "Keys are backed up only with earlier names or certificates."})
	keysBackupLocal = define(Kind{Code: "key_backups_local", severity: Warn, link: showBackups, visible: keysBackedUpElsewhere,
		Says: "Keys are backed up only on the machines of nodes.",
		remedy: "Such backups are lost with their nodes. Activate the slot on a node that has a destination on another machine, " +
			"or copy the file to such a destination of its node."})
)

// keyProblems reports the keys that lack a good backup, with one problem for each status and cause.
func (b Backups) keyProblems() (list []Problem) {
	for _, status := range []catalog.Status{catalog.Missing, catalog.Outdated} {
		kind := keysNotBackedUp
		state := "in no backup that can be restored"
		if status == catalog.Outdated {
			kind = keysBackupOld
			state = "backed up only with earlier names or certificates"
		}

		all := b.Coverage.With(status)
		for _, cause := range catalog.Causes {
			keys := slices.DeleteFunc(slices.Clone(all), func(k catalog.Key) bool { return k.Cause != cause })
			if len(keys) == 0 || cause == catalog.Vanished { // keysVanished covers those
				continue
			}
			p := kind.problem("", "").withText("%s", keysAre(keys, state)).addRemedy("%s", words.BackupAdvice(cause))
			if slices.ContainsFunc(keys, func(k catalog.Key) bool { return k.Unchecked.File != "" }) {
				p = p.addRemedy(`Keep the files of removed nodes that "keyferry backup" names: they do not count, but may restore such keys.`)
			}
			p.backupCause = cause
			list = append(list, p.until(nextBackup, cause == catalog.Pending && b.situation().keysFollow(keys)))
		}
	}

	if keys := b.Coverage.With(catalog.Local); len(keys) > 0 && b.Coverage.Remote {
		list = append(list, keysBackupLocal.problem("", "").withText("%s", keysAre(keys, "backed up only on the machines of nodes")).
			until(nextBackup, b.situation().keysFollow(keys)))
	}
	return list
}

// keysAre returns a sentence about some keys that names the first ones.
func keysAre(keys []catalog.Key, what string) string {
	var names []string
	for _, k := range keys {
		names = append(names, KeyName(coverage.KeyName{Label: k.Label, ID: k.ID, Fingerprint: k.Fingerprint})+" (slot "+k.Slot+")")
	}
	return fmt.Sprintf("%s %s %s: %s.", words.Plural(len(keys), "key"), words.Are(len(keys)), what, some(names))
}

// keysBackedUp reports whether each key is known to be in some backup, which may be outdated or on a node.
func keysBackedUp(v *Situation, id Identity) bool {
	return backupsKnown(v, id) && NewBackups(v).Coverage.Count[catalog.Missing] == 0
}

// keysBackedUpElsewhere is like keysBackedUp, but is false if a key has only an outdated backup, or only one on a node.
func keysBackedUpElsewhere(v *Situation, id Identity) bool {
	c := NewBackups(v).Coverage
	return keysBackedUp(v, id) && c.Count[catalog.Outdated]+c.Count[catalog.Local] == 0
}

// backupCauses returns the Kind.causes for the keys with a status.
func backupCauses(status catalog.Status) func(causeIndex, Problem) []problemKey {
	return func(c causeIndex, p Problem) []problemKey {
		var lists [][]problemKey
		for _, k := range c.v.BackedUp().With(status) {
			if k.Cause != p.backupCause {
				continue
			}

			switch k.Cause {
			case catalog.Closed:
				lists = append(lists, []problemKey{{slotClosed, "", k.Slot}, {slotBroken, "", k.Slot}})
			case catalog.Stays:
				lists = append(lists, []problemKey{{kind: keysStuck}})
			case catalog.Pending:
				return failedBackups(c, p)
			case catalog.FailedDrill:
				lists = append(lists, []problemKey{{kind: drillFailed}})
			case catalog.Unproved:
				lists = append(lists, []problemKey{{kind: recoveryUnchecked}})
			case catalog.NoCode:
				lists = append(lists, []problemKey{{kind: codeOutdated}})
			default:
				return nil
			}
		}

		return c.forAll(lists)
	}
}

var (
	backupsUnknown = define(Kind{Code: "backups_unknown", severity: Warn, Plain: true, link: showBackups,
		Says:   "It is not known which keys the backups contain.",
		remedy: "Nodes report that once all of them are upgraded. Until then, run a drill to find out.",
		causes: func(causeIndex, Problem) []problemKey { return []problemKey{{kind: upgrading}} }})
	backupsLocal = define(Kind{Code: "backups_local", severity: Info, Plain: true, link: showBackups, visible: backupsKnown,
		Says: "No backup is stored on another machine.",
		remedy: "Backups on the machine of a node are lost with it. Add a network directory, an S3 store or an SFTP server as a destination: " +
			"in WebConf under Backups, Destinations, with keyferry backup destinations create, or in a [[backup]] section of the configuration. " +
			"A directory counts if it is on NFS, SMB or CephFS; for other remote disks, set other_machine."})
	restoreBlocked = define(Kind{Code: "restore_not_possible", severity: Warn, link: showBackups, visible: backupsKnown,
		Says: "The people or smart cards do not suffice to restore the cluster.",
		remedy: "Add the people who are missing, and let them replace their temporary passwords. " +
			"Or change the policy, or choose the smart cards again. A backup follows automatically."})
	stateNotBackedUp = define(Kind{Code: "state_not_backed_up", severity: Warn, Plain: true, link: showPending, visible: backupsKnown, causes: failedBackups,
		Says:   "The latest changes to accounts, policies or slots lack a backup.",
		remedy: words.BackupAdvice(catalog.Pending)})
	codesNotBackedUp = define(Kind{Code: "codes_not_backed_up", severity: Warn, Plain: true, link: showPending, visible: backupStored, causes: codeBackupCauses,
		Says:   "The current authentication codes of some nodes are in no backup.",
		remedy: words.BackupAdvice(catalog.Pending) + " If a token refuses its stored code, repair that slot first."})
)

// stateProblems reports the accounts, policies, slots and codes that a restore would not bring back.
func (b Backups) stateProblems() (list []Problem) {
	v := b.situation()
	c := b.Coverage
	if !c.Known {
		return []Problem{backupsUnknown.problem("", "")}
	}

	if !c.Remote {
		p := backupsLocal.problem("", "")
		if len(c.Keys) > 0 {
			p.Severity = Warn
		}
		list = append(list, p)
	}

	for _, why := range c.Obstacles {
		list = append(list, restoreBlocked.problem("", "", why).withText("The cluster could not be restored from its backups today: %s.", why))
	}

	follows := slices.ContainsFunc(v.Names(), func(node string) bool { return v.backsUp(node, c.Guards, v.unsavedSince()) })
	p := stateNotBackedUp.problem("", "").until(nextBackup, follows)
	switch {
	case !b.Code.Confirmed: // codeOutdated covers it
	case c.Guards == catalog.Missing && b.Cards.Need > 0:
		list = append(list, p.withText("No stored backup opens with the current recovery code and smart cards."))
	case c.Guards == catalog.Missing:
		list = append(list, p.withText("No stored backup opens with the current recovery code."))
	case c.Guards == catalog.Outdated:
		list = append(list, p.withText("The latest changes to accounts, policies or slots are in no backup."))
	case c.Guards == catalog.Local && c.Remote:
		list = append(list, p.withText("The latest changes to accounts, policies or slots are in no backup on another machine."))
	}

	if len(c.Codes) > 0 && b.Code.Confirmed && c.Guards != catalog.Missing {
		list = append(list, codesNotBackedUp.problem("", "").withText("The current authentication codes of %s are in no backup.", words.And(c.Codes)).
			until(nextBackup, !slices.ContainsFunc(c.Codes, v.codesStayUnsaved)))
	}
	return list
}

// failedBackups is a Kind.causes that selects a failing destination of any node.
func failedBackups(causeIndex, Problem) []problemKey { return []problemKey{{kind: backupFails}} }

// codeBackupCauses explains codesNotBackedUp only if each affected node is offline, has a code that its token rejects, or fails to store
// backups.
func codeBackupCauses(c causeIndex, _ Problem) []problemKey {
	var lists [][]problemKey
	for _, node := range c.v.BackedUp().Codes {
		lists = append(lists, []problemKey{{nodeOffline, node, ""}, {codeRefused, node, ""}, {backupFails, node, ""}})
	}
	return c.forAll(lists)
}

var backupFails = define(Kind{Code: "backup_fails", severity: Warn, link: showBackups, visible: destinationWorks,
	Says:   "{node} has no recent good backup in {subject}.",
	plural: "Recent good backups of {nodes} are missing in {subjects}.",
	causes: onSameNode(nodeOffline, noMajority, adminClosed)})

func (b Backups) destinationProblems(now time.Time) (list []Problem) {
	const checkClock = "Check that the node is running and that its clock is right."
	for _, r := range b.Rows {
		p := backupFails.problem(r.Node, r.Target).withText("The last good backup of %s in %s was %s.", r.Node, r.Target, words.Relative(r.Good, now))
		if r.Good.IsZero() {
			p = p.withText("%s has no good backup in %s.", r.Node, r.Target)
		}

		switch {
		case r.Error != "":
			list = append(list, p.addRemedy("The last attempt failed: %s", words.Sentence(r.Error)))
		case r.Unlisted != "":
			list = append(list, p.withText("The backups of %s in %s cannot be verified, so they do not count.", r.Node, r.Target).
				addRemedy("%s", words.Sentence(r.Unlisted)))
		case inFuture(r.Good, now):
			list = append(list, p.withText("The last backup of %s in %s is dated in the future.", r.Node, r.Target).addRemedy(checkClock))
		case b.tooOld(r.BackupRun, now):
			list = append(list, p.addRemedy(checkClock))
		}
	}

	return list
}

// destinationWorks reports whether the destination has a good backup, or is no longer there.
func destinationWorks(v *Situation, id Identity) bool {
	return !slices.ContainsFunc(v.State.Backup.Runs[id.Node], func(r fsm.BackupRun) bool { return r.Target == id.Subject && r.Good.IsZero() })
}

var (
	drillFailed = define(Kind{Code: "drill_failed", severity: Bad, Says: "A drill has not restored all keys."})
	drillDue    = define(Kind{Code: "drill_due", severity: Warn, Plain: true, link: link{paths.Drills, "Run a drill"}, visible: drillPassed,
		Says:   "No recent drill has shown that the backups can be restored.",
		remedy: "Run a drill with the recovery code, on a node where the slots are active. It restores nothing."})
)

// drillProblems reports that no recent drill has restored all keys.
func (b Backups) drillProblems(now time.Time) (list []Problem) {
	if len(b.Drills) > 0 {
		d := b.Drills[0]
		p := drillFailed.problem("", "").withLink(paths.Drill(d.ID), "Show result")
		switch {
		case !d.Good():
			return []Problem{p.withText("%s in a backup of %s cannot be restored.", words.Plural(d.Failed, "key"), d.From).
				addRemedy("The result of the drill names them. %s", words.BackupAdvice(catalog.FailedDrill))}
		case !d.Passed() && !b.Coverage.Drilled.Known:
			n := d.Absent - d.Excused
			list = append(list, p.withSeverity(Warn).withText("The last drill was incomplete: %s %s not in that backup.", words.Plural(n, "key"), words.Are(n)).
				addRemedy("Run a drill with the backups that contain the other keys. The result names them."))
		}
	}

	if keys := b.Coverage.Drilled; keys.Known {
		return untestedProblems(keys)
	}

	since := b.Changed()
	p := drillDue.problem("", "").withText("No drill has shown yet that the backups can be restored.")
	if d := b.Drilled(); d != nil {
		p = p.withText("The last drill that passed was %s.", words.Relative(d.Time, now))
		since = d.Time
	}
	if !b.Newest.IsZero() && now.Sub(since).Abs() >= catalog.DrillInterval {
		list = append(list, p)
	}
	return list
}

// untestedProblems reports the keys that drills have not verified. A drill of other keys does not resolve these problems.
func untestedProblems(d catalog.Drilled) (list []Problem) {
	const next = `Run a drill with the backup that "keyferry backup coverage" or the page of the key names. For a key in no backup, they give the remedy.`
	p := drillFailed.problem("", "").withLink(paths.Drills, "Run a drill")
	switch {
	case len(d.Failed) > 0:
		list = append(list, p.withText("%s", keysAre(d.Failed, "not verified since a drill has failed")).addRemedy("%s", words.BackupAdvice(catalog.FailedDrill)))
	case len(d.Missed) > 0:
		list = append(list, p.withSeverity(Warn).withText("A drill was incomplete. %s", keysAre(d.Missed, "not verified by any drill")).addRemedy(next))
	}
	if n := len(d.Overdue); n > 0 {
		list = append(list, drillDue.problem("", "").withText("No drill has verified %s in the last 180 days.", words.Plural(n, "key")).
			addRemedy(`"keyferry backup" names the files that have the keys.`))
	}
	return list
}

// drillPassed reports whether drills have verified some key or, if that is not known for single keys, whether a recent drill has passed.
func drillPassed(v *Situation, _ Identity) bool {
	b := NewBackups(v)
	if keys := b.Coverage.Drilled; keys.Known {
		return keys.Verified > 0
	}
	d := b.Drilled()
	return d != nil && v.Now.Sub(d.Time).Abs() < catalog.DrillInterval
}

var restoreUnfinished = define(Kind{Code: "restore_unfinished", severity: Warn, link: openChecklist,
	Says: "The restore is not finished."})

// restoreProblems returns one problem for all open items of the checklist after a restore.
func (v *Situation) restoreProblems() []Problem {
	if !v.State.Unfinished() {
		return nil
	}

	var running []string
	for name, m := range v.Modules {
		if m.Up {
			running = append(running, name)
		}
	}

	l := checklist.Of(v.State, running)
	if l.Open == 0 {
		return nil
	}

	p := restoreUnfinished.problem("", "").
		withText("The restore is not finished: %s of its checklist %s open.", words.Plural(l.Open, "item"), words.Are(l.Open))
	for _, item := range l.Items {
		if item.State == checklist.Open && !item.Needs(checklist.Wait) {
			p = p.addRemedy("%s", v.reported(item.Summary))
		}
	}

	p = p.addRemedy("Until it is finished, nodes start nothing that cannot be undone.")
	if l.Item(fsm.ItemKeys).State == checklist.Open {
		p.Severity = Bad
	}
	return []Problem{p}
}

// Notes returns what the backups lack besides keys.
func (b Backups) Notes() []Problem {
	notes := b.stateProblems()
	for _, l := range b.Coverage.Incomplete {
		notes = append(notes, listingIncomplete.problem(l.Node, l.Slot).withText("%s", l.Gap()))
	}
	if !b.Coverage.Restoring {
		return notes
	}

	p := restoreUnfinished.problem("", "").withText("Keys of the lost cluster are not restored yet."). // the status page has the checklist
														addRemedy("They are not counted here. Keep all older backups until the checklist is finished.")
	return append([]Problem{p.withLink(showBackups.path, showBackups.action)}, notes...)
}

var (
	showEscrow = link{paths.Escrow, "Show escrow"}
	masterLost = define(Kind{Code: "escrow_master_lost", severity: Bad, link: showEscrow,
		Says:   "No HSM has a master escrow key of slot {subject} any more.",
		remedy: "Restore this key to slot {subject} from a backup."})
	escrowFailed     = define(Kind{Code: "escrow_copy_failed", severity: Bad, link: showEscrow, Says: "Copies in escrow have failed their check."})
	escrowUnverified = define(Kind{Code: "escrow_unverified", severity: Warn, link: showEscrow, Says: "Copies in escrow are not verified."})
)

// verifyTimeout is the age from which an unverified copy is reported.
const verifyTimeout = time.Minute

// escrowProblems reports lost master escrow keys that keys in escrow need, failed copies, and unverified copies by what they wait for.
func (v *Situation) escrowProblems() (list []Problem) {
	s := v.State
	for _, m := range escrow.Lost(s) {
		list = append(list, masterLost.problem("", m.Slot).
			withText("No HSM has the master escrow key %s any more, so %s in escrow cannot be recovered.", m.Label, words.Plural(m.Keys, "key")))
	}

	var failed []string
	waiting := map[string]int{}
	for fp, e := range s.Escrow.Keys {
		switch state := s.EscrowVerdict(e); {
		case state == fsm.EscrowFailed:
			failed = append(failed, fp)
		// The copy is good, the cluster is too old to verify copies, or the copy is too new to be reported.
		case state.Good(), s.Protocol() < fsm.ProtocolVerified, v.Now.Sub(e.Time) < verifyTimeout:
		case len(escrow.Holders(s, s.Escrow.Masters[e.Master].Slot, e.Master)) > 0: // otherwise masterLost covers it
			waiting[coverage.EscrowCopyOf(s, fp).Needs]++
		}
	}

	if len(failed) == 1 {
		fp := failed[0]
		list = append(list, escrowFailed.problem("", "").withLink(paths.Escrow+"/keys/"+fp, "Show the copy").
			withText("The copy of the key %s in escrow %s", s.Escrow.Keys[fp].Label, coverage.EscrowCopyOf(s, fp).Words()+".").
			addRemedy("Do not rely on it. Add the key to escrow again, on a node that has it."))
	} else if len(failed) > 1 {
		list = append(list, escrowFailed.problem("", "").withText("The copies of %d keys in escrow have failed their check.", len(failed)).
			addRemedy("Do not rely on them. Add each key to escrow again, on a node that has it."))
	}

	for _, needs := range slices.Sorted(maps.Keys(waiting)) {
		list = append(list, escrowUnverified.problem("", "").withText("Escrow is not verified for %s.", words.Plural(waiting[needs], "key")).
			addRemedy("To verify the copies, %s.", needs))
	}
	return list
}
