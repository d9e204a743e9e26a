// This file indexes the keys and certificates of a token, and converts them to the objects that clients see. It also predicts the
// token's content after a change.

package objects

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/issuers"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// An objectIndex indexes the keys and certificates of a token, except Keyferry's own. It is immutable.
type objectIndex struct {
	objects          hsm.Objects
	certificateIndex *keyforms.CertificateIndex // the parsed certificates, indexed to find the chain of a key
	keys             map[string]*key            // by fingerprint
	certs            map[string]*certificate    // by SHA-256
}

type key struct {
	hsm.Key
	fingerprint string
	certs       []*certificate    // its own and its issuers
	storedCerts []hsm.Certificate // the same certificates, as stored on the token
}

// A certificate represents all objects with the same value. Nodes store an issuer once, whatever its names, so only the value is
// the same on all of them.
type certificate struct {
	hsm.Certificate // the object that has the ID of the certified key, or else the first by name
	ref             string
	certifies       string // the fingerprint of the key that it is for
	keys            []*key // the keys that have it as their own certificate or as an issuer
}

// reindex indexes the token as it would be after a change.
func (s *objectIndex) reindex(o hsm.Objects) *objectIndex { return buildIndex(s.certificateIndex, o) }

// buildIndex indexes the objects of a token. It reuses what an earlier index of certificates knows about them.
func buildIndex(earlier *keyforms.CertificateIndex, o hsm.Objects) *objectIndex {
	s := &objectIndex{objects: o, certificateIndex: earlier.Next(o),
		keys: make(map[string]*key, len(o.Keys)), certs: make(map[string]*certificate, len(o.Certificates))}
	for _, k := range o.Keys {
		if identity.IsOwn(k.ID) {
			continue
		}
		// If a token has a key twice, an object that can be copied is preferred, as in the node's report.
		if fp := keyforms.Fingerprint(k); s.keys[fp] == nil || keyforms.Obstacle(s.keys[fp].Key) != "" {
			s.keys[fp] = &key{Key: k, fingerprint: fp}
		}
	}

	for _, c := range o.Certificates {
		if identity.IsOwn(c.ID) {
			continue
		}
		ref := keyforms.Digest(c.DER)
		// If a token has a certificate twice, the object with the ID of its key is preferred, and then the first by ID and label.
		switch have := s.certs[ref]; {
		case have == nil:
			s.certs[ref] = &certificate{Certificate: c, ref: ref, certifies: s.certificateIndex.Certified(c)}
		case s.owner(have) != nil && !bytes.Equal(c.ID, have.ID):
		case s.owner(&certificate{Certificate: c, certifies: have.certifies}) != nil && s.owner(have) == nil,
			cmp.Or(bytes.Compare(c.ID, have.ID), cmp.Compare(c.Label, have.Label)) < 0:
			have.Certificate = c
		}
	}

	for _, k := range s.keys {
		k.storedCerts = s.certificateIndex.Of(k.Key)
		for _, stored := range k.storedCerts {
			if c := s.certs[keyforms.Digest(stored.DER)]; c != nil && !slices.Contains(k.certs, c) {
				k.certs, c.keys = append(k.certs, c), append(c.keys, k)
			}
		}
	}

	return s
}

// owner returns the key that a certificate is for, if both have the same ID.
func (s *objectIndex) owner(c *certificate) *key {
	if k := s.keys[c.certifies]; k != nil && bytes.Equal(k.ID, c.ID) {
		return k
	}
	return nil
}

// record returns the names of a key as the cluster lists them. A key without a label has the label of its certificate.
func (k *key) record() model.Held {
	label := k.Label
	// Among several certificates of the key, the lowest label wins.
	for _, c := range k.certs {
		if k.Label == "" && c.certifies == k.fingerprint && bytes.Equal(c.ID, k.ID) && c.Label != "" && (label == "" || c.Label < label) {
			label = c.Label
		}
	}
	return model.Held{Fingerprint: k.fingerprint, Class: string(k.Class), Type: k.Kind(), ID: hex.EncodeToString(k.ID), Label: hsm.Shown(label)}
}

// keysOnToken yields the names of the private and secret keys, also of those that the node has not reported yet.
func (s *objectIndex) keysOnToken(yield func(model.Held) bool) {
	for _, k := range s.keys {
		if !yield(k.record()) {
			return
		}
	}
}

// objectsOf returns the objects that a client sees for a key. For a private key they include a public key even if the token has no
// such object, because ssh-agent and crypto11 use it to find the key.
func objectsOf(k hsm.Key, fingerprint string) []p11client.Object {
	own := p11client.Object{Class: p11client.PrivateKey, Ref: fingerprint, Label: k.Label, ID: k.ID, Subject: k.Subject, Value: k.Public, Mechanisms: k.Mechanisms}
	for theirs, ours := range usages {
		if k.Usage&theirs != 0 {
			own.Usage |= ours
		}
	}

	public := own
	own.Details = details(k.Rules, k.Start, k.End)
	own.Details.Extractable = k.Extractable
	own.Details.WrapTrusted = k.WrapTrusted
	own.Details.AlwaysAuth = k.AlwaysAuth

	if k.Class == hsm.SecretKey {
		own.Class = p11client.SecretKey
		own.Details.Type = k.Type
		own.Details.Bits = k.Bits
		return []p11client.Object{own}
	}

	public.Class = p11client.PublicKey
	public.Mechanisms = nil
	public.Details.Fixed = own.Details.Fixed
	p := k.PublicStored
	if k.PublicObject {
		public.Details = details(p.Rules, p.Start, p.End)
		public.Label = p.Label
		public.Subject = p.Subject
	}
	return []p11client.Object{own, public}
}

var usages = map[hsm.Usage]p11client.Usage{hsm.UseSign: p11client.UseSign, hsm.UseVerify: p11client.UseVerify, hsm.UseDecrypt: p11client.UseDecrypt,
	hsm.UseEncrypt: p11client.UseEncrypt, hsm.UseWrap: p11client.UseWrap, hsm.UseUnwrap: p11client.UseUnwrap, hsm.UseDerive: p11client.UseDerive}

func details(r hsm.Rules, start, end time.Time) p11client.Details {
	digits := func(t time.Time) string { return strings.ReplaceAll(coverage.Day(t), "-", "") }
	return p11client.Details{Fixed: r&hsm.NotModifiable != 0, Lasting: r&hsm.NotDestroyable != 0, Start: digits(start), End: digits(end)}
}

func (c *certificate) object() p11client.Object {
	return p11client.Object{Class: p11client.Certificate, Ref: c.ref, Label: c.Label, ID: c.ID, Value: c.DER}
}

// withOrders returns the listing as it will be after the orders are carried out.
func withOrders(o hsm.Objects, orders map[string]model.CertificateOrder) hsm.Objects {
	o.Certificates = slices.DeleteFunc(slices.Clone(o.Certificates), func(c hsm.Certificate) bool {
		_, changes := orders[keyforms.Digest(c.DER)]
		return changes
	})
	for _, order := range orders {
		if len(order.DER) > 0 {
			o.Certificates = append(o.Certificates, certificateOf(order))
		}
	}
	return o
}

func certificateOf(o model.CertificateOrder) hsm.Certificate {
	return hsm.Certificate{ID: o.ID, Label: string(o.Label), DER: o.DER}
}

// withRename returns the listing as it will be after a key is renamed. The certificates of its chain that have its ID get the new one.
func withRename(o hsm.Objects, k hsm.Key, to names) hsm.Objects {
	o.Keys, o.Certificates = slices.Clone(o.Keys), slices.Clone(o.Certificates)
	shared := false // another key has the same ID
	for i, other := range o.Keys {
		if other.Ref == k.Ref {
			o.Keys[i].Label = to.label
			o.Keys[i].ID = to.id
		} else if bytes.Equal(other.ID, k.ID) {
			shared = true
		}
	}

	chain := issuers.ChainOf(k.Public, issuers.WithID(o.Certificates, k.ID))
	for i, c := range o.Certificates {
		// An ID that is empty, or that another key has too, does not show whose certificate it is. Then only those for this key move.
		if bytes.Equal(c.ID, k.ID) && ((len(k.ID) > 0 && !shared && chain.Has(c.DER)) || keyforms.Certified(c) == keyforms.Fingerprint(k)) {
			o.Certificates[i].ID = to.id
		}
	}
	return o
}
