package hsm

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"time"
)

// A PIV card has fixed slots for keys, and writing to them needs its management key. Its module reads the card
// once, and overwrites a key without asking.

// A PIVSlot is a place for one key and its certificate.
type PIVSlot struct {
	Name string // as the card's tools call it: "9a"
	ID   byte   // CKA_ID of its objects

	Key         *Key   // nil if the module lists none
	Certificate []byte // DER; nil if there is none, or only a placeholder
	// Contents identifies all objects that the module shows there, even unreadable ones. It is empty if there are none.
	Contents string
	Unsure   bool // the module shows nothing, but would not show every key
}

// Free reports whether the slot is known to be empty.
func (s PIVSlot) Free() bool { return s.Contents == "" && !s.Unsure }

// pivSlots are the slots for keys, in the order of the IDs that ykcs11 gives them from 1.
var pivSlots = [...]byte{0x9a, 0x9c, 0x9d, 0x9e, 0x82, 0x83, 0x84, 0x85, 0x86, 0x87, 0x88,
	0x89, 0x8a, 0x8b, 0x8c, 0x8d, 0x8e, 0x8f, 0x90, 0x91, 0x92, 0x93, 0x94, 0x95}

// PIVSlotOf returns the name of the slot whose objects have an ID; it is empty for other IDs, such as that of the attestation key.
func PIVSlotOf(id []byte) string {
	if len(id) != 1 || id[0] == 0 || int(id[0]) > len(pivSlots) {
		return ""
	}
	return fmt.Sprintf("%x", pivSlots[id[0]-1])
}

// UnfitPIVSlot returns why Keyferry creates no key in a slot, or "".
func UnfitPIVSlot(name string) string {
	switch name {
	case "9c":
		return "a key there needs the PIN again for each signature, so Keyferry could not sign with it"
	case "9e":
		return "a key there signs without the PIN, also while its slot is closed"
	}
	return ""
}

// HidesPIVKeys reports whether a version of ykcs11 may fail to list a key on a firmware. Before firmware 5.3, an imported key
// without a certificate leaves no trace. Firmware 5.7 has types of keys that modules before 2.6.1 may pass over.
func HidesPIVKeys(module, firmware string) bool {
	return olderThan(firmware, "5.30") || (!olderThan(firmware, "5.70") && olderThan(module, "2.61"))
}

// PIVCreates reports whether a firmware creates a kind of key that its module lists.
func PIVCreates(firmware string, spec KeySpec) bool {
	switch {
	case spec.Type == "EC":
		return true
	case spec.Type == "RSA" && spec.Bits == 2048:
		return !olderThan(firmware, "4.35") // earlier ones create weak keys (CVE-2017-15361)
	}
	return !olderThan(firmware, "5.70")
}

// MaxPIVCertificate is the size of the largest certificate that fits into a slot.
const MaxPIVCertificate = 3052

// CheckManagementKey refuses a malformed management key. The module would try anything short as the PIN, and count it as wrong.
func CheckManagementKey(key []byte) error {
	raw, err := hex.AppendDecode(nil, key)
	defer clear(raw)
	if n := len(raw); err != nil || (n != 16 && n != 24 && n != 32) {
		return &Error{Code: WrongManagementKey, Detail: "it must have 32, 48 or 64 hexadecimal digits"}
	}
	return nil
}

// PIVSlots returns the slots of a PIV card. With fresh, the card is read again first, which makes references stale.
func (t *Token) PIVSlots(ctx context.Context, fresh bool) ([]PIVSlot, error) {
	if fresh {
		if err := t.module.Restart(ctx); err != nil {
			return nil, err
		}
	}
	r, err := once[PIVSlotsReply](ctx, t.module, OpPIVSlots, TokenArgs{t.Serial}, listDeadline)
	return r.Slots, err
}

// GenerateInPIVSlot creates a key pair in a slot, and so destroys what is there. It does nothing if that has changed since the slot
// was listed. The key's reference is stale. After an error other than MaybeWritten, the slot is as it was.
func (t *Token) GenerateInPIVSlot(ctx context.Context, slot PIVSlot, spec KeySpec, managementKey []byte) (Key, error) {
	spec.ID = []byte{slot.ID}
	return t.writePIV(ctx, PIVWriteArgs{ID: slot.ID, Contents: slot.Contents, Spec: spec}, managementKey)
}

// StoreInPIVSlot replaces the certificate for the key of a slot.
func (t *Token) StoreInPIVSlot(ctx context.Context, slot PIVSlot, certificate, managementKey []byte) error {
	if n := len(certificate); n == 0 || n > MaxPIVCertificate {
		return &Error{Code: BadInput, Detail: fmt.Sprintf("the certificate has %d bytes, and a PIV slot takes %d", n, MaxPIVCertificate)}
	}
	_, err := t.writePIV(ctx, PIVWriteArgs{ID: slot.ID, Contents: slot.Contents, Certificate: certificate}, managementKey)
	return err
}

// TryManagementKey does all that a write to a slot does, except the write.
func (t *Token) TryManagementKey(ctx context.Context, slot PIVSlot, managementKey []byte) error {
	_, err := t.writePIV(ctx, PIVWriteArgs{ID: slot.ID, Contents: slot.Contents, Try: true}, managementKey)
	return err
}

// PIVWriteReply is the result of a write that has begun.
type PIVWriteReply struct {
	Key Key
	Err *Error // the card may have carried it out all the same
}

func (t *Token) writePIV(ctx context.Context, a PIVWriteArgs, managementKey []byte) (Key, error) {
	if err := CheckManagementKey(managementKey); err != nil {
		return Key{}, err
	}

	t.module.cache.logins.Lock() // no second child resets the card
	defer t.module.cache.logins.Unlock()
	if err := t.module.refresh(ctx, time.Now().Add(-Recent)); err != nil { // another program may have written to the card
		return Key{}, err
	}

	code, open := t.Code()
	defer clear(code)
	if !open {
		return Key{}, &Error{Code: NotLoggedIn, Object: t.name()}
	}

	a.Serial = t.Serial
	a.Code = code
	a.ManagementKey = bytes.Clone(managementKey)
	defer clear(a.ManagementKey)

	reply, err := once[PIVWriteReply](ctx, t.module, OpWritePIV, a, makeDeadline)
	if reply.Err != nil {
		err = reply.Err
	}
	if refused(err) {
		t.module.stays(t.Serial, err)
	}
	if reply.Err != nil || (unanswered(err) && !a.Try) {
		err = &Error{Code: MaybeWritten, Object: "PIV slot " + PIVSlotOf([]byte{a.ID}), Detail: err.Error()}
	}

	// The handles of a replaced key now point to the new one, and the module may have copies of the management key.
	if err := t.module.Restart(ctx); err != nil {
		t.module.cfg.Log.Warn("the module was not restarted after a write to a card", "error", err)
	}
	return reply.Key, err
}
