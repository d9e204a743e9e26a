// This file runs the operations that have Init, Update and Final functions: signing, verifying, encrypting, decrypting and hashing.
// Their state is a record, which the module stores between calls.

package cryptoki

import (
	"crypto"
	"crypto/aes"
	"crypto/ed25519"
	"crypto/x509/pkix"
	"encoding"
	"encoding/asn1"
	"hash"
	"slices"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// An operationKind is a kind of operation. Its value is the flag of the mechanisms for it.
type operationKind uint64

const (
	signing    operationKind = pkcs11.CKF_SIGN
	verifying  operationKind = pkcs11.CKF_VERIFY
	decrypting operationKind = pkcs11.CKF_DECRYPT
	encrypting operationKind = pkcs11.CKF_ENCRYPT
	digesting  operationKind = pkcs11.CKF_DIGEST
)

func (k operationKind) private() bool { return k == signing || k == decrypting }
func (k operationKind) cipher() bool  { return k == encrypting || k == decrypting }

// An operation is the record of a session's active operation. Never reuse a field number.
type operation struct {
	Kind      operationKind `cbor:"1,keyasint"`
	Mechanism uint64        `cbor:"2,keyasint"`
	Size      int           `cbor:"3,keyasint"`           // of the result; for plain text, the upper limit
	Key       string        `cbor:"4,keyasint,omitempty"` // the Ref of a private or secret key
	Public    []byte        `cbor:"5,keyasint,omitempty"` // or a public key
	Hash      crypto.Hash   `cbor:"6,keyasint,omitempty"` // this and the next three come from the parameter
	MGF       crypto.Hash   `cbor:"7,keyasint,omitempty"`
	Salt      int           `cbor:"8,keyasint,omitempty"`
	Label     []byte        `cbor:"9,keyasint,omitempty"`
	Updated   bool          `cbor:"10,keyasint,omitempty"`
	Input     []byte        `cbor:"11,keyasint,omitempty"` // the input so far, or the state of its hash

	IV  []byte `cbor:"12,keyasint,omitempty"` // with CBC, for the next block
	AAD []byte `cbor:"13,keyasint,omitempty"`
	Tag int    `cbor:"14,keyasint,omitempty"` // in bytes

	Unhashed bool   `cbor:"15,keyasint,omitempty"` // the key allows only a mechanism that hashes, so the node needs the message
	Message  []byte `cbor:"16,keyasint,omitempty"`

	Wrapped *p11client.Wrapped `cbor:"20,keyasint,omitempty"` // instead of Key
	Derived []byte             `cbor:"21,keyasint,omitempty"` // likewise: the value of a derived key
}

// resultSize returns the size of a key's signatures and ciphertexts.
func resultSize(k *pubkey.Key) int {
	switch {
	case k.Type == pubkey.RSA:
		return (k.Bits + 7) / 8
	case k.Type == pubkey.EC:
		return len(k.Point()) - 1
	case pubkey.IsMLDSA(k.Type):
		return k.MLDSA().Scheme().SignatureSize()
	}
	return ed25519.SignatureSize
}

func (c *call) initOperation(k operationKind) error {
	m := c.arguments.mechanism()
	handle := c.arguments.next().number
	if len(c.operation) > 0 {
		return status(pkcs11.CKR_OPERATION_ACTIVE)
	}

	a, err := m.algorithm(uint64(k))
	if err != nil {
		return err
	}

	op := &operation{Kind: k, Mechanism: m.typ}
	var key *object
	if k == digesting {
		op.Size = a.hash.Size()
	} else if key, err = c.object(handle, pkcs11.CKR_KEY_HANDLE_INVALID); err != nil {
		return err
	} else if err := op.chooseKey(key, a); err != nil {
		return err
	}

	if err := op.readParameter(m, a); err != nil {
		return err
	}

	if k == encrypting && !a.secret() {
		if err := c.checkDecryptable(op, key); err != nil {
			return err
		}
	}

	storeRecord(c, recordOperation, op)
	c.reusable = op.IV == nil && op.Derived == nil // a node checks its key and the login when they are used; an IV does not come again
	return nil
}

func (op *operation) chooseKey(o *object, a algorithm) error {
	if a.secret() {
		return op.chooseSecret(o, a)
	}

	class := p11client.PublicKey
	usage := p11client.UseSign
	if op.Kind.private() {
		class = p11client.PrivateKey
	}
	if op.Kind.cipher() {
		usage = p11client.UseDecrypt
	}

	switch key := o.key(); {
	case o.Class == p11client.Certificate:
		return refusal(pkcs11.CKR_KEY_HANDLE_INVALID, "%q is a certificate, not a key", o.Label)
	case key == nil || keyType(key) != a.keyType:
		return refusal(pkcs11.CKR_KEY_TYPE_INCONSISTENT, "mechanism %#x does not fit the type of the key %q", op.Mechanism, o.Label)
	case o.Class != class || o.Usage&usage == 0:
		return refusal(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, "the attributes of the key %q do not allow this use", o.Label)
	}

	op.Size = resultSize(o.key())
	if op.Kind.private() {
		op.Key = o.Ref
		op.Unhashed = a.hash != 0 && slices.Contains(o.Mechanisms, uint32(op.Mechanism)) && !slices.Contains(o.Mechanisms, uint32(hsmMechanisms[a.scheme]))
	} else {
		op.Public = o.Value
	}
	return nil
}

// activeOperation returns the session's operation. The module ends it after any failure but CKR_OPERATION_NOT_INITIALIZED.
func (c *call) activeOperation(k operationKind) (*operation, error) {
	var op operation
	if len(c.operation) > 0 && decoding.Unmarshal(c.operation, &op) != nil {
		return nil, errMalformed
	}
	if op.Kind != k {
		return nil, status(pkcs11.CKR_OPERATION_NOT_INITIALIZED)
	}
	if algorithms[op.Mechanism].flags&uint64(k) == 0 || op.Size < 0 || op.Tag < 0 || op.Tag > aes.BlockSize {
		return nil, errMalformed
	}
	return &op, nil
}

// hasher returns the hash of the input so far, and nil if the mechanism takes the input as it is.
func (op *operation) hasher() (hash.Hash, error) {
	a := algorithms[op.Mechanism]
	if a.hash == 0 || a.secret() {
		return nil, nil
	}
	h := a.hash.New()
	if op.Updated && h.(encoding.BinaryUnmarshaler).UnmarshalBinary(op.Input) != nil {
		return nil, errMalformed
	}
	return h, nil
}

// inputLimit returns how much input a mechanism that does not hash can take.
func (op *operation) inputLimit() int {
	switch a := algorithms[op.Mechanism]; {
	case a.secret():
		return p11client.MaxSecret
	case a.scheme == p11client.MLDSA || a.scheme == p11client.EdDSA:
		return p11client.MaxMessage
	}
	return p11client.MaxDigest
}

// add appends input. After the last part, op.Input holds the data to apply the key to, or the digest.
func (op *operation) add(data []byte, last bool) error {
	h, err := op.hasher()
	if err != nil {
		return err
	}

	op.Updated = true
	if h == nil {
		// The limit does not apply to the last part of a verification with a public key: that input is neither stored nor sent to a node.
		unlimited := op.Public != nil && op.Kind == verifying && last
		if limit := op.inputLimit(); len(op.Input)+len(data) > limit && !unlimited {
			return refusal(pkcs11.CKR_DATA_LEN_RANGE, "this mechanism takes at most %d bytes", limit)
		}
		op.Input = slices.Concat(op.Input, data)
		return nil
	}

	if op.Unhashed {
		if len(op.Message)+len(data) > p11client.MaxMessage {
			return refusal(pkcs11.CKR_DATA_LEN_RANGE, "the key allows only a mechanism that hashes, so it signs at most %d bytes", p11client.MaxMessage)
		}
		op.Message = slices.Concat(op.Message, data)
	}

	h.Write(data)
	if !last {
		op.Input, err = h.(encoding.BinaryMarshaler).MarshalBinary()
		return err
	}

	op.Input = h.Sum(nil)
	if a := algorithms[op.Mechanism]; a.scheme == p11client.RSAPKCS1 {
		op.Input, err = asn1.Marshal(struct { // DigestInfo (RFC 8017, section 9.2)
			Algorithm pkix.AlgorithmIdentifier
			Digest    []byte
		}{pkix.AlgorithmIdentifier{Algorithm: findHashFamily(func(h hashFamily) bool { return h.hash == a.hash }).oid, Parameters: asn1.NullRawValue}, op.Input})
	}
	return err
}

func (c *call) update(k operationKind) error {
	op, err := c.activeOperation(k)
	if err != nil {
		return err
	}
	if algorithms[op.Mechanism].keyType == pkcs11.CKK_AES {
		return c.cipher(op, false)
	}
	if err := op.add(c.arguments.next().data, false); err != nil {
		return err
	}
	if query := c.arguments.next().number != 0; !query {
		storeRecord(c, recordOperation, op)
	}
	c.result(nil) // RSA has no output before the end
	return nil
}

func (c *call) singlePart(k operationKind) error {
	op, err := c.activeOperation(k)
	if err != nil {
		return err
	}
	if op.Updated {
		return refusal(pkcs11.CKR_OPERATION_ACTIVE, "an operation in several parts must end with its final function")
	}
	return c.finish(op)
}

func (c *call) final(k operationKind) error {
	op, err := c.activeOperation(k)
	if err != nil {
		return err
	}
	return c.finish(op)
}

// finish ends an operation, unless the program only asks for the size of the result or has too little room for it.
func (c *call) finish(op *operation) error {
	a := algorithms[op.Mechanism]
	if a.keyType == pkcs11.CKK_AES {
		return c.cipher(op, true)
	}

	input := c.arguments.next()
	second := c.arguments.next()
	if op.Kind == verifying {
		c.removeRecord(recordOperation)
		if err := op.add(input.data, true); err != nil {
			return err
		}
		if a.secret() {
			return c.verifyMAC(op, second.data)
		}
		return op.verify(second.data)
	}

	// room is the size of the program's buffer. A plain text can be shorter than op.Size, so a decryption runs before room is judged.
	room := input.number
	query := second.number != 0
	if query || (room < uint64(op.Size) && op.Kind != decrypting) {
		c.results = []field{{number: uint64(op.Size)}}
		c.reusable = query && len(c.operation) <= p11client.MaxDigest // the module would keep a copy of the record
		return nil
	}

	if err := op.add(input.data, true); err != nil {
		return err
	}

	result, err := c.compute(op)
	if err != nil {
		return err
	}
	if uint64(len(result)) > room {
		c.results = []field{{number: uint64(len(result))}}
		return nil
	}

	c.removeRecord(recordOperation)
	c.result(result)
	return nil
}

// pkcs1Padding is the minimum padding of PKCS #1 v1.5.
const pkcs1Padding = 11

// compute returns the result of an operation that has all its input.
func (c *call) compute(op *operation) ([]byte, error) {
	if op.Kind.private() && len(c.proof) == 0 {
		return nil, c.requireLogin()
	}

	scheme := algorithms[op.Mechanism].scheme
	switch op.Kind {
	case signing:
		if scheme == p11client.HMAC {
			return c.applySecretKey(op, op.Input, op.Size)
		}
		if err := op.checkSigned(); err != nil {
			return nil, err
		}
		r := p11client.Sign{Key: op.Key, Scheme: scheme, Data: op.Input, Hash: op.Hash, Salt: op.Salt}
		if op.Unhashed {
			r.Message = op.Message
			r.MessageHash = algorithms[op.Mechanism].hash
		}
		return c.slot.Sign(c.ctx, c.proof, r)
	case decrypting:
		if len(op.Input) != op.Size {
			return nil, refusal(pkcs11.CKR_ENCRYPTED_DATA_LEN_RANGE, "the ciphertext has %d bytes, and the key needs %d", len(op.Input), op.Size)
		}
		return c.slot.Decrypt(c.ctx, c.proof, p11client.Decrypt{Key: op.Key, Scheme: scheme, Data: op.Input, Hash: op.Hash, MGFHash: op.MGF, Label: op.Label})
	case encrypting:
		return op.encrypt()
	}

	return op.Input, nil
}

// checkSigned refuses input whose length does not fit the mechanism.
func (op *operation) checkSigned() error {
	fits := true
	switch algorithms[op.Mechanism].scheme {
	case p11client.RSAPKCS1:
		fits = len(op.Input) <= op.Size-pkcs1Padding
	case p11client.RSAPSS:
		fits = isOfferedHash(op.Hash) && len(op.Input) == op.Hash.Size()
	case p11client.ECDSA:
		fits = len(op.Input) > 0
	}
	if !fits {
		return refusal(pkcs11.CKR_DATA_LEN_RANGE, "%d bytes do not fit mechanism %#x with this key", len(op.Input), op.Mechanism)
	}
	return nil
}

// isOfferedHash reports whether the token offers a hash function that was read from a record.
func isOfferedHash(with crypto.Hash) bool {
	return slices.ContainsFunc(hashFamilies, func(h hashFamily) bool { return h.hash == with })
}
