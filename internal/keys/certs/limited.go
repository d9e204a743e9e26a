package certs

import (
	"crypto"
	"errors"

	"github.com/keyferry/keyferry/pubkey"
)

// ChooseAllowed is ChooseAlgorithm for a key that its device limits to some algorithms.
func ChooseAllowed(publicKey, earlier []byte, allows func(crypto.SignerOpts) bool) ([]byte, error) {
	usual, err := ChooseAlgorithm(publicKey, earlier)
	if err != nil {
		return nil, err
	}
	key, err := pubkey.OfInfo(publicKey)
	if err != nil {
		return nil, err
	}
	var other []byte
	for _, s := range signings {
		switch {
		case s.keyType != key.Type || !allows(s.opts):
		case string(s.algorithm) == string(usual):
			return usual, nil
		case other == nil:
			other = s.algorithm
		}
	}
	if other == nil {
		return nil, errors.New("its device allows no algorithm that Keyferry signs with")
	}
	return other, nil
}
