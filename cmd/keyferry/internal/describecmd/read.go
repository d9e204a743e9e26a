package describecmd

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/plan"
)

// A reading is a series of calls that ends at its first error.
type reading struct {
	ctx    context.Context
	client *api.Client
	err    error
}

func get[Q, A any](r *reading, what string, op api.Op[Q, A], q Q) (a A) {
	if r.err != nil {
		return a
	}

	a, err := op.Call(r.ctx, r.client, q)
	if err != nil {
		r.err = fmt.Errorf("reading %s: %w", what, err)
	}
	return a
}

// readCluster reads all that an export needs.
func readCluster(ctx context.Context, a *base.App) (plan.Cluster, error) {
	status, err := a.MemberStatus(ctx)
	if err != nil {
		return plan.Cluster{}, err
	}

	r := &reading{ctx: ctx, client: a.Node}
	c := plan.Cluster{
		// The requests come first. If one is approved meanwhile, its change is then not missing from both lists.
		Requests:     get(r, "the requests for approval", api.ListApprovals, api.Page{}),
		Caller:       get(r, "the caller", api.GetCaller, api.None{}),
		Nodes:        base.Each(status.Nodes, func(n api.NodeStatus) string { return n.Name }),
		Settings:     get(r, "the settings", api.GetSettings, api.None{}),
		Keys:         byName(get(r, "the keys", api.ListKeyProperties, api.Page{})),
		Slots:        get(r, "the slots", api.ListSlots, api.None{}),
		People:       get(r, "the people", api.ListPeople, api.Page{}),
		Clients:      get(r, "the clients", api.ListSigningClients, api.Page{}),
		Applications: get(r, "the applications", api.ListApplications, api.Page{}),
		Destinations: get(r, "the destinations", api.ListDestinations, api.None{}).Added,
		Recipients:   get(r, "the recipients", api.ListRecipients, api.Page{}),
		Policies:     get(r, "the policies", api.ListPolicies, api.None{}),
		UsualNodes:   map[string][]string{},
		Absent:       map[plan.KeyName]string{},
	}
	return c, r.err
}

func byName(keys []api.KeyProperties) map[plan.KeyName][]api.KeyProperties {
	named := map[plan.KeyName][]api.KeyProperties{}
	for _, k := range keys {
		name := plan.KeyName{Slot: k.Slot, Label: k.Key.Label}
		named[name] = append(named[name], k)
	}
	return named
}

// readFor reads what the plan for a description needs.
func readFor(ctx context.Context, a *base.App, want description.Description) (plan.Cluster, error) {
	c, err := readCluster(ctx, a)
	r := &reading{ctx: ctx, client: a.Node, err: err}
	for _, slot := range c.Slots.Slots {
		described, named := want.Slots[slot.Label]
		if named && described.AllNodes == nil && len(slot.Seats) < len(c.Nodes) {
			c.UsualNodes[slot.Label] = readUsualNodes(r, c, slot.Label)
		}

		for label := range described.Keys {
			if name := (plan.KeyName{Slot: slot.Label, Label: label}); len(c.Keys[name]) == 0 {
				readAbsent(r, c, name)
			}
		}
	}
	return c, r.err
}

// readUsualNodes asks where a slot would get further tokens. One with keys gets none, because nodes may be left out on purpose.
func readUsualNodes(r *reading, c plan.Cluster, label string) []string {
	hasKeys := slices.ContainsFunc(slices.Collect(maps.Keys(c.Keys)), func(k plan.KeyName) bool { return k.Slot == label })
	if hasKeys || r.err != nil {
		return nil
	}

	preview := get(r, "the nodes for slot "+label, api.PreviewSlot, api.PreviewSlotRequest{Label: label})
	if api.CodeOf(r.err) == api.Denied { // this caller can only compare
		r.err = nil
	}
	return preview.Nodes
}

// readAbsent notes whether a slot has had a key that it lacks now.
func readAbsent(r *reading, c plan.Cluster, name plan.KeyName) {
	if r.err != nil {
		return
	}

	key := get(r, fmt.Sprintf("the history of the key %q", name.Label), api.GetAbsentKey, api.KeyRef{Slot: name.Slot, Key: name.Label})
	switch {
	case r.err == nil:
		c.Absent[name] = key.Why
	case api.CodeOf(r.err) == api.Refused:
		c.Absent[name] = "has existed more than once"
		r.err = nil
	case api.CodeOf(r.err) == api.NotFound:
		r.err = nil
	}
}
