package commands

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// FollowDeletion is a node's confirmation that a key which a program has deleted there is still gone after the delay. The
// other nodes then destroy their copies. Since protocol 4 the same applies to deleted certificates.
type FollowDeletion struct {
	Slot    string `json:"slot"`
	Key     string `json:"key"`               // fingerprint
	Problem string `json:"problem,omitempty"` // why that is no longer certain; the key then stays on the other nodes

	Missed string `json:"missed,omitempty"` // the node where it was deleted could not confirm that in time: see cluster/model/keys_deletions_postponed.go
}

func (c *FollowDeletion) Kind() string { return model.ActKeyFollow }

func (c *FollowDeletion) Describe() (string, string) {
	return "slot/" + c.Slot, model.ClipTo(strings.TrimSuffix("key "+c.Key+": "+c.Problem, ": "), model.MaxText-10)
}

func (c *FollowDeletion) Validate() error {
	return model.Check(
		model.Optional(c.Missed, model.CheckName("node name", c.Missed)),
		model.CheckLabel(c.Slot),
		model.CheckToken("key fingerprint", c.Key),
		model.CheckText("problem", c.Problem, model.MaxText),
	)
}

// KeepKeys cancels the pending deletion of keys that a program has deleted on one node. The other nodes keep their copies, and the keys
// are copied back if that needs no approval.
type KeepKeys struct {
	Slot string   `json:"slot"`
	Keys []string `json:"keys"` // fingerprints
}

func (c *KeepKeys) Kind() string { return model.ActKeysKeep }

func (c *KeepKeys) Describe() (string, string) {
	return "slot/" + c.Slot, model.ClipTo(model.Plural(len(c.Keys), "key")+": "+strings.Join(c.Keys[:min(len(c.Keys), 5)], " "), model.MaxText-10)
}

func (c *KeepKeys) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), checkFingerprints(c.Keys))
}

// ConfirmDeletions makes the other nodes follow pending deletions immediately, even if a token has lost most of its keys.
type ConfirmDeletions struct {
	Slot string   `json:"slot"`
	Keys []string `json:"keys"` // fingerprints
}

func (c *ConfirmDeletions) Kind() string { return "deletions.confirm" }

func (c *ConfirmDeletions) Describe() (string, string) {
	return "slot/" + c.Slot, model.ClipTo(model.Plural(len(c.Keys), "key")+": "+strings.Join(c.Keys[:min(len(c.Keys), 5)], " "), model.MaxText-10)
}

func (c *ConfirmDeletions) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), checkFingerprints(c.Keys))
}
