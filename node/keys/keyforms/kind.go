package keyforms

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/keyferry/keyferry/syncpkg"
)

// KindOf returns the purpose that a key's certificates state: model.UseCA, model.UseOCSP, or "" for any other or none.
func KindOf(k hsm.Key, certs []hsm.Certificate) (kind string) {
	for _, c := range certs {
		if !bytes.Equal(c.ID, k.ID) { // an issuer's certificate
			continue
		}

		use, err := pubkey.UseOfCertificate(c.DER)
		if err != nil || (!use.CA && !use.OCSP) {
			continue
		}
		if public, err := pubkey.OfCertificate(c.DER); err != nil || !bytes.Equal(public.DER(), k.Public) { // it is of another key with this ID
			continue
		}
		if use.CA {
			return model.UseCA
		}
		kind = model.UseOCSP
	}

	return kind
}

// Undecided returns the fingerprints of the keys whose certificates do not say what they are for, because they are old roots or
// placeholders. Such a key keeps its purpose.
func (x *CertificateIndex) Undecided() map[string]bool {
	undecided := map[string]bool{}
	for _, c := range x.all {
		if c.undecided && c.public != "" {
			undecided[Fingerprint(hsm.Key{Class: hsm.PrivateKey, Public: []byte(c.public)})] = true
		}
	}
	return undecided
}

// Stricter chooses between two purposes of a key: a CA before an OCSP responder, and that before any other.
func Stricter(a, b string) string {
	if b == model.UseCA || (b == model.UseOCSP && a != model.UseCA) {
		return b
	}
	return a
}

// StrictestKind returns the strictest of kind and the purposes that the key has in current and removed slots.
func StrictestKind(s *state.State, fingerprint, kind string) string {
	for label := range s.Slots {
		kind = Stricter(kind, s.KeyKind(label, fingerprint))
	}
	for _, slot := range s.Removed {
		kind = Stricter(kind, slot.Removed.Keys[fingerprint].Use)
	}
	return kind
}

// Kinds returns the purposes of the keys of a package: from their certificates in it, or else from the replicated state.
func Kinds(s *state.State, slot string, keys []syncpkg.Key) []string {
	found := map[string]bool{}
	for _, k := range keys {
		kind := ""
		if in, err := Incoming(k); err == nil {
			kind = KindOf(in.Key, in.Certificates)
		}
		if kind == "" {
			kind = s.KeyKind(slot, k.Fingerprint())
		}
		found[kind] = true
	}
	return slices.DeleteFunc(model.HeldKinds(), func(kind string) bool { return !found[kind] })
}
