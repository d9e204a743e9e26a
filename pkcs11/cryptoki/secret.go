// This file has the operations with AES and HMAC keys. They stay in the HSMs, so every operation goes to a node, except with a derived key.
// GCM and HMAC collect their input, and send it in one request. CBC sends whole blocks as they come, and the agent pads.

package cryptoki

import (
	"bytes"
	"crypto/aes"
	"crypto/hmac"
	"slices"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// secretTypes has the CKA_KEY_TYPE of the types that nodes list.
var secretTypes = map[string]uint64{p11client.AES: pkcs11.CKK_AES, p11client.Generic: pkcs11.CKK_GENERIC_SECRET,
	"HMAC-SHA224": pkcs11.CKK_SHA224_HMAC, "HMAC-SHA256": pkcs11.CKK_SHA256_HMAC, "HMAC-SHA384": pkcs11.CKK_SHA384_HMAC, "HMAC-SHA512": pkcs11.CKK_SHA512_HMAC}

// secretUsages has the usage that a secret key needs for each kind of operation. To verify a MAC, the HSM computes it.
var secretUsages = map[operationKind]p11client.Usage{signing: p11client.UseSign, verifying: p11client.UseVerify | p11client.UseSign,
	encrypting: p11client.UseEncrypt, decrypting: p11client.UseDecrypt}

var errFirstModule = refusal(pkcs11.CKR_MECHANISM_INVALID, "the program has loaded an earlier module, which has no secret keys: restart it")

func (op *operation) chooseSecret(o *object, a algorithm) error {
	need := secretUsages[op.Kind]
	if o.readable() && op.Kind == verifying { // no HSM computes the MAC
		need = p11client.UseVerify
	}

	switch {
	case o.Class != p11client.SecretKey || (o.Details.Type == p11client.AES) != (a.keyType == pkcs11.CKK_AES):
		return refusal(pkcs11.CKR_KEY_TYPE_INCONSISTENT, "mechanism %#x does not fit the type of the key %q", op.Mechanism, o.Label)
	case o.Usage&(p11client.UseWrap|p11client.UseUnwrap|p11client.UseDerive) != 0:
		return refusal(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, "the key %q may wrap, unwrap or derive keys, so its use could reveal them: "+
			"use a key whose CKA_WRAP, CKA_UNWRAP and CKA_DERIVE are false, as Keyferry creates it", o.Label)
	case o.Usage&need != need:
		return refusal(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, "the attributes of the key %q do not allow this use", o.Label)
	}

	op.Key = o.Ref
	op.Wrapped = o.Wrapped
	op.Hash = a.hash
	if o.readable() {
		op.Derived = o.Value
	}
	if a.scheme == p11client.HMAC {
		op.Size = a.hash.Size()
	}
	return nil
}

// readIV reads the parameter of a mechanism for AES.
func (op *operation) readIV(m mechanism) error {
	if !m.complete {
		return errFirstModule
	}

	op.IV = m.parameter
	if op.Mechanism == pkcs11.CKM_AES_GCM {
		p := slices.Concat(m.words(6), m.words(5)) // CK_GCM_PARAMS, with ulIvBits or without
		if p == nil || p[len(p)-1]%8 != 0 {
			return refusal(pkcs11.CKR_MECHANISM_PARAM_INVALID, "the parameter of AES-GCM is missing, or is not a CK_GCM_PARAMS")
		}
		op.IV = m.pointee
		op.AAD = m.aad
		op.Tag = int(min(p[len(p)-1]/8, 1<<10))
	}

	r := op.request(nil)
	r.Decrypt = false
	if err := r.Check(); err != nil {
		return &failure{pkcs11.CKR_MECHANISM_PARAM_INVALID, err.Error()}
	}
	return nil
}

func (op *operation) request(data []byte) p11client.Secret {
	return p11client.Secret{Key: op.Key, Scheme: algorithms[op.Mechanism].scheme, Data: data, Decrypt: op.Kind == decrypting,
		Hash: op.Hash, IV: op.IV, AAD: op.AAD, Tag: op.Tag}
}

// applySecretKey has a node apply the key, and checks the size of the result.
func (c *call) applySecretKey(op *operation, data []byte, size int) (result []byte, err error) {
	if len(c.proof) == 0 {
		return nil, c.requireLogin()
	}

	r := op.request(data)
	switch {
	case op.Derived != nil:
		return applyDerived(op.Derived, r)
	case op.Wrapped != nil:
		result, err = c.slot.Unwrap(c.ctx, c.proof, p11client.Unwrap{Key: *op.Wrapped, Use: &r})
	default:
		result, err = c.slot.Secret(c.ctx, c.proof, r)
	}
	if err == nil && len(result) != size {
		return nil, refusal(pkcs11.CKR_DEVICE_ERROR, "a node returned %d bytes instead of %d", len(result), size)
	}
	return result, err
}

func (c *call) verifyMAC(op *operation, mac []byte) error {
	if len(mac) != op.Size {
		return status(pkcs11.CKR_SIGNATURE_LEN_RANGE)
	}
	right, err := c.applySecretKey(op, op.Input, op.Size)
	if err == nil && !hmac.Equal(right, mac) {
		err = status(pkcs11.CKR_SIGNATURE_INVALID)
	}
	return err
}

// unpads reports whether the operation removes padding at its end.
func (op *operation) unpads() bool {
	return op.Mechanism == pkcs11.CKM_AES_CBC_PAD && op.Kind == decrypting
}

// outputSize returns the size of the output if AES has total bytes of input waiting. It includes any padding.
func (op *operation) outputSize(total int, last bool) int {
	blocks := total / aes.BlockSize * aes.BlockSize
	switch gcm := op.Mechanism == pkcs11.CKM_AES_GCM; {
	case gcm && !last:
		return 0
	case gcm && op.Kind == encrypting:
		return total + op.Tag
	case gcm:
		return max(total-op.Tag, 0)
	case op.unpads() && !last && blocks == total: // the last block may be the one with the padding
		return max(blocks-aes.BlockSize, 0)
	case op.Mechanism == pkcs11.CKM_AES_CBC_PAD && op.Kind == encrypting && last:
		return blocks + aes.BlockSize
	}

	return blocks
}

// cipher is a step of AES. It changes nothing if the program only asks for the size of the output, or has too little room for it.
func (c *call) cipher(op *operation, last bool) error {
	input := c.arguments.next()
	query := c.arguments.next().number
	if query > 0 { // only the size of the output is wanted; query is the size of the input plus one
		c.results = []field{{number: uint64(op.outputSize(len(op.Input)+int(min(query-1, maxMessage)), last))}}
		return nil
	}

	data := slices.Concat(op.Input, input.data)
	defer clear(data)
	size := op.outputSize(len(data), last)
	if err := op.checkLength(len(data), last); err != nil {
		return err
	}
	// input.number is the size of the program's buffer. With padding to remove, the size of the output is known only after the decryption.
	if uint64(size) > input.number && !(op.unpads() && last) {
		c.results = []field{{number: uint64(size)}}
		return nil
	}

	var result []byte
	var err error
	switch {
	case op.Mechanism != pkcs11.CKM_AES_GCM:
		result, err = c.applyCBC(op, data, size, last)
	case last:
		result, err = c.applySecretKey(op, data, size)
	}

	switch {
	case err != nil:
		return err
	case uint64(len(result)) > input.number:
		c.results = []field{{number: uint64(len(result))}}
		return nil
	case last:
		c.removeRecord(recordOperation)
	default:
		op.Input = data[size:]
		op.Updated = true
		storeRecord(c, recordOperation, op)
	}

	c.result(result)
	return nil
}

func (op *operation) checkLength(total int, last bool) error {
	rv := uint64(pkcs11.CKR_DATA_LEN_RANGE)
	plain := total
	if op.Kind == decrypting {
		rv = pkcs11.CKR_ENCRYPTED_DATA_LEN_RANGE
		plain = total - op.Tag
	}

	switch gcm := op.Mechanism == pkcs11.CKM_AES_GCM; {
	case gcm && plain > p11client.MaxSecret:
		return refusal(rv, "AES-GCM takes at most %d bytes of plain text: encrypt a key for the data instead", p11client.MaxSecret)
	case !last:
	case plain < 0:
		return refusal(rv, "the ciphertext is shorter than its tag")
	case gcm || (op.Mechanism == pkcs11.CKM_AES_CBC_PAD && op.Kind == encrypting):
	case total%aes.BlockSize != 0 || (total == 0 && op.unpads()):
		return refusal(rv, "the input of AES-CBC does not end with a whole block of 16 bytes")
	}

	return nil
}

// applyCBC applies CBC to the first size bytes of data and their padding, and advances the IV.
func (c *call) applyCBC(op *operation, data []byte, size int, last bool) (result []byte, err error) {
	if padding := size - len(data); padding > 0 {
		data = slices.Concat(data, bytes.Repeat([]byte{byte(padding)}, padding))
		defer clear(data)
	}

	for part := range slices.Chunk(data[:size], p11client.MaxSecret) {
		out, err := c.applySecretKey(op, part, len(part))
		if err != nil {
			return nil, err
		}
		result = append(result, out...)
		if op.Kind == encrypting {
			part = out
		}
		op.IV = bytes.Clone(part[len(part)-aes.BlockSize:])
	}

	if !op.unpads() || !last {
		return result, nil
	}

	padding := int(result[size-1])
	if padding == 0 || padding > aes.BlockSize || !bytes.HasSuffix(result, bytes.Repeat([]byte{byte(padding)}, padding)) {
		return nil, refusal(pkcs11.CKR_ENCRYPTED_DATA_INVALID, "the ciphertext cannot be decrypted with this key and mechanism")
	}
	return result[:size-padding], nil
}

// secretToGenerate reads the template of C_GenerateKey.
func secretToGenerate(typ uint64, t template) (g p11client.Generate, err error) {
	g = p11client.Generate{Type: p11client.Generic, Label: t.label(""), ID: t.bytes(pkcs11.CKA_ID, nil), Temporary: !t.flag(pkcs11.CKA_TOKEN, false)}
	possible := p11client.UseSign | p11client.UseVerify
	if typ == pkcs11.CKK_AES {
		g.Type = p11client.AES
		possible = p11client.UseEncrypt | p11client.UseDecrypt | p11client.UseWrapping
	}

	size := t.number(pkcs11.CKA_VALUE_LEN)
	if size == unavailable {
		return g, refusal(pkcs11.CKR_TEMPLATE_INCOMPLETE, "a secret key needs CKA_VALUE_LEN")
	}

	g.Bits = 8 * int(min(size, 1<<20))
	g.Asked = t.asked(p11client.SecretKey)
	for attribute, usage := range usageAttributes {
		// Each usage that the type allows is on by default, except wrapping and unwrapping.
		if t.flag(attribute, usage&p11client.UseWrapping == 0) {
			g.Usage |= usage & possible
		}
	}

	if g.Usage&^p11client.UseVerify == 0 {
		return g, refusal(pkcs11.CKR_TEMPLATE_INCONSISTENT,
			"clients could not use this secret key: an AES key must encrypt, decrypt or wrap, and an HMAC key must sign")
	}
	return g, nil
}

func (c *call) generateSecret() error {
	newHandle := c.arguments.next().number
	m := c.arguments.mechanism()
	t := c.arguments.template()
	a, err := m.algorithm(pkcs11.CKF_GENERATE)
	if err != nil {
		return err
	}

	g, err := secretToGenerate(a.keyType, t)
	if err != nil {
		return err
	}
	if err := c.checkTemplate(t, p11client.SecretKey, a.keyType); err != nil {
		return err
	}

	objects, err := c.generateOnNode(m.typ, g)
	if err != nil {
		return err
	}
	if g.Temporary && len(objects) == 1 && !t.flag(pkcs11.CKA_EXTRACTABLE, true) { // its node keeps it extractable, in case it is made permanent
		objects = slices.Clone(objects)
		objects[0].Details.Extractable = false
	}
	return c.replyCreatedKey(objects, p11client.SecretKey, g, newHandle)
}
