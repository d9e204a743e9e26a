package nodetest

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/node/base/acts"
)

// PasswordHash is for accounts that Approve can sign for. Nobody can log in to them.
const PasswordHash = samples.PasswordHash

// Approve approves a request on a node, as somebody whose account has PasswordHash.
func Approve(ctx context.Context, c acts.Replica, node string, approver model.Actor, id string) error {
	caller := callers.Unreviewed(approver)
	if len(c.State().Accounts[approver.Name].SigningKey) == 0 {
		if _, err := c.Apply(ctx, samples.FirstKey(approver.Name), caller); err != nil {
			return fmt.Errorf("giving %s a signing key: %w", approver.Name, err)
		}
	}

	s := c.State()
	_, err := c.Apply(ctx, samples.Sign(s, &commands.Approve{ID: id, Hash: s.Approvals[id].Hash}, approver.Name, node), caller)
	return err
}
