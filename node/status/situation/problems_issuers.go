package situation

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
)

// issuerNotice is how long the loss of an issuer's certificate is reported. It may be meant, and the key's page goes on showing it.
const issuerNotice = 7 * 24 * time.Hour

// vanishedIssuerProblems reports the keys whose chain has lost the certificate of an issuer on all nodes, as when a client removes a root.
func (v *Situation) vanishedIssuerProblems() (list []Problem) {
	for _, slot := range slices.Sorted(maps.Keys(v.State.Slots)) {
		for _, k := range v.certified[slot] {
			digest, since := vanishedIssuer(v.State.Keys[slot], k.fingerprint)
			_, destroyed := v.State.Destruction(slot, k.fingerprint)
			if age := v.Now.Sub(since); digest == "" || destroyed || age < certificateGrace || age > issuerNotice {
				continue
			}

			p := certificateVanished.problem("", slot, k.fingerprint, digest).withLink(paths.Certificate(slot, k.fingerprint), "Import certificate").
				withText("The certificate %.8s of an issuer of key %s in slot %s has vanished from all nodes.", digest, k.label, slot)
			p = p.withRemedy(`Programs that read the chain from the slot lack it. Import it for this key with "keyferry keys import-certificate". ` +
				"If they do not need it, this alert ends after 7 days.")
			list = append(list, p)
		}
	}
	return list
}

// vanishedIssuer returns the digest of an issuer that a copy of a key has lost and no other copy keeps, and the time of that change.
func vanishedIssuer(held map[string]model.Inventory, fingerprint string) (digest string, since time.Time) {
	for _, inv := range held {
		h := inv.List().Get(fingerprint)
		for _, lost := range h.Entry.LostIssuers() {
			earlier := digest == "" || lost < digest || (lost == digest && h.CertsSince.Before(since))
			if earlier && !keepsCertificate(held, fingerprint, lost) {
				digest = lost
				since = h.CertsSince
			}
		}
	}
	return digest, since
}

// keepsCertificate reports whether some node may have a certificate with a key, and has no order to remove it. A node reports no issuers
// while the key's own certificates have another ID.
func keepsCertificate(held map[string]model.Inventory, fingerprint, digest string) bool {
	for _, inv := range held {
		h := inv.List().Get(fingerprint)
		unknown := h.Certs == "" && h.Astray != ""
		if (unknown || slices.Contains(h.Certs.List(), digest)) && !inv.Removes(digest) {
			return true
		}
	}
	return false
}
