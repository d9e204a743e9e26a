package card

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
)

// A card copies its shares of backup keys to a spare: it opens each, and wraps it for the spare's public key as an HSM would have. The
// node never has a share in plaintext.

// copyShares is the kind of such a request.
const copyShares = "copy"

// CopiesShares reports whether the request asks a card to copy its shares of backup keys to the card in Spare.
func (a Asked) CopiesShares() bool { return a.Do == copyShares }

// Copy asks the card in r.Cards to copy the shares in r.Originals to r.Spare.
func (d *Desk) Copy(r Request, now time.Time) (Asked, error) {
	r.Do = copyShares
	return d.askWithReceiver(r, now)
}

// giveCopies returns the copies, encrypted for the request: its author must not get them before the cluster has accepted the spare.
func (a Asked) giveCopies(key ecdh.KeyExchanger) ([][]byte, error) {
	given := make([][]byte, len(a.Originals))
	for i, original := range a.Originals {
		h, err := copyShare(key, original, a.Spare)
		if err != nil {
			return nil, err
		}

		encoded, err := json.Marshal(h)
		if err != nil {
			return nil, err
		}
		if given[i], err = seal(a.Receiver, answerInfo(a.Digest(), i), encoded); err != nil {
			return nil, err
		}
	}

	return given, nil
}

func copyShare(key ecdh.KeyExchanger, original hsm.Ask, spare []byte) (hsm.Holder, error) {
	share, err := openShare(key, original)
	if err != nil {
		return hsm.Holder{}, err
	}
	defer clear(share)

	to, err := hsm.PointOn(spare)
	if err != nil {
		return hsm.Holder{}, err
	}

	ours, err := to.Curve().GenerateKey(rand.Reader)
	if err != nil {
		return hsm.Holder{}, err
	}

	agreed, err := ours.ECDH(to)
	if err != nil {
		return hsm.Holder{}, err
	}
	defer clear(agreed)

	h := hsm.Holder{Point: spare, Ephemeral: ours.PublicKey().Bytes()}
	kek := hsm.SubKey(agreed, hsm.HolderContext(original.Public, original.Share, h))
	defer clear(kek)
	h.Wrapped = hsm.WrapKWP(kek, share)
	return h, nil
}

// openShare decrypts a share with the key of a card, and verifies it. The caller clears it.
func openShare(key ecdh.KeyExchanger, a hsm.Ask) ([]byte, error) {
	damaged := errors.New("the request does not have a share of a backup key for this card, although it says so: it was damaged or forged")
	i := slices.IndexFunc(a.Holders, func(h hsm.Holder) bool { return bytes.Equal(h.Point, key.PublicKey().Bytes()) })
	if i < 0 {
		return nil, damaged
	}

	with, err := key.Curve().NewPublicKey(a.Holders[i].Ephemeral)
	if err != nil {
		return nil, damaged
	}

	agreed, err := key.ECDH(with)
	if err != nil {
		return nil, err
	}
	defer clear(agreed)

	kek := hsm.SubKey(agreed, hsm.HolderContext(a.Public, a.Share, a.Holders[i]))
	defer clear(kek)
	share := hsm.UnwrapKWP(kek, a.Holders[i].Wrapped)
	if len(share) != len(kek) || !bytes.Equal(hsm.CheckOf(share), a.Check) {
		clear(share)
		return nil, damaged
	}
	return share, nil
}

// takeCopies decrypts the copies in an answer.
func (a Asked) takeCopies(receiver *ecdh.PrivateKey, answer Answer) (Taken, error) {
	if len(answer.Shares) != len(a.Originals) {
		return Taken{}, errDamaged
	}

	t := Taken{Asked: a, Point: answer.Point, Copies: make([]hsm.Holder, len(a.Originals))}
	for i, sealed := range answer.Shares {
		encoded, err := open(receiver, answerInfo(a.Digest(), i), sealed)
		if err != nil || json.Unmarshal(encoded, &t.Copies[i]) != nil || !bytes.Equal(t.Copies[i].Point, a.Spare) {
			return Taken{}, errDamaged
		}
	}
	return t, nil
}

// proved returns what the proof in an answer covers. The node cannot open copies, so the proof must show that they are the card's.
func (a Asked) proved(answer Answer) []byte {
	proved := a.Digest()
	if !a.CopiesShares() {
		return proved
	}

	for _, sealed := range answer.Shares {
		sum := sha256.Sum256(sealed)
		proved = append(proved, sum[:]...)
	}
	return proved
}
