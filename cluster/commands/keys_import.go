package commands

import "github.com/keyferry/keyferry/cluster/model"

// ActImportKeyEnd is the audit entry for an import key that ends before it expires.
const ActImportKeyEnd = "import-key.end"

// ReportImportKeys lists all import keys on a token of the sending node.
type ReportImportKeys struct {
	Slot   string                  `json:"slot"`
	Serial string                  `json:"serial"`
	Keys   []model.ListedImportKey `json:"keys,omitempty"`
}

func (c *ReportImportKeys) Kind() string               { return "import-key.report" }
func (c *ReportImportKeys) Describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ReportImportKeys) Validate() error {
	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckLine("token serial", c.Serial, model.MaxTokenSerial),
		model.CheckRange("number of import keys", len(c.Keys), 0, model.MaxListedImportKeys),
		model.CheckEach(c.Keys, model.ListedImportKey.Validate),
	)
}

// RecordImportKey says that the sending node is about to create an import key, or that one has opened the file of a key. The record comes
// before the import key, and before the key that it opens, so that no crash leaves either on a token without it.
type RecordImportKey struct {
	Slot  string                `json:"slot"`
	Key   model.ListedImportKey `json:"key"`
	Opens string                `json:"opens,omitempty"` // the fingerprint of the key in the file; empty for a new import key
	File  string                `json:"file,omitempty"`  // for an AES key, the Digest of its model.WrappedFile
}

func (c *RecordImportKey) Kind() string               { return "import-key.record" }
func (c *RecordImportKey) Describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *RecordImportKey) Validate() error {
	return model.Check(
		model.CheckLabel(c.Slot),
		c.Key.Validate(),
		model.Optional(c.Opens, model.CheckFingerprint(c.Opens)),
		model.Optional(c.File, model.Check(model.CheckHash("digest of a wrapped file", c.File), model.CheckFingerprint(c.Opens))),
	)
}
