package worker

import (
	"maps"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// touched is the object that touch makes and removes at once.
var touched = attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_DATA), attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_PRIVATE, false),
	attr(pkcs11.CKA_APPLICATION, ownData), attr(pkcs11.CKA_LABEL, "touched")}

// touch writes to tokens, so that other processes look at them again.
func (w *worker) touch(a hsm.TouchArgs) (hsm.Empty, error) {
	tokens := maps.Clone(a.Labels)
	if tokens == nil {
		tokens = map[string]string{}
	}
	for _, serial := range a.Serials {
		tokens[serial] = ""
	}
	for serial, label := range tokens {
		t, err := w.findToken(serial, label)
		if err != nil {
			return hsm.Empty{}, err
		}
		err = w.withWriteLock(func() error {
			s, err := w.lib.OpenSession(t.SlotID, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION)
			if err != nil {
				return err
			}
			defer w.lib.CloseSession(s)
			if _, err := w.lib.Ctx.CreateObject(s, touched); err != nil {
				return err
			}
			if err := w.lib.FindObjectsInit(s, touched); err != nil {
				return err
			}
			all, _, err := w.lib.FindObjects(s, 100) // also what one left that was killed
			w.lib.FindObjectsFinal(s)
			for _, h := range all {
				w.lib.DestroyObject(s, h)
			}
			return err
		})
		if err != nil {
			return hsm.Empty{}, failure("token "+serial, err)
		}
	}
	return hsm.Empty{}, nil
}
