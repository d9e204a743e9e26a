package commands

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

const (
	ActRestoreDismiss = "restore.dismiss"
	ActRestoreFinish  = "restore.finish"
	ActRestoreExpect  = "restore.expect"

	MaxDismissals = 1000 // all of them are in one record of a snapshot
)

// DismissItem ends an item of the checklist without doing it. For ItemKeys, it covers only the keys that it names. For
// ItemAccess, it covers only the access that is wider now.
type DismissItem struct {
	Item   string   `json:"item"`
	Slot   string   `json:"slot,omitempty"`
	Keys   []string `json:"keys,omitempty"` // fingerprints
	Reason string   `json:"reason"`
}

func (c *DismissItem) Kind() string               { return ActRestoreDismiss }
func (c *DismissItem) Describe() (string, string) { return "checklist/" + c.Item, c.Reason }

func (c *DismissItem) Validate() error {
	if err := model.CheckOneOf("item of the checklist", c.Item,
		model.ItemModules, model.ItemSlots, model.ItemKeys, model.ItemAccounts, model.ItemClients, model.ItemNodes, model.ItemOwner, model.ItemBackup,
		model.ItemChanges, model.ItemCode, model.ItemCards, model.ItemPeople,
		model.ItemProtection, model.ItemDestinations, model.ItemRecipients, model.ItemCRLs, model.ItemAccess, model.ItemClosed, model.ItemProvider,
	); err != nil {
		return err
	}

	switch {
	case strings.TrimSpace(c.Reason) == "":
		return model.Errorf(model.Invalid, "a reason is needed for the audit log")
	case c.Item != model.ItemKeys && (c.Slot != "" || len(c.Keys) > 0):
		return model.Errorf(model.Invalid, "the item %q is dismissed as a whole: name no slot and no keys", c.Item)
	case c.Item != model.ItemKeys:
		return model.CheckText("reason", c.Reason, model.MaxReason)
	}

	return model.Check(
		model.CheckEach(c.Keys, model.CheckFingerprint),
		model.CheckLabel(c.Slot),
		model.CheckRange("number of keys to dismiss", len(c.Keys), 1, model.MaxPackageKeys),
		model.CheckText("reason", c.Reason, model.MaxReason),
	)
}

// FinishRestore is a node's report that each item of the checklist is done or dismissed. Later changes do not reopen the checklist.
type FinishRestore struct{}

func (c *FinishRestore) Kind() string               { return ActRestoreFinish }
func (c *FinishRestore) Describe() (string, string) { return "checklist/all", "" }
func (c *FinishRestore) Validate() error            { return nil }
