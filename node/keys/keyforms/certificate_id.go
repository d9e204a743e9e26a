package keyforms

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/issuers"
)

// CheckCertificateID refuses an ID for a key pair if an unrelated certificate has it on any node of the slot, because the key is copied there.
// certificates are from the token of the node here, and include all with that ID. public is nil for a key that is yet to be generated.
func CheckCertificateID(s *state.State, slot, here string, certificates []hsm.Certificate, public, id []byte) error {
	if err := issuers.CheckID(certificates, public, id); err != nil || len(id) == 0 {
		return err
	}

	// Other nodes report only digests. So a certificate counts as the key's own if this token or the key's record shows that.
	own := recordedCertificates(s, slot, public)
	for _, der := range issuers.WithID(certificates, id) {
		own = append(own, Digest(der)[:model.CertDigestLength])
	}

	reported := Shown(hex.EncodeToString(id))
	same := s.Slots[slot].SameCertificates()[here]
	for _, node := range slices.Sorted(maps.Keys(s.Keys[slot])) {
		if node == here || slices.Contains(same, node) { // the token itself is more recent than a report on it
			continue
		}

		inv := s.Keys[slot][node]
		for digest, c := range inv.Keyless.Held {
			if c.ObjectID == reported && !slices.Contains(own, fmt.Sprintf("%.*s", model.CertDigestLength, digest)) && !inv.Removes(digest) {
				return takenElsewhere(c.Label, node, id, len(public) > 0)
			}
		}
	}
	return nil
}

// takenElsewhere refuses the ID of a certificate on another node. If the key exists already, only that node can tell whether it is its own.
func takenElsewhere(label, node string, id []byte, keyExists bool) error {
	ifOwn := ""
	if keyExists {
		ifOwn = ". If it is this key's own certificate, do this on " + node
	}
	return fmt.Errorf("the certificate %.80q on %s has the ID %x, and programs there would take it for the certificate of this key: "+
		"choose another ID, or first change the ID of that certificate with your own tools%s", label, node, id, ifOwn)
}

// recordedCertificates returns the short digests of the certificates that a key pair has or had on any node of a slot.
func recordedCertificates(s *state.State, slot string, public []byte) (digests []string) {
	if len(public) == 0 {
		return nil
	}

	fingerprint := Fingerprint(hsm.Key{Class: hsm.PrivateKey, Public: public})
	for _, inv := range s.Keys[slot] {
		for _, h := range []model.Held{inv.List().Get(fingerprint), inv.Gone[fingerprint].Key} {
			digests = slices.Concat(digests, h.Certs.List(), h.CertsGone.List(), h.Astray.List())
		}
	}
	return digests
}
