package checklist

import (
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Dismissal is a request to close an item without completing it.
type Dismissal struct {
	Item   string `json:"item"`           // the name of an open item, except "code"; required
	Keys   []Key  `json:"keys,omitempty"` // the keys to dismiss; required for the item model.ItemKeys, and refused for others
	Reason string `json:"reason"`         // why, for the audit log; required
}

// A Key selects keys that are left: those with a Name, those of a Slot, or those with both.
type Key struct {
	Slot string `json:"slot,omitempty"`
	Name string `json:"name,omitempty"` // label or fingerprint
}

// maxKeysPerCommand limits the keys that one command names.
const maxKeysPerCommand = 2000

// Commands returns the commands that dismiss an open item. They name each key by its fingerprint.
func (l List) Commands(d Dismissal) (cmds []*commands.DismissItem, err error) {
	item := l.Item(d.Item)
	switch {
	case item.Name == "":
		var names []string
		for _, i := range l.Items {
			names = append(names, i.Name)
		}
		return nil, acts.Refuse("the checklist has no item %q: choose one of %s", acts.Clipped(d.Item), strings.Join(names, ", "))
	case item.State != Open:
		return nil, acts.Refuse("the item %q is %s already", item.Name, item.State)
	case item.Name != model.ItemKeys && len(d.Keys) > 0:
		return nil, acts.Refuse("the item %q is dismissed as a whole: name no slot and no keys", item.Name)
	case item.Name != model.ItemKeys:
		return []*commands.DismissItem{{Item: item.Name, Reason: d.Reason}}, nil
	case len(d.Keys) == 0:
		return nil, acts.Refuse("name the keys to dismiss, or their slot")
	}

	bySlot := map[string][]string{}
	for _, k := range d.Keys {
		tasks, err := k.selectFrom(item.Left)
		if err != nil {
			return nil, err
		}
		for _, t := range tasks {
			bySlot[t.Slot] = append(bySlot[t.Slot], t.Fingerprint)
		}
	}

	for _, slot := range slices.Sorted(maps.Keys(bySlot)) {
		slices.Sort(bySlot[slot])
		for keys := range slices.Chunk(slices.Compact(bySlot[slot]), maxKeysPerCommand) {
			cmds = append(cmds, &commands.DismissItem{Item: item.Name, Slot: slot, Keys: keys, Reason: d.Reason})
		}
	}
	return cmds, nil
}

// selectFrom returns the keys that k selects. A name must match exactly one key.
func (k Key) selectFrom(left []Task) (found []Task, err error) {
	for _, t := range left {
		if k != (Key{}) && (k.Slot == "" || k.Slot == t.Slot) && (k.Name == "" || k.Name == t.Name || k.Name == t.Fingerprint) {
			found = append(found, t)
		}
	}

	switch {
	case len(found) == 0 && k.Name == "":
		return nil, acts.Refuse("no key of slot %q is missing: the checklist shows which keys are", acts.Clipped(k.Slot))
	case len(found) == 0:
		return nil, acts.Refuse("no key %q is missing: the checklist shows which keys are", acts.Clip(k.Name, 64))
	case len(found) > 1 && k.Name != "":
		return nil, acts.Refuse("%d missing keys are called %q: give the slot or the fingerprint", len(found), acts.Clip(k.Name, 64))
	}

	return found, nil
}
