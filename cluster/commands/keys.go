package commands

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// ReportKeys is what changed in what a node holds in a slot since its last report. A first report of many
// keys goes in parts, the last of them Complete; until then Reported stays as it was, so that nobody
// takes a half for the whole.
type ReportKeys struct {
	Slot     string       `json:"slot"`
	Put      []model.Held `json:"put,omitempty"`    // new or changed keys; Since, CertsGone, CertsSince and FromClients are set by apply
	Remove   []string     `json:"remove,omitempty"` // fingerprints of keys that are gone
	Complete bool         `json:"complete"`         // with this, the inventory is what the token holds now
	Loose    int          `json:"loose"`            // counts only when Complete

	Deleted []string `json:"deleted,omitempty"` // of Remove: keys that another program has surely deleted; of Put: those of which it has deleted all certificates

	Identified []string `json:"identified,omitempty"` // of Remove: keys that were listed by their names, and are still there under their own fingerprints

	Survived []string `json:"survived,omitempty"` // IDs of ended acts in Inventory.UnsettledRemovals whose key is still there

	Wiped    []string `json:"wiped,omitempty"`     // of Remove: keys that went with the whole content of the token
	OfDevice []string `json:"of_device,omitempty"` // of Remove: keys of the device itself, which earlier programs have listed

	ListingIncomplete bool `json:"listing_incomplete,omitempty"` // see Inventory.Incomplete; counts only when Complete

	LogLosses bool `json:"log_losses,omitempty"` // the token has stopped losing keys, so Inventory.Unlogged gets its audit entry

	// Revision rises with the changes that an old copy of the token would undo. A node that later has a lower one was returned to a snapshot.
	Revision uint64 `json:"revision,omitempty"`
}

func (c *ReportKeys) Kind() string               { return "keys.report" }
func (c *ReportKeys) Describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ReportKeys) Validate() error {
	if n := len(c.Put) + len(c.Remove); n > model.MaxReport {
		return model.Errorf(model.Invalid, "a report of %d keys is too long: send at most %d at a time", n, model.MaxReport)
	}
	for i := range c.Put {
		if err := c.Put[i].Validate(); err != nil {
			return err
		}
	}
	return model.Check(
		model.CheckEach(slices.Concat(c.Remove, c.Deleted, c.Identified, c.Wiped, c.OfDevice), model.CheckFingerprint),
		model.CheckLabel(c.Slot),
		model.CheckRange("number of wiped keys", len(c.Wiped), 0, model.MaxReport),
		model.CheckRange("number of device keys", len(c.OfDevice), 0, model.MaxReport),
		model.CheckRange("number of deleted keys", len(c.Deleted), 0, model.MaxReport),
		model.CheckRange("number of identified keys", len(c.Identified), 0, model.MaxReport),
		model.CheckRange("number of ended removals", len(c.Survived), 0, model.MaxKeys),
		model.CheckEach(c.Survived, func(id string) error { return model.CheckToken("act id", id) }),
		model.CheckRange("number of loose objects", c.Loose, 0, model.MaxLoose),
	)
}

// Loses reports whether a removed key is no longer on its token, as opposed to being listed in another way.
func (c *ReportKeys) Loses(h model.Held) bool {
	identified := !h.Identified() && slices.Contains(c.Identified, h.Fingerprint)
	return !identified && !slices.Contains(c.OfDevice, h.Fingerprint)
}

// AcceptKey records that a key which cannot be copied stays where it is on purpose.
type AcceptKey struct {
	Slot   string `json:"slot"`
	Key    string `json:"key"`   // fingerprint
	Label  string `json:"label"` // as its author saw it
	Reason string `json:"reason"`

	NoBackup bool              `json:"no_backup,omitempty"` // no stored backup restores it
	Backup   model.BackupState `json:"backup,omitempty"`
}

func (c *AcceptKey) Kind() string { return "key.accept" }

func (c *AcceptKey) Describe() (string, string) {
	stays := "stays where it is"
	if c.NoBackup {
		stays += ", and no backup restores it"
	} else if c.Backup != "" {
		stays += ", and its backup is " + string(c.Backup)
	}
	return "slot/" + c.Slot, model.ClipTo("key "+c.Label+" ("+c.Key+") "+stays+": "+c.Reason, model.MaxText-10)
}

func (c *AcceptKey) Validate() error {
	if strings.TrimSpace(c.Reason) == "" {
		return model.Errorf(model.Invalid, "a reason is needed, so that anyone who looks at the key later knows why it is on no other node")
	}
	if c.Backup != "" && !slices.Contains(model.BackupStates, c.Backup) {
		return model.Errorf(model.Invalid, "%q is not a state of backups", model.Clip(string(c.Backup)))
	}
	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckToken("key fingerprint", c.Key),
		model.CheckBlob("key label", c.Label, model.MaxKeyLabel),
		model.CheckText("reason", c.Reason, model.MaxReason),
	)
}

// ReportKeyAgain undoes an AcceptKey.
type ReportKeyAgain struct {
	Slot string `json:"slot"`
	Key  string `json:"key"` // fingerprint
}

func (c *ReportKeyAgain) Kind() string { return "key.report-again" }

func (c *ReportKeyAgain) Describe() (string, string) {
	return "slot/" + c.Slot, "key " + c.Key
}

func (c *ReportKeyAgain) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.CheckToken("key fingerprint", c.Key))
}

const actKeyPurpose = "key.purpose"

// SetPurpose changes what a key is for. It needs the same approvals as a certificate for that purpose.
type SetPurpose struct {
	Slot  string `json:"slot"`
	Key   string `json:"key"`   // fingerprint
	Label string `json:"label"` // as its author saw it
	Use   string `json:"use"`   // one of KeyKinds
}

func (c *SetPurpose) Kind() string { return actKeyPurpose }

func (c *SetPurpose) Describe() (string, string) {
	return "slot/" + c.Slot, fmt.Sprintf("key %q (%s) gets the purpose %q", model.Clip(c.Label), c.Key, c.Use)
}

func (c *SetPurpose) Validate() error {
	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckToken("key fingerprint", c.Key),
		model.CheckBlob("key label", c.Label, model.MaxKeyLabel),
		model.About("use", model.CheckOneOf("purpose", c.Use, model.KeyKinds()...)),
	)
}

// ReportData is what changed in the public data objects that a node holds in a slot.
type ReportData struct {
	Slot    string                 `json:"slot"`
	Put     map[string]model.Datum `json:"put,omitempty"` // by the hash of all names
	Remove  []string               `json:"remove,omitempty"`
	Problem string                 `json:"problem,omitempty"` // why the token takes no more of them

	Certificates bool `json:"certificates,omitempty"` // it is about certificates without a key instead, each by its SHA-256
}

func (c *ReportData) Kind() string               { return "data.report" }
func (c *ReportData) Describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ReportData) Validate() error {
	for _, name := range cow.SortedKeys(c.Put) {
		d := c.Put[name]
		if err := model.Check(model.CheckHash("name of a data object", name), d.Validate()); err != nil {
			return err
		}
	}
	return model.Check(
		model.CheckEach(c.Remove, func(name string) error { return model.CheckHash("name of a data object", name) }),
		model.CheckLabel(c.Slot),
		model.CheckText("problem", c.Problem, model.MaxText),
		model.CheckRange("number of data objects", len(c.Put), 0, model.MaxData),
		model.CheckRange("number of removed data objects", len(c.Remove), 0, model.MaxData),
	)
}

// checkFingerprints refuses a list of fingerprints that is empty, too long or malformed.
func checkFingerprints(keys []string) error {
	if len(keys) == 0 || len(keys) > model.MaxPackageKeys {
		return model.Errorf(model.Invalid, "%s are named; 1 to %d can be at once", model.Plural(len(keys), "key"), model.MaxPackageKeys)
	}
	return model.CheckEach(keys, model.CheckFingerprint)
}
