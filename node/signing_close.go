package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/node/clients/signing"
)

// A majority is enough to close a client or to switch its record on, but a node that is cut off keeps serving it as before. This file asks
// each node whether it has followed.

const (
	confirmWithin = 4 * time.Second
	confirmPause  = 200 * time.Millisecond
)

// CloseClient closes a client, and returns the nodes that have not confirmed it, by name. The others return no further result to it.
func (m *Member) CloseClient(ctx context.Context, caller callers.Caller, name, reason string, period uint64) (unconfirmed []string, err error) {
	index, err := m.Signing.Close(ctx, caller, name, reason, period)
	if err != nil {
		return nil, err
	}
	return m.NodesBehind(ctx, index), nil
}

// RevokeClient revokes a client, and returns the nodes that have not confirmed that, as CloseClient does.
func (m *Member) RevokeClient(ctx context.Context, caller callers.Caller, name string) (unconfirmed []string, err error) {
	if err := m.Signing.Revoke(ctx, caller, name); err != nil {
		return nil, err
	}
	return m.NodesBehind(ctx, m.State().Index), nil
}

// ChangeClient changes a client. If that takes something from it, or asks for a record, it returns the nodes that have not confirmed it.
func (m *Member) ChangeClient(ctx context.Context, caller callers.Caller, name string, change signing.ClientChange) (unconfirmed []string, err error) {
	before := m.State().Clients[name]
	if err := m.Signing.Change(ctx, caller, name, change); err != nil {
		return nil, err
	}

	after := m.State().Clients[name]
	if after.Covers(before) && (change.Record == nil || !after.Record) {
		return nil, nil
	}
	return m.NodesBehind(ctx, after.Version), nil
}

// NodesBehind returns the nodes that do not confirm within a few seconds that they have applied the log up to index, by name.
func (m *Member) NodesBehind(ctx context.Context, index uint64) (unconfirmed []string) {
	ctx, cancel := context.WithTimeout(ctx, confirmWithin)
	defer cancel()
	nodes := slices.Sorted(maps.Keys(m.State().Nodes))
	confirmed := make([]bool, len(nodes))
	var asked sync.WaitGroup
	for i, node := range nodes {
		asked.Go(func() { confirmed[i] = node == m.Name() || m.Peers.awaitIndex(ctx, node, index) })
	}
	asked.Wait()

	for i, node := range nodes {
		if !confirmed[i] {
			unconfirmed = append(unconfirmed, node)
		}
	}
	return unconfirmed
}

// awaitIndex reports whether another node has applied this node's log up to index before ctx ends.
func (p *Peers) awaitIndex(ctx context.Context, node string, index uint64) bool {
	for {
		if h, _, err := p.check(ctx, node); err == nil && h.Index >= index {
			return true
		}
		select {
		case <-time.After(confirmPause):
		case <-ctx.Done():
			return false
		}
	}
}
