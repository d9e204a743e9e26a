package keycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/spf13/cobra"
)

// waitTurn is how long one request waits; the daemon takes up to a minute.
const waitTurn = 30 * time.Second

// WaitCommand returns "keyferry wait".
func WaitCommand(a *base.App) *cobra.Command {
	var slot string
	var labels, ids []string
	var nodes int
	var timeout time.Duration
	c := &cobra.Command{
		Use:   "wait SLOT (KEY... | --id HEX)",
		Short: "Wait until keys can be used on several nodes",
		Long: `Wait until keys are on enough nodes and their slot is active there, so that an application does not
use a key that could be lost with a single machine. The keys need not exist yet.

Nodes that see the same token, as in a network HSM, have only one copy. So the keys must also be on
as many different tokens as nodes are required, or on all tokens if the slot has fewer.

Each key needs a second copy, unless you give --nodes 1. If the cluster has only one node, or all
nodes see the same token, that copy is a backup on another machine.

Name each key by its label, or with --id. If you give both, the first label belongs to the first ID,
and so on. Only nodes that have all keys count.

Exit status:
  0  the keys are ready
  3  the time is over; standard error says which nodes lack which key, and why
  1  the slot does not exist, has too few nodes or can get no second copy, or several keys have the same name`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			for i := range ids {
				ids[i] = strings.ToLower(ids[i])
			}
			keys, err := coverage.WantedKeys(slot, labels, ids, nodes)
			if err != nil {
				return err
			}
			if slot == "" || slices.ContainsFunc(keys, func(w coverage.Wanted) bool { return w.Label == "" && w.ID == "" }) {
				return base.UsageError("name the slot and then the label of the key, or its ID with --id")
			}
			if nodes < 0 || c.Flags().Changed("nodes") && nodes == 0 {
				return base.UsageError("--nodes must be 1 or more")
			}
			q := api.WaitForKeysRequest{SlotRef: api.SlotRef{Slot: slot}, Labels: labels, IDs: ids, Nodes: uint64(nodes)}
			one, all, err := waitForKeys(c.Context(), a, q, timeout)
			if err != nil {
				return err
			}
			if len(keys) == 1 {
				return reportKey(a, one, timeout)
			}
			return reportKeys(a, all, keys, timeout)
		},
	}
	c.Flags().StringVar(&slot, "slot", "", "`label` of the slot")
	c.Flags().StringArrayVar(&labels, "label", nil, "`label` of a key (CKA_LABEL); can be repeated")
	c.Flags().Var(c.Flag("label").Value, "key", "the same as --label")
	c.Flags().StringArrayVar(&ids, "id", nil, "`ID` of a key (CKA_ID), hexadecimal; can be repeated")
	c.Flags().IntVar(&nodes, "nodes", 0, "on how `many` nodes (default: as the synchronization settings say, or all); 1 accepts a single copy")
	base.PeriodFlag(c, &timeout, "timeout", time.Minute, "how `long` to wait; 0: check once")
	return c
}

// waitForKeys repeats a request until the keys are ready or the time is over. It returns the last
// response in both of its forms: for one key, and for several.
func waitForKeys(ctx context.Context, a *base.App, q api.WaitForKeysRequest, timeout time.Duration,
) (one coverage.Readiness, all coverage.Readinesses, err error) {
	cl, until := a.Client(), time.Now().Add(timeout)
	for {
		turn := min(max(0, time.Until(until)), waitTurn)
		q.Wait = uint64((turn + time.Second - 1) / time.Second)
		r, err := api.WaitForKeys.Call(ctx, cl, q)
		if err != nil {
			return one, all, err
		}
		if r.First.Ready || time.Until(until) <= 0 { // both forms have this field
			return *r.First, *r.Second, nil
		}
	}
}

func reportKey(a *base.App, r coverage.Readiness, timeout time.Duration) error {
	if err := a.Print(r, func(row func(...any)) {
		row("NODE", "KEY", "")
		readyRows(r, row)
	}); err != nil || r.Ready {
		return err
	}
	return base.WithStatus(base.ExitNo, errors.New(lackWords(r, timeout)))
}

func reportKeys(a *base.App, all coverage.Readinesses, keys []coverage.Wanted, timeout time.Duration) error {
	if len(all.Keys) != len(keys) { // it has answered for the first key only
		return errors.New("the daemon is older than this program and waits for one key at a time: restart the daemon, or name one key")
	}
	name := func(i int) string { return cmp.Or(keys[i].Label, keys[i].ID) }
	if err := a.Print(all, func(row func(...any)) {
		row("KEY", "NODE", "STATE", "")
		for i, r := range all.Keys {
			readyRows(r, func(cells ...any) { row(append([]any{name(i)}, cells...)...) })
		}
	}); err != nil || all.Ready {
		return err
	}
	var lacks []string
	for i, r := range all.Keys {
		if r.Key.Fingerprint == "" {
			lacks = append(lacks, name(i)+": no node has reported such a key")
			continue
		}
		for _, l := range r.Missing {
			lacks = append(lacks, name(i)+" on "+l.Node+": "+l.Reason)
		}
		if r.AwaitsBackup {
			lacks = append(lacks, name(i)+": no backup on another machine has it yet")
		}
	}

	where := fmt.Sprintf("%d of the required %s", len(all.Nodes), base.Count(all.Wanted, "node"))
	if len(all.Nodes) >= all.Wanted {
		where = tooFewTokens(all.Nodes, slices.ContainsFunc(all.Keys, func(r coverage.Readiness) bool { return r.AwaitsBackup }))
	}
	return base.WithStatus(base.ExitNo, errors.New(base.Printable(fmt.Sprintf("after %s, the %d keys are together on %s. %s",
		timeout, len(keys), where, strings.Join(lacks, "; ")))))
}

// tooFewTokens describes nodes that are enough in number, but do not have enough tokens between them.
func tooFewTokens(nodes []string, awaitsBackup bool) string {
	if awaitsBackup {
		return "only one token"
	}
	return base.Count(len(nodes), "node") + ", but on too few tokens, because nodes that may see the same token count as one"
}

func readyRows(r coverage.Readiness, row func(...any)) {
	for _, n := range r.Nodes {
		row(n, "present", "")
	}
	for _, l := range r.Missing {
		row(l.Node, "not present", l.Reason)
	}
}

// lackWords explains why a key is not ready: how many nodes have it, and why the others do not.
func lackWords(r coverage.Readiness, timeout time.Duration) string {
	if r.Key.Fingerprint == "" {
		return fmt.Sprintf("after %s, no node has reported such a key in slot %s. Was it created, and is the slot active on that node?",
			base.Period(timeout), base.Printable(r.Slot))
	}
	var lacks []string
	for _, l := range r.Missing {
		lacks = append(lacks, l.Node+": "+l.Reason)
	}
	if r.AwaitsBackup {
		lacks = append(lacks, `No backup on another machine has it yet: see "keyferry backup coverage"`)
	}

	where := fmt.Sprintf("%s, but %d are required", base.Count(len(r.Nodes), "node"), r.Wanted)
	if len(r.Nodes) >= r.Wanted {
		where = tooFewTokens(r.Nodes, r.AwaitsBackup)
	}
	return base.Printable(fmt.Sprintf("after %s, the key %s is on %s. %s",
		base.Period(timeout), cmp.Or(r.Key.Label, r.Key.ID), where, strings.Join(lacks, "; ")))
}
