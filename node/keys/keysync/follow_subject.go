// This file lets the subject of a public key object follow the key's certificate where versions cannot decide. A node that rejoins has lost
// the versions of its changes, so its certificate is copied, while the subject that was set with it would differ for good.

package keysync

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/pki/certs"
)

// followSubject adds the package's public key object to the update, if that brings the key's current certificate, and the object differs
// only by having the subject of that certificate. have is the key on the token, with the entry mine, and in is the key in the package.
func (u *update) followSubject(have, in hsm.Incoming, mine reconcile.Entry) {
	public := u.to.Object(reconcile.Public)
	offered := u.offered.Object(reconcile.Public)
	changed := u.goal.Object(reconcile.Public).Label.Version > 0 // then the latest change wins
	if changed || !have.PublicObject || !in.PublicObject || have.PublicStored.Rules&hsm.NotModifiable != 0 {
		return
	}

	current := currentCertificate(u.to, slices.Concat(have.Certificates, in.Certificates))
	if current == nil || mine.Object(entries.Digest(current.Raw)).Held() || !bytes.Equal(in.PublicStored.Subject, current.Subject) {
		return
	}

	have.PublicStored.Subject = current.Subject
	if entries.Of(have.Key, nil).Object(reconcile.Public).Label == offered.Label {
		public.Label = offered.Label
		public.Origin = offered.Origin
		u.to.Put(public)
	}
}

// currentCertificate returns the key's own certificate in an entry that expires last, or nil. All nodes choose the same one.
func currentCertificate(e reconcile.Entry, among []hsm.Certificate) *certs.Certificate {
	var own []*certs.Certificate
	for _, c := range among {
		parsed, err := certs.Parse(c.DER)
		if err == nil && !parsed.IsPlaceholder() && e.Object(entries.Digest(c.DER)).Held() {
			own = append(own, parsed)
		}
	}

	if len(own) == 0 {
		return nil
	}
	return slices.MaxFunc(own, func(a, b *certs.Certificate) int {
		return cmp.Or(a.NotAfter.Compare(b.NotAfter), bytes.Compare(a.Raw, b.Raw))
	})
}
