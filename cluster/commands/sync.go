package commands

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// SetSync changes how the keys of a slot travel.
type SetSync struct {
	Slot     string           `json:"slot"`
	Sync     model.SyncPolicy `json:"sync"`               // Set, By and Version are set by apply
	Replaces *uint64          `json:"replaces,omitempty"` // the version that its author saw

	KeepExtractable model.List[string] `json:"keep_extractable,omitzero"` // fingerprints of keys whose orders to seal it withdraws; see trackSeals
}

func (c *SetSync) Kind() string { return model.ActSlotSync }

func (c *SetSync) Describe() (string, string) {
	words := c.Sync.Words()
	if kept := c.KeepExtractable.Items(); len(kept) > 0 {
		words += "; keeps " + model.Plural(len(kept), "key") + " extractable: " + strings.Join(kept, " ")
	}
	return "slot/" + c.Slot, model.ClipTo(words, model.MaxText-10)
}

func (c *SetSync) Validate() error {
	kept := c.KeepExtractable.Items()
	for _, fp := range kept {
		if err := model.CheckToken("key fingerprint", fp); err != nil {
			return err
		}
	}
	return model.Check(model.CheckLabel(c.Slot), model.CheckSync(c.Sync), model.CheckRange("number of keys that stay extractable", len(kept), 0, model.MaxActKeys))
}
