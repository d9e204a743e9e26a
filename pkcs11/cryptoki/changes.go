// This file answers the functions that create, copy and destroy objects. The parameter newHandle is an unused handle for a
// session object, which the module sends with the call.

package cryptoki

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// requireWritable refuses a change of the token that PKCS#11 forbids. The node decides about the client's rights.
func (c *call) requireWritable() error {
	if !c.writable {
		return refusal(pkcs11.CKR_SESSION_READ_ONLY, "the program has opened its session read-only")
	}
	return c.requireLogin()
}

// replyCreated replies with the handle of the token object of the given class among objects.
func (c *call) replyCreated(objects []p11client.Object, class p11client.Class, asked []p11client.Asked) error {
	o, err := ofClass(objects, class)
	if err == nil {
		c.reportUnmet(asked, o, handleOf(o))
		c.result(ulongs(handleOf(o)))
	}
	return err
}

func ofClass(objects []p11client.Object, class p11client.Class) (p11client.Object, error) {
	if i := slices.IndexFunc(objects, func(o p11client.Object) bool { return o.Class == class }); i >= 0 {
		return objects[i], nil
	}
	return p11client.Object{}, refusal(pkcs11.CKR_DEVICE_ERROR, "the node did not report the new object")
}

// replySessionObject makes the module store a session object, and replies with its handle.
func (c *call) replySessionObject(o p11client.Object, handle uint64, asked []p11client.Asked) {
	c.reportUnmet(asked, o, handle)
	if o.Temporary {
		o.Asked = asked
	}
	storeRecord(c, handle, &o)
	c.result(ulongs(handle))
}

func usageOfPublic(t template, typ string) (u p11client.Usage) {
	if t.flag(pkcs11.CKA_VERIFY, true) {
		u |= p11client.UseSign
	}
	if t.flag(pkcs11.CKA_ENCRYPT, true) && typ == pubkey.RSA {
		u |= p11client.UseDecrypt
	}
	return u
}

func mldsaType(t template) string {
	if n, types := t.number(ckaParameterSet)-1, pubkey.MLDSATypes(); n < uint64(len(types)) {
		return types[n]
	}
	return ""
}

// keyToGenerate reads the attributes that a program may choose. checkTemplate judges the others.
func keyToGenerate(typ uint64, public, private template) (g p11client.Generate, err error) {
	both := slices.Concat(public, private)
	params, hasParams := both.get(pkcs11.CKA_EC_PARAMS)
	switch typ {
	case pkcs11.CKK_RSA:
		bits := both.number(pkcs11.CKA_MODULUS_BITS)
		sizes := newKeySizes[typ]
		if bits == unavailable {
			return g, refusal(pkcs11.CKR_TEMPLATE_INCOMPLETE, "an RSA key needs CKA_MODULUS_BITS")
		} else if bits < sizes[0] || bits > sizes[1] {
			return g, refusal(pkcs11.CKR_KEY_SIZE_RANGE, "new RSA keys have 2048, 3072 or 4096 bits, not %d", bits)
		}
		g.Type = pubkey.RSA
		g.Bits = int(bits)
	case pkcs11.CKK_EC:
		if !hasParams {
			return g, refusal(pkcs11.CKR_TEMPLATE_INCOMPLETE, "an EC key needs CKA_EC_PARAMS")
		}
		if g.Type, g.Curve = pubkey.EC, pubkey.CurveOf(params); g.Curve == "" {
			return g, refusal(pkcs11.CKR_CURVE_NOT_SUPPORTED, "the curve %.40x is not offered", params)
		}
	case ckkEdwards:
		// OpenSC up to 0.25 asks for Ed25519 by the name curve25519.
		g.Type = pubkey.Ed25519
		if hasParams && pubkey.EdwardsOf(params) == "" {
			return g, refusal(pkcs11.CKR_CURVE_NOT_SUPPORTED, "the curve %.40x is not offered: use Ed25519", params)
		}
	case ckkMLDSA:
		if g.Type = mldsaType(both); g.Type == "" {
			return g, refusal(pkcs11.CKR_TEMPLATE_INCOMPLETE, "an ML-DSA key needs CKA_PARAMETER_SET, from 1 to 3")
		}
	}

	if g.Usage, err = usageOfPair(public, private, g.Type); err != nil {
		return g, err
	}

	g.Subject = private.bytes(pkcs11.CKA_SUBJECT, public.bytes(pkcs11.CKA_SUBJECT, nil))
	g.Label = private.label("")
	g.ID = private.bytes(pkcs11.CKA_ID, nil)
	g.PublicLabel = public.label("")
	g.PublicID = public.bytes(pkcs11.CKA_ID, nil)
	g.Temporary = !private.flag(pkcs11.CKA_TOKEN, false)
	g.Asked = private.asked(p11client.PrivateKey)
	if public.flag(pkcs11.CKA_TOKEN, false) {
		g.Asked = append(g.Asked, public.asked(p11client.PublicKey)...)
	}
	return g, nil
}

func (c *call) generate() error {
	newHandle := c.arguments.next().number
	m := c.arguments.mechanism()
	public := c.arguments.template()
	private := c.arguments.template()
	a, err := m.algorithm(pkcs11.CKF_GENERATE_KEY_PAIR)
	if err != nil {
		return err
	}

	g, err := keyToGenerate(a.keyType, public, private)
	if err != nil {
		return err
	}
	if err := cmp.Or(c.checkTemplate(public, p11client.PublicKey, a.keyType), c.checkTemplate(private, p11client.PrivateKey, a.keyType)); err != nil {
		return err
	}

	objects, err := c.generateOnNode(m.typ, g)
	if err != nil {
		return err
	}

	key, err := ofClass(objects, p11client.PrivateKey)
	if err != nil {
		return err
	}

	if stored, err := ofClass(objects, p11client.PublicKey); err == nil && !g.Temporary && public.flag(pkcs11.CKA_TOKEN, false) {
		c.reportUnmet(g.Asked, stored, handleOf(stored))
		c.result(ulongs(handleOf(stored)))
	} else {
		c.replySessionObject(p11client.Object{Class: p11client.PublicKey, Ref: key.Ref, Label: g.PublicLabel, ID: g.PublicID, Subject: g.Subject,
			Value: key.Value, Usage: key.Usage}, newHandle, public.asked(p11client.PublicKey))
	}
	return c.replyCreatedKey(objects, p11client.PrivateKey, g, newHandle+1)
}

func (c *call) generateOnNode(mechanism uint64, g p11client.Generate) ([]p11client.Object, error) {
	require := c.requireWritable
	if g.Temporary {
		require = c.requireLogin
	}
	if err := require(); err != nil {
		return nil, err
	}

	objects, err := c.slot.Generate(c.ctx, c.proof, g)
	switch {
	case p11client.LacksCurve(err):
		return nil, refusal(pkcs11.CKR_CURVE_NOT_SUPPORTED, "%v", err)
	case p11client.CodeOf(err) == p11client.Unsupported && c.lacksSize(mechanism, g.Bits):
		return nil, refusal(pkcs11.CKR_KEY_SIZE_RANGE, "%v", err)
	}
	return objects, err
}

// replyCreatedKey replies with the handle of a new private or secret key. A session key gets newHandle.
func (c *call) replyCreatedKey(objects []p11client.Object, class p11client.Class, g p11client.Generate, newHandle uint64) error {
	key, err := ofClass(objects, class)
	if err != nil || !g.Temporary {
		return c.replyCreated(objects, class, g.Asked)
	}
	key.Temporary = true
	c.replySessionObject(key, newHandle, g.Asked)
	return nil
}

func publicKeyOf(t template) (*pubkey.Key, error) {
	value := func(typ uint64) []byte { return t.bytes(typ, nil) }
	switch typ := t.number(pkcs11.CKA_KEY_TYPE); typ {
	case pkcs11.CKK_RSA:
		return pubkey.NewRSA(value(pkcs11.CKA_MODULUS), value(pkcs11.CKA_PUBLIC_EXPONENT))
	case pkcs11.CKK_EC:
		return pubkey.NewEC(value(pkcs11.CKA_EC_PARAMS), value(pkcs11.CKA_EC_POINT))
	case ckkEdwards:
		return pubkey.NewEdwards(value(pkcs11.CKA_EC_PARAMS), value(pkcs11.CKA_EC_POINT))
	case ckkMLDSA:
		return pubkey.NewMLDSA(mldsaType(t), value(pkcs11.CKA_VALUE))
	default:
		return nil, refusal(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, "keys of type %#x are not offered", typ)
	}
}

func objectToCreate(t template) (o p11client.Object, err error) {
	o = p11client.Object{Label: t.label(""), ID: t.bytes(pkcs11.CKA_ID, nil)}
	switch t.number(pkcs11.CKA_CLASS) {
	case pkcs11.CKO_CERTIFICATE:
		if o.Class, o.Value = p11client.Certificate, t.bytes(pkcs11.CKA_VALUE, nil); o.Value == nil {
			return o, refusal(pkcs11.CKR_TEMPLATE_INCOMPLETE, "a certificate needs CKA_VALUE")
		}
		if _, err := pubkey.CertificateNames(o.Value); err != nil {
			return o, refusal(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, "CKA_VALUE is not an X.509 certificate in DER")
		}
	case pkcs11.CKO_PUBLIC_KEY:
		k, err := publicKeyOf(t)
		if err != nil {
			return o, refusal(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, "the public key cannot be read: %v", err)
		}
		o.Class = p11client.PublicKey
		o.Value = k.DER()
		o.Subject = t.bytes(pkcs11.CKA_SUBJECT, nil)
		o.Usage = usageOfPublic(t, k.Type)
	case pkcs11.CKO_PRIVATE_KEY, pkcs11.CKO_SECRET_KEY:
		return o, refusal(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, "clients cannot import private or secret keys: import a private key in WebConf, "+
			"or generate the key on the token (with keytool -genkeypair, add -providername; -genseckey cannot do that)")
	case unavailable:
		return o, refusal(pkcs11.CKR_TEMPLATE_INCOMPLETE, "an object needs CKA_CLASS")
	default:
		return o, refusal(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, "clients can store only certificates and public keys")
	}

	return o, nil
}

func (c *call) create() error {
	newHandle := c.arguments.next().number
	t := c.arguments.template()
	o, err := objectToCreate(t)
	if err != nil {
		return err
	}
	if !t.flag(pkcs11.CKA_TOKEN, false) {
		c.replySessionObject(o, newHandle, t.asked(o.Class))
		return nil
	}
	if err := cmp.Or(c.checkRestrictions(t, o.Class), c.requireWritable()); err != nil {
		return err
	}
	return c.store(o, t)
}

func (c *call) store(o p11client.Object, t template) error {
	objects, err := c.slot.Store(c.ctx, c.proof, p11client.Store{Object: o})
	if err != nil {
		return err
	}
	return c.replyCreated(objects, o.Class, t.asked(o.Class))
}

// named returns the object with the label and the ID of a template.
func (o *object) named(t template) p11client.Object {
	named := o.Object
	named.Label = t.label(o.Label)
	named.ID = t.bytes(pkcs11.CKA_ID, o.ID)
	return named
}

// copy makes a session object permanent, as Java does with the keys that it generates.
func (c *call) copy() error {
	handle := c.arguments.next().number
	t := c.arguments.template()
	o, err := c.object(handle, pkcs11.CKR_OBJECT_HANDLE_INVALID)
	if err != nil {
		return err
	}

	if o.onToken() && !t.flag(pkcs11.CKA_MODIFIABLE, true) {
		if o.Details.Fixed && handle == o.handle { // the copy would have the same handle, and be destroyed in place of the original
			return refusal(pkcs11.CKR_ACTION_PROHIBITED, "the key has CKA_MODIFIABLE=false already")
		}
		return c.freeze(o, t)
	}

	if err := c.checkRestrictions(t, o.Class); err != nil {
		return err
	}
	if o.onToken() || !t.flag(pkcs11.CKA_TOKEN, false) || (o.Class.Hidden() && !o.Temporary) {
		return refusal(pkcs11.CKR_ACTION_PROHIBITED, "clients can copy a session object once, to make it permanent, "+
			"and a key pair on the token only to set CKA_MODIFIABLE=false")
	}
	if err := c.requireWritable(); err != nil {
		return err
	}

	named := o.named(t)
	if !o.Class.Hidden() {
		return c.store(named, t)
	}

	for attribute := range usageAttributes {
		if has, _ := o.attribute(attribute); bytes.Equal(has, ckTrue) && !t.flag(attribute, true) {
			return refusal(pkcs11.CKR_ATTRIBUTE_READ_ONLY, "a key keeps the usages that it was created with: clear attribute %#x when it is created", attribute)
		}
	}

	asked := o.askedOfCopy(t)
	objects, err := c.slot.Keep(c.ctx, c.proof, p11client.Keep{Key: o.Ref, Label: named.Label, ID: named.ID, Asked: asked})
	if err != nil {
		return err
	}

	original := o.Object
	original.Temporary = false // it still works, and destroying it leaves the key alone
	storeRecord(c, handle, &original)
	return c.replyCreated(objects, o.Class, asked)
}

// freeze makes a key pair unmodifiable. It serves Hyperledger Fabric, which copies each half of a new pair with
// CKA_MODIFIABLE=false, and destroys the original. The nodes replace the whole pair at the first call. It gets new handles, and
// destroying the earlier ones does nothing.
func (c *call) freeze(o *object, t template) error {
	if o.Class != p11client.PrivateKey && o.Class != p11client.PublicKey {
		return refusal(pkcs11.CKR_ACTION_PROHIBITED, "clients can set CKA_MODIFIABLE=false only for key pairs")
	}

	for _, a := range t {
		if a.number != pkcs11.CKA_MODIFIABLE && !o.has(a) {
			return refusal(pkcs11.CKR_ATTRIBUTE_READ_ONLY, "a copy on the token can differ only in CKA_MODIFIABLE, not in attribute %#x", a.number)
		}
	}

	if err := c.requireWritable(); err != nil {
		return err
	}

	objects, err := c.slot.Freeze(c.ctx, c.proof, p11client.Freeze{Key: o.Ref})
	if err != nil {
		return err
	}
	return c.replyCreated(objects, o.Class, t.asked(o.Class))
}

func (c *call) destroy() error {
	handle := c.arguments.next().number
	o, err := c.object(handle, pkcs11.CKR_OBJECT_HANDLE_INVALID)

	// Destroying a private key also removes its public key and certificates. Programs then destroy those too, and expect success.
	if class := classOf(handle); handle&tokenBit != 0 && (class == p11client.PublicKey || class == p11client.Certificate) &&
		err != nil && c.returnValue(err) == pkcs11.CKR_OBJECT_HANDLE_INVALID {
		return c.requireWritable()
	}
	if err != nil {
		return err
	}

	if o.onToken() {
		// A handle from before a freeze stands for the original, which the nodes have destroyed already. The frozen copy must stay.
		if err := c.requireWritable(); err != nil || (o.Details.Fixed && handle != o.handle) {
			return err
		}
		return c.slot.Destroy(c.ctx, c.proof, p11client.Destroy{Class: o.Class, Ref: o.Ref})
	}

	if err := c.destroyTemporary(o); err != nil {
		return err
	}
	c.removeRecord(o.handle)
	return nil
}

// destroyTemporary removes the temporary key of a session object from its node.
func (c *call) destroyTemporary(o *object) error {
	if !o.Temporary {
		return nil
	}
	return c.slot.Destroy(c.ctx, c.proof, p11client.Destroy{Class: o.Class, Ref: o.Ref, Temporary: true})
}
