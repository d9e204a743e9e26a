package issuing

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// A PIVSlot is a place for a key on a YubiKey.
type PIVSlot struct {
	Name  string `json:"name"`            // such as "9a"
	Holds string `json:"holds,omitempty"` // what a new key would destroy; empty if the slot is free
}

// Warning says what a new key would destroy, without a full stop.
func (s PIVSlot) Warning() string {
	return fmt.Sprintf("A new key in PIV slot %s destroys for good what is there: %s", s.Name, s.Holds)
}

func describePIVSlot(s hsm.PIVSlot) PIVSlot {
	p := PIVSlot{Name: s.Name}
	certificate := ""
	if c, err := certs.Parse(s.Certificate); err == nil {
		certificate = "the certificate of " + acts.Clipped(cmp.Or(c.Subject.CommonName(), c.Subject.String()))
	}

	switch {
	case s.Unsure:
		p.Holds = "possibly a key that the module does not show"
	case s.Key != nil:
		p.Holds = strings.TrimSuffix(fmt.Sprintf("the %s key %s with %s", s.Key.Kind(), acts.Short(keyforms.Fingerprint(*s.Key)), certificate), " with ")
	case s.Contents != "":
		p.Holds = cmp.Or(certificate, "data that the module cannot read")
	}

	return p
}

func offeredPIVSlots(ctx context.Context, token *hsm.Token) (list []PIVSlot, err error) {
	slots, err := token.PIVSlots(ctx, false)
	for _, s := range slots {
		if hsm.UnfitPIVSlot(s.Name) == "" {
			list = append(list, describePIVSlot(s))
		}
	}
	return list, err
}

// A ReplaceError refuses a key in a PIV slot that is not free, until that is confirmed.
type ReplaceError struct{ PIVSlot }

func (e *ReplaceError) Error() string {
	return e.Warning() + ". To keep that, choose another PIV slot"
}

// choosePIVSlot reads the card again, and returns the chosen PIV slot.
func (i *Issuing) choosePIVSlot(ctx context.Context, token *hsm.Token, slot string, d OnDevice) (hsm.PIVSlot, error) {
	name := strings.ToLower(d.PIVSlot)
	if why := hsm.UnfitPIVSlot(name); why != "" {
		return hsm.PIVSlot{}, fieldError{"piv_slot", invalid("choose another PIV slot than %s: %s", name, why)}
	}

	slots, err := token.PIVSlots(ctx, true)
	if err != nil {
		return hsm.PIVSlot{}, err
	}

	at := slices.IndexFunc(slots, func(s hsm.PIVSlot) bool { return s.Name == name })
	if at < 0 {
		return hsm.PIVSlot{}, fieldError{"piv_slot", invalid("choose the PIV slot for the key: 9a, 9d, or one of 82 to 95")}
	}

	chosen := slots[at]
	for node, held := range i.h.State().Keys[slot] {
		for k := range held.List().Values() {
			if node != i.h.Name() && k.ID == hex.EncodeToString([]byte{chosen.ID}) && (chosen.Key == nil || k.Fingerprint != keyforms.Fingerprint(*chosen.Key)) {
				err := acts.Refuse("a key on %s has the ID %s, which a key in PIV slot %s would get too: choose another PIV slot", node, k.ID, name)
				return chosen, fieldError{"piv_slot", acts.Because(acts.KeyExists, err)}
			}
		}
	}

	return chosen, nil
}

// emptying returns the act that destroys what is in a PIV slot.
func (i *Issuing) emptying(caller callers.Caller, slot string, place hsm.PIVSlot) acts.Act {
	remove := acts.Act{Caller: caller, Permission: model.MayManageKeys, Name: "key.remove-here", Object: "slot/" + slot,
		Detail: fmt.Sprintf("what is in PIV slot %s on node/%s, for a new key: %s", place.Name, i.h.Name(), describePIVSlot(place).Holds)}
	if place.Key != nil {
		remove.Key = tokenKey{key: *place.Key}.actKey()
		remove.Last = true
	}
	return remove
}

// confirmEmptying refuses to overwrite a PIV slot unless the request has the ID of the loss.
// It returns the caller for whom the acts must run.
func (i *Issuing) confirmEmptying(ctx context.Context, remove acts.Act, place hsm.PIVSlot) (callers.Caller, error) {
	if place.Free() {
		return remove.Caller, nil
	}

	refusal := fieldError{"piv_slot", acts.Because(acts.KeyExists, acts.Refusing(&ReplaceError{describePIVSlot(place)}))}
	return i.h.ConfirmLoss(ctx, i.h.State(), remove.Begin(""), remove.Caller, refusal)
}

// withManagementKey calls f with a pasted management key, without separators. A wrong key yields an error for its field.
func withManagementKey(text string, f func(key []byte) error) error {
	key := []byte(strings.NewReplacer(" ", "", ":", "", "\t", "").Replace(text))
	defer clear(key)
	if len(key) == 0 {
		return fieldError{"management_key", invalid("enter the management key of the YubiKey")}
	}
	err := hsm.CheckManagementKey(key)
	if err == nil {
		err = f(key)
	}
	if e, is := errors.AsType[*hsm.Error](err); is && e.Code == hsm.WrongManagementKey {
		return fieldError{"management_key", invalid("nothing was written: %v", &hsm.Error{Code: e.Code, Detail: e.Detail})}
	}
	return err
}

// createInPIVSlot creates a key on a YubiKey. Replacing a slot's content is a separate act, so that policies on destroying keys apply.
func (i *Issuing) createInPIVSlot(ctx context.Context, token *hsm.Token, slot string, act acts.Act,
	s hsm.KeySpec, d OnDevice, then afterCreation) (key hsm.Key, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	place, err := i.choosePIVSlot(ctx, token, slot, d)
	if err != nil {
		return key, err
	}

	remove := i.emptying(act.Caller, slot, place)
	if remove.Caller, err = i.confirmEmptying(ctx, remove, place); err != nil {
		return key, err
	}

	act.Caller = remove.Caller
	act.Detail = fmt.Sprintf("%s key in PIV slot %s, not extractable, on node/%s", s.Kind(), place.Name, i.h.Name())
	act.Creates = func() string { return keyforms.Fingerprint(key) }
	err = withManagementKey(d.ManagementKey, func(managementKey []byte) error {
		create := func() error {
			return i.change(ctx, slot, "a key was created", act, func(ctx context.Context) error {
				if key, err = token.GenerateInPIVSlot(ctx, place, s, managementKey); errors.Is(err, hsm.MaybeWritten) {
					return i.explainInterruptedWrite(ctx, slot, err)
				} else if err != nil {
					return fmt.Errorf("the YubiKey did not create the key: %w", err)
				}
				return then(ctx, token, key)
			})
		}

		if place.Free() {
			return create()
		}
		if err := i.checkCreation(ctx, token, slot, act, place, managementKey); err != nil {
			return err
		}
		return i.h.Acts.Do(ctx, remove, create)
	})

	return key, err
}

// checkCreation checks that a creation will be allowed, before the enclosing removal uses up its approvals.
func (i *Issuing) checkCreation(ctx context.Context, token *hsm.Token, slot string, create acts.Act, place hsm.PIVSlot, managementKey []byte) error {
	create.Permission = model.MayManageKeys
	create.Object = "slot/" + slot
	if err := rules.CheckUses(i.h.State(), create.Begin(""), create.Caller.Actor); err != nil {
		return err
	}
	try := acts.Act{Caller: create.Caller, Permission: create.Permission, Name: "key.try-management", Object: create.Object,
		Detail: fmt.Sprintf("for a new key in PIV slot %s on node/%s", place.Name, i.h.Name())}
	return i.h.Acts.Do(ctx, try, func() error { return token.TryManagementKey(ctx, place, managementKey) })
}

// explainInterruptedWrite lists a card again after a write with an unknown result, and returns an error with advice.
func (i *Issuing) explainInterruptedWrite(ctx context.Context, slot string, cause error) error {
	if err := i.slots.Look(ctx, slot); err != nil { // it is listed again when it is back
		i.h.Log.Warn("the keys of a slot cannot be listed", "slot", slot, "error", err)
	}
	return fmt.Errorf("%w. Make sure that the YubiKey is connected, and check its keys before you try again", cause)
}

// WriteCertificate writes the certificate that the cluster keeps for a key to its YubiKey, where applications find it.
func (i *Issuing) WriteCertificate(ctx context.Context, caller callers.Caller, slot, fingerprint, managementKey string) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	h, err := i.find(ctx, slot, fingerprint)
	switch {
	case err != nil:
		return err
	case h.stored() == nil:
		return acts.Refuse("the key has no certificate: create or import one first")
	case !h.notOnToken():
		return acts.Refuse("the certificate is on the token already")
	case h.token.Profile().Creation != hsm.InPIVSlot:
		return acts.Refuse("the device of slot %q cannot store certificates: download the certificate, and give it to the application as a file", slot)
	case len(h.stored().Raw) > hsm.MaxPIVCertificate:
		return acts.Refuse("the certificate has %d bytes, and a PIV slot takes %d: give it to the application as a file",
			len(h.stored().Raw), hsm.MaxPIVCertificate)
	}

	slots, err := h.token.PIVSlots(ctx, true)
	if err != nil {
		return err
	}

	at := slices.IndexFunc(slots, func(s hsm.PIVSlot) bool {
		return s.Key != nil && bytes.Equal(s.Key.Public, h.key.Public) && s.ID == h.key.ID[0]
	})
	if at < 0 || (slots[at].Certificate != nil && !bytes.Equal(slots[at].Certificate, h.onToken) && h.isFor(slots[at].Certificate)) {
		return acts.Refusing(&model.Error{Code: model.Changed,
			Message: "nothing was done: another program has changed the PIV slot. Check the key, then try again"})
	}
	if there := slots[at]; there.Certificate != nil && !h.isFor(there.Certificate) {
		return acts.Refuse("nothing was written: PIV slot %s has the certificate of another key. "+
			"Save it with \"ykman piv certificates export %[1]s FILE\", and remove it with \"ykman piv certificates delete %[1]s\"", there.Name)
	}

	own := h.stored()
	act := acts.Act{Caller: caller, Name: "certificate.import", Kinds: []string{h.purposeOf(own)}, Key: h.actKey(),
		Detail: fmt.Sprintf("the current certificate, SHA-256 %s, is written to PIV slot %s %s", own.SHA256(), slots[at].Name, h.auditDetail())}
	return withManagementKey(managementKey, func(key []byte) error {
		return i.change(ctx, slot, "a certificate was stored", act, func(ctx context.Context) error {
			err := h.token.StoreInPIVSlot(ctx, slots[at], own.Raw, key)
			if errors.Is(err, hsm.MaybeWritten) {
				return i.explainInterruptedWrite(ctx, slot, err)
			}
			return err
		})
	})
}
