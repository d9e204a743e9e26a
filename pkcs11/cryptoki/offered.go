// This file decides which mechanisms the token lists, from what the slot's HSMs have and what the client may do.

package cryptoki

import (
	"cmp"
	"crypto"
	"fmt"
	"maps"
	"slices"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// keySizes are the smallest and largest keys: in bits, for AES and HMAC in bytes, and for ML-DSA in bytes of the public key.
var keySizes = map[uint64]p11client.Sizes{pkcs11.CKK_RSA: {1024, 16384}, pkcs11.CKK_EC: {224, 521}, ckkEdwards: {255, 256}, ckkMLDSA: {1312, 2592},
	pkcs11.CKK_AES: {16, 32}, pkcs11.CKK_GENERIC_SECRET: {32, 512}}

// newKeySizes replace keySizes for the mechanisms that create keys.
var newKeySizes = map[uint64]p11client.Sizes{pkcs11.CKK_RSA: {2048, 4096}, pkcs11.CKK_EC: {256, 521}, pkcs11.CKK_GENERIC_SECRET: {256, 512}}

// newKeyBits has the sizes in which nodes create the keys whose template names a size.
var newKeyBits = map[uint64][]int{pkcs11.CKK_RSA: {2048, 3072, 4096}, pkcs11.CKK_AES: {128, 192, 256}, pkcs11.CKK_GENERIC_SECRET: {256, 384, 512}}

// hsmMechanisms has the mechanism that an HSM needs for a scheme. The agent hashes and pads.
var hsmMechanisms = map[p11client.Scheme]uint64{p11client.RSAPKCS1: pkcs11.CKM_RSA_PKCS, p11client.RSAPSS: pkcs11.CKM_RSA_PKCS_PSS,
	p11client.ECDSA: pkcs11.CKM_ECDSA, p11client.AESCBC: pkcs11.CKM_AES_CBC}

var secretRights = map[uint64]p11client.Right{pkcs11.CKK_AES: p11client.RightAES, pkcs11.CKK_GENERIC_SECRET: p11client.RightHMAC}

// offered returns the mechanisms that at least one HSM of the slot has, with their key sizes. Those for secret and data keys need their right.
// If no node has reported its mechanisms, it assumes all that HSMs commonly have.
func (c *call) offered() map[uint64]p11client.Sizes {
	hsms := c.slot.Abilities(c.ctx)
	client := c.slot.Welcome()
	all := map[uint64]p11client.Sizes{}
	for number, a := range algorithms {
		sizes := keySizes[a.keyType]
		has := a.keyType != ckkMLDSA
		if own, limited := newKeySizes[a.keyType]; limited && a.scheme == "" { // only the mechanisms that create keys have no scheme
			sizes = own
		} else if a.scheme == p11client.ECDH {
			sizes = p11client.Sizes{256, 384}
		}

		if hsms != nil && a.flags != pkcs11.CKF_DIGEST {
			needed := number
			if base, found := hsmMechanisms[a.scheme]; found {
				needed = base
			}
			var theirs p11client.Sizes
			if theirs, has = hsms.Mechanisms[needed]; theirs[1] > 0 {
				sizes = p11client.Sizes{max(sizes[0], theirs[0]), min(sizes[1], theirs[1])}
			}
		}

		if right := cmp.Or(dataKeyRights[a.scheme], secretRights[a.keyType]); has && sizes[0] <= sizes[1] && (right == "" || client.May(right)) {
			all[number] = sizes
		}
	}

	return all
}

// lacksSize reports whether a mechanism that creates keys is offered, but not for keys of this many bits.
func (c *call) lacksSize(mechanism uint64, bits int) bool {
	keyType := algorithms[mechanism].keyType
	sizes, offered := c.offered()[mechanism]
	known, sized := newKeyBits[keyType]
	outside := keyType == pkcs11.CKK_RSA && (uint64(bits) < sizes[0] || uint64(bits) > sizes[1]) // HSMs report sizes only for RSA
	return offered && sized && (outside || !slices.Contains(known, bits))
}

func (c *call) mechanismList() error {
	c.result(ulongs(slices.Sorted(maps.Keys(c.offered()))...))
	return nil
}

func (c *call) mechanismInfo() error {
	number := c.arguments.next().number
	sizes, ok := c.offered()[number]
	if !ok {
		return status(pkcs11.CKR_MECHANISM_INVALID)
	}
	c.result(ulongs(sizes[0], sizes[1], algorithms[number].flags))
	return nil
}

// checkDecryptable refuses to encrypt for a key of the slot in a way that none of its HSMs can decrypt. No list tells the hashes
// that a module has for OAEP, so a node tries them once.
func (c *call) checkDecryptable(op *operation, public *object) error {
	r := p11client.Decrypt{Key: public.Ref, Scheme: algorithms[op.Mechanism].scheme, Hash: op.Hash, MGFHash: op.MGF, Label: op.Label}
	if r.Key == "" { // a program's own copy of a public key
		all := c.indexOf(c.slot.Known()).all
		if i := slices.IndexFunc(all, func(o *object) bool { return o.Class == p11client.PrivateKey && slices.Equal(o.Value, public.Value) }); i >= 0 {
			r.Key = all[i].Ref
		}
	}

	way := fmt.Sprint(r.Key, r.Scheme, r.Hash, r.MGFHash, len(r.Label) > 0)
	if _, tried := c.decryptable.Load(way); tried || r.Key == "" || c.slot.Abilities(c.ctx) == nil {
		return nil
	}

	switch err := c.slot.TryDecrypt(c.ctx, r); p11client.CodeOf(err) {
	case "":
		if !public.onToken() { // session keys come and go without limit
			return nil
		}
		c.decryptable.Store(way, true)
		return nil
	case p11client.Unsupported:
		hint := "choose another mechanism"
		if op.Hash > crypto.SHA1 || len(op.Label) > 0 {
			hint = "some HSMs have OAEP only with SHA-1, and without a label"
		}
		return refusal(pkcs11.CKR_MECHANISM_PARAM_INVALID, "nothing was encrypted, because no HSM of the slot could decrypt it: %s", hint)
	default:
		return err
	}
}
