// This file finds the public key of each private key on a token. An EC private key need not reveal it. Other programs take the
// public key object with the same CKA_ID, but several pairs can share an ID, and mistaking two keys for one would destroy both. So
// the private key signs a challenge (identify_challenge.go), and its public key is the one that matches. A key for which that
// fails is "in doubt", and hsm.Doubt says why.

package worker

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A pairing holds what is known of an object's public key.
type pairing struct {
	kind          string    // the curve, or else the key type; empty if such a key cannot be verified
	public        []byte    // SubjectPublicKeyInfo; for a private key in doubt, the only plausible one, or nil
	doubt         hsm.Doubt // why a private key is not verified
	proof         proof     // kept while no public key matches it, so that the key need not sign again
	publicOnToken bool      // the token had the public key as an object or certificate when it was verified
}

// onCurve reports whether the key signs by ECDSA, where the public key can be computed from a signature.
func (p pairing) onCurve() bool { return pubkey.Params(p.kind) != nil }

// ownPairing returns what an object's own attributes say about its public key.
func (o object) ownPairing() pairing {
	switch kt, _ := o.ulong(pkcs11.CKA_KEY_TYPE); {
	case o.class == pkcs11.CKO_CERTIFICATE:
		if k, err := pubkey.OfCertificate(o.values[pkcs11.CKA_VALUE]); err == nil {
			return pairing{kind: cmp.Or(k.Curve, k.Type), public: k.DER()}
		}
	case o.class == pkcs11.CKO_SECRET_KEY:
	case kt == pkcs11.CKK_RSA:
		return pairing{kind: pubkey.RSA, public: publicOf(o)}
	case kt == pkcs11.CKK_EC:
		return pairing{kind: pubkey.CurveOf(o.values[pkcs11.CKA_EC_PARAMS]), public: publicOf(o)}
	case kt == keyTypeEdwards || kt == keyTypeMontgomery:
		return pairing{kind: pubkey.EdwardsOf(o.values[pkcs11.CKA_EC_PARAMS]), public: publicOf(o)}
	case kt == keyTypeMLDSA:
		return pairing{kind: o.mldsaType(), public: publicOf(o)}
	}

	return pairing{}
}

// provingTime bounds the verification of keys in one listing. At 10 ms for a signature, 5,000 keys would take longer
// than the daemon waits; the next listing continues with the rest.
var provingTime = 10 * time.Second

// failedPause is the delay before a key is verified again after a failure of the module.
const failedPause = time.Minute

// identifyPrivateKeys finds the public key of each private key in a listing that is not verified yet. If some must be tried again,
// it sets c.nextProofAt.
func (w *worker) identifyPrivateKeys(t *openToken, s pkcs11.SessionHandle, c *listing) {
	publics := &publicKeyIndex{objects: c.objects, lookup: c.lookup}
	var todo []pkcs11.ObjectHandle
	for h, o := range c.objects {
		if o.class == pkcs11.CKO_PRIVATE_KEY && !o.incomplete && (o.public == nil || o.doubt.Code != 0) {
			todo = append(todo, h)
		}
	}

	for n := range c.outdated.links {
		if n.attribute != pkcs11.CKA_PUBLIC_KEY_INFO || publics.present([]byte(n.value)) {
			continue
		}
		for _, h := range c.lookup(n) { // its public key is no longer on the token
			if o := c.objects[h]; o.publicOnToken && !o.incomplete && o.doubt.Code == 0 {
				todo = append(todo, h)
			}
		}
	}

	// Keys with an ambiguous ID go first: until they are verified, they are listed under no public key.
	slices.SortFunc(todo, func(a, b pkcs11.ObjectHandle) int {
		return len(publics.presumed(c.objects[a])) - len(publics.presumed(c.objects[b]))
	})

	began := time.Now()
	retryAt := c.nextProofAt
	mayRetry := !began.Before(retryAt) // keys whose proof has failed wait for failedPause

	c.nextProofAt = time.Time{}
	found := make([]pairing, len(todo))
	w.forEachParallel(t, s, len(todo), func(w *worker, s pkcs11.SessionHandle, i int) bool {
		h := todo[i]
		o := c.objects[todo[i]]
		cannotProve := o.doubt.Code == hsm.DoubtAsks || o.doubt.Code == hsm.DoubtUnable
		waiting := o.doubt.Code == hsm.DoubtFailed && !mayRetry
		switch {
		case cannotProve || waiting:
			// No new proof is tried. presume sets this again, because the objects with the key's ID may have changed.
			o.public = nil
		case time.Since(began) > provingTime:
			o.pairing = pairing{kind: o.kind, doubt: hsm.Doubt{Code: hsm.DoubtLater}, proof: o.proof}
		default:
			o.pairing = w.identify(s, h, o, publics)
		}

		found[i] = o.pairing
		return o.doubt.Code != hsm.DoubtFailed || waiting // a new failure in a parallel session is tried again alone
	})

	for i, h := range todo {
		o := c.objects[h]
		o.pairing = found[i]
		c.put(h, o)
		switch {
		case o.doubt.Code == hsm.DoubtLater:
			c.nextProofAt = began
		case o.doubt.Code == hsm.DoubtFailed && c.nextProofAt.IsZero():
			c.nextProofAt = retryAt
			if mayRetry {
				c.nextProofAt = began.Add(failedPause)
			}
		}
	}

	c.presume(todo, publics)
}

// presume gives each key in doubt the only public key with its ID, as other programs do, unless a verified key has that. So a key
// does not appear to be another one when its HSM fails briefly.
func (c *listing) presume(todo []pkcs11.ObjectHandle, publics *publicKeyIndex) {
	proved := func(h pkcs11.ObjectHandle) bool {
		return c.objects[h].class == pkcs11.CKO_PRIVATE_KEY && c.objects[h].doubt.Code == 0
	}
	for _, h := range todo {
		o := c.objects[h]
		if o.doubt.Code == 0 {
			continue
		}
		if public := publics.presumed(o); public != nil && !slices.ContainsFunc(c.lookup(byPublic(public)), proved) {
			o.public = public
			c.put(h, o)
		}
	}
}

// identify finds the public key of a private key. It uses the key's attributes if they are enough, then an earlier proof, and then
// each of proofMethods.
func (w *worker) identify(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object, publics *publicKeyIndex) pairing {
	found := func(public []byte) pairing {
		return pairing{kind: o.kind, public: public, publicOnToken: publics.present(public)}
	}

	doubt := func(d hsm.Doubt, p proof) pairing { return pairing{kind: o.kind, doubt: d, proof: p} }
	none := hsm.Doubt{Code: hsm.DoubtPublic}
	switch {
	case o.kind == "":
		return pairing{doubt: hsm.Doubt{Code: hsm.DoubtNames}}
	case o.kind == pubkey.RSA && !o.hidesModulus():
		if public := publicOf(o); public != nil {
			return found(public)
		}
		if public := publics.modulus(o.values[pkcs11.CKA_MODULUS]); public != nil {
			return found(public)
		}
		return doubt(none, proof{})
	case o.proof.made():
		if public, _ := w.match(s, h, o, o.proof, nil, publics); public != nil {
			return found(public)
		}
		return doubt(none, o.proof)
	}

	if public := w.declaredPublic(s, h, o); public != nil {
		return found(public)
	}
	if o.bool(pkcs11.CKA_ALWAYS_AUTHENTICATE) {
		return doubt(hsm.Doubt{Code: hsm.DoubtAsks}, proof{})
	}

	result := doubt(doubtOf(errNotAllowed), proof{})
	for _, method := range proofMethods {
		p, err := method(w, s, h, o, challenge())
		var public []byte
		if err == nil {
			public, err = w.match(s, h, o, p, method, publics)
		}

		switch {
		case public != nil:
			return found(public)
		case err == nil && o.onCurve() && len(p.secret) == 0:
			result = doubt(none, proof{}) // the proof is not kept, because recoverSigner may need a second signature
		case err == nil:
			result = doubt(none, p)
		case err != errNotAllowed && result.doubt.Code == hsm.DoubtUnable:
			result.doubt = doubtOf(err)
		}
	}

	return result
}

// match returns the public key that matches a proof, or nil. method is what has made the proof.
func (w *worker) match(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object, p proof, method proofMethod, publics *publicKeyIndex) ([]byte, error) {
	switch {
	case len(p.secret) > 0:
		return publics.findBySecret(p, o.kind), nil
	case o.onCurve():
		return w.recoverSigner(s, h, o, p, method, publics)
	}
	for public := range publics.candidates(o) {
		if k, err := pubkey.Parse(public); err == nil && p.matches(k) {
			return public, nil
		}
	}
	return nil, nil
}

// recoverSigner recovers the public key from an ECDSA signature, which gives two candidates. It picks the one that is on the
// token; if neither is, a second signature decides.
func (w *worker) recoverSigner(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object, p proof, method proofMethod, publics *publicKeyIndex) ([]byte, error) {
	keys := pubkey.Signers(o.kind, p.signing.digest(p.message), p.signature)
	known := slices.DeleteFunc(slices.Clone(keys), func(k *pubkey.Key) bool { return !publics.present(k.DER()) })
	if len(known) == 0 {
		second, err := method(w, s, h, o, slices.Concat(challenge(), []byte("once more")))
		if err != nil {
			return nil, err
		}
		known = slices.DeleteFunc(keys, func(k *pubkey.Key) bool { return !second.matches(k) })
	}
	if len(known) != 1 {
		return nil, nil
	}
	return known[0].DER(), nil
}

// declaredPublic returns the public key in the attributes of a private key. PKCS#11 defines none for EC keys, but many HSMs provide
// one. CKA_PUBLIC_KEY_INFO is not read, because programs may write anything there.
func (w *worker) declaredPublic(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object) []byte {
	var values map[uint][]byte
	err := w.withReadLock(func() (err error) {
		values, _, err = w.direct.read(s, h, []uint{pkcs11.CKA_EC_POINT}, bufferSize)
		return err
	})
	if err != nil || len(values[pkcs11.CKA_EC_POINT]) == 0 {
		return nil
	}
	o.values = maps.Clone(o.values)
	maps.Copy(o.values, values)
	return publicOf(o)
}
