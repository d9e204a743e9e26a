// This file compares the membership of a node with the one that a command would create, for --if-not-exists.

package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
)

// existingMembership returns nil for a node that has not finished creating or joining a cluster. ownerFile has the expected owner.
func existingMembership(ctx context.Context, a *base.App, ownerFile string) (*base.Existing, api.Status, error) {
	s, err := api.GetStatus.Call(ctx, a.Client(), api.None{})
	if err != nil || !s.Member || s.Cluster.ID == "" {
		return nil, s, err
	}

	e := &base.Existing{What: fmt.Sprintf("the membership of %s in the cluster %q", s.Node, s.Cluster.Name),
		Value: api.Membership{Cluster: s.Cluster.Name, Node: s.Node, WebConf: s.WebConf, Fingerprint: s.Fingerprint}}
	if !s.Removed.IsZero() || s.Left != nil {
		e.Differs(`the node no longer takes part in it: "keyferry status" says what to do`)
	}
	if ownerFile == "" {
		return e, s, nil
	}

	owner, err := base.ReadOwner(ownerFile)
	if err != nil {
		return nil, s, err
	}

	ids, err := api.GetIdentities.Call(ctx, a.Client(), api.None{})
	base.Compare(e, "the fingerprint of --owner", ids.Owner.Fingerprint, identity.Fingerprint(owner))
	return e, s, err
}

func existingCluster(ctx context.Context, a *base.App, name, ownerFile string, offline bool) (*base.Existing, error) {
	e, s, err := existingMembership(ctx, a, ownerFile)
	if e != nil {
		base.Compare(e, "--name", s.Cluster.Name, name)
		base.CompareGiven(e, "--offline", s.Ceremony != nil, offline)
	}
	return e, err
}

// existingJoin compares the cluster by the address of the inviting node. A repeated playbook has no invitation, because a member gets none.
func existingJoin(ctx context.Context, a *base.App, address, ownerFile string, rehearsal bool) (*base.Existing, error) {
	e, s, err := existingMembership(ctx, a, ownerFile)
	if e == nil || err != nil {
		return nil, err
	}

	base.Compare(e, "--rehearsal", s.Rehearsal, rehearsal)
	if address == "" {
		if address, err = invitingAddress(a); err != nil {
			return nil, err
		}
	}

	invites := func(n api.NodeStatus) bool { return n.Peer == address }
	if address == "" {
		e.Note = "No invitation was given to compare the cluster with."
	} else if !slices.ContainsFunc(s.Nodes, invites) {
		e.Differs("no node of this cluster has the address %s, which the invitation names", address)
	}
	return e, nil
}

// invitingAddress asks for an invitation, and returns its address, or "" if none is given.
func invitingAddress(a *base.App) (string, error) {
	pasted, err := a.ReadSecret("Invitation")
	if errors.Is(err, io.EOF) || (err == nil && len(pasted) == 0) {
		return "", nil
	}
	if err != nil {
		return "", err
	}

	i, err := parseInvitation(pasted)
	return i.Address, err
}

// existingMember returns the member that makes an invitation needless.
func existingMember(ctx context.Context, a *base.App, args []string) (*base.Existing, error) {
	if len(args) != 1 {
		return nil, base.UsageError("--%s needs the name of the node, and of only one", base.IfNotExistsFlag)
	}

	s, err := a.MemberStatus(ctx)
	i := slices.IndexFunc(s.Nodes, func(n api.NodeStatus) bool { return n.Name == args[0] && n.Status == string(model.Connected) })
	if i < 0 {
		return nil, err
	}
	return &base.Existing{What: "the node " + args[0], Value: s.Nodes[i]}, nil
}
