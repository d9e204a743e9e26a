package keycmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/spf13/cobra"
)

func keysDestroy(a *base.App) *cobra.Command {
	var label, reason string
	c := &cobra.Command{
		Use:        "destroy SLOT KEY --confirm LABEL",
		Short:      "Destroy a key on every node",
		SuggestFor: []string{"delete", "rm"},
		Long: `Destroy a key on every node, with its public key and the certificates that have its ID. A node
that is offline or whose slot is closed does so later, and copies that turn up are destroyed, too.
Confirm by repeating the label with --confirm; for a key without a label, use --confirm "".

The command waits up to 30 seconds for the nodes that are online and have the slot active. If one of
them still has the key then, the exit status is 1, and that node goes on trying. The exit status is 3 if
the key stays on other nodes for now: one that is only cut off can still sign with it.

Only a backup or escrow can bring the key back, and its last backup stays for 14 more days.
Without --confirm, the command shows the consequences, and destroys nothing.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			key := lookupKey(c.Context(), a, base.KeyRef(args))
			q := api.DestroyKeyRequest{KeyRef: base.KeyRef(args), Label: label, Reason: reason}
			named := c.Flags().Changed("confirm")
			if !named {
				q.Label = key.Key.Label
			}
			if !named && !a.Review.DryRun {
				means := strings.TrimSpace("nothing was destroyed. " + base.Consequences(c.Context(), a, api.DestroyKey, q))
				return fmt.Errorf("%s To destroy the key, repeat its label with --confirm", means)
			}

			d, err := api.DestroyKey.Call(c.Context(), a.Client(), q)
			if err != nil {
				return err
			}
			if a.Result = d; len(d.Nodes) == 0 {
				_, err = fmt.Fprintf(a.Out, "No node has the key %s (%s). A copy that appears later is destroyed.\n", base.Printable(d.Key.Label), d.Key.Fingerprint)
				return err
			}
			p, err := awaitDestruction(c.Context(), a, d)
			if err != nil {
				return fmt.Errorf(`the order to destroy the key was given, but its result is not known: %w. See "keyferry keys list --show destroyed"`, err)
			}
			a.Result = p.order
			fmt.Fprintln(a.Out, base.Printable(p.words()+wayBack(key)))
			return p.result()
		},
	}
	c.Flags().StringVar(&label, "confirm", "", "the `label` of the key, repeated")
	c.Flags().StringVar(&reason, "reason", "", "why, as `text` that is recorded")
	return c
}

const destroyTimeout = 30 * time.Second

// A destroyProgress sorts the nodes that have to destroy a key.
type destroyProgress struct {
	order  model.Destruction
	done   []string
	busy   []string // can do it now
	failed []string // could do it now, but the last attempt has failed
	later  []string // offline, or the slot is not active
}

// awaitDestruction waits until no node is busy with an order, or the time is over.
func awaitDestruction(ctx context.Context, a *base.App, d model.Destruction) (destroyProgress, error) {
	until := time.Now().Add(destroyTimeout)
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		if err := retry.Sleep(ctx, pause); err != nil {
			return destroyProgress{}, err
		}
		p, err := checkDestruction(ctx, a, d)
		if err != nil || len(p.busy) == 0 || time.Now().After(until) {
			return p, err
		}
	}
}

func checkDestruction(ctx context.Context, a *base.App, d model.Destruction) (p destroyProgress, err error) {
	cl := a.Client()
	orders, err := api.ListDestroyedKeys.Call(ctx, cl, api.Page{})
	if err != nil {
		return p, err
	}
	i := slices.IndexFunc(orders, func(o model.Destruction) bool { return o.Name() == d.Name() })
	if i < 0 {
		return p, errors.New("the order is no longer listed, and may have been withdrawn")
	}
	key, err := api.GetKey.Call(ctx, cl, base.KeyRef([]string{d.Slot, d.Key.Fingerprint}))
	if err != nil && api.CodeOf(err) != api.NotFound {
		return p, err
	}
	status, err := a.MemberStatus(ctx)
	if err != nil {
		return p, err
	}
	list, err := api.ListSlots.Call(ctx, cl, api.None{})
	if err != nil {
		return p, err
	}
	var seats map[string]model.Seat
	if i := slices.IndexFunc(list.Slots, func(s model.Slot) bool { return s.Label == d.Slot }); i >= 0 {
		seats = list.Slots[i].Seats
	}
	return sortDestruction(orders[i], key.Copies, status.Nodes, seats), nil
}

// sortDestruction counts an active node as done only when it no longer lists the key. It reports that a moment after the
// destruction, and other commands go by that list.
func sortDestruction(d model.Destruction, copies []coverage.KeyCopy, nodes []api.NodeStatus, seats map[string]model.Seat) destroyProgress {
	p := destroyProgress{order: d}
	for _, name := range slices.Sorted(maps.Keys(d.Nodes)) {
		listed := slices.ContainsFunc(copies, func(c coverage.KeyCopy) bool { return c.Node == name })
		able := seats[name].State == model.Active && slices.ContainsFunc(nodes, func(n api.NodeStatus) bool { return n.Name == name && n.Answers })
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

// result returns nil only if no node has the key any more.
func (p destroyProgress) result() error {
	switch {
	case len(p.busy)+len(p.failed) > 0:
		return errors.New(`the key is not destroyed on all online nodes yet. They go on trying: "keyferry keys list --show destroyed" shows the progress`)
	case len(p.later) > 0:
		return base.WithStatus(base.ExitNo, fmt.Errorf("the key is not destroyed on %s yet", strings.Join(p.later, ", ")))
	}
	return nil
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
		text += fmt.Sprintf(` It stays on %s until the node is online and the slot is active there: "keyferry keys list --show destroyed" shows the progress.`,
			strings.Join(p.later, ", "))
	}
	return text
}
