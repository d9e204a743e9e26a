package keycmd

import (
	"context"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/status/words"
)

// Commands that remove a key tell the user how to restore it. They look that up first, because the cluster forgets a removed key.

// Commands that remove keys report how to restore them. They look that up first, because the cluster forgets a removed key. A failed
// lookup leaves the answer empty, since the action itself reports the error.

// lookupKey returns the details of a key. After an error they are empty, because the action that follows reports the error itself.
func lookupKey(ctx context.Context, a *base.App, key api.KeyRef) api.GetKeyResponse {
	d, _ := api.GetKey.Call(ctx, a.Client(), key)
	return d
}

// destructionWarning returns the sentences about the effects of destroying a key, each preceded by a space.
func destructionWarning(d api.GetKeyResponse) (text string) {
	if d.BackedUp.Status == "" {
		return ""
	}
	text = " The key " + d.BackedUp.Words() + "."
	if d.BackedUp.Backup.File != "" {
		text += " Backups of a destroyed key may be deleted automatically: to keep this way back, copy that file."
	}
	if len(d.Clients) > 0 {
		text += " Clients that lose the key: " + strings.Join(d.Clients, ", ") + "."
	}
	return base.Printable(text)
}

func backupRows(k catalog.Key, row func(...any)) {
	if k.Status == "" { // the daemon is older
		return
	}
	row("Backup", strings.ToLower(words.BackedUpMark(k.Status).Word))
	if b := k.Backup; b.File != "" {
		row("Newest backup", base.BackupLocation(b)+", created "+base.Ago(b.Created)+map[bool]string{true: "; it is lost if " + b.Node + " is lost"}[b.Local])
	}
	if k.Cause != "" {
		row("", words.BackupCause(k.Cause)+words.BackupAdvice(k.Cause))
	}
}
