package commands

import "github.com/keyferry/keyferry/cluster/model"

// The backups of one cluster can have several histories, for example after a rollback, or after a trial restore. The audit chain says
// which backup continues which. Dates do not: each history has its own newest file. A node corrects the keys that a restore waits for,
// once it has read a backup that the restored state does not include.

// ExpectKeys is a node's report on a verified backup that the restored state does not include. It changes only what the checklist
// waits for: importing a key still takes a person, and the approvals for that.
type ExpectKeys struct {
	Slot     string `json:"slot"`
	Mode     string `json:"mode,omitempty"` // of the slot's token, in case the restored state lacks the slot
	Module   string `json:"module,omitempty"`
	Isolated bool   `json:"isolated,omitempty"`
	File     string `json:"file"` // the name of the backup

	// AsOf is the number of the backup's last audit entry, if it continues the restored backup. Otherwise it is 0, and the keys are offered.
	AsOf uint64              `json:"as_of,omitempty"`
	Hash string              `json:"hash,omitempty"` // of that entry
	Keys []model.ExpectedKey `json:"keys,omitempty"`

	Access model.LostAccess `json:"access,omitzero"` // counts only with AsOf, or for a slot that the checklist lacks

	Exported []model.Exported `json:"exported,omitempty"` // only in logs from before protocol 8: see AdoptExported
}

func (c *ExpectKeys) Kind() string               { return ActRestoreExpect }
func (c *ExpectKeys) Describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ExpectKeys) Validate() error {
	return model.Check(
		model.CheckLabel(c.Slot),
		c.Access.Validate(),
		model.CheckText("mode", c.Mode, model.MaxText),
		model.CheckText("module", c.Module, model.MaxText),
		model.Optional(c.Hash, model.CheckHash("hash of the audit entry", c.Hash)),
		model.CheckText("the file name of the backup", c.File, model.MaxText),
		model.CheckRange("number of keys", len(c.Keys), 0, model.MaxPackageKeys),
		model.CheckRange("number of exports", len(c.Exported), 0, model.MaxPackageKeys),
		model.CheckEach(c.Exported, model.Exported.Validate),
		model.CheckEach(c.Keys, func(e model.ExpectedKey) error {
			return model.Check(model.CheckFingerprint(e.Fingerprint), e.Key.Validate())
		}),
	)
}

// Merge returns the record of a key after the report. A report never undoes a dismissal, and never relaxes a key's protections.
func (c *ExpectKeys) Merge(recorded map[string]model.LostKey, e model.ExpectedKey) model.LostKey {
	k, known := recorded[e.Fingerprint]
	switch {
	case !known:
		k = e.Key
		k.Offered = c.AsOf == 0
		k.Uploaded = false
		k.Dismissed = false
	case c.AsOf == 0:
	case e.Key.GivenUp:
		k.GivenUp = true
	default:
		k.Label = e.Key.Label
		k.Use = StricterUse(k.Use, e.Key.Use)
		k.Stored = e.Key.Stored
		k.Latest = e.Key.Latest
		k.Offered = e.Key.Offered && k.Offered
		k.GivenUp = false
		k.Uploaded = false
		k.Only = e.Key.Only
		k.Sealed = k.Sealed || e.Key.Sealed
		if e.Key.Strictness() > k.Strictness() {
			k.Guard = e.Key.Guard
		}
	}
	return k
}

// StricterUse combines two reported purposes of a key: it is a CA key if either says so.
func StricterUse(a, b string) string {
	if a == model.UseCA || b == "" {
		return a
	}
	return b
}
