package explore

import (
	"crypto/aes"
	"crypto/subtle"
	"errors"
	"slices"
	"strings"

	"github.com/miekg/pkcs11"
)

// An AES key takes part in histories like a key pair. In place of a public key and a signature it has its proof: the bytes whose
// SHA-256 is its fingerprint (syncpkg/FORMAT.md). Only a program that can encrypt with the key can compute them.

const proofPrefix = "keyferry-secretAES"

// unfit has the actions that are not for a kind of key. HTTPS clients, and the one that is limited to a key, have no right for AES.
var unfit = map[string][]string{
	symmetric: {"certify", "import-certificate", "program-certify", "client-certify", "set-purpose", "take-issuer-id", "move-label",
		"grant-key", "request-key", "replace-credential", "client-set-subject"},
	frozen: {"rename-key", "client-rename", "program-rename", "take-issuer-id", "move-label", "client-set-subject"},
}

// forMasters has the only actions for a master escrow key.
var forMasters = []string{"remove-key", "destroy-key", "program-delete", "program-delete-everywhere", "decide-deletion", "confirm-loss", "accept-key",
	"restore-key", "remove-master"}

// fits reports whether an action is for the kind of key that a step has or creates.
func (w *world) fits(t target) bool {
	if t.how == wrapping {
		return w.program.derives()
	}
	if t.how == symmetric || t.how == frozen {
		return w.program.hasSecrets()
	}
	if t.k != nil && t.k.kind == master {
		return slices.Contains(forMasters, t.action)
	}
	return t.k == nil || !slices.Contains(unfit[t.k.kind], t.action)
}

func isProof(public []byte) bool { return strings.HasPrefix(string(public), proofPrefix) }

// proof computes the check value of an AES key: the CMAC (RFC 4493) of a text of two blocks. It returns nil if the key does not encrypt.
func (s session) proof(key pkcs11.ObjectHandle) []byte {
	if wraps, _ := s.value(key, pkcs11.CKA_WRAP); slices.Equal(wraps, []byte{1}) { // only a program on a node gets a copy that encrypts
		key, _ = s.p.CopyObject(s.h, key, []*pkcs11.Attribute{attribute(pkcs11.CKA_TOKEN, false), attribute(pkcs11.CKA_ENCRYPT, true)})
		defer s.p.DestroyObject(s.h, key)
	}

	encrypt := func(blocks []byte) []byte {
		if s.p.EncryptInit(s.h, cbc, key) != nil {
			return nil
		}
		out, _ := s.p.Encrypt(s.h, blocks)
		return out
	}

	subkey := encrypt(make([]byte, aes.BlockSize))
	if subkey == nil {
		return nil
	}

	// Doubling twice in GF(2^128) gives the subkey K2, which CMAC uses for a padded last block.
	for range 2 {
		carry := subkey[0] >> 7 * 0x87
		for i := aes.BlockSize - 1; i >= 0; i-- {
			subkey[i], carry = subkey[i]<<1^carry, subkey[i]>>7
		}
	}

	text := []byte("keyferry-sync-package/1 check\x80\x00\x00")
	subtle.XORBytes(text[aes.BlockSize:], text[aes.BlockSize:], subkey)
	if mac := encrypt(text); mac != nil {
		return append([]byte(proofPrefix), mac[aes.BlockSize:]...)
	}
	return nil
}

func (s session) createSecret(c call) error {
	template := []*pkcs11.Attribute{attribute(pkcs11.CKA_LABEL, c.Label), attribute(pkcs11.CKA_ID, c.ID), attribute(pkcs11.CKA_VALUE_LEN, 32),
		attribute(pkcs11.CKA_WRAP, false), attribute(pkcs11.CKA_UNWRAP, false)}
	for _, set := range []uint{pkcs11.CKA_TOKEN, pkcs11.CKA_PRIVATE, pkcs11.CKA_SENSITIVE, pkcs11.CKA_EXTRACTABLE, pkcs11.CKA_ENCRYPT} {
		template = append(template, attribute(set, true))
	}
	_, err := s.p.GenerateKey(s.h, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_GEN, nil)}, template)
	return err
}

// keys finds private and secret keys, and returns the number of the former.
func (s session) keys(with ...*pkcs11.Attribute) ([]pkcs11.ObjectHandle, int, error) {
	private, err := s.find(pkcs11.CKO_PRIVATE_KEY, with...)
	secret, other := s.find(pkcs11.CKO_SECRET_KEY, with...)
	return append(private, secret...), len(private), errors.Join(err, other)
}
