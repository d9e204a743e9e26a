package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/recovery/wayback"
)

// fromOtherNodes brings back keys that other nodes still have. It first keeps those that are about to be deleted, because that cannot wait
// for an approval which the others may need.
func (r *keysRestore) fromOtherNodes(ctx context.Context, choices []wayback.Choice) error {
	keep := r.selection(choices, wayback.Keep)
	copyBack := r.selection(choices, wayback.Copy)
	if r.dryRun && len(copyBack.Keys) > 0 {
		consequences, _ := base.Foresee(ctx, r.App, api.RestoreRemovedKeys, copyBack) // the preview is shown even if the call would be refused
		return cmp.Or(r.preview(choices, consequences), checkReceivers(r.to, choices))
	}
	if r.dryRun {
		return cmp.Or(r.preview(choices, review.Review{}), checkReceivers(r.to, choices))
	}

	copied := "will be copied back to"
	if r.byHand {
		copied = "can be in the next package for"
	}

	all := keysync.Decided{Slot: r.slot}
	for _, step := range []struct {
		op     api.Op[keysync.Choice, keysync.Decided]
		choice keysync.Choice
		done   string
	}{{api.KeepKeys, keep, "kept, to be copied back to"}, {api.RestoreRemovedKeys, copyBack, copied}} {
		if len(step.choice.Keys) == 0 {
			continue
		}

		d, err := step.op.Call(ctx, r.Client(), step.choice)
		if err := r.Say(err, fmt.Sprintf("%s of slot %s %s %s", base.Count(d.Keys, "key"), d.Slot, step.done, strings.Join(d.Nodes, ", "))); err != nil {
			return err
		}

		all.Keys += d.Keys
		all.Fingerprints = append(all.Fingerprints, d.Fingerprints...)
		all.Nodes = slices.Compact(slices.Sorted(slices.Values(append(all.Nodes, d.Nodes...))))
		r.Result = all
	}
	return checkReceivers(r.to, choices)
}

// checkReceivers returns a finding if a node of --to gets no key, as when its name is mistyped. It comes last, because keeping the keys
// on the other nodes may be urgent.
func checkReceivers(to []string, choices []wayback.Choice) error {
	for _, node := range to {
		if !slices.ContainsFunc(choices, func(c wayback.Choice) bool { return slices.Contains(c.Nodes, node) }) {
			return base.WithStatus(base.ExitNo, fmt.Errorf("nothing is copied to %q, because no node with that name waits for these keys", node))
		}
	}
	return nil
}

// selection returns the request for the keys that come back in one way. It names those nodes of --to that lack one of them.
func (r *keysRestore) selection(choices []wayback.Choice, way wayback.Way) keysync.Choice {
	q := keysync.Choice{Slot: r.slot}
	for _, c := range choices {
		if c.Way != way {
			continue
		}

		q.Keys = append(q.Keys, c.Fingerprint)
		for _, node := range c.Nodes {
			if slices.Contains(r.to, node) && !slices.Contains(q.Nodes, node) {
				q.Nodes = append(q.Nodes, node)
			}
		}
	}
	return q
}
