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

	KeepExtractable model.List[string] `json:"keep_extractable,omitzero"` // fingerprints of keys whose orders to seal it withdraws; see fsm.trackSeals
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

// ReleaseKeys releases waiting keys for nodes that lack them. A key is sent as soon as a node that has it can do so.
type ReleaseKeys struct {
	Slot  string   `json:"slot"`
	Keys  []string `json:"keys"`  // fingerprints
	Nodes []string `json:"nodes"` // the nodes that get the keys
}

func (c *ReleaseKeys) Kind() string { return model.ActSyncRelease }

func (c *ReleaseKeys) Describe() (string, string) {
	return "slot/" + c.Slot, model.Plural(len(c.Keys), "key") + " for " + FewNames(c.Nodes)
}

func (c *ReleaseKeys) Validate() error {
	return model.Check(
		model.CheckLabel(c.Slot),
		checkFingerprints(c.Keys),
		model.CheckRange("number of nodes", len(c.Nodes), 1, model.MaxNodes),
		model.CheckNames("the release", c.Nodes, model.MaxNodes),
	)
}

// FewNames lists the names of nodes, or only counts them if there are more than five.
func FewNames(nodes []string) string {
	if len(nodes) > 5 {
		return model.Plural(len(nodes), "node")
	}
	return strings.Join(nodes, ", ")
}

// RestoreKeys allows keys to be copied back to a node from which another program or Keyferry has removed them.
type RestoreKeys struct {
	Slot string   `json:"slot"`
	Node string   `json:"node"`
	Keys []string `json:"keys"` // fingerprints
}

func (c *RestoreKeys) Kind() string { return "keys.restore" }

func (c *RestoreKeys) Describe() (string, string) {
	return "slot/" + c.Slot, model.Plural(len(c.Keys), "key") + " may come back to node/" + c.Node
}

func (c *RestoreKeys) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.CheckName("node name", c.Node), checkFingerprints(c.Keys))
}
