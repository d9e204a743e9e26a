package commands

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// AddInvite makes a one-time code valid, and clears away those that have expired. Its life begins when the
// command is applied: with the last approval, where others have to approve it.
type AddInvite struct {
	Hash    string `json:"hash"`
	Node    string `json:"node,omitempty"`
	Seconds int    `json:"seconds"` // how long the code is good
}

func (c *AddInvite) Kind() string               { return "invite.add" }
func (c *AddInvite) Describe() (string, string) { return inviteName(c.Hash), c.Node }

func (c *AddInvite) Validate() error {
	return model.Check(
		model.Optional(c.Node, model.CheckName("node name", c.Node)),
		model.CheckHash("hash of the invitation code", c.Hash),
		model.CheckRange("the life of the invitation code in seconds", c.Seconds, 1, int(model.MaxInviteLife/time.Second)),
	)
}

// RemoveInvite makes a one-time code worthless.
type RemoveInvite struct {
	Hash string `json:"hash"`
}

func (c *RemoveInvite) Kind() string               { return "invite.remove" }
func (c *RemoveInvite) Describe() (string, string) { return inviteName(c.Hash), "" }

func (c *RemoveInvite) Validate() error {
	return model.CheckHash("hash of the invitation code", c.Hash)
}

// AdmitNode lets a node in that proved to a member that it knows a one-time code. Within the life of the
// code it can be repeated with the same identity key, so that a joiner that crashed can start over.
type AdmitNode struct {
	Invite string     `json:"invite"` // HashCode of the code
	Node   model.Node `json:"node"`   // what Node.Keeping names is set by apply
}

func (c *AdmitNode) Kind() string               { return "node.admit" }
func (c *AdmitNode) Describe() (string, string) { return "node/" + c.Node.Name, c.Node.PeerAddress }

func (c *AdmitNode) Validate() error {
	return model.Check(model.CheckHash("hash of the invitation code", c.Invite), c.Node.Validate())
}

// inviteName shows enough of a hash to tell invites apart.
func inviteName(hash string) string { return "invite/" + hash[:min(8, len(hash))] }
