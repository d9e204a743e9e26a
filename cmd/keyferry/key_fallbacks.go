package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/status/words"
)

// Commands that remove keys report how to restore them. They look that up first, because the cluster forgets a removed key. A failed
// lookup leaves the answer empty, since the action itself reports the error.

func (a *app) lookupKey(ctx context.Context, key api.KeyRef) api.GetKeyResponse {
	d, _ := api.GetKey.Call(ctx, a.client(), key)
	return d
}

// showLosses prints what is lost with a node. It returns the ID of that loss, and whether there is any.
func (a *app) showLosses(ctx context.Context, node string) (id string, some bool) {
	l, _ := api.GetNodeLosses.Call(ctx, a.client(), api.NodeRef{Node: node})
	if len(l.BackedUp) > 0 {
		fmt.Fprintf(a.err, "Only %s holds %s.\n", l.Node, count(len(l.BackedUp), "key"))
		printFallbacks(a.err, l.BackedUp)
	}
	if l.Indirect > 0 {
		fmt.Fprintln(a.err, indirectLoss(l))
	}
	return l.Loss, len(l.BackedUp)+l.Indirect > 0
}

func indirectLoss(l api.NodeLosses) string {
	return fmt.Sprintf("%s has the last backup or the master escrow key for %s that no working token holds.", l.Node, count(l.Indirect, "key"))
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
	return printable(text)
}

func printFallbacks(to io.Writer, list []catalog.Fallback) {
	for _, s := range catalog.Sentences(list) {
		fmt.Fprintln(to, printable(s)+".")
	}
}

func backupRows(k catalog.Key, row func(...any)) {
	if k.Status == "" { // the daemon is older
		return
	}
	row("Backup", strings.ToLower(words.BackedUpMark(k.Status).Word))
	if b := k.Backup; b.File != "" {
		row("Newest backup", storedWords(b)+", created "+ago(b.Created)+map[bool]string{true: "; it is lost if " + b.Node + " is lost"}[b.Local])
	}
	if k.Cause != "" {
		row("", words.BackupCause(k.Cause)+words.BackupAdvice(k.Cause))
	}
}
