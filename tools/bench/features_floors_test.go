package bench

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// encoding is the floor of a feature that only reads.
func encoding[Q, A any](op api.Op[Q, A], request Q) floor {
	return floor{"encoding the answer", func(b *testing.B, s *site) func() {
		answer := call(b, s, op, request)
		return func() {
			_, err := json.Marshal(answer)
			check(b, err)
		}
	}}
}

// calls is a floor that needs no preparation.
func calls(name string, work action) floor {
	return floor{name, func(b *testing.B, s *site) func() { return func() { work(b, s) } }}
}

// A change needs a search, which shows that the names are free or finds the key's other objects. In SoftHSM, that visits every object.
var (
	createFloor = calls("a search and `C_GenerateKeyPair`", func(b *testing.B, s *site) {
		name := s.newName()
		s.search(b, name)
		_, err := s.bare.FillEC([]byte(name), name)
		check(b, err)
	})

	renameFloor = calls("a search and `C_SetAttributeValue`", func(b *testing.B, s *site) {
		label := []*pkcs11.Attribute{attr(pkcs11.CKA_LABEL, s.newName())}
		for _, object := range s.search(b, s.nextKey().label) {
			check(b, s.bare.bare.ctx.SetAttributeValue(s.bare.s, object, label))
		}
	})

	certifyFloor = calls("a search, `C_Sign`, `C_CreateObject` and `C_DestroyObject`", func(b *testing.B, s *site) {
		key := s.nextKey()
		earlier := s.search(b, key.label, attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE))
		s.signWith(b, s.ca.private, s.ca.keyType)
		s.store(b, certificateObject(key.label, key.certificate))
		check(b, s.bare.bare.ctx.DestroyObject(s.bare.s, earlier[0]))
	})

	destroyFloor = calls("a search and `C_DestroyObject`", func(b *testing.B, s *site) {
		key := s.nextKey()
		for _, object := range s.search(b, key.label) {
			check(b, s.bare.bare.ctx.DestroyObject(s.bare.s, object))
		}
		key.private = 0
	})

	exportFloor = calls("a search and `C_WrapKey`", func(b *testing.B, s *site) {
		_, err := s.bare.Wrap(s.search(b, s.keys[0].label, attr(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY)))
		check(b, err)
	})

	issueFloor  = calls("`C_Sign`", func(b *testing.B, s *site) { s.signWith(b, s.ca.private, s.ca.keyType) })
	signFloor   = calls("`C_Sign`", func(b *testing.B, s *site) { s.signWith(b, s.signingKey().private, pkcs11.CKK_EC) })
	listFloor   = calls("creating the CRL with `crypto/x509`", func(b *testing.B, s *site) { s.issuer.revocationList(b, 10*s.size) })
	backupFloor = calls("`C_WrapKey` for each key", func(b *testing.B, s *site) { s.wrapAll(b) })

	drillFloor = floor{"`C_UnwrapKey`, `C_Sign` and `C_DestroyObject` for each key", func(b *testing.B, s *site) func() {
		wrapped := s.wrapAll(b)
		return func() {
			for _, w := range wrapped {
				check(b, s.bare.bare.ctx.DestroyObject(s.bare.s, s.unwrapAndSign(b, w)))
			}
		}
	}}
)

// search returns the objects with an ID, and with further attributes.
func (t *chainedToken) search(b *testing.B, id string, more ...*pkcs11.Attribute) []pkcs11.ObjectHandle {
	ctx := t.bare.bare.ctx
	check(b, ctx.FindObjectsInit(t.bare.s, append(more, attr(pkcs11.CKA_ID, id))))
	found, _, err := ctx.FindObjects(t.bare.s, 10)
	check(b, err)
	check(b, ctx.FindObjectsFinal(t.bare.s))
	return found
}

func (t *chainedToken) signWith(b *testing.B, key pkcs11.ObjectHandle, keyType uint) {
	mechanism := pkcs11.NewMechanism(pkcs11.CKM_ECDSA, nil)
	if keyType == pkcs11.CKK_RSA {
		mechanism = pkcs11.NewMechanism(pkcs11.CKM_RSA_PKCS, nil)
	}

	ctx := t.bare.bare.ctx
	check(b, ctx.SignInit(t.bare.s, []*pkcs11.Mechanism{mechanism}, key))
	check(b, SignOnce(ctx, t.bare.s, make([]byte, 32)))
}

type wrappedKey struct {
	*certifiedKey
	blob []byte
}

// wrapAll wraps the keys that no floor has destroyed.
func (t *chainedToken) wrapAll(b *testing.B) (all []wrappedKey) {
	for _, k := range t.keys {
		if k.private == 0 {
			continue
		}
		blobs, err := t.bare.Wrap([]pkcs11.ObjectHandle{k.private})
		check(b, err)
		all = append(all, wrappedKey{k, blobs[0]})
	}
	return all
}

// unwrapAndSign proves a key as a session object.
func (t *chainedToken) unwrapAndSign(b *testing.B, w wrappedKey) pkcs11.ObjectHandle {
	mechanism := []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_WRAP_PAD, nil)}
	key, err := t.bare.bare.ctx.UnwrapKey(t.bare.s, mechanism, t.bare.kek, w.blob, privateTemplate(w.keyType, false, nil, ""))
	check(b, err)
	t.signWith(b, key, w.keyType)
	return key
}

// A new worker loads the token, reads each object, and lets each EC key sign to identify it.
var startFloor = floor{"loading the token, reading all names and a `C_Sign` for each EC key", func(b *testing.B, s *site) func() {
	dir := b.TempDir()
	soft := hsmtest.SoftHSM(b, dir)
	s.stock.copyTo(b, filepath.Join(dir, "tokens"))

	return func() {
		check(b, logIn(b, soft, dir).ReadNames())
		for range s.size / 2 {
			s.signWith(b, s.signingKey().private, pkcs11.CKK_EC)
		}
	}
}}

var restoreFloor = floor{"`C_UnwrapKey`, `C_Sign` and storing three objects for each key", func(b *testing.B, s *site) func() {
	wrapped := s.wrapAll(b)
	target := new(chainedToken)
	target.open(b)

	return func() {
		for _, w := range wrapped {
			target.storeCompanions(b, w.certifiedKey)
			_, err := target.bare.store(target.unwrapAndSign(b, w))
			check(b, err)
		}
	}
}}
