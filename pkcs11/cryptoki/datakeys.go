// This file answers C_DeriveKey, C_WrapKey and C_UnwrapKey. Derived and unwrapped keys are only records, so they outlive any node. A
// derived key has its value, to read or to use. An unwrapped key has the wrapped bytes, which go to a node with each use.

package cryptoki

import (
	"context"
	"crypto"
	"encoding/binary"
	"slices"
	"time"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

var dataKeyRights = map[p11client.Scheme]p11client.Right{p11client.ECDH: p11client.RightDerive,
	p11client.AESKW: p11client.RightWrap, p11client.AESKWP: p11client.RightWrap}

var withoutRight = map[string]string{
	"C_DeriveKey": `ECDH needs the right "derive", which a crypto officer can grant`,
	"C_WrapKey":   `clients cannot wrap keys of the token, and need the right "wrap" for their own session keys`,
	"C_UnwrapKey": `unwrapping with AES needs the right "wrap"; no client unwraps with RSA, and EJBCA then decrypts instead`,
}

// requiringRight returns a function that fails with CKR_FUNCTION_NOT_SUPPORTED unless the client has a right. Programs such as Java then take
// another way.
func requiringRight(right p11client.Right, name string, run func(*call) error, arguments string) function {
	return function{arguments: arguments, run: func(c *call) error {
		c.function = name
		if !c.slot.Welcome().May(right) {
			c.slot.Abilities(c.ctx) // also fetches the client's rights again
		}
		if !c.slot.Welcome().May(right) {
			return refusal(pkcs11.CKR_FUNCTION_NOT_SUPPORTED, "%s", withoutRight[name])
		}
		if len(c.arguments.rest) > maxTemplate {
			return refusal(pkcs11.CKR_DEVICE_MEMORY, "the arguments have more than %d bytes", maxTemplate)
		}
		return run(c)
	}}
}

func (*call) earlierModule() error {
	return refusal(pkcs11.CKR_FUNCTION_NOT_SUPPORTED, "the program has loaded an earlier module, which neither derives nor wraps: restart it")
}

// readable reports whether the object is a derived secret.
func (o *object) readable() bool {
	return o.Class == p11client.SecretKey && !o.onToken() && len(o.Value) > 0
}

// sessionKeyFrom returns the secret session key that a template describes.
func (c *call) sessionKeyFrom(t template, typ string) (p11client.Object, error) {
	o := p11client.Object{Class: p11client.SecretKey, Label: t.label(""), ID: t.bytes(pkcs11.CKA_ID, nil), Details: p11client.Details{Type: typ}}
	if t.flag(pkcs11.CKA_TOKEN, false) {
		return o, refusal(pkcs11.CKR_TEMPLATE_INCONSISTENT, "clients cannot derive or unwrap a key onto the token: set CKA_TOKEN=false")
	}
	o.Details.Extractable = t.flag(pkcs11.CKA_EXTRACTABLE, true)
	return o, c.checkTemplate(t, p11client.SecretKey, secretTypes[typ])
}

func (c *call) derive() error {
	newHandle := c.arguments.next().number
	m := c.arguments.mechanism()
	base := c.arguments.next()
	t := c.arguments.template()
	if _, err := m.algorithm(pkcs11.CKF_DERIVE); err != nil {
		return err
	}

	p := m.words(5) // CK_ECDH1_DERIVE_PARAMS; its shared data comes with the key's handle
	if p == nil || p[1] != uint64(len(base.data)) || (kdfs[p[0]] == 0 && (p[0] != pkcs11.CKD_NULL || p[1] != 0)) {
		return refusal(pkcs11.CKR_MECHANISM_PARAM_INVALID, "ECDH takes CKD_NULL without shared data, or one of CKD_SHA1_KDF to CKD_SHA512_KDF")
	}

	key, err := c.object(base.number, pkcs11.CKR_KEY_HANDLE_INVALID)
	if err != nil {
		return err
	}
	if key.Class != p11client.PrivateKey {
		return refusal(pkcs11.CKR_KEY_TYPE_INCONSISTENT, "%q is not a private key", key.Label)
	}

	typ := p11client.Generic
	if t.number(pkcs11.CKA_KEY_TYPE) == pkcs11.CKK_AES {
		typ = p11client.AES
	}

	o, err := c.sessionKeyFrom(t, typ)
	if err != nil {
		return err
	}
	if t.flag(pkcs11.CKA_SENSITIVE, false) || !o.Details.Extractable {
		return refusal(pkcs11.CKR_TEMPLATE_INCONSISTENT, "a derived secret is in the program's memory: set CKA_SENSITIVE=false and CKA_EXTRACTABLE=true")
	}

	secret, err := c.slot.Derive(c.ctx, c.proof, p11client.Derive{Key: key.Ref, Point: m.pointee})
	if err != nil {
		return withReturnValue(err, p11client.Invalid, pkcs11.CKR_MECHANISM_PARAM_INVALID)
	}
	defer clear(secret)

	size := t.number(pkcs11.CKA_VALUE_LEN)
	if size == unavailable || size == 0 {
		size = uint64(len(secret))
	}
	if hash := kdfs[p[0]]; hash != 0 {
		secret = x963(hash, secret, base.data, int(min(size, maxDerived)))
		defer clear(secret)
	}
	if size > uint64(len(secret)) || (typ == p11client.AES && !slices.Contains([]uint64{16, 24, 32}, size)) {
		return refusal(pkcs11.CKR_TEMPLATE_INCONSISTENT, "CKA_VALUE_LEN must fit the type of the key, and the %d bytes of the secret", len(secret))
	}

	o.Value = secret[len(secret)-int(size):] // PKCS#11 drops leading bytes
	o.Details.Bits = 8 * int(size)
	o.Usage = usageOfDerived(t, typ)
	c.replySessionObject(o, newHandle, t.asked(o.Class))
	return nil
}

// kdfs has the hashes of CKD_SHA1_KDF, and of CKD_SHA224_KDF to CKD_SHA512_KDF.
var kdfs = map[uint64]crypto.Hash{2: crypto.SHA1, 5: crypto.SHA224, 6: crypto.SHA256, 7: crypto.SHA384, 8: crypto.SHA512}

const maxDerived = 1024 // bytes

// x963 is the key derivation function of ANSI X9.63 (SEC 1, 3.6.1).
func x963(hash crypto.Hash, secret, shared []byte, size int) []byte {
	key := make([]byte, 0, size+hash.Size())
	for counter := uint32(1); len(key) < size; counter++ {
		h := hash.New()
		h.Write(secret)
		h.Write(binary.BigEndian.AppendUint32(nil, counter))
		h.Write(shared)
		key = h.Sum(key)
	}
	return key[:size]
}

// withReturnValue replaces a node's error by the return value rv, if it has the given code.
func withReturnValue(err error, code p11client.Code, rv uint64) error {
	if p11client.CodeOf(err) == code {
		return status(rv) // the slot has recorded the reason
	}
	return err
}

// defaultIVs are those of RFC 3394 and RFC 5649. Java always passes them.
var defaultIVs = map[p11client.Scheme]string{p11client.AESKW: "\xa6\xa6\xa6\xa6\xa6\xa6\xa6\xa6", p11client.AESKWP: "\xa6\x59\x59\xa6"}

// wrappingKey returns the key and the scheme of a call that wraps or unwraps. The node judges the key's usages.
func (c *call) wrappingKey(m mechanism, handle uint64) (*object, p11client.Scheme, error) {
	a := algorithms[m.typ]
	if a.flags&pkcs11.CKF_WRAP == 0 {
		return nil, "", refusal(pkcs11.CKR_MECHANISM_INVALID, "keys are not wrapped with mechanism %#x: use CKM_AES_KEY_WRAP or CKM_AES_KEY_WRAP_KWP", m.typ)
	}
	if len(m.parameter) > 0 && string(m.parameter) != defaultIVs[a.scheme] {
		return nil, "", refusal(pkcs11.CKR_MECHANISM_PARAM_INVALID, "keys are wrapped only with the default IV: "+
			"in Barbican, set key_wrap_generate_iv = false, and in Java, use NoPadding")
	}
	if handle&tokenBit == 0 || classOf(handle) != 0 {
		return nil, "", refusal(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, "a wrapping key must be an AES key on the token")
	}
	key, err := c.object(handle, pkcs11.CKR_KEY_HANDLE_INVALID)
	return key, a.scheme, err
}

func (c *call) wrap() error {
	m := c.arguments.mechanism()
	under := c.arguments.next().number
	handle := c.arguments.next().number
	room := c.arguments.next().number
	wrapping, scheme, err := c.wrappingKey(m, under)
	if err != nil {
		return err
	}

	key, err := c.object(handle, pkcs11.CKR_KEY_HANDLE_INVALID)
	if err != nil {
		return err
	}

	switch w, size := key.Wrapped, uint64(key.Details.Bits/8+p11client.WrapOverhead); {
	case w == nil && (!key.Temporary || key.Details.Type != p11client.AES):
		return refusal(pkcs11.CKR_KEY_NOT_WRAPPABLE, "clients can wrap only AES session keys from C_GenerateKey, and never a key of the token")
	case !key.Details.Extractable:
		return refusal(pkcs11.CKR_KEY_UNEXTRACTABLE, "the session key has CKA_EXTRACTABLE=false")
	case w != nil && (w.Under != wrapping.Ref || w.Scheme != scheme):
		return refusal(pkcs11.CKR_KEY_NOT_WRAPPABLE, "a data key cannot get another wrapping key or mechanism: keep the one that has wrapped it")
	case room < size:
		c.results = []field{{number: size}}
		return nil
	case w != nil:
		c.result(w.Bytes)
		return nil
	}

	blob, err := c.slot.Wrap(c.ctx, c.proof, p11client.Wrap{Key: key.Ref, Scheme: scheme, Under: wrapping.Ref})
	if err == nil && wrapping.Usage&p11client.UseUnwrap != 0 {
		err = c.keepOnlyWrapped(key, p11client.Wrapped{Bytes: blob, Scheme: scheme, Under: wrapping.Ref})
	}
	if err == nil {
		c.result(blob)
	}
	return err
}

// keepOnlyWrapped replaces a session key by its wrapped form, which needs no particular node. Barbican goes on using the keys that
// it has wrapped.
func (c *call) keepOnlyWrapped(key *object, w p11client.Wrapped) error {
	if _, err := c.slot.Unwrap(c.ctx, c.proof, p11client.Unwrap{Key: w}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.ctx, time.Second)
	defer cancel()
	c.slot.Destroy(ctx, c.proof, p11client.Destroy{Class: key.Class, Ref: key.Ref, Temporary: true}) // otherwise it expires
	o := key.Object
	o.Ref = ""
	o.Temporary = false
	o.Wrapped = &w
	storeRecord(c, key.handle, &o)
	return nil
}

func (c *call) unwrap() error {
	newHandle := c.arguments.next().number
	m := c.arguments.mechanism()
	blob := c.arguments.next()
	t := c.arguments.template()
	wrapping, scheme, err := c.wrappingKey(m, blob.number)
	if err != nil {
		return err
	}

	o, err := c.sessionKeyFrom(t, p11client.AES)
	if err != nil {
		return err
	}

	o.Wrapped = &p11client.Wrapped{Bytes: blob.data, Scheme: scheme, Under: wrapping.Ref}
	if err := o.Wrapped.Check(); err != nil {
		return &failure{pkcs11.CKR_WRAPPED_KEY_LEN_RANGE, err.Error()}
	}

	size := len(blob.data) - p11client.WrapOverhead
	if asked := t.number(pkcs11.CKA_VALUE_LEN); (asked != unavailable && asked != uint64(size)) || !t.flag(pkcs11.CKA_SENSITIVE, true) {
		return refusal(pkcs11.CKR_TEMPLATE_INCONSISTENT, "the unwrapped key would be sensitive, and have %d bytes: ask for that", size)
	}

	o.Details.Bits = 8 * size
	for _, attribute := range []uint64{pkcs11.CKA_ENCRYPT, pkcs11.CKA_DECRYPT} {
		if t.flag(attribute, true) {
			o.Usage |= usageAttributes[attribute]
		}
	}

	if _, err := c.slot.Unwrap(c.ctx, c.proof, p11client.Unwrap{Key: *o.Wrapped}); err != nil {
		return withReturnValue(err, p11client.BadCiphertext, pkcs11.CKR_WRAPPED_KEY_INVALID)
	}
	c.replySessionObject(o, newHandle, t.asked(o.Class))
	return nil
}
