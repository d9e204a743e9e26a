package words

import (
	"fmt"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/node/coverage"
)

// BackedUpMark shows how well a key is backed up.
func BackedUpMark(s catalog.Status) Mark {
	switch s {
	case catalog.Good:
		return Mark{Tone: OK, Icon: "ok", Word: "Backed up"}
	case catalog.Local:
		return Mark{Tone: Warn, Icon: "warn", Word: "On the nodes only"}
	case catalog.Outdated:
		return Mark{Tone: Warn, Icon: "warn", Word: "Backup outdated"}
	case catalog.Accepted:
		return Mark{Tone: Mute, Icon: "check", Word: "Accepted"}
	case catalog.Unknown:
		return Mark{Tone: Mute, Icon: "wait", Word: "Not known"}
	}
	return Mark{Tone: Warn, Icon: "warn", Word: "In no backup"}
}

var backupAdvice = map[catalog.Cause]string{
	catalog.Pending: "A backup follows automatically. If it does not, check that the node is running, and read its log.",
	catalog.Closed:  "Activate the slot. A backup follows automatically; then you can deactivate the slot again.",
	catalog.NoCode:  "A security officer must enter the recovery code under Backups. Then a backup follows automatically.",
	catalog.Stays:   "Such a key cannot leave its HSM. Back it up with the tools of the HSM or replace it, or accept on the key's page that it stays there.",
	catalog.NoWrap: "The HSM does not wrap keys in a way that Keyferry can use. Its self-test says why. " +
		"Allow key wrapping on the HSM, or back it up with its own tools.",
	catalog.NoTrial: "The HSM does not unwrap keys, so it cannot test them for a backup. " +
		"Allow unwrapping on the HSM and repeat its self-test, or back it up with its own tools.",
	catalog.NoRelay: "The HSM wraps keys only with RSA, and the node's admin token refuses RSA-OAEP with SHA-256. " +
		"Allow that mechanism there and create a backup, or copy the key to another node.",
}

// BackupAdvice says what removes the cause for which a key lacks a backup; empty if there is none.
func BackupAdvice(c catalog.Cause) string { return backupAdvice[c] }

// LeftOut continues a sentence about a backup with the keys that are not in it; empty if there are none.
func LeftOut(list []backup.LeftOut) string {
	var parts []string
	for _, l := range list {
		parts = append(parts, fmt.Sprintf("%s of slot %s (%s)", Plural(l.Keys, "key"), l.Slot, l.Why))
	}
	if len(parts) == 0 {
		return ""
	}
	return ". It does not contain " + coverage.Some(parts) + "."
}

// backupCauses omits the causes that their advice already names.
var backupCauses = map[catalog.Cause]string{
	catalog.Closed: "Its slot is closed on every node that could back it up. ",
	catalog.NoCode: "The cluster has no recovery code yet, or the code does not know its new owner. ",
}

// BackupCause says why one key lacks a backup. BackupAdvice continues it.
func BackupCause(c catalog.Cause) string { return backupCauses[c] }
