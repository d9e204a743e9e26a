package webconf

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/paths"
)

type createKeyView struct {
	keyForm
	issuing.Offer          // of the slot in the address
	Types         []choice // that the HSMs of the slots can create
	PIVSlots      []choice
	Replace       *issuing.PIVSlot // that was chosen, and is not free
	Warned        bool             // the chosen type has a warning, which the user must accept
}

func newKeyPage(c *call) error {
	return showNewKey(c, newForm("key", map[string]string{"certificate": "yes", "slot": c.QueryParam("slot")}))
}

func showNewKey(c *call, f *form) error {
	var all issuing.Offer
	return c.showKeyForm("new-key", f, func(slot string) error {
		offer, err := c.m.Issuing.Offer(c.Request().Context(), slot)
		if err == nil && offer.KeysStay && c.Param("label") == "" {
			return errOwnForm
		}
		if err == nil {
			offer.Types = append(all.Types, offer.Types...)
			all = offer
		}
		return err
	}, func(k keyForm) page { return newKeyForm(c.m.State(), k, all, f) })
}

// caKeyType is proposed for a CA, whose key has to last for decades.
const caKeyType = "ec-p384"

func newKeyForm(s *cluster.State, k keyForm, offer issuing.Offer, f *form) page {
	v := createKeyView{keyForm: k, Offer: offer}
	v.Kinds = k.kinds(s, func(slot cluster.Slot) []choice { return keyKinds(slot, cluster.NewKeyUse, f.Value("use")) })
	proposed := issuing.DefaultType
	if slices.ContainsFunc(v.Kinds, func(c choice) bool { return c.Chosen && c.Value == cluster.UseCA }) &&
		slices.ContainsFunc(offer.Types, func(t issuing.KeyType) bool { return t.Name == caKeyType }) {
		proposed = caKeyType
	}
	for _, t := range offer.Types {
		if t.Stays && !offer.KeysStay {
			t.Words += " (Keyferry cannot copy it or back it up)"
		}
		if t.Warning != "" && k.Slot != "" {
			t.Words += " (probably cannot be copied)"
		}
		v.Types = addChoice(v.Types, choice{Value: t.Name, Words: t.Words, Chosen: t.Name == proposed})
	}
	free := slices.IndexFunc(offer.PIVSlots, func(s issuing.PIVSlot) bool { return s.Replaces == "" })
	for i, s := range offer.PIVSlots {
		v.PIVSlots = append(v.PIVSlots, choice{Value: s.Name, Words: s.Name + ": " + cmp.Or(s.Holds, "free"), Chosen: i == free})
	}
	v.Warned = f.Error("anyway") != "" || f.Value("anyway") != ""
	if taken, is := errors.AsType[*issuing.ReplaceError](f.cause); is {
		v.Replace = &taken.PIVSlot
	}
	return k.page("newkey", "Create key", f, v)
}

// newKeySyncNote describes how a new key reaches the other nodes. It is empty if there are none.
func newKeySyncNote(s *cluster.State, made issuing.Created) string {
	slot := s.Slots[made.Slot]
	unable := slices.DeleteFunc(slices.Sorted(maps.Keys(slot.Seats)), func(node string) bool {
		return node == made.Node || !coverage.Unable(s, made.Slot, node, made.Type)
	})
	var except string
	if len(unable) > 0 {
		except = fmt.Sprintf("It is not copied to %s, where the HSM cannot take %s keys. ", coverage.ListOf(unable), made.Type)
	}
	switch moves := slot.Sync.Moves(cluster.Held{Type: made.Type}); {
	case len(slot.Seats)-len(unable) < 2:
		return except
	case moves && slot.Sync.Mode == cluster.Automatic:
		return except + "The other nodes of the slot get it in about a second."
	case moves && slot.Sync.Mode == cluster.OnApproval:
		return except + "The other nodes of the slot get it when a crypto officer releases it."
	}
	return except + "To copy it to the other nodes, create a package."
}

func createKey(c *call) error {
	f := c.readForm("key", "management_key")
	slot := c.slotOfKey(f)
	if !f.ok() {
		return showNewKey(c, f)
	}
	c.patience(createTime)
	n := issuing.NewKey{Type: f.text("type"), Label: f.text("label"), ID: f.text("id"), Kind: f.text("use"),
		Decrypt: f.text("decrypt") != "", Uncertified: f.text("certificate") == "", Escrow: f.text("escrow") != ""}
	if issuing.IsSecret(n.Type) { // the form says so; its purpose has a default that is for key pairs
		n.Kind = ""
	}
	d := issuing.OnDevice{NotExtractable: f.text("not_extractable") != "", PIVSlot: f.text("piv_slot"),
		Replaces: f.text("replaces"), ManagementKey: f.secret("management_key")}
	if warning := newKeyWarning(c, slot, n, d); warning != "" && f.text("anyway") == "" {
		return c.again(f, "anyway", acts.Refuse("%s", warning), showNewKey)
	}
	made, err := c.m.Issuing.CreateWith(c.Request().Context(), c.actor, slot, n, d)
	if err != nil {
		return c.again(f, newKeyField(err, d), err, showNewKey)
	}
	note := fmt.Sprintf("The key %s was created on %s.", made.Label, made.Node)
	if d.NotExtractable {
		note += " Keyferry can neither copy it nor back it up."
	} else if made.Warning != "" {
		c.warn(made.Warning)
		c.warnOfEscrow(made.Fingerprint)
	} else {
		awaitCopies(c, slot, made.Fingerprint)
		c.warnOfEscrow(made.Fingerprint)
		note = strings.TrimSpace(note + " " + newKeySyncNote(c.m.State(), made))
	}
	if n.Uncertified || issuing.IsSecret(n.Type) {
		return c.done(paths.Key(slot, made.Fingerprint), note)
	}
	return c.done(paths.Certificate(slot, made.Fingerprint), note)
}

// newKeyWarning returns why a new key will probably not leave its HSM, or "". If the node cannot tell, the creation reports the error.
func newKeyWarning(c *call, slot string, n issuing.NewKey, d issuing.OnDevice) string {
	if d.NotExtractable {
		return ""
	}
	offer, err := c.m.Issuing.Offer(c.Request().Context(), slot)
	if err != nil {
		return ""
	}
	return offer.WarningFor(n.Type)
}

// newKeyField returns the field of the form that an error is about.
func newKeyField(err error, d issuing.OnDevice) string {
	switch field := issuing.Field(err); {
	case errors.Is(err, issuing.ErrID):
		return "id"
	case field == "escrow":
		return "not_extractable"
	case field != "":
		return field
	case d.PIVSlot != "":
		return "piv_slot"
	}
	return "label"
}

// awaitCopies waits briefly for automatic synchronization, so that the next page does not report the new key as missing.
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
