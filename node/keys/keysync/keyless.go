// This file has the rules for certificates that belong to no key. Such a certificate can be a trust anchor. So it is always reported,
// but copied only where the policy of the slot asks for that, in the same way as a data object.

package keysync

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// CertificatesPath is DataPath for certificates without a key.
const CertificatesPath = "/node/v1/certificates/"

var keylessKind = objectKind{
	certificates: true, noun: "certificate", path: CertificatesPath, maxSize: keyforms.MaxKeyless,
	batchSize: 2, // so that the digest of each certificate fits in the audit entry
	act:       acts.Act{Permission: model.MaySynchronize, Name: "certs.take"},
	copied:    func(p model.SyncPolicy) bool { return p.Certificates },
	name:      func(d hsm.Data) string { return keyforms.Digest(d.Value) },
	valid: func(d hsm.Data) bool {
		return !identity.IsOwn(d.ObjectID) && keyforms.HeldCertificate(asCertificate(d)).Obstacle == ""
	},
	list: func(o hsm.Objects) (list []hsm.Data) {
		for _, c := range o.Certificates {
			list = append(list, hsm.Data{ObjectID: c.ID, Label: []byte(c.Label), Size: len(c.DER), Value: c.DER})
		}
		return list
	},
	listed: listedCertificate,
	store:  storeCertificates,
}

func asCertificate(d hsm.Data) hsm.Certificate {
	return hsm.Certificate{ID: d.ObjectID, Label: string(d.Label), DER: d.Value}
}

// listedCertificate reports whether a node has reported a certificate under these names, as one that can be copied.
func listedCertificate(d hsm.Data, held map[string]model.Datum) bool {
	known := held[keyforms.Digest(d.Value)]
	return known.Digest != "" && known == keyforms.HeldCertificate(asCertificate(d))
}

// storeCertificates stores certificates without a key on a token. It leaves out CKA_TRUSTED, which only the security officer of a
// token may set.
func storeCertificates(token *hsm.Token, ctx context.Context, list []hsm.Data) error {
	o, err := token.Objects(ctx, 0, false)
	if err != nil {
		return err
	}

	var certs []hsm.Certificate
	for _, d := range list {
		// Already on the token, but not reported yet.
		if slices.ContainsFunc(o.Certificates, func(c hsm.Certificate) bool { return bytes.Equal(c.DER, d.Value) }) {
			continue
		}
		// A key that is too new to be in the replicated state.
		if len(d.ObjectID) > 0 && slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return bytes.Equal(k.ID, d.ObjectID) }) {
			return acts.Refuse("a key on the token has the ID %x, so the certificate would count as its own", d.ObjectID)
		}
		certs = append(certs, asCertificate(d))
	}

	return token.StoreCertificates(ctx, certs)
}

// slotKeys indexes the keys of a slot for comparison with certificates without a key. It is computed lazily, once per slot.
type slotKeys struct {
	certs       map[[2]string]bool // node and digest of the certificates of keys
	ids, labels map[string]bool
}

func keysOf(held map[string]model.Inventory) slotKeys {
	k := slotKeys{certs: map[[2]string]bool{}, ids: map[string]bool{}, labels: map[string]bool{}}
	for node, inv := range held {
		for h := range inv.List().Values() {
			k.ids[keyforms.Shown(h.ID)] = true
			k.labels[keyforms.Shown(h.Label)] = true
			for digest := range strings.FieldsSeq(string(h.Certs)) {
				k.certs[[2]string{node, digest}] = true
			}
		}
	}
	return k
}

// withKey reports whether the certificate belongs to a key on node.
func (o *slotObject) withKey(node string) bool {
	return o.keys().certs[[2]string{node, o.name[:model.CertDigestLength]}]
}

// certificateStatus refines place, the result of the common rules, with the rules for certificates.
func (o *slotObject) certificateStatus(s *state.State, slot model.Slot, node string, place objectStatus) objectStatus {
	held := s.Keys[slot.Label]
	missing := func(format string, args ...any) objectStatus {
		return objectStatus{presence: coverage.Missing, reason: fmt.Sprintf(format, args...)}
	}

	switch {
	case place.presence == coverage.SlotDown:
		return place
	case place.presence == coverage.Present || o.withKey(node):
		return objectStatus{presence: coverage.Present}
	case held[node].Reported.IsZero():
		return objectStatus{presence: coverage.Unknown, reason: node + " has not listed its token yet"}
	}

	if gone, removed := held[node].Keyless.Gone[o.name]; removed {
		return objectStatus{presence: coverage.Removed, reason: fmt.Sprintf("it was deleted on %s at %s and is not copied back",
			node, gone.At.UTC().Format("2006-01-02 15:04:05 UTC"))}
	}
	if o.obstacle != "" {
		return missing("%s", o.obstacle)
	}

	for _, other := range slices.Sorted(maps.Keys(held)) {
		if _, removed := held[other].Keyless.Gone[o.name]; removed && !o.withKey(other) {
			return missing("it was deleted on %s, so it is no longer copied", other)
		}
	}

	if !slot.Sync.Certificates {
		return missing("the slot is not set to copy certificates without a key: change its synchronization settings, or add the certificate on %s", node)
	}

	for _, source := range place.from {
		if why := o.nameConflict(held, node, source); why != "" {
			return objectStatus{presence: coverage.Differs, reason: why}
		}
	}
	return place
}

// nameConflict returns why the certificate cannot be stored on node under its names on source, or "" if it can.
func (o *slotObject) nameConflict(held map[string]model.Inventory, node, source string) string {
	d := held[source].Keyless.Held[o.name]
	switch {
	case d.ObjectID != "" && o.keys().ids[d.ObjectID]:
		return "a key of the slot has its ID, so it would count as the certificate of that key: give it another ID on " + source
	case d.Label != "" && o.keys().labels[d.Label]:
		return "a key of the slot has its label, so programs would confuse the two: give it another label on " + source
	}
	for name, other := range held[node].Keyless.Held {
		if _, both := held[source].Keyless.Held[name]; !both && d.Label != "" && other.Label == d.Label {
			return node + " has another certificate with this label. Nothing is overwritten: delete the wrong one"
		}
	}
	return ""
}

// A KeylessCertificate is a certificate that belongs to no key, and which nodes have it.
type KeylessCertificate struct {
	Slot    string                       `json:"slot"`
	Label   string                       `json:"label"`
	ID      string                       `json:"id"` // CKA_ID, hexadecimal
	Subject string                       `json:"subject"`
	SHA256  string                       `json:"sha256"`
	Nodes   map[string]coverage.Presence `json:"nodes"`             // its state on each node that takes part in the slot
	Reasons map[string]string            `json:"reasons,omitempty"` // by node: why it is not present, and what to do
}

// Called returns the display name of the certificate.
func (c KeylessCertificate) Called() string { return cmp.Or(c.Label, c.Subject, acts.Short(c.SHA256)) }

// Holders lists the nodes that have the certificate, in order.
func (c KeylessCertificate) Holders() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.Nodes)), func(node string) bool { return c.Nodes[node] != coverage.Present })
}

// KeylessCertificates lists the certificates that belong to no key: those of one slot, or of all if label is empty. It is a pure
// function of the replicated state and of which nodes answer.
func KeylessCertificates(s *state.State, label string, seen func(node string) acts.Seen) []KeylessCertificate {
	list := []KeylessCertificate{}
	for _, name := range slices.Sorted(maps.Keys(s.Slots)) {
		if label != "" && name != label {
			continue
		}

		slot := s.Slots[name]
		nodes := coverage.TakesPart(slot)
		for _, o := range slotData(s, slot, keylessKind, "") {
			// Where a key was deleted on one node, its certificate stays there. That is a missing key, which is reported as such.
			if o.obstacle != "" && slices.ContainsFunc(nodes, o.withKey) {
				continue
			}

			c := KeylessCertificate{Slot: name, Label: o.first.Label, ID: o.first.ObjectID, Subject: o.first.Subject, SHA256: o.name,
				Nodes: map[string]coverage.Presence{}, Reasons: map[string]string{}}
			for _, node := range nodes {
				p := objectStatus{presence: coverage.Unknown, reason: node + " is offline"}
				if seen(node).Answers {
					p = o.statusOn(s, slot, node)
				}
				c.Nodes[node] = p.presence
				if p.reason != "" {
					c.Reasons[node] = p.reason
				}
			}
			list = append(list, c)
		}
	}

	return list
}
