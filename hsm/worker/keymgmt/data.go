package keymgmt

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// StoreData puts data objects on the token, unless one with the same names is there.
func StoreData(w *tokens.Worker, a hsm.StoreDataArgs) (hsm.Empty, error) {
	if w.Profile.NoData {
		return hsm.Empty{}, &hsm.Error{Code: hsm.Unsupported, Object: "token " + a.Serial, Detail: "this module keeps no data objects"}
	}
	err := w.WithSession(a.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) error {
		t.CacheLock.Lock()
		defer t.CacheLock.Unlock()
		if err := w.RefreshListing(t, s, tokens.ScanNew); err != nil {
			return err
		}
		for _, d := range a.Data {
			if slices.ContainsFunc(t.Cache.Reply.Data, d.Same) {
				continue
			}
			if err := w.WithWriteLock(func() error { return putData(w, s, d) }); err != nil {
				return err
			}
		}
		return nil
	})
	return hsm.Empty{}, p11.Failure("token "+a.Serial, err)
}

// putData makes a data object and reads it back. One that the module has changed would not be recognized, and be brought
// again and again. The caller holds the lock.
func putData(w *tokens.Worker, s pkcs11.SessionHandle, d hsm.Data) error {
	h, err := p11.FirstHandle(PutOnToken(w, s, dataAttributes(d)))
	if err != nil {
		return err
	}
	if o := w.ReadData(s, h); !tokens.IsData(o) || !d.Same(tokens.DataOf(o)) || !bytes.Equal(d.Value, tokens.DataOf(o).Value) {
		w.Lib.DestroyObject(s, h)
		return &hsm.Error{Code: hsm.Unsupported, Detail: "the module does not keep a data object as it was given"}
	}
	return nil
}

func dataAttributes(d hsm.Data) p11.Attributes {
	return p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_DATA), p11.Attr(pkcs11.CKA_PRIVATE, false), p11.Attr(pkcs11.CKA_APPLICATION, d.Application),
		p11.Attr(pkcs11.CKA_OBJECT_ID, d.ObjectID), p11.Attr(pkcs11.CKA_LABEL, d.Label), p11.Attr(pkcs11.CKA_VALUE, d.Value)}
}
