package issuing

import (
	"math/big"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/pki/certs"
)

// A hold is a temporary revocation (certificateHold). A later list releases it: a delta list by an entry (removeFromCRL), and a full list by
// omitting it. The scope of a list is its issuing distribution point, and empty if it covers all certificates. This file decides for an import
// whether a hold has ended. In doubt it stays.

// repeats reports whether the file has the same hold as an entry of the record.
func (d crlImport) repeats(hold model.Revocation) bool {
	return hold.Reason == model.ReasonHold && slices.ContainsFunc(d.lists, func(l foundCRL) bool {
		r, _ := l.entries.Revocation(hold.Serial)
		return r.Reason == model.ReasonHold && r.Time.Equal(hold.Time) && !d.record.SignedHere(l.signed.DER)
	})
}

// lastImport returns a stand-in without entries for the list that an import has last made the current one.
func (d crlImport) lastImport() (l foundCRL, known bool) {
	last := d.record.LastImport
	number, _ := new(big.Int).SetString(last.Number, 10) // nil if it has none
	l = foundCRL{CRL: &certs.CRL{Number: number, ThisUpdate: last.ThisUpdate}, signed: model.SignedCRL{Issuer: last.Issuer}, scope: last.Scope}
	return l, last.Issuer != ""
}

// sourceOf returns the list from which an entry of the record comes. If that is not known and the current list lacks the entry, it returns a
// stand-in without a scope, which has the time and the number of the current list.
func (d crlImport) sourceOf(r model.Revocation) foundCRL {
	if last, known := d.lastImport(); known && r.Version == 0 { // so that list has it, as do all that Keyferry has signed since
		return last
	}

	unknown := foundCRL{CRL: new(certs.CRL), signed: model.SignedCRL{Issuer: d.record.Issuer}}
	if d.current != nil && d.record.Lists(r) {
		return *d.current
	} else if d.current != nil {
		unknown.ThisUpdate = d.current.ThisUpdate
		unknown.Number = d.current.Number
	}
	return unknown
}

// releases reports whether a list of another program ends a hold that was found in the list in. That list must be later, and have the same
// issuer name. It must either release the hold by an entry, or be a full list that covers the certificate and omits it.
func (d crlImport) releases(hold model.Revocation, in foundCRL) bool {
	ends := func(l foundCRL) bool {
		r, has := l.entries.Revocation(hold.Serial)
		return l.compare(in) > 0 && l.signed.Issuer == in.signed.Issuer && !l.ThisUpdate.Before(hold.Time) && !d.record.SignedHere(l.signed.DER) &&
			((has && r.Reason == model.ReasonRelease) || (!has && l.Base == nil && (l.scope == "" || l.scope == in.scope)))
	}
	if slices.ContainsFunc(d.lists, ends) || (d.imported != nil && ends(*d.imported)) {
		return true
	}

	// Otherwise an earlier import may have ended it, unless the record still has the hold, or its list is later than all that are known.
	if _, stays := d.record.Revocation(hold.Serial); stays || d.current == nil || in.compare(*d.current) > 0 {
		return false
	}
	last, known := d.lastImport()
	return d.record.HoldEnded(hold) || (known && ends(last))
}
