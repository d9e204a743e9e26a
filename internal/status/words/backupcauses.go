package words

import "github.com/keyferry/keyferry/internal/backups/catalog"

// backupCauses lacks the causes that their advice names.
var backupCauses = map[catalog.Cause]string{
	catalog.Closed: "Its slot is closed on every node that could back it up. ",
	catalog.NoCode: "The cluster has no recovery code yet, or the code does not know its new owner. ",
}

// BackupCause says why one key lacks a backup. BackupAdvice continues it.
func BackupCause(c catalog.Cause) string { return backupCauses[c] }
