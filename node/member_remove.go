package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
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
// updates, and its HSM is not touched. A node cannot remove itself, because it could not see the result. The caller must
// have the ID of the loss if a key would have no copy and no backup, or if custodians share the code of one of the node's tokens.
func (m *Member) Remove(ctx context.Context, caller callers.Caller, node string) error {
	if node == m.Name() {
		return acts.Refuse("%s cannot remove itself: remove it on another node of the cluster", node)
	}

	s := m.State()
	remove := &commands.RemoveNode{Node: node, GiveUp: len(sharedSlots(s.Whole(), node)) > 0}
	if remove.GiveUp && caller.Reviewer == nil && !caller.HasLossID() {
		return m.refuseGivingUp(s, remove, caller)
	}

	caller, err := fsm.CheckLossForOlder(ctx, s, remove, caller, m.Name())
	if err != nil {
		return err
	}
	return m.host.Apply(ctx, remove, caller)
}

// sharedSlots returns the slots in which custodians share the code of a node's token.
func sharedSlots(s *state.State, node string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Slots)), func(label string) bool { return s.KeepsShared(label, node, false) == nil })
}

// refuseGivingUp returns the refusal of a removal after which nobody can activate a token, with the ID of all that is lost.
func (m *Member) refuseGivingUp(s *state.State, remove *commands.RemoveNode, caller callers.Caller) error {
	text := fmt.Sprintf("custodians share authentication codes of tokens of %s, which nobody can activate after its removal", remove.Node)
	if labels := sharedSlots(s, remove.Node); len(labels) > 0 {
		text += " (" + strings.Join(labels, ", ") + ")"
	}

	_, loss := fsm.CheckLoss(s, remove, caller.AcceptNoLoss(), m.Name())
	if loss == nil {
		return model.WithLossID(acts.Refuse("%s", text), model.NoLoss)
	}
	return model.WithLossID(acts.Refuse("%s, and %v", text, loss), model.LossID(loss))
}

// Replace removes a permanently failed node, and invites a new machine under its name.
func (m *Member) Replace(ctx context.Context, caller callers.Caller, name string, life time.Duration) (Invitation, error) {
	asked, cancel := context.WithTimeout(ctx, pollInterval)
	defer cancel()
	if _, err := m.Peers.health(asked, name); err == nil {
		return Invitation{}, acts.Refuse("node %s is online. To replace it, stop its daemon first", name)
	}
	if err := m.Remove(ctx, caller, name); err != nil {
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
