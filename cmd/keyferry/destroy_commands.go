package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/sys/retry"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/spf13/cobra"
)

func (a *app) keysDestroy() *cobra.Command {
	var label, reason string
	c := &cobra.Command{
		Use:        "destroy SLOT KEY --confirm LABEL",
		Short:      "Destroy a key on every node",
		SuggestFor: []string{"delete", "rm"},
		Long: `Destroy a key on every node, with its public key and the certificates that have its ID. A node
that is offline or whose slot is closed does so later, and copies that turn up are destroyed, too.
Confirm by repeating the label with --confirm; for a key without a label, use --confirm "".

The command waits up to 30 seconds for the nodes that are online and have the slot active. If one of
them still has the key then, the exit status is 1, and that node goes on trying.

Only a backup or escrow can bring the key back, and its backups may be deleted automatically from
then on. Without --confirm, the command says which of them has the key, and destroys nothing.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			key := a.lookupKey(c.Context(), keyRef(args))
			means := destructionWarning(key)
			if a.review.dryRun {
				label = cmp.Or(label, key.Key.Label)
			} else if !c.Flags().Changed("confirm") {
				return fmt.Errorf("nothing was destroyed.%s To destroy the key, repeat its label with --confirm", means)
			}
			d, err := api.DestroyKey.Call(c.Context(), a.client(), api.DestroyKeyRequest{KeyRef: keyRef(args), Label: label, Reason: reason})
			if err != nil {
				return err
			}
			if a.result = d; len(d.Nodes) == 0 {
				_, err = fmt.Fprintf(a.out, "No node has the key %s (%s). A copy that appears later is destroyed.\n", printable(d.Key.Label), d.Key.Fingerprint)
				return err
			}
			p, err := a.awaitDestruction(c.Context(), d)
			if err != nil {
				return fmt.Errorf(`the order to destroy the key was given, but its result is not known: %w. See "keyferry keys destroyed"`, err)
			}
			a.result = p.order
			fmt.Fprintln(a.out, printable(p.words())+means)
			if len(p.busy)+len(p.failed) > 0 {
				return errors.New(`the key is not destroyed on all online nodes yet. They go on trying: "keyferry keys destroyed" shows the progress`)
			}
			return nil
		},
	}
	c.Flags().StringVar(&label, "confirm", "", "the `label` of the key, repeated")
	c.Flags().StringVar(&reason, "reason", "", "why, as `text` that is recorded")
	return c
}

const destroyTimeout = 30 * time.Second

// A destroyProgress sorts the nodes that have to destroy a key.
type destroyProgress struct {
	order  cluster.Destruction
	done   []string
	busy   []string // can do it now
	failed []string // could do it now, but the last attempt has failed
	later  []string // offline, or the slot is not active
}

// awaitDestruction waits until no node is busy with an order, or the time is over.
func (a *app) awaitDestruction(ctx context.Context, d cluster.Destruction) (destroyProgress, error) {
	until := time.Now().Add(destroyTimeout)
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		if err := retry.Sleep(ctx, pause); err != nil {
			return destroyProgress{}, err
		}
		p, err := a.checkDestruction(ctx, d)
		if err != nil || len(p.busy) == 0 || time.Now().After(until) {
			return p, err
		}
	}
}

func (a *app) checkDestruction(ctx context.Context, d cluster.Destruction) (p destroyProgress, err error) {
	cl := a.client()
	orders, err := api.ListDestroyedKeys.Call(ctx, cl, api.Page{})
	if err != nil {
		return p, err
	}
	i := slices.IndexFunc(orders, func(o cluster.Destruction) bool { return o.Name() == d.Name() })
	if i < 0 {
		return p, errors.New("the order is no longer listed, and may have been withdrawn")
	}
	key, err := api.GetKey.Call(ctx, cl, keyRef([]string{d.Slot, d.Key.Fingerprint}))
	if err != nil && api.CodeOf(err) != api.NotFound {
		return p, err
	}
	status, err := a.memberStatus(ctx)
	if err != nil {
		return p, err
	}
	list, err := api.ListSlots.Call(ctx, cl, api.None{})
	if err != nil {
		return p, err
	}
	var seats map[string]cluster.Seat
	if i := slices.IndexFunc(list.Slots, func(s cluster.Slot) bool { return s.Label == d.Slot }); i >= 0 {
		seats = list.Slots[i].Seats
	}
	return sortDestruction(orders[i], key.Copies, status.Nodes, seats), nil
}

// sortDestruction counts an active node as done only when it no longer lists the key. It reports that a moment after the
// destruction, and other commands go by that list.
func sortDestruction(d cluster.Destruction, copies []coverage.KeyCopy, nodes []api.NodeStatus, seats map[string]cluster.Seat) destroyProgress {
	p := destroyProgress{order: d}
	for _, name := range slices.Sorted(maps.Keys(d.Nodes)) {
		listed := slices.ContainsFunc(copies, func(c coverage.KeyCopy) bool { return c.Node == name })
		able := seats[name].State == cluster.Active && slices.ContainsFunc(nodes, func(n api.NodeStatus) bool { return n.Name == name && n.Answers })
		switch n := d.Nodes[name]; {
		case !n.Time.IsZero() && !(listed && able):
			p.done = append(p.done, name)
		case !able:
			p.later = append(p.later, name)
		case n.Problem != "":
			p.failed = append(p.failed, name)
		default:
			p.busy = append(p.busy, name)
		}
	}
	return p
}

func (p destroyProgress) words() string {
	result := "is not destroyed yet"
	if len(p.done) > 0 {
		result = "is destroyed on " + strings.Join(p.done, ", ")
	}
	text := fmt.Sprintf("The key %s (%s) %s.", p.order.Key.Label, p.order.Key.Fingerprint, result)
	for _, name := range p.failed {
		text += fmt.Sprintf(" It has failed on %s: %s.", name, p.order.Nodes[name].Problem)
	}
	if len(p.busy) > 0 {
		text += fmt.Sprintf(" Not finished after %.0f seconds: %s.", destroyTimeout.Seconds(), strings.Join(p.busy, ", "))
	}
	if len(p.later) > 0 {
		text += fmt.Sprintf(` It stays on %s until the node is online and the slot is active there: "keyferry keys destroyed" shows the progress.`,
			strings.Join(p.later, ", "))
	}
	return text
}

func (a *app) keysDestroyed() *cobra.Command {
	return &cobra.Command{
		Use:   "destroyed",
		Short: "List destroyed keys, and the progress on each node",
		Args:  cobra.NoArgs,
		RunE: call(a, api.ListDestroyedKeys, nil, func(list []cluster.Destruction, row func(...any)) {
			row("LABEL", "SLOT", "FINGERPRINT", "REQUESTED", "BY", "NODE", "DESTROYED", "")
			for _, d := range list {
				if len(d.Nodes) == 0 {
					row(orDash(d.Key.Label), d.Slot, d.Key.Fingerprint, ago(d.Time), d.By, "-", "no node had it", "")
				}
				for _, name := range slices.Sorted(maps.Keys(d.Nodes)) {
					n := d.Nodes[name]
					state := "not yet"
					if !n.Time.IsZero() {
						state = ago(n.Time)
					}
					row(orDash(d.Key.Label), d.Slot, d.Key.Fingerprint, ago(d.Time), d.By, name, state, n.Problem)
				}
			}
		}),
	}
}
