package issuing

import (
	"errors"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pki/certs"
)

// Programs match certificates and lists with a CA by its name and its key identifier. This file compares the identifiers, which the cluster
// knows also while a slot is closed.

// RevocationIn returns the revocation of the certificate by this cluster or in a watched CRL, or nil. An entry of another CA with the same name does not count.
func (b *Brief) RevocationIn(s *state.State) *Revoked {
	r, revoked := s.RevocationAmong(b.Issuer, b.Serial, acts.Line(b.Subject), func(l model.CRL) bool { return b.mayBeSignedBy(s.Whole(), l) })
	if !revoked {
		return b.RevocationByIssuer(s)
	}
	return &Revoked{r.Time, model.RevocationReasons[r.Reason]}
}

// mayBeSignedBy reports whether the key of a list can have signed the certificate. Another CA can copy a key identifier, so a signature
// that is at hand has to fit too.
func (b *Brief) mayBeSignedBy(s *state.State, l model.CRL) bool {
	if !mayHaveKeyID(s, l, b.Authority) {
		return false
	}
	if b.whole == nil || len(l.PublicKey) == 0 {
		return true
	}
	return !errors.Is(b.whole.CheckSignature(&certs.Certificate{PublicKey: l.PublicKey}), certs.ErrBadSignature)
}

// mayHaveKeyID reports whether the digest of a key identifier can be that of the key of a list. In doubt it can, so no revocation is hidden.
func mayHaveKeyID(s *state.State, l model.CRL, digest string) bool {
	current := s.CACertificate(l).KeyID
	listed := certs.ShortDigest(certs.CRLKeyID(l.Current.DER))
	if digest == "" || (current == "" && listed == "") {
		return true
	}

	// An earlier certificate of the CA may have had an identifier by another method.
	return slices.Contains([]string{current, listed, certs.ShortDigest(certs.KeyIDOf(l.PublicKey)), certs.ShortDigest(certs.SHA1KeyIDOf(l.PublicKey))}, digest)
}

// namesOtherKeyID reports whether the current list has another key identifier than the CA's certificate. Programs then reject the list.
func namesOtherKeyID(s *state.State, l model.CRL) bool {
	current := s.CACertificate(l).KeyID
	listed := certs.ShortDigest(certs.CRLKeyID(l.Current.DER))
	return current != "" && listed != "" && current != listed
}
