package commands

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

const (
	ActKeysConfirmLoss = "keys.confirm-loss"

	// The audit entry of a ConfirmLoss has room for the first keys. The others are in further entries.
	DescribedKeys = 2
	KeysPerEntry  = 7

	// MaxVanishedEntries limits the keys that get an audit entry of their own when many vanish at once.
	MaxVanishedEntries = 20
)

// ConfirmLoss is a person's decision that vanished keys are gone for good. Their backups may then be deleted.
type ConfirmLoss struct {
	Slot   string   `json:"slot"`
	Keys   []string `json:"keys"` // fingerprints
	Reason string   `json:"reason"`

	Certificates bool `json:"certificates,omitempty"` // only their certificates have vanished, and the keys stay
}

func (c *ConfirmLoss) Kind() string { return ActKeysConfirmLoss }

func (c *ConfirmLoss) Describe() (string, string) {
	what := model.Plural(len(c.Keys), "key")
	if c.Certificates {
		what = "only the certificates of " + what
	}
	return "slot/" + c.Slot, model.ClipTo(what+", "+strings.Join(c.Keys[:min(len(c.Keys), DescribedKeys)], " ")+": "+c.Reason, model.MaxText-10)
}

func (c *ConfirmLoss) Validate() error {
	if strings.TrimSpace(c.Reason) == "" {
		return model.Errorf(model.Invalid, "a reason is needed for the audit log")
	}
	return model.Check(
		model.CheckLabel(c.Slot),
		checkFingerprints(c.Keys),
		model.CheckRange("number of keys", len(c.Keys), 1, model.MaxConfirmedKeys),
		model.CheckText("reason", c.Reason, model.MaxReason),
	)
}
