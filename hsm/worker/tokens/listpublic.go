package tokens

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// PublicObjects lists what the token shows without its code. The session may be one of an open token, where this
// worker is logged in; so the classes are asked for, not what happens to be visible.
func (w *Worker) PublicObjects(a hsm.PublicArgs) (hsm.PublicObjects, error) {
	var reply hsm.PublicObjects
	view, err := w.readToken(a, pkcs11.CKO_PUBLIC_KEY, pkcs11.CKO_CERTIFICATE)
	for _, h := range slices.Sorted(maps.Keys(view)) {
		o := view[h]
		id := o.Values[pkcs11.CKA_ID]
		switch {
		case o.Incomplete:
		case o.Class == pkcs11.CKO_CERTIFICATE:
			reply.Certificates = append(reply.Certificates, hsm.Certificate{Ref: w.Ref(h), ID: id, Label: p11.LabelOf(o), DER: o.Values[pkcs11.CKA_VALUE]})
		case o.Class == pkcs11.CKO_PUBLIC_KEY:
			if der := p11.PublicOf(o); der != nil {
				reply.Keys = append(reply.Keys, hsm.PublicKey{Ref: w.Ref(h), ID: id, Label: p11.LabelOf(o), DER: der})
			}
		}
	}
	return reply, err
}
