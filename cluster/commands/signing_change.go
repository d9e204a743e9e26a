package commands

import (
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// This file changes a signing client without replacing its credential, and decides whether such a change adds access.

// ChangeClient replaces what a program may sign, and keeps its credential. It needs a role for both the old and the new
// slot. A change that adds access needs the same approvals as a new client.
type ChangeClient struct {
	Name      string    `json:"name"`
	Slot      string    `json:"slot"`
	Keys      []string  `json:"keys,omitempty"`
	Uses      []string  `json:"uses"`
	Until     time.Time `json:"until"`
	PerMinute int       `json:"per_minute"`
	Replaces  uint64    `json:"replaces"` // the version that its author saw
	Rights    []string  `json:"rights,omitempty"`
	NewKeys   string    `json:"new_keys,omitempty"`
	Record    bool      `json:"record,omitempty"`
	Owner     string    `json:"owner,omitempty" since:"8"`
}

func (c *ChangeClient) Kind() string { return model.ActSigningChange }

func (c *ChangeClient) Describe() (string, string) {
	keys := "all keys"
	if len(c.Keys) > 0 {
		keys = fmt.Sprintf("%s (%s)", model.Plural(len(c.Keys), "key"), model.ClipTo(strings.Join(c.Keys, ", "), model.MaxLabel*4))
	}
	return "signing-client/" + c.Name, fmt.Sprintf("signs with %s of slot %s for %s until %s, %d requests per minute, with the same credential",
		keys, c.Slot, strings.Join(c.Uses, ", "), c.Until.UTC().Format(time.RFC3339), c.PerMinute) + describeRights(c.Rights) + describeNewKeys(c.NewKeys) +
		describeRecord(c.Record) + describePINOwner(c.Owner)
}

// AppliedTo returns the client p as it is after the change.
func (c *ChangeClient) AppliedTo(p model.Client) model.Client {
	p.Name = c.Name
	p.Slot = c.Slot
	p.Keys = c.Keys
	p.Uses = c.Uses
	p.Until = c.Until
	p.PerMinute = c.PerMinute
	p.Rights = c.Rights
	p.NewKeys = c.NewKeys
	p.Record = c.Record
	p.Owner = c.Owner
	return p
}

func (c *ChangeClient) Validate() error {
	return c.AppliedTo(model.Client{}).CheckTerms()
}
