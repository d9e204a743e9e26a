package tokens

import (
	"maps"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// touched is the object that touch makes and removes at once.
var touched = p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_DATA), p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(pkcs11.CKA_PRIVATE, false),
	p11.Attr(pkcs11.CKA_APPLICATION, p11.OwnData), p11.Attr(pkcs11.CKA_LABEL, "touched")}

// Touch writes to tokens, so that other processes look at them again.
func (w *Worker) Touch(a hsm.TouchArgs) (hsm.Empty, error) {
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
		err = w.WithWriteLock(func() error {
			s, err := w.Lib.OpenSession(t.SlotID, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION)
			if err != nil {
				return err
			}
			defer w.Lib.CloseSession(s)
			return w.touchToken(s)
		})
		if err != nil {
			return hsm.Empty{}, p11.Failure("token "+serial, err)
		}
	}
	return hsm.Empty{}, nil
}

// touchToken first removes what a worker that was killed has left. Its own object lives for no longer than it must: a listing that
// finds it has to make sure later that it is gone.
func (w *Worker) touchToken(s pkcs11.SessionHandle) error {
	if err := w.Lib.FindObjectsInit(s, touched); err != nil {
		return err
	}
	left, _, searchErr := w.Lib.FindObjects(s, 100)
	w.Lib.FindObjectsFinal(s)
	for _, h := range left {
		w.Lib.DestroyObject(s, h)
	}

	h, err := w.Lib.Ctx.CreateObject(s, touched)
	if err != nil {
		return err
	}
	w.Lib.DestroyObject(s, h)
	return searchErr
}
