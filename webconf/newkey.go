package webconf

import (
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/paths"
)

// The form by which a key is created in a slot.

type createKeyView struct {
	keyForm
	Types []choice // that the HSMs of the slots can create
}

func newKeyPage(c *call) error {
	return showNewKey(c, newForm("key", map[string]string{"certificate": "yes", "slot": c.QueryParam("slot")}))
}

func showNewKey(c *call, f *form) error {
	var types []issuing.KeyType
	return c.showKeyForm("new-key", f, func(slot string) error {
		some, err := c.m.Issuing.Types(c.Request().Context(), slot)
		types = append(types, some...)
		return err
	}, func(k keyForm) page { return newKeyForm(c.m.State(), k, types, f) })
}

func newKeyForm(s *cluster.State, k keyForm, types []issuing.KeyType, f *form) page {
	v := createKeyView{keyForm: k}
	v.Kinds = k.kinds(s, func(slot cluster.Slot) []choice { return keyKinds(slot, cluster.NewKeyUse, f.Value("use")) })
	for _, t := range types {
		v.Types = addChoice(v.Types, choice{Value: t.Name, Words: t.Words, Chosen: t.Name == issuing.DefaultType})
	}
	return k.page("newkey", "Create key", f, v)
}

// newKeyTravels says how a new key gets to the other nodes; empty where there are none.
func newKeyTravels(s *cluster.State, slot string) string {
	if len(s.Slots[slot].Seats) < 2 {
		return ""
	}
	switch s.Slots[slot].Sync.Mode {
	case cluster.Automatic:
		return "The other nodes of the slot get it in about a second."
	case cluster.OnApproval:
		return "The other nodes of the slot get it when a crypto officer releases it."
	}
	return "To copy it to the other nodes, create a package."
}

func createKey(c *call) error {
	f := c.readForm("key")
	slot := c.slotOfKey(f)
	if !f.ok() {
		return showNewKey(c, f)
	}
	c.patience(createTime)
	n := issuing.NewKey{Type: f.text("type"), Label: f.text("label"), ID: f.text("id"), Kind: f.text("use"), Decrypt: f.text("decrypt") != "", Uncertified: f.text("certificate") == "", Escrow: f.text("escrow") != ""}
	made, err := c.m.Issuing.Create(c.Request().Context(), c.actor, slot, n)
	switch {
	case errors.Is(err, issuing.ErrID):
		return c.again(f, "id", err, showNewKey)
	case err != nil:
		return c.again(f, "label", err, showNewKey)
	}
	awaitCopies(c, slot, made.Fingerprint)
	c.warnOfEscrow(made.Fingerprint)
	note := fmt.Sprintf("The key %s was created on %s.", made.Label, made.Node)
	if travel := newKeyTravels(c.m.State(), slot); travel != "" {
		note += " " + travel
	}
	if n.Uncertified {
		return c.done(paths.Key(slot, made.Fingerprint), note)
	}
	return c.done(paths.Certificate(slot, made.Fingerprint), note)
}

// awaitCopies gives automatic synchronization a moment, so that the next page does not report the new key as missing.
func awaitCopies(c *call, slot, fingerprint string) {
	acts.AwaitState(c.Request().Context(), c.m.Cluster, 2*time.Second, func(s *cluster.State) bool {
		for node, seat := range s.Slots[slot].Seats {
			if _, has := s.Keys[slot][node].Keys[fingerprint]; !has && seat.State == cluster.Active && s.Slots[slot].Takes(node) {
				return s.Slots[slot].Sync.Mode != cluster.Automatic
			}
		}
		return true
	})
}
