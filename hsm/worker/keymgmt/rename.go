package keymgmt

import (
	"bytes"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// Rename gives a key another CKA_ID and CKA_LABEL, with its public key object and the certificates of it, which
// programs find by them.
func Rename(w *tokens.Worker, a hsm.RenameArgs) (hsm.KeysReply, error) {
	if len(a.ID) > hsm.MaxLabel || len(a.Label) > hsm.MaxLabel {
		return hsm.KeysReply{}, &hsm.Error{Code: hsm.BadInput, Detail: "label or ID too long"}
	}
	return w.ChangeKeys(hsm.KeysArgs{Serial: a.Serial, Keys: []hsm.Key{a.Key}},
		func(s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) hsm.Changed {
			var done hsm.Changed
			there, err := ConfirmKey(w, s, view, h, k)
			switch {
			case err != nil:
			case !there:
				err = &hsm.Error{Code: hsm.NoKey}
			case !bytes.Equal(k.ID, a.ID) && hasOtherKeyWithID(view, h, a.ID):
				err = &hsm.Error{Code: hsm.BadInput, Detail: fmt.Sprintf("another key on the token has the ID %x, and certificates could not be told apart; nothing was changed", a.ID)}
			default:
				err = renameWithChain(w, s, view, h, k, a)
			}
			done.Err, _ = p11.Failure("key "+k.Name(), err).(*hsm.Error)
			return done
		}, a.ID)
}

// renameWithChain renames a key and its companions. The certificates of its chain that share its ID get the new one, as they do on the
// tokens that follow.
func renameWithChain(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key, a hsm.RenameArgs) error {
	own := view.Companions(k)
	var chain []pkcs11.ObjectHandle
	if !bytes.Equal(k.ID, a.ID) {
		chain = chainCertificatesIn(view, k, own, hsm.Incoming{})
	}

	err := moveOthers(w, s, view, chain, hsm.Adaptation{Like: hsm.Incoming{Key: hsm.Key{ID: a.ID}}})
	if err == nil {
		err = renameAll(w, s, view, append(own, h), a)
	}
	if err != nil {
		restoreNames(w, s, view, chain)
	}
	return err
}

// hasOtherKeyWithID tells whether another key than h has an ID. No ID at all is nobody's.
func hasOtherKeyWithID(v p11.ObjectMap, h pkcs11.ObjectHandle, id []byte) bool {
	for other, o := range v {
		if other != h && (o.Class == pkcs11.CKO_PRIVATE_KEY || o.Class == pkcs11.CKO_SECRET_KEY) && len(id) > 0 && bytes.Equal(o.Values[pkcs11.CKA_ID], id) {
			return true
		}
	}
	return false
}

// renameAll changes the objects one after the other, the key last, because that is what counts. What was changed is changed back when one fails. After a crash in between, renaming the key to the same names
// once more brings all together.
func renameAll(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, objects []pkcs11.ObjectHandle, a hsm.RenameArgs) error {
	old := []string{a.Key.Label, a.Key.Alias}
	for i, h := range objects {
		o := view[h]
		var change p11.Attributes
		if !bytes.Equal(o.Values[pkcs11.CKA_ID], a.ID) {
			change = append(change, p11.Attr(pkcs11.CKA_ID, a.ID))
		}
		is := p11.LabelOf(o)
		key := i == len(objects)-1
		if is != a.Label && (key || is == old[0] || is == old[1]) { // a label of its own stays
			change = append(change, p11.Attr(pkcs11.CKA_LABEL, a.Label))
		}
		if len(change) == 0 {
			continue
		}
		if err := w.Lib.Rename(s, h, change); err != nil {
			restoreNames(w, s, view, objects[:i+1])
			return err
		}
	}
	return nil
}

func restoreNames(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, objects []pkcs11.ObjectHandle) {
	for _, h := range objects {
		o := view[h]
		_ = w.Lib.SetAttributeValue(s, h, p11.Attributes{p11.Attr(pkcs11.CKA_ID, o.Values[pkcs11.CKA_ID]),
			p11.Attr(pkcs11.CKA_LABEL, string(o.Values[pkcs11.CKA_LABEL]))})
	}
}
