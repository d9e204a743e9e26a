package keycmd

import (
	"context"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/words"
)

// Commands that remove a key tell the user how to restore it. They look that up first, because the cluster forgets a removed key.

// lookupKey returns the details of a key. After an error they are empty, because the action that follows reports the error itself.
func lookupKey(ctx context.Context, a *base.App, key api.KeyRef) api.GetKeyResponse {
	d, _ := api.GetKey.Call(ctx, a.Client(), key)
	return d
}

// wayBack returns a sentence, after a space, on where a destroyed key can be restored from.
func wayBack(d api.GetKeyResponse) string {
	if d.BackedUp.Status == "" {
		return ""
	}
	return " The key " + d.BackedUp.Words() + "."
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
