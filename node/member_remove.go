package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

// Losses returns what would be lost with a node or its HSM. For a name that is not a member's, only the name is set.
func (m *Member) Losses(name string) (coverage.Losses, error) {
	if err := model.CheckNodeName(name); err != nil {
		return coverage.Losses{}, acts.Refusing(err)
	}
	l := coverage.Lost(m.State(), name)
	l.Answers = l.Member && m.Peers.Seen(name).Answers
	l.Owner = l.Member && !slices.ContainsFunc(slices.Collect(maps.Keys(m.State().Nodes)), func(other string) bool {
		seen := m.Peers.Seen(other)
		return other != name && seen.Answers && seen.Health.HoldsOwner
	})
	return l, nil
}

// Remove removes another node from the cluster, with its vote, its seats and the trust in it. It gets no more packages or
// updates, and its HSM is not touched. A node cannot remove itself, because it could not see the result. A node with tokens
// whose code custodians share is refused unless giveUp confirms that their keys are lost. If a key would have no copy and no backup, the
// caller must have the ID of that loss.
func (m *Member) Remove(ctx context.Context, caller callers.Caller, node string, giveUp bool) error {
	if node == m.Name() {
		return acts.Refuse("%s cannot remove itself: remove it on another node of the cluster", node)
	}

	remove := &commands.RemoveNode{Node: node, GiveUp: giveUp}
	caller, err := fsm.CheckLossForOlder(ctx, m.State(), remove, caller, m.Name())
	if err != nil {
		return err
	}
	return m.host.Apply(ctx, remove, caller)
}

// Replace removes a permanently failed node, and invites a new machine under its name. giveUp is as for Remove.
func (m *Member) Replace(ctx context.Context, caller callers.Caller, name string, giveUp bool, life time.Duration) (Invitation, error) {
	asked, cancel := context.WithTimeout(ctx, pollInterval)
	defer cancel()
	if _, err := m.Peers.health(asked, name); err == nil {
		return Invitation{}, acts.Refuse("node %s is online. To replace it, stop its daemon first", name)
	}
	if err := m.Remove(ctx, caller, name, giveUp); err != nil {
		return Invitation{}, err
	}
	made, err := m.Invite(ctx, caller, name, life)
	if err != nil && !errors.Is(err, model.NeedsApproval) {
		return made, fmt.Errorf("node %s was removed, but the invitation could not be created. Invite the new node: %w", name, err)
	}
	return made, err
}

// Theft returns what would be compromised if a member were stolen.
func (m *Member) Theft(name string) (coverage.Theft, error) {
	l, err := m.Losses(name)
	if err != nil {
		return coverage.Theft{}, err
	}
	return coverage.TheftOf(m.State(), l, m.node.cfg.Now()), nil
}

// Thefts returns the nodes that were declared stolen, the latest first.
func (m *Member) Thefts() []coverage.Theft { return coverage.Thefts(m.State()) }

// DeclareStolen removes a compromised node: its membership, the trust in it, its receiver keys, and packages in transit
// to or from it. It can never rejoin, and the keys that it held stay listed; see Thefts. It may also be a node that a
// forced recovery has left behind.
func (m *Member) DeclareStolen(ctx context.Context, caller callers.Caller, node string) error {
	if node == m.Name() {
		return acts.Refuse("%s cannot declare itself stolen: do it on another node of the cluster", node)
	}
	return m.host.Apply(ctx, &commands.RemoveNode{Node: node, Stolen: true}, caller)
}

// SettleStolen marks a key of a stolen node as dealt with, or all of them if key is empty.
func (m *Member) SettleStolen(ctx context.Context, caller callers.Caller, record, key string) error {
	return m.host.Apply(ctx, &commands.SettleStolen{Record: record, Key: key}, caller)
}
