package issuing

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage/selftests"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// warning says why a new key of a kind, such as "EC P-256", may never leave the token of a slot, according to its last self-test.
// It is empty if nothing is known against that.
func (i *Issuing) warning(slot, kind string) string {
	s := i.h.State().Slots[slot]
	if i.Tested == nil || s.HasWrappingKey(i.h.Name()) {
		return ""
	}

	line, found := selftests.Line(i.Tested(slot), kind)
	var failure, consequence string
	switch {
	case !found:
		return ""
	case line.BackupNote != "" && line.Works(hsm.OnlySend):
		failure = "to open such a key again for a backup: " + line.BackupNote
		consequence = "be in no backup of this node"
	case line.BackupNote != "":
		failure = "to wrap such a key and open it again: " + line.BackupNote
		consequence = "be in no backup, and may reach no other node"
	case !line.Works(hsm.OnlySend):
		failure = "to export such a key: " + line.Note
		consequence = "reach no other HSM, by a copy or from a backup"
	default:
		return ""
	}

	return fmt.Sprintf("A new %s key will probably %s, so it may be lost with this HSM. The HSM of slot %s has failed its self-test %s.",
		strings.Replace(kind, hsm.Generic, "HMAC", 1), consequence, slot, strings.TrimSuffix(failure, "."))
}

// whyStays says why a new key of a type can only be non-extractable. It is empty if Keyferry expects to back the key up, on this node or
// on another one.
func (i *Issuing) whyStays(slot string, t KeyType) string {
	if t.Stays {
		return fmt.Sprintf("The device of slot %s lets no %s key leave through PKCS#11. Keyferry could neither copy the key nor back it up, "+
			"so it may be lost with the device", slot, t.Words)
	}

	warning := i.warning(slot, t.spec.Kind())
	if warning == "" {
		return ""
	}

	line, _ := selftests.Line(i.Tested(slot), t.spec.Kind())
	if line.Works(hsm.OnlySend) && len(i.h.State().Slots[slot].Seats) > 1 {
		return ""
	}
	return warning + " So it can only be created as non-extractable"
}

// withWarnings gives the types whose keys are meant to leave their warnings.
func (i *Issuing) withWarnings(slot string, types []KeyType) []KeyType {
	for n, t := range types {
		if !t.Stays {
			types[n].Warning = i.warning(slot, t.spec.Kind())
		}
	}
	return types
}

// WarningFor returns the warning for the type with a name, which is DefaultType if it is empty.
func (o Offer) WarningFor(name string) string {
	for _, t := range o.Types {
		if strings.EqualFold(t.Name, cmp.Or(name, DefaultType)) {
			return t.Warning
		}
	}
	return ""
}

// deriveWarning says that clients cannot decrypt with a new key of a kind, if it is meant for that. Otherwise it is empty.
func deriveWarning(kind string, decrypt bool) string {
	if !decrypt || !strings.HasPrefix(kind, pubkey.EC+" ") || p11client.DerivesOn(kind) {
		return ""
	}
	return fmt.Sprintf("PKCS#11 clients cannot derive or decrypt with this %s key. They derive only on curves of 256 or 384 bits, "+
		"which protects master escrow keys. For them, use a key on P-256 or P-384.", kind)
}
