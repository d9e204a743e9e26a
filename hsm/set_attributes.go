package hsm

import "context"

// An AttributeChange changes a key on a token in other ways than by its names.
type AttributeChange struct {
	Key Key // as it was listed

	// Values has new values for CKA_SUBJECT, CKA_START_DATE and CKA_END_DATE, by those names. They only describe the key, so one that
	// the module does not store is no error.
	Values map[string][]byte
	Public map[string][]byte // likewise for the public key object, if the key has one

	Revoke Usage // the usages that the key loses
}

// SetAttributes changes at most MaxBatch keys, and returns a result for each. It reads revoked usages back. A key keeps its usages, and
// the result is Unsupported, if it could not prove without them which key it is.
func (t *Token) SetAttributes(ctx context.Context, list []AttributeChange) ([]Changed, error) {
	return inBatch(len(list), func() (KeysReply, error) {
		return once[KeysReply](ctx, t.module, OpSetAttributes, SetAttributesArgs{t.Serial, list}, batchDeadline)
	})
}

// SetAttributesArgs are the arguments of OpSetAttributes.
type SetAttributesArgs struct {
	Serial string
	Keys   []AttributeChange
}
