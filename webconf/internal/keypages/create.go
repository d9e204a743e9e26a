package keypages

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

type createKeyView struct {
	KeyForm
	issuing.Offer               // of the slot in the address
	Types         []base.Choice // that the HSMs of the slots can create
	PIVSlots      []base.Choice
	Advice        string // which type to choose
}

func newKeyPage(c *base.Call) error {
	f := base.NewForm("key", map[string]string{"certificate": "yes", "slot": c.QueryParam("slot")})
	for _, field := range []string{"label", "type", "use", "like"} { // a rollover proposes them
		if value := c.QueryParam(field); value != "" {
			f.Values.Set(field, value)
		}
	}
	return showNewKey(c, f)
}

// showNewKey shows the form that creates a key. The form for all slots offers the key types of all their HSMs together.
func showNewKey(c *base.Call, f *base.Form) error {
	var all issuing.Offer
	return showKeyForm(c, "new-key", f, func(slot string) error {
		offer, err := c.Member.Issuing.Offer(c.Request().Context(), slot)
		if err == nil && offer.KeysStay && c.Param("label") == "" {
			return errOwnForm
		}
		if err == nil {
			offer.Types = append(all.Types, offer.Types...)
			all = offer
		}
		return err
	}, func(k KeyForm) base.Page { return NewKeyForm(c.Member.State(), k, all, f) })
}

// caKeyType is proposed for a CA, whose key has to last for decades.
const caKeyType = "ec-p384"

// copyableType returns a common type of key pair whose keys are expected to leave the HSM, or "".
func copyableType(types []issuing.KeyType) string {
	for _, name := range []string{caKeyType, issuing.DefaultType, "rsa-3072", "rsa-4096"} {
		if slices.ContainsFunc(types, func(t issuing.KeyType) bool { return t.Name == name && t.Warning == "" && !t.Stays }) {
			return name
		}
	}
	return ""
}

// withUnstatedKind returns the choices for the purpose of a key, after a selected one that states none.
func withUnstatedKind(kinds []base.Choice) []base.Choice {
	list := []base.Choice{{Words: "As its certificate will say", Chosen: true}}
	for _, kind := range kinds {
		kind.Chosen = false
		list = append(list, kind)
	}
	return list
}

// NewKeyForm returns the form that creates a key.
func NewKeyForm(s *state.State, k KeyForm, offer issuing.Offer, f *base.Form) base.Page {
	v := createKeyView{KeyForm: k, Offer: offer}
	v.Kinds = k.kinds(s, func(slot model.Slot) []base.Choice { return keyKinds(slot, model.NewKeyUse, f.Value("use")) })
	// Propose the default type, or caKeyType for a CA. In the form of one slot, prefer a copyable type to one that has a warning.
	proposed := issuing.DefaultType
	if slices.ContainsFunc(v.Kinds, func(c base.Choice) bool { return c.Chosen && c.Value == model.UseCA }) &&
		slices.ContainsFunc(offer.Types, func(t issuing.KeyType) bool { return t.Name == caKeyType }) {
		proposed = caKeyType
	}

	// The node takes a purpose in the form for a person's word, which lets the key become a CA. So only a slot that allows no other preselects one.
	if len(v.Kinds) > 1 && f.Value("use") == "" {
		v.Kinds = withUnstatedKind(v.Kinds)
	}

	v.Advice = "EC P-384 suits a CA, and EC P-256 most other purposes."
	if other := copyableType(offer.Types); k.Slot != "" && offer.WarningFor(proposed) != "" && other != "" {
		proposed = other
		v.Advice = "The HSM probably cannot copy or back up keys of the usual type, so another one is proposed."
	}

	for _, t := range offer.Types {
		if t.Stays && !offer.KeysStay {
			t.Words += " (Keyferry cannot copy it or back it up)"
		}
		if t.Warning != "" && k.Slot != "" {
			t.Words += " (probably cannot be copied)"
		}
		v.Types = addChoice(v.Types, base.Choice{Value: t.Name, Words: t.Words, Chosen: t.Name == proposed})
	}

	free := slices.IndexFunc(offer.PIVSlots, func(s issuing.PIVSlot) bool { return s.Holds == "" })
	for i, s := range offer.PIVSlots {
		v.PIVSlots = append(v.PIVSlots, base.Choice{Value: s.Name, Words: s.Name + ": " + cmp.Or(s.Holds, "free"), Chosen: i == free})
	}

	return k.page("newkey", "Create key", f, v)
}

// newKeySyncNote describes how a new key reaches the other nodes. It is empty if there are none.
func newKeySyncNote(s *state.State, made issuing.Created) string {
	slot := s.Slots[made.Slot]
	unable := slices.DeleteFunc(slices.Sorted(maps.Keys(slot.Seats)), func(node string) bool {
		return node == made.Node || !coverage.Unable(s, made.Slot, node, made.Type)
	})

	var except string
	if len(unable) > 0 {
		except = fmt.Sprintf("It is not copied to %s, where the HSM cannot take %s keys. ", coverage.ListOf(unable), made.Type)
	}

	switch moves := slot.Sync.Moves(model.Held{Type: made.Type}); {
	case len(slot.Seats)-len(unable) < 2:
		return except
	case moves && slot.Sync.Mode == model.Automatic:
		return except + "The other nodes of the slot get it in about a second."
	case moves && slot.Sync.Mode == model.OnApproval:
		return except + "The other nodes of the slot get it when a crypto officer releases it."
	}

	return except + "To copy it to the other nodes, create a package."
}

func createKey(c *base.Call) error {
	f := c.ReadForm("key", "management_key")
	slot := slotOfKey(c, f)
	if !f.OK() {
		return showNewKey(c, f)
	}

	c.ExtendDeadline(base.CreateTime)
	n := issuing.NewKey{Type: f.Text("type"), Label: f.Text("label"), ID: f.Text("id"), Kind: f.Text("use"),
		Decrypt: f.Text("decrypt") != "", Uncertified: f.Text("certificate") == "", Escrow: f.Text("escrow") != ""}
	if issuing.IsSecret(n.Type) { // purposes are only for key pairs, as the form says, but the form may send one
		n.Kind = ""
	}

	d := issuing.OnDevice{NotExtractable: f.Text("not_extractable") != "", PIVSlot: f.Text("piv_slot"), ManagementKey: f.Secret("management_key")}

	caller := c.Caller()
	if c.Review.Wanted && d.PIVSlot != "" { // the review says what the new key overwrites
		caller = caller.AcceptNoLoss()
	}

	made, err := c.Member.Issuing.CreateWith(c.Request().Context(), caller, slot, n, d)
	if err != nil {
		return c.ShowAgain(f, newKeyField(err, d), err, showNewKey)
	}

	for _, warning := range made.Warnings() {
		c.Warn(warning)
	}

	note := fmt.Sprintf("The key %s was created on %s.", made.Label, made.Node)
	if made.NotExtractable {
		note += " Keyferry can neither copy it nor back it up."
	} else if made.Warning != "" {
		WarnOfEscrow(c, made.Fingerprint)
	} else {
		awaitCopies(c, slot, made.Fingerprint)
		WarnOfEscrow(c, made.Fingerprint)
		note = strings.TrimSpace(note + " " + newKeySyncNote(c.Member.State(), made))
	}

	if n.Uncertified || issuing.IsSecret(n.Type) {
		return c.Done(paths.Key(slot, made.Fingerprint), note)
	}
	if like := f.Text("like"); like != "" {
		return c.Done(paths.Certificate(slot, made.Fingerprint)+"?like="+url.QueryEscape(like), note)
	}
	return c.Done(paths.Certificate(slot, made.Fingerprint), note)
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

// awaitCopies waits briefly for automatic synchronization, so that the next page does not report the new key as missing. It waits only for
// nodes on which the slot is active and that take part in its synchronization.
func awaitCopies(c *base.Call, slot, fingerprint string) {
	acts.AwaitState(c.Request().Context(), c.Member.Cluster, 2*time.Second, func(s *state.State) bool {
		for node, seat := range s.Slots[slot].Seats {
			if !s.Keys[slot][node].List().Has(fingerprint) && seat.State == model.Active && s.Slots[slot].Takes(node) {
				return s.Slots[slot].Sync.Mode != model.Automatic
			}
		}
		return true
	})
}

// WarnOfEscrow warns on the next page if the escrow copy of a key cannot be relied on, and reports whether it did.
func WarnOfEscrow(c *base.Call, fingerprint string) bool {
	warning := coverage.EscrowCopyOf(c.Member.State(), fingerprint).Warning()
	if warning != "" {
		c.Warn(warning)
	}
	return warning != ""
}
