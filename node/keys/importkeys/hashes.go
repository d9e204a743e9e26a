package importkeys

import (
	"context"
	"crypto"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keywrap"
)

// Hashes returns the hashes with which an import key opens files.
func Hashes(ctx context.Context, token *hsm.Token, key hsm.Key) (hashes []crypto.Hash, err error) {
	err = token.Live(key).Use(ctx, func(token *hsm.Token, key hsm.Key) (err error) {
		hashes, err = token.ImportHashes(ctx, key)
		return err
	})
	if errors.Is(err, hsm.Unsupported) {
		return nil, acts.Refusing(err)
	}
	return hashes, err
}

// HashNames returns the names of hashes, as keywrap.HashName has them.
func HashNames(hashes []crypto.Hash) (names []string) {
	for _, h := range hashes {
		names = append(names, keywrap.HashName(h))
	}
	return names
}

// CheckHash refuses a hash that the HSM lacks. 0 stands for any.
func CheckHash(slot string, hash crypto.Hash, hashes []crypto.Hash) error {
	if hash == 0 || slices.Contains(hashes, hash) {
		return nil
	}
	return acts.Refuse("the HSM of slot %q has no RSA-OAEP with %s. Have the other system wrap the key with %s, or use a node that has this slot on another HSM",
		slot, hash, keywrap.Spell(HashNames(hashes)...))
}
