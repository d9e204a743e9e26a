package custody

import (
	"bytes"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A credential opens a custodian's shares, with a passphrase or the answer of a card.
type credential interface {
	// open returns a share for a need. The caller verifies and clears it.
	open(n splitName, need acts.ShareNeed, share model.Share) ([]byte, error)
	wipe()
}

// A credentialError names the credential that a share needs instead of the presented one. That is not a failure: while a slot
// changes from passphrases to cards, its custodians need both.
type credentialError string

func (e credentialError) Error() string { return string(e) }

const (
	needsCard       credentialError = "this needs your smart card"
	needsPassphrase credentialError = "this needs your custodian passphrase"
	needsOtherCard  credentialError = "this needs another of your smart cards"
	needsOtherKey   credentialError = "this needs the other custodian passphrase that you had before a node rejoined"
	needsNewRequest credentialError = "the request to your card did not include this: use your card again"
)

var errDamaged = errors.New("your share cannot be opened: it was damaged or changed")

// custodianKeys are a custodian's decrypted keys by their IDs, kept only while shares are handed out.
type custodianKeys map[string][]byte

func (o custodianKeys) open(n splitName, _ acts.ShareNeed, share model.Share) ([]byte, error) {
	if len(share.Cards) > 0 {
		return nil, needsCard
	}
	if o[share.Key] == nil {
		return nil, needsOtherKey
	}
	return n.openShare(share.Account, share, o[share.Key])
}

func (o custodianKeys) wipe() {
	for _, seed := range o {
		clear(seed)
	}
}

// A cardAnswer holds the shares that a card has given. Each serves only the purposes that its holder was shown.
type cardAnswer struct{ card.Taken }

func (a cardAnswer) open(n splitName, need acts.ShareNeed, share model.Share) ([]byte, error) {
	switch {
	case len(share.Cards) == 0:
		return nil, needsPassphrase
	case !share.On(a.Point):
		return nil, needsOtherCard
	}
	shown := func(p card.Purpose) bool { return p.Code == need.Purpose && p.Request == need.Request }
	for i, w := range a.Wanted {
		if w.Place == n.place(share.Index) && a.Shares[i] != nil && slices.ContainsFunc(w.For, shown) {
			return bytes.Clone(a.Shares[i]), nil
		}
	}
	return nil, needsNewRequest
}

func (a cardAnswer) wipe() { a.Wipe() }
