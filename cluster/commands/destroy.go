package commands

import (
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// DestroyKey orders every node to destroy a key, for good. A node that is away does so when it is back.
type DestroyKey struct {
	Slot   string `json:"slot"`
	Key    string `json:"key"`   // fingerprint
	Label  string `json:"label"` // as its author saw it
	Reason string `json:"reason,omitempty"`
}

func (c *DestroyKey) Kind() string { return model.ActKeyDestroy }

func (c *DestroyKey) Describe() (string, string) {
	return "slot/" + c.Slot, model.ClipTo(strings.TrimSuffix("key "+c.Label+" ("+c.Key+") on every node: "+c.Reason, ": "), model.MaxText-10)
}

func (c *DestroyKey) Validate() error {
	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckToken("key fingerprint", c.Key),
		model.CheckBlob("key label", c.Label, model.MaxKeyLabel),
		model.CheckText("reason", c.Reason, model.MaxReason),
	)
}

// ReportDestroyed is a node's word that it has destroyed a key by order, or why it could not.
type ReportDestroyed struct {
	Slot    string `json:"slot"`
	Key     string `json:"key"`               // fingerprint
	Problem string `json:"problem,omitempty"` // empty: the key is gone
}

func (c *ReportDestroyed) Kind() string { return "key.destroyed" }

func (c *ReportDestroyed) Describe() (string, string) {
	return "slot/" + c.Slot, model.ClipTo(strings.TrimSuffix("key "+c.Key+": "+c.Problem, ": "), model.MaxText-10)
}

func (c *ReportDestroyed) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.CheckToken("key fingerprint", c.Key), model.CheckText("problem", c.Problem, model.MaxText))
}

// WithdrawDestruction ends an order that no node has carried out.
type WithdrawDestruction struct {
	Slot string `json:"slot"`
	Key  string `json:"key"` // fingerprint
}

func (c *WithdrawDestruction) Kind() string               { return "destruction.withdraw" }
func (c *WithdrawDestruction) Describe() (string, string) { return "slot/" + c.Slot, "key " + c.Key }

func (c *WithdrawDestruction) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.CheckToken("key fingerprint", c.Key))
}

// ForgetDestroyed drops the orders that were given before some time and are carried out. Copies of their keys that appear later are
// no longer destroyed.
type ForgetDestroyed struct {
	Before time.Time `json:"before"`
}

func (c *ForgetDestroyed) Kind() string    { return "destructions.forget" }
func (c *ForgetDestroyed) Validate() error { return model.CheckTime("date", c.Before) }

func (c *ForgetDestroyed) Describe() (string, string) {
	return "keys/destroyed", "the orders from before " + c.Before.UTC().Format(time.RFC3339)
}
