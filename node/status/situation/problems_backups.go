package situation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// This file reports what the backups would not restore. Coverage.Guards is the backup status of the accounts, policies and settings of
// slots.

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
		Says:   "The owner key of the cluster was replaced, and the recovery code has not been entered since.",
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

// backupsKnown reports whether there is a confirmed recovery code, and the coverage has been computed.
func backupsKnown(v *Situation, _ Identity) bool {
	b := NewBackups(v)
	return b.Code != nil && b.Code.Confirmed && b.Coverage.Known
}

// backupStored reports whether a backup exists that the current recovery code opens.
func backupStored(v *Situation, id Identity) bool {
	return backupsKnown(v, id) && v.BackedUp().Guards != catalog.Missing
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

	switch keys := b.Coverage.With(catalog.Local); {
	case len(keys) == 0:
	case b.Coverage.Remote:
		list = append(list, keysBackupLocal.problem("", "").withText("%s", keysAre(keys, "backed up only on the machines of nodes")).
			until(nextBackup, b.situation().keysFollow(keys)))
	case b.Coverage.Carries():
		p := keysBackupLocal.problem("", "").withText("%s", keysAre(keys, "newer than the carried backups, or not verified in them"))
		list = append(list, withCarryRemedy(p))
	}
	return list
}

// withCarryRemedy replaces the remedy of a problem in a cluster whose backups leave the nodes only when people carry them.
func withCarryRemedy(p Problem) Problem {
	p.Remedy = `With the slots active, download a new backup, run a drill with it, and record where it is kept: ` +
		`"keyferry backup create --file FILE", then "keyferry backup drill FILE --kept-at PLACE".`
	return p
}

// allLocal reports that no backup leaves the nodes.
func (b Backups) allLocal() Problem {
	p := backupsLocal.problem("", "")
	if len(b.Coverage.Keys) > 0 {
		p.Severity = Warn
	}
	if why := b.WhyLocal(); why != "" {
		p.Remedy = why + " " + p.Remedy
	}
	if list := b.Coverage.Carried; len(list) > 0 {
		p = withCarryRemedy(p.withText("The carried backup no longer counts. %s", list[0].Why()))
	}
	return p
}

// LocalDestinations names the destinations on the machines of nodes that people have added, and may take for remote ones.
func (b Backups) LocalDestinations() (names []string) {
	for _, r := range b.Rows {
		if r.Local && r.Target != backups.BuiltIn && !slices.Contains(names, r.Target) {
			names = append(names, r.Target)
		}
	}
	return names
}

// WhyLocal says why the first of the LocalDestinations does not count, or returns "" if there is none.
func (b Backups) WhyLocal() string {
	i := slices.IndexFunc(b.Rows, func(r BackupRow) bool { return r.Local && r.Target != backups.BuiltIn })
	if i < 0 {
		return ""
	}

	r := b.Rows[i]
	if strings.Contains(r.Address, "://") {
		return fmt.Sprintf("The destination %s does not count, because its server is on the same machine as %s.", r.Target, r.Node)
	}
	return fmt.Sprintf("The destination %s does not count, because its directory on %s is not on NFS, SMB or CephFS.", r.Target, r.Node)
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
	backupsLocal = define(Kind{Code: "backups_local", severity: Info, Plain: true, link: showBackups, visible: backupsKnown,
		Says: "No backup is stored on another machine.",
		remedy: "Backups are lost with their node, so add a network directory, an S3 store or an SFTP server on another machine: " +
			"in WebConf under Backups, Destinations, or with keyferry backup destinations create. " +
			"Or carry a download away, and record its place with keyferry backup drill FILE --kept-at PLACE. " +
			"A carried backup gets no later changes, so the readiness then needs you to accept its item backup, with a reason."})
	restoreBlocked = define(Kind{Code: "restore_not_possible", severity: Warn, link: showBackups, visible: backupsKnown,
		Says: "There are too few people or smart cards to restore the cluster from its backups.",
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
	if !c.Away() {
		list = append(list, b.allLocal())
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
	case !c.Remote && c.NewerState() != "": // no automatic backup helps
		list = append(list, withCarryRemedy(stateNotBackedUp.problem("", "").withText("The carried backup lacks %s.", c.NewerState())))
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

// failedBackups is a Kind.causes that selects a failing destination of any node, or an upgrade during which no backup is recorded.
func failedBackups(c causeIndex, _ Problem) []problemKey {
	return append([]problemKey{{kind: backupFails}}, c.upgradeKeys()...)
}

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
	causes: orUpgrade(onSameNode(nodeOffline, noMajority, adminClosed))})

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
	return !slices.ContainsFunc(v.State.Backup.Runs[id.Node], func(r model.BackupRun) bool { return r.Target == id.Subject && r.Good.IsZero() })
}

// Notes returns what the backups lack besides keys.
func (b Backups) Notes() []Problem {
	notes := b.stateProblems()
	if b.situation().IsOfflineMachine() {
		notes = withOfflineRemedies(notes)
	}
	for _, l := range b.Coverage.Incomplete {
		notes = append(notes, listingIncomplete.problem(l.Node, l.Slot).withText("%s", l.Gap()))
	}
	if !b.Coverage.Restoring {
		return notes
	}

	// The status page has the checklist.
	p := restoreUnfinished.problem("", "").withText("Keys of the lost cluster are not restored yet.").
		addRemedy("They are not counted here. Keep all older backups until the checklist is finished.")
	return append([]Problem{p.withLink(showBackups.path, showBackups.action)}, notes...)
}
