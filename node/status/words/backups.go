// This file says how well a key is backed up, why, and what to do about it.

package words

import (
	"cmp"
	"fmt"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// BackedUpMark shows how well a key is backed up.
func BackedUpMark(s catalog.Status) Mark {
	return cmp.Or(backedUpMarks[s], Mark{Warn, "warn", "In no backup"})
}

var backedUpMarks = map[catalog.Status]Mark{
	catalog.Good:     {OK, "ok", "Backed up"},
	catalog.Local:    {Warn, "warn", "On the nodes only"},
	catalog.Outdated: {Warn, "warn", "Backup outdated"},
	catalog.Accepted: {Mute, "check", "Accepted"},
	catalog.Unknown:  {Mute, "wait", "Not known"},
}

var backupAdvice = map[catalog.Cause]string{
	catalog.Pending: "A backup follows automatically. If it does not, check that the node is running, and read its log.",
	catalog.Closed:  "Activate the slot. A backup follows automatically; then you can deactivate the slot again.",
	catalog.NoCode:  "A security officer must enter the recovery code under Backups. Then a backup follows automatically.",
	catalog.Stays:   "Keyferry cannot copy such a key. Its page leads through the ways out, or lets you accept that it stays in its HSM.",
	catalog.NoWrap: "The HSM, or a proxy in front of it, does not wrap keys in a way that Keyferry can use. Its self-test says why. " +
		"Allow key wrapping on the HSM, give a small device the wrapping key of its slot, or back it up with its own tools.",
	catalog.NoTrial: "The HSM does not unwrap keys, so it cannot test them for a backup. " +
		"Allow unwrapping on the HSM and repeat its self-test, or back it up with its own tools.",
	catalog.NoRelay: "The HSM wraps keys only with RSA, and the node's admin token refuses RSA-OAEP with SHA-256. " +
		"Allow that mechanism there and create a backup, or copy the key to another node.",
	catalog.Refused: "The HSM does not wrap such a key, or does not open it again to test it. A new backup and the HSM's self-test name the call. " +
		"Allow it on the HSM and repeat both, or back the key up with the HSM's own tools, or replace it with another type.",
	catalog.NoDomain: "Only the previous recovery code or smart cards open the key domain of the slot. Relock it; then a backup follows automatically.",
	catalog.Unproved: "After a forced recovery or a rollback, backups count only once the recovery code and any smart cards are checked. See the checklist.",
	catalog.NoCards:  "Too few smart cards are left to open backups. A security officer must choose the cards again; then activate each closed slot once.",
	catalog.NameTaken: "The key has vanished, and another one has its ID, or a label that they may not share. " +
		"The page of the vanished key names the other one. Rename that before a restore, or confirm the loss.",
	catalog.Vanished: "No node has the key any more. Its page says whether it can be restored. If not, confirm its loss.",
	catalog.FailedDrill: "After a failed drill, backups of a key count only once a drill has verified it in its slot. " +
		"Remove the cause that the result names, create a backup, and repeat the drill. Or run one on a node with another HSM.",
}

// BackupAdvice says what removes the cause for which a key lacks a backup; empty if there is none.
func BackupAdvice(c catalog.Cause) string { return backupAdvice[c] }

// LeftOut continues a sentence about a backup with the keys that are not in it; empty if there are none.
func LeftOut(list []backup.LeftOut) string {
	var parts []string
	for _, l := range list {
		parts = append(parts, fmt.Sprintf("%s of slot %s (%s)", KeysLeftOut(l), l.Slot, l.Why))
	}
	if len(parts) == 0 {
		return ""
	}
	return ". It does not contain " + coverage.Some(parts) + "."
}

// KeysLeftOut says how many keys a backup lacks for one reason.
func KeysLeftOut(l backup.LeftOut) string {
	if l.Keys == 0 {
		return "any unknown keys"
	}
	return Plural(l.Keys, "key")
}

// backupCauses omits the causes that their advice already names.
var backupCauses = map[catalog.Cause]string{
	catalog.Closed: "Its slot is closed on every node that could back it up. ",
	catalog.NoCode: "The cluster has no recovery code yet, or the code does not know its new owner. ",
}

// BackupCause says why one key lacks a backup. BackupAdvice continues it.
func BackupCause(c catalog.Cause) string { return backupCauses[c] }
