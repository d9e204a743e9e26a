package hsm

import "context"

// Changed is what became of a key that was to be destroyed or sealed.
type Changed struct {
	Gone    bool   // it was not there any more: destroyed before, perhaps by another program
	Removed int    // objects removed from the token: the key, its public key object, its certificates
	Err     *Error // the key itself is as it was
	Left    *Error // the key is destroyed, but something beside it could not be removed
}

// DestroyKeys removes at most MaxBatch keys from the token, for good: each with its public key object, and with
// the certificates of the same CKA_ID unless another private key has that ID. Give the keys as they were listed:
// one whose object is another by now is refused, since nothing brings a destroyed key back. A key that is gone
// already counts as done, and what stood beside it is removed. References from before a restart are Stale, and then
// nothing was done.
func (t *Token) DestroyKeys(ctx context.Context, keys []Key) ([]Changed, error) {
	return t.change(ctx, OpRemove, keys)
}

// Seal sets CKA_EXTRACTABLE of at most MaxBatch keys to false, reads that back, and tries that the key cannot be
// wrapped any more; a module that does not enforce it gives Unsupported. There is no way back: the
// attribute can only be changed to false (PKCS#11 3.1, section 4.9), so the key can never leave the token again.
// A key that is not extractable already counts as done, one that is gone as failed with NoKey.
func (t *Token) Seal(ctx context.Context, keys []Key) ([]Changed, error) {
	return t.change(ctx, OpSeal, keys)
}

// Freeze replaces at most MaxBatch key pairs by copies with CKA_MODIFIABLE=false. Programs have to find them again.
func (t *Token) Freeze(ctx context.Context, keys []Key) ([]Changed, error) {
	return t.change(ctx, OpFreeze, keys)
}

func (t *Token) change(ctx context.Context, op string, keys []Key) ([]Changed, error) {
	return inBatch(len(keys), func() (KeysReply, error) {
		return once[KeysReply](ctx, t.module, op, KeysArgs{t.Serial, keys, t.domain}, batchDeadline)
	})
}

// inBatch runs an operation on n keys, and returns one result for each.
func inBatch[R ~struct{ Keys []K }, K any](n int, run func() (R, error)) ([]K, error) {
	if n > MaxBatch {
		return nil, &Error{Code: BadInput, Detail: "too many keys in one batch"}
	}
	r, err := run()
	keys := struct{ Keys []K }(r).Keys
	if err == nil && len(keys) != n {
		err = &Error{Code: Internal, Detail: "the worker answered for another number of keys"}
	}
	return keys, err
}
