package auditcmd

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// AuditCommand returns "keyferry audit".
func AuditCommand(a *base.App) *cobra.Command {
	var limit int
	var alerts bool
	var signature string
	var filter api.AuditFilter
	c := &cobra.Command{
		Use:   "audit",
		Short: "List the audit log, newest entries last; export and verify it",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if alerts {
				filter.Alerts = "1"
			}

			switch bySignature := c.Flags().Changed("signature"); {
			case limit < 1:
				return base.UsageError("--limit must be a number of at least 1")
			case bySignature && filter != (api.AuditFilter{}):
				return base.UsageError("--signature cannot be combined with other filters")
			case bySignature:
				return listSignature(a, c, signature)
			case c.Flags().Changed("check"):
				return base.UsageError("--check needs --signature")
			}

			if filter != (api.AuditFilter{}) && !c.Flags().Changed("limit") {
				limit = math.MaxInt
			}
			return listEntries(c.Context(), a, filter, limit)
		},
	}

	c.PostRun = func(c *cobra.Command, _ []string) { noteUnlistedEntries(c.Context(), a, filter) }
	c.Flags().StringVar(&filter.Text, "text", "", "only entries with this `text`; if such an entry starts an action, also the entry with its result")
	c.Flags().StringVar(&filter.Who, "who", "", "only entries by the person, node or API token with this `name` or ID")
	c.Flags().StringVar(&filter.By, "by", "", "only entries by this `group`: people, programs (API tokens and clients) or nodes")
	c.Flags().StringVar(&filter.Client, "client", "", "only what the client with this `name` has done, and what was done with it")
	c.Flags().StringVar(&signature, "signature", "", "only the records of the signatures in this "+signatureUsage)
	c.Flags().StringVar(&filter.Node, "node", "", "only entries of this `node`")
	c.Flags().StringVar(&filter.Act, "action", "", "only this `action`, as the column ACTION names it")
	c.Flags().StringVar(&filter.Result, "result", "", "only with this `result`: started, done, refused or failed")
	c.Flags().StringVar(&filter.Since, "since", "", "only since this `day` or RFC 3339 time (UTC)")
	c.Flags().StringVar(&filter.Until, "until", "", "only until this `day` or RFC 3339 time (UTC)")
	base.SetChoices(c, "by", string(auditlog.People), string(auditlog.Programs), string(auditlog.Nodes))
	base.SetChoices(c, "result", "started", "done", "refused", "failed")
	base.SetChoices(c, "action", commands.TrailActs()...)
	c.Flags().BoolVar(&alerts, "alerts", false, "only security alerts")
	c.Flags().IntVar(&limit, "limit", 100, "maximum number of `entries`; with a filter, the default is all")
	base.AddCheckFlag(c, "a signature in the file of --signature has no record")
	c.AddCommand(auditStatus(a), auditMinutes(a), auditExport(a), auditVerify(a), auditImport(a), auditDecrypt(a), auditAcceptGap(a))
	return c
}

// listEntries prints the newest entries that match, and says so if there are more.
func listEntries(ctx context.Context, a *base.App, filter api.AuditFilter, limit int) error {
	entries, more, err := newestEntries(ctx, a.Client(), filter, limit)
	if err := a.Show(entries, err, entriesTable(entries)); err != nil {
		return err
	}

	if note := listNote(filter.Client, len(entries), more); note != "" {
		a.Note(note)
	}
	return nil
}

// listNote says why a list may lack entries. A mistyped name must not look like a client that has signed nothing.
func listNote(client string, listed int, more bool) string {
	switch {
	case more:
		return fmt.Sprintf("Note: the list ends after the newest %s. To get older ones, raise --limit.", base.Count(listed, "entry"))
	case client != "" && listed == 0:
		return fmt.Sprintf("Note: no entry about a client %q was found. Check its name, and any other filters.", client)
	}
	return ""
}

// newestEntries returns up to limit entries that match, from as many pages as that takes, and whether there are more.
func newestEntries(ctx context.Context, cl *api.Client, filter api.AuditFilter, limit int) (entries []api.AuditEntry, more bool, err error) {
	entries = []api.AuditEntry{}
	q := api.ListAuditEntriesRequest{AuditFilter: filter}
	for {
		q.Limit = uint64(min(limit-len(entries), api.MaxPage-1) + 1) // one beyond the limit tells whether there are more
		page, err := api.ListAuditEntries.Call(ctx, cl, q)
		if err != nil {
			return nil, false, err
		}

		entries = append(entries, page...)
		if len(entries) > limit {
			return entries[:limit], true, nil
		}
		if uint64(len(page)) < q.Limit {
			return entries, false, nil
		}
		q.Before = page[len(page)-1].Seq
	}
}

// entriesTable prints entries, which have the newest first, in the order of the log.
func entriesTable(entries []api.AuditEntry) func(row func(...any)) {
	return func(row func(...any)) {
		row("SEQ", "TIME", "NODE", "WHO", "ACTION", "OBJECT", "RESULT", "ALERT", "DETAIL", base.IfEmpty("No audit entries were found."))
		for _, e := range slices.Backward(entries) {
			who := e.Actor.String() + e.Actor.Via()
			if e.AccountRemoved != 0 {
				who += fmt.Sprintf(" (removed in entry %d)", e.AccountRemoved)
			}
			row(e.Seq, e.Time.UTC().Format(time.RFC3339), e.Node, who, e.Act, e.Object, words.ShownResult(e.Result, e.Reason), base.OrDash(e.Alert), e.Detail)
		}
	}
}
