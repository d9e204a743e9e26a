// This file answers C_SetAttributeValue. A change that protects a key takes effect or is refused. A change that only describes an object
// succeeds even if it cannot be stored, because programs such as NSS give up otherwise. It is then listed as not granted.

package cryptoki

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// describing names the attributes that only describe an object.
var describing = map[uint64]string{pkcs11.CKA_SUBJECT: p11client.Subject, pkcs11.CKA_START_DATE: p11client.StartDate, pkcs11.CKA_END_DATE: p11client.EndDate,
	pkcs11.CKA_ISSUER: "CKA_ISSUER", pkcs11.CKA_SERIAL_NUMBER: "CKA_SERIAL_NUMBER", pkcs11.CKA_PUBLIC_KEY_INFO: "CKA_PUBLIC_KEY_INFO"}

// An update is what a template changes in an object, besides its label and ID.
type update struct {
	values     template // the subject and the dates of a key
	grant      p11client.Usage
	revoke     p11client.Usage
	confirm    p11client.Usage // usages to clear that the listing shows as cleared; other nodes may still have them
	notGranted []string
}

func (c *call) setAttributes() error {
	handle := c.arguments.next().number
	t := c.arguments.template()
	if handle&tokenBit != 0 {
		if err := c.requireWritable(); err != nil {
			return err
		}
		// A rename sets both the label and the ID, and must not restore a value that another program has changed.
		if _, err := c.currentIndex(); err != nil {
			return err
		}
	}

	o, err := c.object(handle, pkcs11.CKR_OBJECT_HANDLE_INVALID)
	if err != nil {
		return err
	}

	var u update
	for _, a := range t {
		if err := u.add(o, a); err != nil {
			return err
		}
	}

	if o.onToken() {
		err = c.updateOnToken(o, t, &u)
	} else {
		err = c.updateInSession(o, t, u)
	}
	if err == nil && len(u.notGranted) > 0 {
		c.slot.Differs(kindOf(o), strings.Join(u.notGranted, ", "))
	}
	return err
}

func kindOf(o *object) string {
	switch {
	case o.Class == p11client.Certificate:
		return "a certificate"
	case o.onToken():
		return "a key"
	}
	return "a session key"
}

// add takes one attribute of the template, or refuses it.
func (u *update) add(o *object, a field) error {
	_, exists := o.attribute(a.number)
	_, isUsage := usageAttributes[a.number]
	isRecovery := a.number == pkcs11.CKA_SIGN_RECOVER || a.number == pkcs11.CKA_VERIFY_RECOVER

	switch {
	case a.number == pkcs11.CKA_LABEL || a.number == pkcs11.CKA_ID:
		return nil
	case !exists:
		return refusal(pkcs11.CKR_ATTRIBUTE_TYPE_INVALID, "the object has no attribute %#x", a.number)
	case o.has(a) && isUsage:
		u.addConfirmation(o, usageAttributes[a.number])
		return nil
	case o.has(a):
		return o.checkHoldsOnNodes(a)
	case describing[a.number] != "":
		u.addDescription(o, a)
		return nil
	case isUsage || isRecovery:
		return u.addUsage(o, a)
	case a.number == pkcs11.CKA_EXTRACTABLE || a.number == pkcs11.CKA_WRAP_WITH_TRUSTED || a.number == pkcs11.CKA_SENSITIVE:
		return refusal(pkcs11.CKR_ATTRIBUTE_READ_ONLY, "clients cannot change %s: ask for it when the key is created", flagNames[a.number])
	}
	return refusal(pkcs11.CKR_ATTRIBUTE_READ_ONLY, "attribute %#x cannot be changed", a.number)
}

// checkHoldsOnNodes refuses a protection that clients read as given, but that does not bind the programs on the nodes.
func (o *object) checkHoldsOnNodes(a field) error {
	copies := a.number == pkcs11.CKA_COPYABLE && o.Class.Hidden() && o.onToken()
	reveals := a.number == pkcs11.CKA_SENSITIVE && o.Details.Insensitive
	if copies || reveals {
		return refusal(pkcs11.CKR_ATTRIBUTE_READ_ONLY, "clients cannot change %s in the HSMs: set it on each node, with the HSM's own module", flagNames[a.number])
	}
	return nil
}

// addConfirmation takes a usage that already has the wanted value. The listing is that of one node, and an earlier call may have failed after
// it had cleared the usage only there.
func (u *update) addConfirmation(o *object, usage p11client.Usage) {
	if o.onToken() && o.Class.Hidden() {
		u.confirm |= usage &^ o.Usage
	}
}

func (u *update) addDescription(o *object, a field) {
	// A certificate's attributes are read from its value, and so is the public key of a key.
	if o.Class == p11client.Certificate || a.number == pkcs11.CKA_PUBLIC_KEY_INFO {
		u.notGranted = append(u.notGranted, describing[a.number])
		return
	}

	isDate := a.number != pkcs11.CKA_SUBJECT
	if isDate && len(bytes.Trim(a.data, "\x00 0")) == 0 { // programs write an empty CK_DATE in all these ways
		a.data = nil
	}
	if !o.has(a) {
		u.values = append(u.values, a)
	}
}

func (u *update) addUsage(o *object, a field) error {
	if len(a.data) != 1 {
		return refusal(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, "%s must be a CK_BBOOL", flagNames[a.number])
	}

	usage := usageAttributes[a.number]
	if o.Class == p11client.PublicKey && a.number != pkcs11.CKA_DERIVE {
		usage = ofPrivateHalf[a.number]
	}
	wanted := a.data[0] != 0

	switch {
	case wanted == (o.Usage&usage != 0):
	case wanted && o.offeredUsages()&usage == 0:
		u.notGranted = append(u.notGranted, flagNames[a.number]+"=true")
	case wanted && (o.onToken() || o.Class.Hidden()):
		return refusal(pkcs11.CKR_ATTRIBUTE_READ_ONLY, "clients cannot add %s to a key, because that would widen the access to it", flagNames[a.number])
	case wanted:
		u.grant |= usage
	case o.Class == p11client.PublicKey && o.onToken():
		return refusal(pkcs11.CKR_ATTRIBUTE_READ_ONLY, "a public key has the usages of its private key, so %s can be cleared only there", flagNames[a.number])
	case o.Temporary: // a copy to the token would have the usage again
		return refusal(pkcs11.CKR_ATTRIBUTE_READ_ONLY, "a session key in an HSM keeps its usages: clear %s when it is created", flagNames[a.number])
	default:
		u.revoke |= usage
	}
	return nil
}

// offeredUsages returns the usages for which the token has a mechanism with this kind of key.
func (o *object) offeredUsages() p11client.Usage {
	k := o.key()
	switch {
	case o.Class == p11client.SecretKey:
		return ^p11client.UseDerive
	case k != nil && k.Type == pubkey.RSA:
		return p11client.UseSign | p11client.UseDecrypt
	case k != nil && k.Type == pubkey.EC && o.Class == p11client.PrivateKey:
		return p11client.UseSign | p11client.UseDerive
	}
	return p11client.UseSign
}

// request returns the request for an update of an object.
func (u *update) request(o *object) p11client.SetAttributes {
	r := p11client.SetAttributes{Class: o.Class, Ref: o.Ref, Values: map[string][]byte{}, Revoke: u.revoke | u.confirm}
	for _, a := range u.values {
		r.Values[describing[a.number]] = bytes.Clone(a.data)
	}
	return r
}

func (c *call) updateInSession(o *object, t template, u update) error {
	if err := u.request(o).CheckValues(); err != nil {
		return refusal(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, "%v", err)
	}

	now := o.named(t)
	now.Usage = (now.Usage | u.grant) &^ u.revoke
	now.Subject = u.values.bytes(pkcs11.CKA_SUBJECT, now.Subject)
	now.Details.Start = string(u.values.bytes(pkcs11.CKA_START_DATE, []byte(now.Details.Start)))
	now.Details.End = string(u.values.bytes(pkcs11.CKA_END_DATE, []byte(now.Details.End)))

	if o.Temporary { // the HSM does not get these values, so a copy to the token must list them
		now.Asked = slices.DeleteFunc(now.Asked, func(a p11client.Asked) bool {
			_, replaced := u.values.get(a.Type)
			return replaced && a.Class == o.Class
		})
		now.Asked = append(now.Asked, u.values.asked(o.Class)...)
	}

	storeRecord(c, o.handle, &now)
	return nil
}

// updateOnToken changes the names last, so that no program finds a key under its new name with a usage that it is to lose.
func (c *call) updateOnToken(o *object, t template, u *update) error {
	if !c.slot.Welcome().May(p11client.RightDelete) { // the client has cleared no usage, and nodes would refuse the request
		u.confirm = 0
	}

	if len(u.values) > 0 || u.revoke|u.confirm != 0 {
		now, err := c.setOnNodes(o, u)
		if err != nil {
			return err
		}
		for _, a := range u.values {
			if !now.has(a) {
				u.notGranted = append(u.notGranted, describing[a.number])
			}
		}
	}

	return c.rename(o, o.named(t))
}

// setOnNodes returns the object as it is after the update.
func (c *call) setOnNodes(o *object, u *update) (*object, error) {
	objects, err := c.slot.SetAttributes(c.ctx, c.proof, u.request(o))
	switch unsupported := p11client.CodeOf(err) == p11client.Unsupported; {
	case unsupported && u.revoke == 0 && !p11client.KeepsUsage(err): // nodes that lack the operation have left nothing to confirm
		return o, nil
	case unsupported:
		return nil, refusal(pkcs11.CKR_ATTRIBUTE_READ_ONLY, "%v", err)
	case err != nil:
		return nil, err
	}

	now, err := ofClass(objects, o.Class)
	return newObject(now, o.handle), err
}

// rename gives a token object the label and the ID of named.
func (c *call) rename(o *object, named p11client.Object) error {
	if named.Label == o.Label && bytes.Equal(named.ID, o.ID) {
		return nil
	}

	now, err := c.slot.Rename(c.ctx, c.proof, p11client.Rename{Class: o.Class, Ref: o.Ref, Label: named.Label, ID: named.ID})
	if len(now) > 0 && !bytes.Equal(now[0].ID, named.ID) {
		c.slot.Refused(c.ctx, "C_SetAttributeValue", fmt.Sprintf("the key %q has its new certificate, but both keep the ID %x, "+
			"because %x belongs to an earlier key", o.Label, now[0].ID, named.ID))
	}
	return err
}
