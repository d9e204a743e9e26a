// Package entries connects the rule of package reconcile to tokens and to the replicated state.
package entries

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// Of returns the entry of a key as it is on a token or in a package, without versions. certs are those that go with the key.
func Of(k hsm.Key, certs []hsm.Certificate) reconcile.Entry {
	e := reconcile.Entry{ID: name(k.ID), Label: name([]byte(k.Label)), Crowded: len(certs) > reconcile.MaxCertificates}
	if e.Crowded {
		return e
	}

	if k.PublicObject {
		text := fmt.Appendf(nil, "public %x %x", k.PublicStored.Label, k.PublicStored.Subject)
		if !bytes.Equal(k.PublicStored.ID, k.ID) {
			text = fmt.Appendf(text, " %x", k.PublicStored.ID)
		}
		label := name(text)
		e.Put(reconcile.Object{Digest: reconcile.Public, Label: label, Origin: label})
	}

	for _, c := range certs {
		digest := Digest(c.DER)
		label := Label(c.Label)
		subject, by := names(c.DER)
		switch twin := e.Object(digest); {
		case !own(k, c):
			if !e.HasIssuer(digest) {
				e.Issuers = append(e.Issuers, reconcile.Issuer{Digest: digest, Subject: subject, By: by, Beside: bytes.Equal(c.ID, k.ID)})
			}
		case !twin.Held() || label.Digest < twin.Label.Digest: // the order of objects is not the same on all tokens
			e.Put(reconcile.Object{Digest: digest, By: by, Label: label, Origin: label})
		}
	}

	return e
}

// own reports whether a certificate is the key's own, and not part of its chain.
func own(k hsm.Key, c hsm.Certificate) bool {
	if !bytes.Equal(c.ID, k.ID) {
		return false
	}
	public, err := pubkey.OfCertificate(c.DER)
	return err == nil && bytes.Equal(public.DER(), k.Public)
}

// Digest returns the digest by which entries and model.Certs name a certificate.
func Digest(der []byte) string {
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:model.CertDigestLength/2])
}

// aside is appended to the label of a certificate that a later one has taken; see reconcile.Aside.
const aside = " (earlier)"

// IsAside reports whether a certificate got this label because a later one has taken its original label.
func IsAside(label string) bool { return strings.HasSuffix(label, aside) }

// Label returns the name by which entries know the label of a certificate.
func Label(text string) reconcile.Name {
	if taken, is := strings.CutSuffix(text, aside); is {
		return reconcile.Name{Digest: reconcile.Aside + name([]byte(taken)).Digest}
	}
	return name([]byte(text))
}

// labelText finds the label with a digest among those of some certificates, or of the later one that has taken it.
func labelText(certs []hsm.Certificate, digest string) (string, bool) {
	for _, c := range certs {
		for _, text := range []string{c.Label, c.Label + aside} {
			if Label(text).Digest == digest {
				return text, true
			}
		}
	}
	return "", false
}

func name(b []byte) reconcile.Name {
	sum := sha256.Sum256(b)
	return reconcile.Name{Digest: hex.EncodeToString(sum[:8])}
}

// names returns the digests of the subject of a certificate and, unless it is self-signed, of its issuer.
func names(der []byte) (subject, by string) {
	subject, by, root := certs.Links(der)
	switch {
	case subject == "":
		return "", ""
	case root:
		return name([]byte(subject)).Digest, ""
	}
	return name([]byte(subject)).Digest, name([]byte(by)).Digest
}

// Adaptation returns the writes that turn a key from one entry into another. have is the key on the token with its certificates,
// and in is the key in a package; between them, they have every name and object of to. Only what changes is written, so that
// a program that changes something else at that moment is not undone.
func Adaptation(have, in hsm.Incoming, from, to reconcile.Entry) hsm.Adaptation {
	a := hsm.Adaptation{Key: have.Key, Like: hsm.Incoming{Key: in.Key}}
	if to.ID.Digest == from.ID.Digest {
		a.Like.ID = have.ID
	}
	if to.Label.Digest == from.Label.Digest {
		a.Like.Label = have.Label
	}

	written := func(digest string) bool {
		was := from.Object(digest)
		is := to.Object(digest)
		return is.Held() && (!was.Held() || was.Label.Digest != is.Label.Digest)
	}

	a.Like.PublicObject = written(reconcile.Public)
	if bytes.Equal(in.PublicStored.ID, in.ID) {
		a.Like.PublicStored.ID = a.Like.ID
	}

	for _, c := range in.Certificates { // the chain first, so that no program finds a certificate without it
		if digest := Digest(c.DER); to.HasIssuer(digest) && !from.HasIssuer(digest) {
			if bytes.Equal(c.ID, in.ID) {
				c.ID = a.Like.ID
			}
			a.Like.Certificates = append(a.Like.Certificates, c)
		}
	}

	all := slices.Concat(have.Certificates, in.Certificates)
	for _, there := range []bool{true, false} { // a certificate gives up its label before a new one takes it
		for _, o := range to.Objects {
			value := slices.IndexFunc(all, func(c hsm.Certificate) bool { return Digest(c.DER) == o.Digest })
			if label, found := labelText(all, o.Label.Digest); found && value >= 0 && written(o.Digest) && from.Object(o.Digest).Held() == there {
				a.Like.Certificates = append(a.Like.Certificates, hsm.Certificate{ID: a.Like.ID, Label: label, DER: all[value].DER})
			}
		}
	}

	for _, c := range have.Certificates {
		if digest := Digest(c.DER); from.Object(digest).Held() && !to.Object(digest).Held() {
			a.Replaced = append(a.Replaced, c.DER)
		}
	}
	return a
}
