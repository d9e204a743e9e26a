package custody

import (
	"cmp"
	"crypto/hkdf"
	"crypto/hpke"
	"crypto/rand"
	"crypto/sha512"
	"crypto/subtle"
	"errors"
	"fmt"

	"github.com/cloudflare/circl/group"
	"github.com/cloudflare/circl/secretsharing"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// The secret of a generation is a random scalar of P-521, split by Shamir's scheme; only the group's field is used. Shares
// and secret are checked with hashes. Feldman's commitments are curve points, which would reveal the secret if elliptic
// curves were ever broken.
//
//lint:ignore SA1019 the curve is deprecated, but not its field
var shareField = group.P521

// shareSize is the length of a share and of a secret in bytes.
const shareSize = 66

// A splitName identifies one split of one secret. Everything that is derived or sealed is bound to it.
type splitName struct {
	cluster, slot, split string
	generation           int
}

func (n splitName) String() string {
	return fmt.Sprintf("cluster %s, slot %q, generation %d", n.cluster, n.slot, n.generation)
}

// shareInfo binds a sealed share to its split and holder.
func (n splitName) shareInfo(account string, index int) []byte {
	return fmt.Appendf(nil, "keyferry share v1\n%s, split %s, index %d, account %s", n, n.split, index, account)
}

// secretCheck returns the check value of a secret. Its 521 random bits cannot be guessed.
func (n splitName) secretCheck(secret []byte) string {
	return acts.DigestHex(fmt.Appendf(nil, "keyferry secret v1\n%s\n%x", n, secret))
}

// shareCheck returns the check value of a share, bound to its split, index and holder.
func (n splitName) shareCheck(account string, index int, share []byte) string {
	return acts.DigestHex(fmt.Appendf(nil, "%s\n%x", n.shareInfo(account, index), share))
}

// place identifies a share on cards. It names no account, because a card can be handed over with its shares.
func (n splitName) place(index int) card.Place {
	return card.Place{Cluster: n.cluster, Slot: n.slot, Split: n.split, Index: index}
}

// checkOf returns the check value that a share must have.
func (n splitName) checkOf(share model.Share, value []byte) string {
	if len(share.Cards) > 0 {
		share.Account = ""
	}
	return n.shareCheck(share.Account, share.Index, value)
}

// nodeCode derives the code of a node's token from the secret. Tokens that take fewer than minGenerated
// characters cannot have one.
func (n splitName) nodeCode(secret []byte, node string, minCode, maxCode int) ([]byte, error) {
	size, err := tokens.CodeSize(minCode, maxCode)
	if err != nil {
		return nil, err
	}
	code, err := hkdf.Key(sha512.New, secret, nil, fmt.Sprintf("keyferry code v1\n%s, node %s", n, node), size)
	if err != nil {
		return nil, err
	}
	for i := range code {
		code[i] = acts.CodeAlphabet[code[i]&31]
	}
	return code, nil
}

func newSecret() ([]byte, error) { return shareField.RandomNonZeroScalar(rand.Reader).MarshalBinary() }

// A holder is the recipient of a share, which is encrypted for their cards, or else for their custodian key.
type holder struct {
	account string
	key     string // id
	public  []byte
	cards   []model.CustodianCard
}

// sealShare encrypts a share for its holder.
func (n splitName) sealShare(h holder, index int, value []byte) (model.Share, error) {
	share := model.Share{Account: h.account, Index: index}
	for _, c := range h.cards {
		copied, err := n.place(index).Seal(c.Point, value)
		if err != nil {
			return share, fmt.Errorf("the card %s of %s cannot be used: %w", c.Check(), h.account, err)
		}
		share.Cards = append(share.Cards, model.CardShare(copied))
	}
	share.Check = n.checkOf(share, value)
	if len(h.cards) > 0 {
		return share, nil
	}
	key, err := hpke.MLKEM1024P384().NewPublicKey(h.public)
	if err != nil {
		return share, fmt.Errorf("the custodian key of %s cannot be read: %w", h.account, err)
	}
	share.Key = h.key
	share.Sealed, err = hpke.Seal(key, hpke.HKDFSHA512(), hpke.AES256GCM(), n.shareInfo(h.account, index), value)
	return share, err
}

// makeSplit splits a secret, and verifies that each window of threshold consecutive shares recovers it.
func (n splitName) makeSplit(secret []byte, threshold int, holders []holder, nodes []string) (model.Split, error) {
	s := shareField.NewScalar()
	if err := s.UnmarshalBinary(secret); err != nil || s.IsZero() {
		return model.Split{}, errors.New("the secret of a shared code is not one")
	}
	shares := secretsharing.New(rand.Reader, uint(threshold-1), s).Share(uint(len(holders)))
	p := model.Split{ID: n.split, Generation: n.generation, Threshold: threshold, Check: n.secretCheck(secret), Nodes: nodes}
	plain := make(map[string][]byte, len(holders))
	defer func() {
		for _, b := range plain {
			clear(b)
		}
	}()
	for i, h := range holders {
		value, err := shares[i].Value.MarshalBinary()
		if err != nil {
			return p, err
		}
		plain[h.account] = value
		share, err := n.sealShare(h, i+1, value)
		if err != nil {
			return p, err
		}
		p.Shares = append(p.Shares, share)
	}
	for i := 0; i+threshold <= len(holders); i++ {
		some := map[string][]byte{}
		for _, h := range holders[i : i+threshold] {
			some[h.account] = plain[h.account]
		}
		again, err := n.combine(p, some)
		if err != nil {
			return p, fmt.Errorf("the split does not give its secret back: %w", err)
		}
		clear(again)
	}
	return p, nil
}

var (
	errTooFew     = errors.New("too few custodians have given their share")
	errOtherSplit = errors.New("the share does not belong to the current custodians of this slot: it was changed, or is from other custodians")
)

// verifyShare checks that a share is the one that its holder got.
func (n splitName) verifyShare(p model.Split, account string, share []byte) error {
	mine, ok := p.Share(account)
	if !ok || len(share) != shareSize || p.ID != n.split {
		return errOtherSplit
	}
	if subtle.ConstantTimeCompare([]byte(mine.Check), []byte(n.checkOf(mine, share))) != 1 {
		return errOtherSplit
	}
	return nil
}

// combine rebuilds the secret from the shares of enough holders, and checks it.
func (n splitName) combine(p model.Split, shares map[string][]byte) ([]byte, error) {
	if p.Threshold < 1 || len(shares) < p.Threshold {
		return nil, errTooFew
	}
	list := make([]secretsharing.Share, 0, len(shares))
	for account, value := range shares {
		if err := n.verifyShare(p, account, value); err != nil {
			return nil, fmt.Errorf("%s: %w", account, err)
		}
		mine, _ := p.Share(account)
		v := shareField.NewScalar()
		if err := v.UnmarshalBinary(value); err != nil {
			return nil, errOtherSplit
		}
		list = append(list, secretsharing.Share{ID: shareField.NewScalar().SetUint64(uint64(mine.Index)), Value: v})
	}
	s, err := secretsharing.Recover(uint(p.Threshold-1), list)
	for _, share := range list { // as far as a big.Int can be wiped
		share.Value.SetUint64(0)
	}
	if err != nil {
		return nil, err
	}
	secret, err := s.MarshalBinary()
	s.SetUint64(0)
	if err != nil {
		return nil, err
	}
	if subtle.ConstantTimeCompare([]byte(p.Check), []byte(n.secretCheck(secret))) != 1 {
		clear(secret)
		return nil, errors.New("each share is valid, but together they do not give the secret of this slot")
	}
	return secret, nil
}

func (c *Custody) nameOf(slot string, p model.Split) splitName {
	return splitName{c.h.State().Cluster.ID, slot, p.ID, cmp.Or(p.SealedAs, p.Generation)}
}
