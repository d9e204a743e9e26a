package issuing

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pki/certs"
)

// This file applies the lists of issuers elsewhere to certificates. Package crlwatch verifies and records them.

// namesIssuer reports whether the certificate has the name and the key identifier of an issuer.
func (b *Brief) namesIssuer(issuer model.CRLIssuer) bool {
	return b.Issuer == issuer.Digest && (b.Authority == "" || issuer.KeyID == "" || b.Authority == issuer.KeyID)
}

// provedOf reports whether the certificate is known to have the signature of an issuer.
func (b *Brief) provedOf(issuer model.CRLIssuer) bool {
	return b.whole != nil && b.Issuer == issuer.Digest && signedWith(b.whole.CheckSignature(&certs.Certificate{PublicKey: issuer.PublicKey})) == nil
}

// MayBeOf reports whether an issuer has signed the certificate. Its signature decides where that is at hand, and otherwise its names do.
func (b *Brief) MayBeOf(issuer model.CRLIssuer) bool {
	if b.whole != nil {
		return b.provedOf(issuer)
	}
	return b.namesIssuer(issuer)
}

// IsWatchedIn reports whether a slot watches the CRL of the certificate's issuer.
func (b *Brief) IsWatchedIn(s *state.State, slot string) bool {
	return slices.ContainsFunc(s.WatchedCRLs(), func(w model.WatchedCRL) bool { return w.Slot == slot && b.namesIssuer(w.Issuer) })
}

// RevocationByIssuer returns the revocation of the certificate in a watched CRL, or nil.
//
// Whoever manages a slot can give it a false issuer with the name of a real one. So names count only for the keys of the slot that has taken
// the list. Any other certificate must have the signature of the list's issuer.
func (b *Brief) RevocationByIssuer(s *state.State) (earliest *Revoked) {
	whole := s.Whole() // revocations are public, also those that an isolated slot has learned of
	for _, w := range whole.Watched {
		e, listed := w.List.Entry(b.Serial)
		if !listed || (earliest != nil && !e.Time.Before(earliest.Time)) {
			continue
		}

		ownKey := b.Key != "" && (e.Key == b.Key || whole.ListsKey(w.Slot, b.Key))
		if b.provedOf(w.Issuer) || (ownKey && b.MayBeOf(w.Issuer)) {
			earliest = RevokedBy(e)
		}
	}
	return earliest
}

// RevokedBy returns the revocation that an entry of a watched list stands for.
func RevokedBy(e model.WatchedEntry) *Revoked {
	return &Revoked{Time: e.Time, Reason: model.RevocationReasons[e.Reason]}
}

// AsCRLIssuer returns the CA of a certificate that this node has read, and whether its key may sign lists.
func (b *Brief) AsCRLIssuer() (model.CRLIssuer, bool) {
	if b.whole == nil || b.Key == "" {
		return model.CRLIssuer{}, false
	}

	usage, limited := b.whole.Extensions.KeyUsage()
	issuer := model.CRLIssuer{Fingerprint: b.Key, Subject: acts.Line(b.Subject), Digest: b.CAName, KeyID: b.KeyID, PublicKey: b.whole.PublicKey}
	return issuer, !limited || usage&certs.CRLSign != 0
}

// NamesPoint reports whether a certificate that this node has read names the distribution point of a list.
func (b *Brief) NamesPoint(scope certs.CRLScope) bool { return scope.Among([]byte(b.points)) }

// VerifyCRL checks that an issuer has signed a list.
func VerifyCRL(list *certs.CRL, issuer model.CRLIssuer) error {
	return signedWith(list.CheckSignature(issuer.PublicKey))
}
