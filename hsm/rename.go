package hsm

import "context"

// Rename gives a key another CKA_ID and CKA_LABEL. Its public key object and its certificates get the same ID, and
// the label where they had that of the key. Certificates of its CAs that are stored with its ID get only
// the new ID, unless they are read-only or a second key has the old one. Give the key as it was listed: one whose object is another by now is
// refused. An ID that another key of the token has is BadInput. Both attributes may be changed after an object was
// made (PKCS#11 3.1, sections 4.7 and 4.9), but a module need not allow it.
func (t *Token) Rename(ctx context.Context, key Key, id []byte, label string) error {
	if len(id) > MaxLabel || len(label) > MaxLabel {
		return &Error{Code: BadInput, Object: t.name(), Detail: "label or ID too long"}
	}
	r, err := once[KeysReply](ctx, t.module, OpRename, RenameArgs{t.Serial, key, id, label}, listDeadline)
	switch {
	case err != nil:
		return err
	case len(r.Keys) != 1:
		return &Error{Code: Internal, Detail: "the worker answered for another number of keys"}
	case r.Keys[0].Err != nil:
		return r.Keys[0].Err
	}
	return nil
}
