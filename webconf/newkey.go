package webconf

import (
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
)

// The form by which a key is created in a slot.

type createKeyView struct {
	Slot   string
	Node   string
	Types  []issuing.KeyType // that the HSM can create
	Travel string            // what becomes of the key on the other nodes
	Kinds  []choice          // what the key can be for
	Escrow bool              // it can be kept in escrow, too
}

func newKeyPage(c *call) error {
	return showNewKey(c, newForm("key", map[string]string{"certificate": "yes"}))
}

func showNewKey(c *call, f *form) error {
	slot := c.Param("label")
	types, err := c.m.Issuing.Types(c.Request().Context(), slot)
	if err != nil {
		return err
	}
	return c.show(newKeyForm(c.look(), slot, types, f))
}

func newKeyForm(s *situation.Situation, slot string, types []issuing.KeyType, f *form) page {
	if f.Value("type") == "" {
		f.Values.Set("type", issuing.DefaultType)
	}
	return page{Name: "newkey", Title: "Create key in " + slot, Nav: "/slots", Crumbs: []crumb{{"Slot " + slot, paths.Slot(slot)}}, Form: f,
		Data: createKeyView{slot, s.Node, types, newKeyTravels(s.State, slot), keyKinds(s.State.Slots[slot], cluster.NewKeyUse, f.Value("use")), s.State.Escrow.ActiveMaster() != ""}}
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
	slot := c.Param("label")
	f := c.readForm("key")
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
