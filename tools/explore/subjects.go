package explore

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// A client sets CKA_SUBJECT of a private key. That of the public key object is left alone, because it follows the key's certificate.

func clientSetSubject(w *world.World, t world.Target) error {
	name := pkix.Name{CommonName: fmt.Sprint("subject ", t.Fresh)}
	der, err := asn1.Marshal(name.ToRDNSequence())
	if err != nil {
		return err
	}

	before, _ := w.Last.Row(t.K)
	if _, err := asClient(w, t, "key.describe", p11child.Call{Do: p11child.SetSubject, ID: unhex(t.K.ID), Subject: der}); err != nil {
		return err
	}
	t.K.Subject = string(der)

	if err := w.Settle(); err != nil {
		return err
	}

	after, _ := w.Last.Row(t.K)
	for _, m := range w.Servers(t.Slot) {
		if before.Nodes[m.Name] == "present" && after.Nodes[m.Name] != "present" {
			return w.Broken(world.SubjectHarms, "%s is %s on %s: %s", t.K, after.Nodes[m.Name], m.Name, after.Reasons[m.Name])
		}
	}
	return nil
}
