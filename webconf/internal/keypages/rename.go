package keypages

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// ownKey returns this node's copy of the key in the path.
func ownKey(c *base.Call) (slot string, key model.Held, err error) {
	slot, fingerprint := c.KeyInPath()
	key, has := c.Member.State().Keys[slot][c.Member.Name()].List().Lookup(fingerprint)
	if !has {
		return slot, key, httperr.NotFound("%s does not have this key: rename it from its page, which leads to a node that has it", c.Member.Name())
	}
	return slot, key, nil
}

// renameEffect says what becomes of the names on other nodes.
func renameEffect(slot model.Slot) string {
	switch {
	case slot.Sync.ByItself():
		return "The other nodes follow."
	case slot.Sync.Mode == model.ByDevice:
		return "The other nodes follow if the HSMs copy the change."
	}
	return "Nodes with another token keep the old names, because this slot is synchronized by package file."
}

func renameKeyDialog(s *state.State, node, slot string, key model.Held) base.Dialog {
	path := paths.Key(slot, key.Fingerprint)
	name := cmp.Or(key.Label, "ID "+key.ID)
	return base.Dialog{Title: "Rename " + name, Nav: "/keys", Crumbs: []base.Crumb{{Text: "Key " + name, Path: path}}, Back: path,
		Action: path + "/rename", Button: "Rename key",
		Text: []string{fmt.Sprintf("This renames the key on %s, with its public key and its certificates. %s", node, renameEffect(s.Slots[slot])),
			"Programs that look for the old label or ID no longer find it."},
		Fields: []base.Input{{Name: "label", Label: "Label", Optional: key.Label == ""}, {Name: "id", Label: "ID", Hint: "In hexadecimal.", Optional: key.ID == ""}}}
}

func renameKeyPage(c *base.Call) error {
	_, key, err := ownKey(c)
	if err != nil {
		return err
	}
	return showRename(c, base.NewForm("rename", map[string]string{"label": key.Label, "id": key.ID}))
}

func showRename(c *base.Call, f *base.Form) error {
	slot, key, err := ownKey(c)
	if err != nil {
		return err
	}
	return c.Show(renameKeyDialog(c.Member.State(), c.Member.Name(), slot, key).Page(f))
}

func renameKey(c *base.Call) error {
	f := c.ReadForm("rename")
	slot, key, err := ownKey(c)
	if err != nil {
		return err
	}

	// A name that was not edited is left out, because the cluster may list it shortened.
	n := inventory.NewNames{Label: f.Text("label"), ID: strings.ToLower(f.Text("id"))}
	if n.Label == strings.TrimSpace(key.Label) {
		n.Label = ""
	}
	if n.ID == key.ID {
		n.ID = ""
	}
	if n.Label+n.ID == "" {
		f.Fail("label", "Enter another label or ID.")
		return showRename(c, f)
	}

	if err := c.Member.Keys.Rename(c.Request().Context(), c.Caller(), slot, key.Fingerprint, n); err != nil {
		field := "label"
		if inventory.AboutID(err) {
			field = "id"
		}
		return c.ShowAgain(f, field, err, showRename)
	}

	path := paths.Key(slot, key.Fingerprint)
	if !key.Identified() { // its fingerprint derives from its names
		path = "/keys?slot=" + url.QueryEscape(slot)
	}
	return c.Done(path, fmt.Sprintf("The key has been renamed on %s. %s", c.Member.Name(), renameEffect(c.Member.State().Slots[slot])))
}

// RenamePath returns the page that renames the key, on a node that can. It is empty if there is none.
func (v KeyView) RenamePath() string {
	if v.Holder == "" {
		return ""
	}
	return base.PathOn(v.Node, v.Holder, paths.Key(v.Key.Slot, v.Key.Key.Fingerprint)+"/rename")
}
