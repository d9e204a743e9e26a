package worker

import (
	"bytes"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// rename gives a key another CKA_ID and CKA_LABEL, with its public key object and the certificates of it, which
// programs find by them.
func (w *worker) rename(a hsm.RenameArgs) (hsm.KeysReply, error) {
	if len(a.ID) > hsm.MaxLabel || len(a.Label) > hsm.MaxLabel {
		return hsm.KeysReply{}, &hsm.Error{Code: hsm.BadInput, Detail: "label or ID too long"}
	}
	return w.changeKeys(hsm.KeysArgs{Serial: a.Serial, Keys: []hsm.Key{a.Key}}, func(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, k hsm.Key) hsm.Changed {
		var done hsm.Changed
		there, err := w.confirmKey(s, view, h, k)
		switch {
		case err != nil:
		case !there:
			err = &hsm.Error{Code: hsm.NoKey}
		case !bytes.Equal(k.ID, a.ID) && view.hasOtherKeyWithID(h, a.ID):
			err = &hsm.Error{Code: hsm.BadInput, Detail: fmt.Sprintf("another key on the token has the ID %x, and certificates could not be told apart; nothing was changed", a.ID)}
		default:
			err = w.renameWithChain(s, view, h, k, a)
		}
		done.Err, _ = failure("key "+k.Name(), err).(*hsm.Error)
		return done
	}, a.ID)
}

// renameWithChain renames a key and its companions. The certificates of its chain that share its ID get the new one, as they do on the
// tokens that follow.
func (w *worker) renameWithChain(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, k hsm.Key, a hsm.RenameArgs) error {
	own := view.companions(k)
	var chain []pkcs11.ObjectHandle
	if !bytes.Equal(k.ID, a.ID) {
		chain = view.chainCertificates(k, own, hsm.Incoming{})
	}

	err := w.moveOthers(s, view, chain, hsm.Adaptation{Like: hsm.Incoming{Key: hsm.Key{ID: a.ID}}})
	if err == nil {
		err = w.renameAll(s, view, append(own, h), a)
	}
	if err != nil {
		w.restoreNames(s, view, chain)
	}
	return err
}

// hasOtherKeyWithID tells whether another key than h has an ID. No ID at all is nobody's.
func (v objectMap) hasOtherKeyWithID(h pkcs11.ObjectHandle, id []byte) bool {
	for other, o := range v {
		if other != h && (o.class == pkcs11.CKO_PRIVATE_KEY || o.class == pkcs11.CKO_SECRET_KEY) && len(id) > 0 && bytes.Equal(o.values[pkcs11.CKA_ID], id) {
			return true
		}
	}
	return false
}

// renameAll changes the objects one after the other, the key last, because that is what counts. What was changed is changed back when one fails. After a crash in between, renaming the key to the same names
// once more brings all together.
func (w *worker) renameAll(s pkcs11.SessionHandle, view objectMap, objects []pkcs11.ObjectHandle, a hsm.RenameArgs) error {
	old := []string{a.Key.Label, a.Key.Alias}
	for i, h := range objects {
		o := view[h]
		var change attributes
		if !bytes.Equal(o.values[pkcs11.CKA_ID], a.ID) {
			change = append(change, attr(pkcs11.CKA_ID, a.ID))
		}
		is := label(o)
		key := i == len(objects)-1
		if is != a.Label && (key || is == old[0] || is == old[1]) { // a label of its own stays
			change = append(change, attr(pkcs11.CKA_LABEL, a.Label))
		}
		if len(change) == 0 {
			continue
		}
		if err := w.lib.rename(s, h, change); err != nil {
			w.restoreNames(s, view, objects[:i+1])
			return err
		}
	}
	return nil
}

func (w *worker) restoreNames(s pkcs11.SessionHandle, view objectMap, objects []pkcs11.ObjectHandle) {
	for _, h := range objects {
		o := view[h]
		_ = w.lib.SetAttributeValue(s, h, attributes{attr(pkcs11.CKA_ID, o.values[pkcs11.CKA_ID]), attr(pkcs11.CKA_LABEL, string(o.values[pkcs11.CKA_LABEL]))})
	}
}
