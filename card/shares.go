package card

import (
	"bytes"
	"crypto/ecdh"
	"crypto/hpke"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
)

// Shares of slot codes are encrypted for a custodian's cards with HPKE (RFC 9180). A card decrypts those that a request lists, and
// the answer has them encrypted for a key that exists only for this request.

// A Place identifies a share. Its encryption is bound to it, so a request cannot name one slot and get the share of another.
type Place struct {
	Cluster string `json:"cluster"` // ID
	Slot    string `json:"slot"`
	Split   string `json:"split"`
	Index   int    `json:"index"`
}

func (p Place) info() []byte {
	return fmt.Appendf(nil, "keyferry card share v1\ncluster %q, slot %q, split %q, index %d", p.Cluster, p.Slot, p.Split, p.Index)
}

// A Copy is a share, encrypted for one card.
type Copy struct {
	Point  []byte `json:"point"`
	Sealed []byte `json:"sealed"`
}

// Wanted is a share that a request asks for.
type Wanted struct {
	Place
	For    []Purpose `json:"for,omitempty"`
	Copies []Copy    `json:"copies"`
}

// A Purpose says what the requesting node will do with a share.
type Purpose struct {
	Code    string `json:"code"`
	Request string `json:"request,omitempty"` // ID of a change that the custodian agrees to
	Text    string `json:"text"`
}

// Purposes describes the purpose of each requested share.
func (a Asked) Purposes() (list []string) {
	for _, w := range a.Wanted {
		if len(w.For) == 0 {
			list = append(list, fmt.Sprintf("slot %s: copy the share to the spare card", w.Slot))
		}
		for _, p := range w.For {
			if line := fmt.Sprintf("slot %s: %s", w.Slot, p.Text); !slices.Contains(list, line) {
				list = append(list, line)
			}
		}
	}
	return list
}

// Seal encrypts a share for the card with a public key.
func (p Place) Seal(point, share []byte) (Copy, error) {
	sealed, err := seal(point, p.info(), share)
	return Copy{point, sealed}, err
}

func seal(point, info, plain []byte) ([]byte, error) {
	public, err := hsm.PointOn(point)
	if err != nil {
		return nil, err
	}
	key, err := hpke.NewDHKEMPublicKey(public)
	if err != nil {
		return nil, err
	}
	return hpke.Seal(key, hpke.HKDFSHA512(), hpke.AES256GCM(), info, plain)
}

func open(key ecdh.KeyExchanger, info, sealed []byte) ([]byte, error) {
	private, err := hpke.NewDHKEMPrivateKey(key)
	if err != nil {
		return nil, err
	}
	return hpke.Open(private, hpke.HKDFSHA512(), hpke.AES256GCM(), info, sealed)
}

// answerInfo binds a share in an answer to the request and to its position there.
func answerInfo(request []byte, i int) []byte {
	return fmt.Appendf(nil, "keyferry card answer v1\nrequest %x, share %d", request, i)
}

// SealedFor returns the share as it is encrypted for a card, or nil.
func (w Wanted) SealedFor(point []byte) []byte {
	for _, c := range w.Copies {
		if bytes.Equal(c.Point, point) {
			return c.Sealed
		}
	}
	return nil
}

// errorRecorder records why a card failed, so that this is not mistaken for a damaged share.
type errorRecorder struct {
	ecdh.KeyExchanger
	err error
}

func (w *errorRecorder) ECDH(with *ecdh.PublicKey) (secret []byte, err error) {
	secret, w.err = w.KeyExchanger.ECDH(with)
	return secret, w.err
}

// giveShares decrypts the shares that the card has, and encrypts them for the request.
func (a Asked) giveShares(key ecdh.KeyExchanger) ([][]byte, error) {
	card := &errorRecorder{KeyExchanger: key}
	given := make([][]byte, len(a.Wanted))
	for i, w := range a.Wanted {
		sealed := w.SealedFor(key.PublicKey().Bytes())
		if sealed == nil {
			continue
		}

		share, err := open(card, w.info(), sealed)
		if card.err != nil {
			return nil, card.err
		}
		if err != nil {
			return nil, fmt.Errorf("the request does not have a share of slot %q for this card, although it says so: it was damaged or forged", w.Slot)
		}

		given[i], err = seal(a.Receiver, answerInfo(a.Digest(), i), share)
		clear(share)
		if err != nil {
			return nil, err
		}
	}

	return given, nil
}

var errDamaged = errors.New("this answer is damaged: let the card answer again")

// takeShares decrypts the shares in an answer. They are in the order of the request, and nil where the card has none.
func (a Asked) takeShares(receiver *ecdh.PrivateKey, answer Answer) (Taken, error) {
	if len(answer.Shares) != len(a.Wanted) {
		return Taken{}, errDamaged
	}

	t := Taken{Asked: a, Point: answer.Point, File: answer.Software, Shares: make([][]byte, len(a.Wanted))}
	for i, w := range a.Wanted {
		if w.SealedFor(answer.Point) == nil {
			continue
		}
		var err error
		if t.Shares[i], err = open(receiver, answerInfo(a.Digest(), i), answer.Shares[i]); err != nil {
			t.Wipe()
			return Taken{}, errDamaged
		}
	}

	return t, nil
}

// Taken is a request, and what a card has proved and given in answer to it.
type Taken struct {
	Asked
	Point  []byte   // public key of the card
	File   bool     // the card is reported to be a software card
	Shares [][]byte // one for each of Wanted; nil where the card has none

	Copies []hsm.Holder // one for each of Originals
}

// Wipe clears the shares.
func (t Taken) Wipe() {
	for _, share := range t.Shares {
		clear(share)
	}
}
