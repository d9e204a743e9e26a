package commands

import (
	"crypto/rsa"
	"crypto/x509"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// OpenExport opens an export. Its period begins when the command is carried out, which may be with the last approval.
type OpenExport struct {
	Slot      string   `json:"slot"`
	Keys      []string `json:"keys"` // fingerprints
	Recipient string   `json:"recipient"`
	Public    []byte   `json:"public_key"`
	Seconds   int      `json:"seconds"`
	Reason    string   `json:"reason,omitempty"`
}

// Period returns how long the export is to be open.
func (c *OpenExport) Period() time.Duration { return time.Duration(c.Seconds) * time.Second }

func (c *OpenExport) Kind() string { return model.ActExportOpen }

func (c *OpenExport) Describe() (string, string) {
	detail := model.Plural(len(c.Keys), "key") + " to " + DescribeRecipient(c.Recipient, model.RecipientFingerprint(c.Public)) +
		", for " + model.PeriodWords(c.Period())
	return "slot/" + c.Slot, model.ClipTo(withReason(detail, c.Reason), model.MaxText)
}

func (c *OpenExport) Validate() error {
	if c.Seconds < 1 || c.Seconds > int(model.MaxExportPeriod/time.Second) {
		return model.About("seconds", model.Errorf(model.Invalid, "an export can be opened for 1 second to %s", model.PeriodWords(model.MaxExportPeriod)))
	}
	if len(slices.Compact(slices.Sorted(slices.Values(c.Keys)))) < len(c.Keys) {
		return model.About("keys", model.Errorf(model.Invalid, "the export names a key twice"))
	}
	return model.Check(
		model.CheckLabel(c.Slot),
		model.About("keys", model.CheckRange("the number of keys", len(c.Keys), 1, model.MaxExportKeys)),
		model.CheckEach(c.Keys, model.CheckFingerprint),
		model.About("recipient", model.CheckRecipientName(c.Recipient)),
		model.About("public_key", checkRecipientKey(c.Public)),
		model.About("reason", model.CheckText("the reason", c.Reason, model.MaxReason)),
	)
}

// DescribeRecipient is part of audit entries, so its text must not change.
func DescribeRecipient(name, fingerprint string) string {
	return `the recipient "` + name + `" (SHA-256 ` + fingerprint + ")"
}

func checkRecipientKey(der []byte) error {
	parsed, err := x509.ParsePKIXPublicKey(der)
	key, isRSA := parsed.(*rsa.PublicKey)
	if err != nil || !isRSA || len(der) > model.MaxRecipientKey || key.N.BitLen() < model.MinRecipientBits {
		return model.Errorf(model.Invalid, "the recipient needs an RSA public key of at least %d bits", model.MinRecipientBits)
	}
	return nil
}

// CloseExport closes the exports of a slot, and withdraws the requests to open one. It needs no approval.
type CloseExport struct {
	Slot      string `json:"slot"`
	Recipient string `json:"recipient,omitempty"` // its name; empty for all
}

func (c *CloseExport) Kind() string { return model.ActExportClose }

func (c *CloseExport) Describe() (string, string) {
	if c.Recipient == "" {
		return "slot/" + c.Slot, "for all recipients"
	}
	return "slot/" + c.Slot, `for the recipient "` + c.Recipient + `"`
}

func (c *CloseExport) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.Optional(c.Recipient, model.About("recipient", model.CheckRecipientName(c.Recipient))))
}

// AdoptExported adds records of exports from another history or cluster. A node sends those that its ledger has and the cluster lacks. It
// sends those of restored keys before it records the package, so that no key arrives without them. A large slot takes several commands.
type AdoptExported struct {
	Slot     string           `json:"slot"`
	Exported []model.Exported `json:"exported"`
}

func (c *AdoptExported) Kind() string               { return model.ActExportAdopt }
func (c *AdoptExported) Describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *AdoptExported) Validate() error {
	if slices.ContainsFunc(c.Exported, func(e model.Exported) bool { return e.Slot != c.Slot }) {
		return model.Errorf(model.Invalid, "the record of an export names another slot than its command")
	}
	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckRange("number of exports", len(c.Exported), 0, model.MaxAdopted),
		model.CheckEach(c.Exported, model.Exported.Validate),
	)
}
