package keypages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A ConflictView is the data of the page of two keys that conflict.
type ConflictView struct {
	coverage.KeyConflict
	Node   string
	Slot   string
	Sides  []conflictSide
	Mine   *conflictSide // the key that this node can give another name, or remove
	Closed bool          // the slot, here: nothing can be done on this node
	Fixed  bool          // the module here cannot rename keys
	Same   []string      // other nodes that see the token of this one

	Lookalikes []string // further nodes that may see it; see model.Slot.Lookalikes
}

// A conflictSide is one of the two keys.
type conflictSide struct {
	coverage.KeyDetails
	Apps  []string         // that use the slot on a node which holds the key
	Named bool             // not by the same names on all nodes
	Where []conflictHolder // nodes on which its names are in the way
	Name  string           // on this node, to be typed
	Path  string           // of the forms

	BackedUp catalog.Fallback
	Obstacle string // why no node can send it; empty: it can travel
}

type conflictHolder struct{ Node, URL string }

func findConflict(c *base.Call) (coverage.KeyConflict, error) {
	slot, fingerprint := c.KeyInPath()
	other := c.Param("other")
	ctx, cancel := context.WithTimeout(c.Request().Context(), lookTime)
	defer cancel()
	return c.Member.Keys.Conflict(ctx, slot, fingerprint, other)
}

// conflictPage sets two keys side by side that stand in each other's way, and offers what people can do about it.
func conflictPage(c *base.Call) error {
	k, err := findConflict(c)
	if err != nil {
		return err
	}
	return c.Show(ConflictPageOf(c.Glance(), k, nil))
}

// ConflictPageOf returns the page of two keys that conflict.
func ConflictPageOf(s *situation.Situation, k coverage.KeyConflict, f *base.Form) base.Page {
	v := ConflictView{KeyConflict: k, Node: s.Node, Slot: k.Keys[0].Slot, Same: coverage.SameToken(s.State.Slots[k.Keys[0].Slot], s.Node)}
	v.Lookalikes = slices.DeleteFunc(s.State.Slots[v.Slot].Lookalikes()[s.Node], func(node string) bool { return slices.Contains(v.Same, node) })
	v.Closed = !slices.ContainsFunc(s.Slots, func(slot slots.View) bool { return slot.Label == v.Slot && slot.State == model.Active })
	v.Fixed = slices.ContainsFunc(s.Slots, func(slot slots.View) bool { return slot.Label == v.Slot && slot.FixedKeys })
	for i := range k.Keys {
		v.Sides = append(v.Sides, newConflictSide(s, k, i))
	}
	for i := range v.Sides {
		if v.Sides[i].Name != "" && !k.Settled() {
			v.Mine = &v.Sides[i]
		}
	}
	title := situation.KeyName(k.Keys[0].Key) + " and " + situation.KeyName(k.Keys[1].Key)
	switch {
	case k.Settled():
	case k.Label != "":
		title = "Two keys with the label " + k.Label
	default:
		title = "Two keys with the ID " + k.ID
	}
	return base.Page{Name: "conflict", Title: title, Nav: "/keys", Form: f, Data: v}
}

func newConflictSide(s *situation.Situation, k coverage.KeyConflict, i int) conflictSide {
	d := k.Keys[i]
	v := conflictSide{KeyDetails: d, Path: paths.Conflict(d.Slot, d.Key.Fingerprint, k.Keys[1-i].Key.Fingerprint)}
	same := coverage.SameTokens(s.State.Slots[d.Slot])
	v.Alone = v.Alone || !slices.ContainsFunc(d.Counted(), func(node string) bool { return !same.Same(s.Node, node) && d.Nodes[node] != coverage.Unknown })
	v.BackedUp = catalog.FallbackOf(s.State, d.Slot, d.Key.Fingerprint)
	for i, copy := range d.Copies {
		if i == 0 || copy.Obstacle == "" {
			v.Obstacle = copy.Obstacle
		}
		v.Named = v.Named || copy.Label != d.Key.Label || copy.ID != d.Key.ID
		if copy.Label != cmp.Or(k.Label, "\x00") && copy.ID != cmp.Or(k.ID, "\x00") {
			continue
		}
		v.Where = append(v.Where, conflictHolder{copy.Node, paths.On(copy.Node, v.Path)})
		if copy.Node == s.Node {
			v.Name = cmp.Or(copy.Label, copy.ID)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.State.Apps)) {
		a := s.State.Apps[name]
		if slices.Contains(a.Slots, d.Slot) && slices.ContainsFunc(d.Holders, a.On) {
			v.Apps = append(v.Apps, name)
		}
	}
	return v
}

// Read are the certificates beside it whose content is known here.
func (v conflictSide) Read() []coverage.KeyCert {
	return slices.DeleteFunc(slices.Clone(v.Beside), func(c coverage.KeyCert) bool { return !c.Here })
}

// Elsewhere are the other nodes on which the key can be dealt with.
func (v conflictSide) Elsewhere(here string) []conflictHolder {
	return slices.DeleteFunc(slices.Clone(v.Where), func(h conflictHolder) bool { return h.Node == here })
}

// Theirs is the key that this node does not hold.
func (v ConflictView) Theirs() conflictSide {
	if v.Mine == &v.Sides[0] {
		return v.Sides[1]
	}
	return v.Sides[0]
}

// Rename is the form as it was sent, or with names that no other key is likely to have. They are the same on
// whichever node they are proposed.
func (v ConflictView) Rename(f *base.Form) *base.Form {
	if f.Of("rename") != nil {
		return f
	}
	k := v.Mine.Key
	label, id := k.Label, k.ID
	if v.Label != "" {
		label = v.Label + "-" + v.Mine.Holders[0]
	}
	if v.ID != "" {
		id = k.Fingerprint[:min(len(k.Fingerprint), 16)]
	}
	return base.NewForm("rename", map[string]string{"label": label, "id": id})
}

// Names are what the two keys have in common, in words.
func (v ConflictView) Names() string {
	switch {
	case v.Label == "":
		return "the same ID"
	case v.ID == "":
		return "the same label"
	}
	return "the same label and the same ID"
}

// renameConflicting gives the key of this node other names. What both keys have must change, or they stay in each
// other's way.
func renameConflicting(c *base.Call) error {
	return settleConflict(c, "rename", func(v ConflictView, f *base.Form) error {
		n := inventory.NewNames{Label: f.Text("label"), ID: strings.ToLower(f.Text("id"))}
		if v.Label != "" && (n.Label == "" || n.Label == strings.TrimSpace(v.Label)) {
			f.Fail("label", "Enter a different label: the other key is also called %s.", v.Label)
		}
		if v.ID != "" && (n.ID == "" || n.ID == v.ID) {
			f.Fail("id", "Enter a different ID: the other key also has %s.", v.ID)
		}
		if !f.OK() {
			return nil
		}
		if n.Label == strings.TrimSpace(v.Mine.Key.Label) { // nobody has touched it
			n.Label = ""
		}
		if n.ID == v.Mine.Key.ID {
			n.ID = ""
		}
		err := c.Member.Keys.Rename(c.Request().Context(), c.Caller(), v.Slot, v.Mine.Key.Fingerprint, n)
		switch {
		case err == nil:
			return c.Done(v.Mine.Path, fmt.Sprintf("The key has been renamed on %s.", v.Node))
		case inventory.AboutID(err):
			return f.Blame("id", err)
		}
		return f.Blame("label", err)
	})
}

// removeConflicting removes the key of this node. The form repeats its name, because a script gets no review.
func removeConflicting(c *base.Call) error {
	return settleConflict(c, "remove", func(v ConflictView, f *base.Form) error {
		if f.Text("name") != strings.TrimSpace(v.Mine.Name) {
			f.Fail("", "The form must have the name of the key: %s.", v.Mine.Name)
			return nil
		}

		caller := c.Caller()
		if c.Review.Wanted {
			caller = caller.AcceptNoLoss()
		}

		if err := c.Member.Keys.RemoveHere(c.Request().Context(), caller, v.Slot, v.Mine.Key.Fingerprint, v.Mine.Name); err != nil {
			return f.Blame("", err)
		}
		return c.Done(paths.Key(v.Slot, v.Theirs().Key.Fingerprint), fmt.Sprintf("The other key with the name %s has been removed from %s.", v.Mine.Name, v.Node))
	})
}

// settleConflict does something about the key that this node holds, or shows the form again with what was wrong.
func settleConflict(c *base.Call, name string, do func(ConflictView, *base.Form) error) error {
	f := c.ReadForm(name)
	k, err := findConflict(c)
	if err != nil {
		return err
	}
	p := ConflictPageOf(c.Glance(), k, f)
	v := p.Data.(ConflictView)
	if v.Mine == nil || v.Mine.Key.Fingerprint != c.Param("fingerprint") {
		return c.Done(paths.Conflict(v.Slot, k.Keys[0].Key.Fingerprint, k.Keys[1].Key.Fingerprint),
			fmt.Sprintf("Nothing was done: this key no longer conflicts with another key on %s.", v.Node))
	}
	if err := do(v, f); err != nil || f.OK() {
		return err
	}
	return c.Show(p)
}
