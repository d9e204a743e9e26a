package hsm

import "context"

// An Adaptation updates the names and objects of a key on a token to match those on another token.
type Adaptation struct {
	Key    Key      // as it was listed
	Beside [][]byte // the certificates with its CKA_ID (DER), as listed; if they differ now, nothing is changed
	Like   Incoming // names, public key object and certificates; there is no Blob
	// Replaced has earlier certificates of the key (DER) that were deleted on the token that Like describes.
	Replaced [][]byte
}

// Adapt gives keys the names that they have elsewhere, and updates their public key objects and certificates. Other objects
// stay. It returns a result for each key; that of a key which is no longer on the token is NoKey.
func (t *Token) Adapt(ctx context.Context, list []Adaptation) ([]Changed, error) {
	return inBatch(len(list), func() (KeysReply, error) {
		return once[KeysReply](ctx, t.module, OpAdapt, AdaptArgs{t.Serial, list}, batchDeadline)
	})
}
