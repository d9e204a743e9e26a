package worker

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

var readDataObject = []uint{pkcs11.CKA_APPLICATION, pkcs11.CKA_OBJECT_ID, pkcs11.CKA_LABEL, pkcs11.CKA_VALUE}

// ownData is the application of data objects that this program makes for itself (touch.go).
const ownData = "keyferry"

// readData reads a data object if it is public, and of another program. What a private one holds, and what it is called,
// stays with the token.
func (w *worker) readData(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) object {
	o := object{class: pkcs11.CKO_DATA}
	first, err := w.direct.attributes(s, h, []uint{pkcs11.CKA_PRIVATE})
	if private := first[pkcs11.CKA_PRIVATE]; err != nil || len(private) != 1 || private[0] != 0 {
		return o
	}
	if values, err := w.direct.attributes(s, h, readDataObject); err == nil && string(values[pkcs11.CKA_APPLICATION]) != ownData {
		o.values = values
	}
	return o
}

// isData tells a public data object from others, and from none at all, whose class is the same number.
func isData(o object) bool { return o.class == pkcs11.CKO_DATA && o.values != nil }

func dataOf(o object) hsm.Data {
	value, read := o.values[pkcs11.CKA_VALUE]
	d := hsm.Data{Application: o.values[pkcs11.CKA_APPLICATION], ObjectID: o.values[pkcs11.CKA_OBJECT_ID], Label: o.values[pkcs11.CKA_LABEL], Size: len(value), Value: value}
	if !read {
		d.Size = mostAttribute + 1
	}
	if d.Size > hsm.MaxData {
		d.Value = nil
	}
	return d
}

// storeData puts data objects on the token, unless one with the same names is there.
func (w *worker) storeData(a hsm.StoreDataArgs) (hsm.Empty, error) {
	if w.profile.NoData {
		return hsm.Empty{}, &hsm.Error{Code: hsm.Unsupported, Object: "token " + a.Serial, Detail: "this module keeps no data objects"}
	}
	err := w.withSession(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		t.cacheLock.Lock()
		defer t.cacheLock.Unlock()
		if err := w.refreshListing(t, s, scanNew); err != nil {
			return err
		}
		for _, d := range a.Data {
			if slices.ContainsFunc(t.cache.reply.Data, d.Same) {
				continue
			}
			if err := w.withWriteLock(func() error { return w.putData(s, d) }); err != nil {
				return err
			}
		}
		return nil
	})
	return hsm.Empty{}, failure("token "+a.Serial, err)
}

// putData makes a data object and reads it back. One that the module has changed would not be recognized, and be brought
// again and again. The caller holds the lock.
func (w *worker) putData(s pkcs11.SessionHandle, d hsm.Data) error {
	h, err := firstHandle(w.putOnToken(s, dataAttributes(d)))
	if err != nil {
		return err
	}
	if o := w.readData(s, h); !isData(o) || !d.Same(dataOf(o)) || !bytes.Equal(d.Value, dataOf(o).Value) {
		w.lib.DestroyObject(s, h)
		return &hsm.Error{Code: hsm.Unsupported, Detail: "the module does not keep a data object as it was given"}
	}
	return nil
}

func dataAttributes(d hsm.Data) attributes {
	return attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_DATA), attr(pkcs11.CKA_PRIVATE, false), attr(pkcs11.CKA_APPLICATION, d.Application),
		attr(pkcs11.CKA_OBJECT_ID, d.ObjectID), attr(pkcs11.CKA_LABEL, d.Label), attr(pkcs11.CKA_VALUE, d.Value)}
}
