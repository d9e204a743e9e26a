package worker

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// publicObjects lists what the token shows without its code. The session may be one of an open token, where this
// worker is logged in; so the classes are asked for, not what happens to be visible.
func (w *worker) publicObjects(a hsm.PublicArgs) (hsm.PublicObjects, error) {
	var reply hsm.PublicObjects
	view, err := w.readToken(a, pkcs11.CKO_PUBLIC_KEY, pkcs11.CKO_CERTIFICATE)
	for _, h := range slices.Sorted(maps.Keys(view)) {
		o := view[h]
		id := o.values[pkcs11.CKA_ID]
		switch {
		case o.incomplete:
		case o.class == pkcs11.CKO_CERTIFICATE:
			reply.Certificates = append(reply.Certificates, hsm.Certificate{Ref: w.ref(h), ID: id, Label: label(o), DER: o.values[pkcs11.CKA_VALUE]})
		case o.class == pkcs11.CKO_PUBLIC_KEY:
			if der := publicOf(o); der != nil {
				reply.Keys = append(reply.Keys, hsm.PublicKey{Ref: w.ref(h), ID: id, Label: label(o), DER: der})
			}
		}
	}
	return reply, err
}
