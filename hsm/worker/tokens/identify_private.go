// This file finds the public key of each private key on a token. An EC private key need not reveal it. Other programs take the
// public key object with the same CKA_ID, but several pairs can share an ID, and mistaking two keys for one would destroy both. So
// the private key signs a challenge (identify_challenge.go), and its public key is the one that matches. A key for which that
// fails is "in doubt", and hsm.UnverifiedReason says why.

package tokens

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// provingTime bounds the verification of keys in one listing. At 10 ms for a signature, 5,000 keys would take longer
// than the daemon waits; the next listing continues with the rest.
var provingTime = 10 * time.Second

// failedPause is the delay before a key is verified again after a failure of the module.
const failedPause = time.Minute

// identifyPrivateKeys finds the public key of each private key in a listing that is not verified yet. If some must be tried again,
// it sets c.nextProofAt.
func (w *Worker) identifyPrivateKeys(t *OpenToken, s pkcs11.SessionHandle, c *Listing) {
	publics := &PublicKeyIndex{objects: c.Objects, lookup: c.Lookup}
	var todo []pkcs11.ObjectHandle
	for h, o := range c.Objects {
		if o.Class == pkcs11.CKO_PRIVATE_KEY && !o.Incomplete && (o.Public == nil || o.Unverified.Code != 0) {
			todo = append(todo, h)
		}
	}

	for n := range c.outdated.links {
		if n.attribute != pkcs11.CKA_PUBLIC_KEY_INFO || publics.present([]byte(n.value)) {
			continue
		}
		for _, h := range c.Lookup(n) { // its public key is no longer on the token
			if o := c.Objects[h]; o.PublicOnToken && !o.Incomplete && o.Unverified.Code == 0 {
				todo = append(todo, h)
			}
		}
	}

	// Keys with an ambiguous ID go first: until they are verified, they are listed under no public key.
	slices.SortFunc(todo, func(a, b pkcs11.ObjectHandle) int {
		return len(publics.presumed(c.Objects[a])) - len(publics.presumed(c.Objects[b]))
	})

	began := time.Now()
	retryAt := c.nextProofAt
	mayRetry := !began.Before(retryAt) // keys whose proof has failed wait for failedPause

	c.nextProofAt = time.Time{}
	found := make([]p11.Pairing, len(todo))
	w.ForEachParallel(t, s, len(todo), func(w *Worker, s pkcs11.SessionHandle, i int) bool {
		h := todo[i]
		o := c.Objects[todo[i]]
		cannotProve := o.Unverified.Code == hsm.UnverifiedAsks || o.Unverified.Code == hsm.UnverifiedUnable
		waiting := o.Unverified.Code == hsm.UnverifiedFailed && !mayRetry
		switch {
		case cannotProve || waiting:
			// No new proof is tried. presume sets this again, because the objects with the key's ID may have changed.
			o.Public = nil
		case time.Since(began) > provingTime:
			o.Pairing = p11.Pairing{Kind: o.Kind, Unverified: hsm.UnverifiedReason{Code: hsm.UnverifiedLater}, Proof: o.Proof}
		default:
			o.Pairing = w.Identify(s, h, o, publics)
		}

		found[i] = o.Pairing
		return o.Unverified.Code != hsm.UnverifiedFailed || waiting // a new failure in a parallel session is tried again alone
	})

	for i, h := range todo {
		o := c.Objects[h]
		o.Pairing = found[i]
		c.put(h, o)
		switch {
		case o.Unverified.Code == hsm.UnverifiedLater:
			c.nextProofAt = began
		case o.Unverified.Code == hsm.UnverifiedFailed && c.nextProofAt.IsZero():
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
func (c *Listing) presume(todo []pkcs11.ObjectHandle, publics *PublicKeyIndex) {
	proved := func(h pkcs11.ObjectHandle) bool {
		return c.Objects[h].Class == pkcs11.CKO_PRIVATE_KEY && c.Objects[h].Unverified.Code == 0
	}
	for _, h := range todo {
		o := c.Objects[h]
		if o.Unverified.Code == 0 {
			continue
		}
		if public := publics.presumed(o); public != nil && !slices.ContainsFunc(c.Lookup(ByPublic(public)), proved) {
			o.Public = public
			c.put(h, o)
		}
	}
}

// Identify finds the public key of a private key. It uses the key's attributes if they are enough, then an earlier proof, and then
// each of proofMethods.
func (w *Worker) Identify(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object, publics *PublicKeyIndex) p11.Pairing {
	found := func(public []byte) p11.Pairing {
		return p11.Pairing{Kind: o.Kind, Public: public, PublicOnToken: publics.present(public)}
	}

	unverified := func(d hsm.UnverifiedReason, p p11.Proof) p11.Pairing {
		return p11.Pairing{Kind: o.Kind, Unverified: d, Proof: p}
	}
	none := hsm.UnverifiedReason{Code: hsm.UnverifiedPublic}
	switch {
	case o.Kind == "":
		return p11.Pairing{Unverified: hsm.UnverifiedReason{Code: hsm.UnverifiedNames}}
	case o.Kind == pubkey.RSA && !o.HidesModulus():
		if public := p11.PublicOf(o); public != nil {
			return found(public)
		}
		if public := publics.modulus(o.Values[pkcs11.CKA_MODULUS]); public != nil {
			return found(public)
		}
		return unverified(none, p11.Proof{})
	case o.Proof.Made():
		if public, _ := w.match(s, h, o, o.Proof, nil, publics); public != nil {
			return found(public)
		}
		return unverified(none, o.Proof)
	}

	if public := w.declaredPublic(s, h, o); public != nil {
		return found(public)
	}
	if o.Bool(pkcs11.CKA_ALWAYS_AUTHENTICATE) {
		return unverified(hsm.UnverifiedReason{Code: hsm.UnverifiedAsks}, p11.Proof{})
	}

	result := unverified(unverifiedReason(errNotAllowed), p11.Proof{})
	for _, method := range proofMethods {
		p, err := method(w, s, h, o, p11.Challenge())
		var public []byte
		if err == nil {
			public, err = w.match(s, h, o, p, method, publics)
		}

		switch {
		case public != nil:
			return found(public)
		case err == nil && o.OnCurve() && len(p.Secret) == 0:
			result = unverified(none, p11.Proof{}) // the proof is not kept, because recoverSigner may need a second signature
		case err == nil:
			result = unverified(none, p)
		case err != errNotAllowed && result.Unverified.Code == hsm.UnverifiedUnable:
			result.Unverified = unverifiedReason(err)
		}
	}

	return result
}

// match returns the public key that matches a proof, or nil. method is what has made the proof.
func (w *Worker) match(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object, p p11.Proof, method proofMethod, publics *PublicKeyIndex) ([]byte, error) {
	switch {
	case len(p.Secret) > 0:
		return publics.findBySecret(p, o.Kind), nil
	case o.OnCurve():
		return w.recoverSigner(s, h, o, p, method, publics)
	}
	for public := range publics.candidates(o) {
		if k, err := pubkey.Parse(public); err == nil && p.Matches(k) {
			return public, nil
		}
	}
	return nil, nil
}

// recoverSigner recovers the public key from an ECDSA signature, which gives two candidates. It picks the one that is on the
// token; if neither is, a second signature decides.
func (w *Worker) recoverSigner(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object, p p11.Proof, method proofMethod,
	publics *PublicKeyIndex) ([]byte, error) {
	keys := pubkey.Signers(o.Kind, p.Signing.Digest(p.Message), p.Signature)
	known := slices.DeleteFunc(slices.Clone(keys), func(k *pubkey.Key) bool { return !publics.present(k.DER()) })
	if len(known) == 0 {
		second, err := method(w, s, h, o, slices.Concat(p11.Challenge(), []byte("once more")))
		if err != nil {
			return nil, err
		}
		known = slices.DeleteFunc(keys, func(k *pubkey.Key) bool { return !second.Matches(k) })
	}
	if len(known) != 1 {
		return nil, nil
	}
	return known[0].DER(), nil
}

// declaredPublic returns the public key in the attributes of a private key. PKCS#11 defines none for EC keys, but many HSMs provide
// one. CKA_PUBLIC_KEY_INFO is not read, because programs may write anything there.
func (w *Worker) declaredPublic(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object) []byte {
	var values map[uint][]byte
	err := w.WithReadLock(func() (err error) {
		values, _, err = w.Direct.Read(s, h, []uint{pkcs11.CKA_EC_POINT}, p11.BufferSize)
		return err
	})
	if err != nil || len(values[pkcs11.CKA_EC_POINT]) == 0 {
		return nil
	}
	o.Values = maps.Clone(o.Values)
	maps.Copy(o.Values, values)
	return p11.PublicOf(o)
}
