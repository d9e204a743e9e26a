package explore

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"

	"github.com/miekg/pkcs11"
)

// A client sets CKA_SUBJECT of a private key. That of the public key object is left alone, because it follows the key's certificate.

const setSubject verb = "set-subject"

var (
	subjectDiffers = kind{"a private key lacks the subject that a client has set", true}
	subjectHarms   = kind{"a key is no longer present after a client has set its subject", false}
)

// setsSubjects reports whether clients can change the subject of a key. That came with the same release as clients on the nodes.
func (p program) setsSubjects() bool { return p.onNodes }

func (w *world) clientSetSubject(t target) error {
	name := pkix.Name{CommonName: fmt.Sprint("subject ", t.fresh)}
	der, err := asn1.Marshal(name.ToRDNSequence())
	if err != nil {
		return err
	}

	before, _ := w.last.row(t.k)
	if _, err := w.asClient(t, "key.describe", call{Do: setSubject, ID: unhex(t.k.id), Subject: der}); err != nil {
		return err
	}
	t.k.subject = string(der)

	if err := w.settle(); err != nil {
		return err
	}

	after, _ := w.last.row(t.k)
	for _, m := range w.servers(t.slot) {
		if before.Nodes[m.name] == "present" && after.Nodes[m.name] != "present" {
			return w.broken(subjectHarms, "%s is %s on %s: %s", t.k, after.Nodes[m.name], m.name, after.Reasons[m.name])
		}
	}
	return nil
}

func (s session) setSubject(c call) error {
	subject := []*pkcs11.Attribute{attribute(pkcs11.CKA_SUBJECT, c.Subject)}
	return s.each(c.ID, []uint{pkcs11.CKO_PRIVATE_KEY}, nil, func(o pkcs11.ObjectHandle) error { return s.p.SetAttributeValue(s.h, o, subject) })
}

// checkSubjects: each open token that has a key has the subject that a client has set last. Later copies and certificates keep it.
func (w *world) checkSubjects(v *view) error {
	for _, k := range w.keys {
		if k.subject == "" || !k.usable() {
			continue
		}

		for _, m := range w.running() {
			h, has := v.tokens[place{m.name, k.slot}][k.fingerprint]
			if has && h.privateSubject != k.subject {
				return w.broken(subjectDiffers, "%s has %q on %s instead of %q", k, h.privateSubject, m.name, k.subject)
			}
		}
	}

	return nil
}

// forgetSubjects is called when old copies of keys may come back. Each node follows a change only once, so they keep their earlier subjects.
func (r *record) forgetSubjects() {
	for _, k := range r.keys {
		k.subject = ""
	}
}
