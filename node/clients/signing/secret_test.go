package signing

import (
	"bytes"
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rsa"
	"crypto/sha256"
	"maps"
	"slices"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pkcs11/p11clienttest"
)

func (a agent) secret(r p11client.Secret) ([]byte, error) {
	d, err := p11client.OpSecret.Call(a.conn, a.Proof, r)
	return d.Bytes, err
}

// TestKeysOfOtherPrograms uses secret keys whose values the test knows, and a private key that allows only one mechanism.
func TestKeysOfOtherPrograms(t *testing.T) {
	t.Parallel()
	module := hsmtest.SoftHSM(t, t.TempDir())
	s := newSiteOn(t, module)

	other := hsmtest.NewForeign(t, module, "code", hsmtest.Code)
	value := func(name string) []byte { return bytes.Repeat([]byte(name[:1]), 32) }
	create := func(label string, keyType uint, more hsmtest.Template) {
		key := hsmtest.Template{pkcs11.CKA_CLASS: pkcs11.CKO_SECRET_KEY, pkcs11.CKA_KEY_TYPE: keyType, pkcs11.CKA_TOKEN: true, pkcs11.CKA_SENSITIVE: true,
			pkcs11.CKA_LABEL: label, pkcs11.CKA_ID: label, pkcs11.CKA_VALUE: value(label), pkcs11.CKA_WRAP: false, pkcs11.CKA_UNWRAP: false}
		maps.Copy(key, more)
		other.CreateFrom(key)
	}

	create("aes", pkcs11.CKK_AES, nil)
	create("hmac", pkcs11.CKK_GENERIC_SECRET, nil)
	create("only encrypts", pkcs11.CKK_AES, hsmtest.Template{pkcs11.CKA_DECRYPT: false})
	create("wraps", pkcs11.CKK_AES, hsmtest.Template{pkcs11.CKA_WRAP: true})
	create("unwraps", pkcs11.CKK_AES, hsmtest.Template{pkcs11.CKA_UNWRAP: true})
	create("derives", pkcs11.CKK_AES, hsmtest.Template{pkcs11.CKA_DERIVE: true})
	create("twin", pkcs11.CKK_AES, nil)
	create("twin that wraps", pkcs11.CKK_AES, hsmtest.Template{pkcs11.CKA_WRAP: true}) // with the same value
	create("later", pkcs11.CKK_AES, nil)
	for label, only := range map[string]uint{"limited": pkcs11.CKM_SHA256_RSA_PKCS, "mail": pkcs11.CKM_RSA_PKCS_OAEP} {
		other.GeneratePair(pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, hsmtest.Template{pkcs11.CKA_MODULUS_BITS: 2048},
			hsmtest.Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_LABEL: label, pkcs11.CKA_ID: label, pkcs11.CKA_ALLOWED_MECHANISMS: hsmtest.Number(only)})
	}

	s.list(t)
	o, err := s.token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}

	keys := map[string]hsm.Key{}
	ref := map[string]string{}
	for _, k := range o.Keys {
		keys[k.Label] = k
		ref[k.Label] = keyforms.Fingerprint(k)
	}

	mux := new(p11client.Mux)
	s.Handle(mux)
	enroll := func(name string, rights ...string) agent {
		c := p11clienttest.Enroll(t, s.h.Cluster, mux, model.Client{Name: name, Slot: "code", Rights: rights})
		return agent{c, c.Conn(t, mux)}
	}

	both := enroll("both", model.RightAES, model.RightHMAC)
	macs := enroll("macs", model.RightHMAC)
	earlier := enroll("earlier", model.RightSign, model.RightDecrypt)
	iv := []byte("sixteen bytes iv")
	text := bytes.Repeat([]byte("a data key, 16 B"), 3)
	gcm := func(key string) p11client.Secret {
		return p11client.Secret{Key: ref[key], Scheme: p11client.AESGCM, Data: text, IV: iv[:12], AAD: []byte("context"), Tag: 16}
	}

	t.Run("results are those of Go", func(t *testing.T) {
		block, _ := aes.NewCipher(value("aes"))
		aead, _ := cipher.NewGCM(block)
		chained := slices.Clone(text)
		cipher.NewCBCEncrypter(block, iv).CryptBlocks(chained, chained)
		empty := gcm("aes")
		largest := gcm("aes")
		empty.Data = nil

		largest.Data = make([]byte, p11client.MaxSecret)
		largest.AAD = make([]byte, p11client.MaxAAD)
		for _, r := range []p11client.Secret{gcm("aes"), empty, largest, {Key: ref["aes"], Scheme: p11client.AESCBC, Data: text, IV: iv}} {
			want := chained
			plain := r.Data
			if r.Scheme == p11client.AESGCM {
				want = aead.Seal(nil, r.IV, r.Data, r.AAD)
			}
			if got, err := both.secret(r); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s of %d bytes: %v", r.Scheme, len(plain), err)
			}
			r.Data = want
			r.Decrypt = true
			if got, err := both.secret(r); err != nil || !bytes.Equal(got, plain) {
				t.Errorf("%s back to %d bytes: %v", r.Scheme, len(plain), err)
			}
		}

		for _, message := range [][]byte{text, nil} {
			mac := hmac.New(sha256.New, value("hmac"))
			mac.Write(message)
			got, err := macs.secret(p11client.Secret{Key: ref["hmac"], Scheme: p11client.HMAC, Hash: crypto.SHA256, Data: message})
			if err != nil || !bytes.Equal(got, mac.Sum(nil)) {
				t.Errorf("HMAC of %d bytes: %x, %v", len(message), got, err)
			}
		}
	})

	t.Run("refusals", func(t *testing.T) {
		refusedWith(t, p11client.RightDenied, `the right "aes"`)(earlier.secret(gcm("aes")))
		refusedWith(t, p11client.RightDenied, `the right "aes"`)(macs.secret(gcm("aes")))
		refusedWith(t, p11client.KeyDenied, `the right "aes"`)(macs.secret(p11client.Secret{Key: ref["aes"], Scheme: p11client.HMAC, Hash: crypto.SHA256}))
		refusedWith(t, p11client.KeyDenied, "secret key")(earlier.sign(p11client.Sign{Key: ref["hmac"], Scheme: p11client.ECDSA, Data: text}))
		refusedWith(t, p11client.Invalid, "does not fit")(both.secret(gcm("hmac")))
		refusedWith(t, p11client.Invalid, "does not fit")(both.secret(gcm("p256")))
		refusedWith(t, p11client.Unsupported, "too short")(both.secret(p11client.Secret{Key: ref["hmac"], Scheme: p11client.HMAC, Hash: crypto.SHA512}))
		for _, key := range []string{"wraps", "unwraps", "derives", "twin"} {
			refusedWith(t, p11client.KeyUnusable, "may wrap, unwrap or derive")(both.secret(gcm(key)))
		}

		r := gcm("only encrypts")
		r.Decrypt = true
		refusedWith(t, p11client.KeyUnusable, "do not allow it to decrypt")(both.secret(r))
		r.Key = ref["aes"]
		refusedWith(t, p11client.BadCiphertext, "cannot be decrypted")(both.secret(r))
		r.IV = nil
		refusedWith(t, p11client.Invalid, "must supply")(both.secret(r))

		other.AllowDerive([]byte("later")) // the node has not listed its token since
		if got, err := both.secret(gcm("later")); err == nil {
			t.Errorf("a key that may now derive has encrypted: %x", got)
		}
	})

	t.Run("a mechanism that hashes", func(t *testing.T) {
		digest := sha256.Sum256(text)
		r := p11client.Sign{Key: ref["limited"], Scheme: p11client.RSAPKCS1, Data: hsm.DigestInfo(crypto.SHA256, digest[:])}
		refusedWith(t, p11client.KeyUnusable, "CKA_ALLOWED_MECHANISMS")(earlier.sign(r))
		r.Message = text
		r.MessageHash = crypto.SHA256
		if signature, err := earlier.sign(r); err != nil || rsa.VerifyPKCS1v15(publicRSA(t, keys["limited"]), crypto.SHA256, digest[:], signature) != nil {
			t.Errorf("no valid signature: %v", err)
		}
		r.MessageHash = crypto.SHA384
		refusedWith(t, p11client.KeyUnusable, "CKA_ALLOWED_MECHANISMS")(earlier.sign(r))
	})

	t.Run("abilities", func(t *testing.T) {
		w, err := p11client.OpHello.Call(macs.conn, nil, p11client.None{})
		if err != nil || w.Abilities == nil || w.Abilities.Mechanisms[pkcs11.CKM_RSA_PKCS][1] != 16384 {
			t.Fatalf("%+v, %v", w.Abilities, err)
		}
		r := p11client.Decrypt{Key: ref["mail"], Scheme: p11client.RSAOAEP, Hash: crypto.SHA1, MGFHash: crypto.SHA1}
		if _, err := p11client.OpTryDecrypt.Call(macs.conn, nil, r); err != nil {
			t.Error(err)
		}
		r.Label = text
		if !hsmtest.SoftHSM27(t) {
			_, err := p11client.OpTryDecrypt.Call(macs.conn, nil, r)
			refusedWith(t, p11client.Unsupported, "cannot do this")(nil, err)
		}
	})

	var counted []string
	for _, r := range s.counts.due(s.now, func(string) bool { return true }) {
		if r.Operation != "" {
			counted = append(counted, r.Client+" "+r.Operation)
		}
	}
	slices.Sort(counted)
	if !slices.Equal(counted, []string{"both encryption", "macs MAC"}) {
		t.Errorf("the audit log gets %q", counted)
	}
}
