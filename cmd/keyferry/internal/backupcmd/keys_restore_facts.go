package backupcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/recovery/wayback"
)

// choose returns the way back for each key, and at least one. Without names, these are the keys that other nodes still have.
func (r *keysRestore) choose(ctx context.Context, names []string) ([]wayback.Choice, error) {
	var waiting keysync.Waiting
	list, err := api.ListWaitingKeys.Call(ctx, r.Client(), api.ListWaitingKeysRequest{Slot: r.slot})
	if err != nil && (len(names) == 0 || api.CodeOf(err) != api.NotFound) { // a removed slot may have left keys in backups
		return nil, err
	}
	if len(list) > 0 {
		waiting = list[0]
		r.byHand = waiting.Mode == model.ByHand
	}

	if len(names) == 0 {
		all := slices.DeleteFunc(wayback.OnOtherNodes(waiting), func(c wayback.Choice) bool { return !r.wantsAny(c.Nodes) })
		if len(all) == 0 {
			return nil, r.noKeyWaits()
		}
		return all, nil
	}

	var choices []wayback.Choice
	for _, name := range names {
		c, err := r.chooseFor(ctx, name, waiting)
		switch {
		case err != nil:
			return nil, err
		case isOnOtherNodes(c) && !r.wantsAny(c.Nodes):
			return nil, fmt.Errorf("nothing was restored: the key %s waits only for %s", base.Printable(c.Label), strings.Join(c.Nodes, ", "))
		case c.Fingerprint == "" || !slices.ContainsFunc(choices, func(other wayback.Choice) bool { return other.Fingerprint == c.Fingerprint }):
			choices = append(choices, c)
		}
	}
	return choices, nil
}

// addDelays adds to the choices what the copies from other nodes have to wait for. A failure must not keep anybody from stopping a deletion.
func (r *keysRestore) addDelays(ctx context.Context, choices []wayback.Choice) {
	q := api.ListKeysRequest{Slot: r.slot}
	if len(choices) == 1 {
		q.Text = choices[0].Fingerprint
	}

	list, err := api.ListKeys.Call(ctx, r.Client(), q)
	if err != nil {
		r.Note("Warning: it is not known whether the nodes can copy keys now: " + err.Error())
	}

	keys := map[string]coverage.KeyCoverage{}
	for _, k := range list {
		keys[k.Key.Fingerprint] = k
	}
	for i, c := range choices {
		c.Nodes = slices.DeleteFunc(slices.Clone(c.Nodes), func(node string) bool { return !r.wantsAny([]string{node}) })
		delayed := c.WithDelays(keys[c.Fingerprint])
		choices[i].Why = delayed.Why
		choices[i].Stranded = delayed.Stranded
	}
}

// chooseFor asks the node what it knows about the keys with a name.
func (r *keysRestore) chooseFor(ctx context.Context, name string, waiting keysync.Waiting) (wayback.Choice, error) {
	f := wayback.Facts{Slot: r.slot, Name: name, Waiting: waiting, Destroyed: r.destroyed}
	key := api.KeyRef{Slot: r.slot, Key: name}
	absent, absentErr := api.GetAbsentKey.Call(ctx, r.Client(), key)
	if absentErr == nil {
		f.Absent = &absent
		key.Key = absent.Key.Fingerprint
	}

	// The name of a waiting key may also be that of several former or held keys, for which the node refuses to answer.
	if c := wayback.Choose(f); isOnOtherNodes(c) {
		return c, nil
	}
	if absentErr != nil && api.CodeOf(absentErr) != api.NotFound {
		return wayback.Choice{}, absentErr
	}

	if f.Absent == nil || f.Absent.Destruction != nil { // otherwise no node has it
		held, err := api.GetKey.Call(ctx, r.Client(), key)
		if err == nil {
			f.Held = &held.KeyCoverage
		} else if api.CodeOf(err) != api.NotFound {
			return wayback.Choice{}, err
		}
	}

	if f.Absent == nil && f.Held == nil {
		view, err := api.GetEscrow.Call(ctx, r.Client(), api.None{})
		if err != nil {
			return wayback.Choice{}, err
		}
		f.Escrow = view.Keys
	}

	c := wayback.Choose(f)
	if c.Way == wayback.Unknown { // the node knows best where else to look
		return c, fmt.Errorf("%w. If a backup file has the key, name it with --file", absentErr)
	}
	return c, nil
}
