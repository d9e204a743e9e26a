package commands

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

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

// FewNames lists the names of nodes, or only counts them if there are more than five.
func FewNames(nodes []string) string {
	if len(nodes) > 5 {
		return model.Plural(len(nodes), "node")
	}
	return strings.Join(nodes, ", ")
}

func (c *ReleaseKeys) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), checkFingerprints(c.Keys), model.CheckRange("number of nodes", len(c.Nodes), 1, model.MaxNodes),
		model.CheckNames("the release", c.Nodes, model.MaxNodes))
}

// checkFingerprints refuses a list of fingerprints that is empty, too long or malformed.
func checkFingerprints(keys []string) error {
	if len(keys) == 0 || len(keys) > model.MaxPackageKeys {
		return model.Errorf(model.Invalid, "%s are named; 1 to %d can be at once", model.Plural(len(keys), "key"), model.MaxPackageKeys)
	}
	return model.CheckEach(keys, model.CheckFingerprint)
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

// RefusePackage reports that a node rejects an automatically sent package, or cannot receive it. That frees its keys
// for another package from any node.
type RefusePackage struct {
	Package string `json:"package"` // id
	Reason  string `json:"reason"`  // for people
}

func (c *RefusePackage) Kind() string               { return "package.undelivered" }
func (c *RefusePackage) Describe() (string, string) { return "package/" + c.Package, c.Reason }

func (c *RefusePackage) Validate() error {
	return model.Check(model.CheckToken("package id", c.Package), model.CheckText("reason", c.Reason, model.MaxText))
}
