// Package spares carries the shares of backup keys that were copied to spare cards, so that a spare opens backups that are older than it.
package spares

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

const (
	// MaxCards bounds the cards of one share, so that one forged file cannot crowd out the shares of others.
	MaxCards = 8

	maxLock     = 64 << 10 // the most that the cluster's state takes
	wrappedSize = 40
)

// A Share is a share of a backup key, encrypted for a spare card. It is no secret, and only a claim until that card has opened it.
type Share struct {
	Key    []byte `json:"key"`   // SHA-256 of the public half of the backup key
	Number int    `json:"share"` // from 0
	hsm.Holder
}

// NewShare returns the copy of a share of the backup key with a public half.
func NewShare(public []byte, number int, h hsm.Holder) Share {
	return Share{Key: keyID(public), Number: number, Holder: h}
}

func keyID(public []byte) []byte {
	sum := sha256.Sum256(public)
	return sum[:]
}

// Valid reports whether the share has a form that a card and an HSM accept.
func (s Share) Valid() bool {
	_, badPoint := hsm.PointOn(s.Point)
	_, badEphemeral := hsm.PointOn(s.Ephemeral)
	return badPoint == nil && badEphemeral == nil && len(s.Ephemeral) == len(s.Point) && len(s.Wrapped) == wrappedSize &&
		len(s.Key) == sha256.Size && s.Number >= 0 && s.Number < hsm.MaxShares
}

// Fits reports whether the share claims to be one of a lock.
func (s Share) Fits(lock hsm.Lock) bool {
	return s.Valid() && s.Number < len(lock.Shares) && bytes.Equal(s.Key, keyID(lock.Public))
}

// A carrier is a lock as the state and manifests have it. Earlier releases ignore Spares.
type carrier struct {
	hsm.Lock
	Spares []Share `json:"spares,omitempty"` // the newest first
}

// Encode encodes a lock with shares of its own and of earlier backup keys. It leaves out the last shares if they do not fit.
func Encode(lock hsm.Lock, shares []Share) ([]byte, error) {
	for {
		encoded, err := json.Marshal(carrier{lock, shares})
		if err != nil || len(encoded) <= maxLock || len(shares) == 0 {
			return encoded, err
		}
		shares = shares[:len(shares)-1]
	}
}

// In returns the valid shares that an encoded lock carries.
func In(lock []byte) (shares []Share) {
	var c carrier
	if json.Unmarshal(lock, &c) != nil { // the user of the lock reports this
		return nil
	}

	type place struct {
		key    string
		number int
	}

	cards := map[place]int{}
	for _, s := range c.Spares {
		at := place{string(s.Key), s.Number}
		if s.Valid() && cards[at] < MaxCards {
			cards[at]++
			shares = append(shares, s)
		}
	}
	return shares
}

// Of returns the shares of the cards with these public keys.
func Of(shares []Share, cards ...[]byte) []Share {
	return slices.DeleteFunc(slices.Clone(shares), func(s Share) bool {
		return !slices.ContainsFunc(cards, func(point []byte) bool { return bytes.Equal(point, s.Point) })
	})
}

// Extend returns the lock with the spares among its holders. It changes nothing that an HSM verifies, and nothing for a card that the
// lock has already. If the shares disagree about a spare, all are added, and the card finds the one that it opens.
func Extend(lock hsm.Lock, shares []Share) hsm.Lock {
	extended := lock
	extended.Shares = slices.Clone(lock.Shares)
	for _, s := range shares {
		if _, held := Held(lock, s.Point); held || !s.Fits(lock) {
			continue
		}

		holders := extended.Shares[s.Number].Holders
		if len(holders) < hsm.MaxBatch && !slices.ContainsFunc(holders, s.equals) {
			extended.Shares[s.Number].Holders = append(slices.Clip(holders), s.Holder)
		}
	}
	return extended
}

func (s Share) equals(h hsm.Holder) bool {
	return bytes.Equal(s.Point, h.Point) && bytes.Equal(s.Ephemeral, h.Ephemeral) && bytes.Equal(s.Wrapped, h.Wrapped)
}

// Held returns the number of the share of a lock that a card opens.
func Held(lock hsm.Lock, point []byte) (number int, held bool) {
	number = slices.IndexFunc(lock.Shares, func(s hsm.Share) bool {
		return slices.ContainsFunc(s.Holders, func(h hsm.Holder) bool { return bytes.Equal(h.Point, point) })
	})
	return number, number >= 0
}

// Checks returns the check values of the cards that open a share, after the first.
func Checks(s hsm.Share) (checks []string) {
	for _, h := range s.Holders[1:] {
		if check := model.CardCheck(h.Point); !slices.Contains(checks, check) {
			checks = append(checks, check)
		}
	}
	return checks
}

// Cards returns the cards to present for a share, with their holders if they are registered. It names removed cards only if the share
// has no other.
func Cards(b model.Backup, s hsm.Share) []model.BackupCard {
	var all, left []model.BackupCard
	for _, h := range s.Holders {
		if slices.ContainsFunc(all, func(k model.BackupCard) bool { return bytes.Equal(k.Point, h.Point) }) {
			continue
		}

		k := model.BackupCard{Point: h.Point}
		if i := b.Cards.Find(h.Point); i >= 0 {
			k = b.Cards.Known[i]
		}

		all = append(all, k)
		if !Removed(b, h.Point) {
			left = append(left, k)
		}
	}

	if len(left) == 0 {
		return all
	}
	return left
}

// Removed reports whether a card was reported lost, or has opened new backups and no longer does.
func Removed(b model.Backup, point []byte) bool {
	is := func(k model.BackupCard) bool { return bytes.Equal(k.Point, point) }
	lost := slices.ContainsFunc(b.Cards.Known, func(k model.BackupCard) bool { return is(k) && k.Lost })
	chosen := slices.ContainsFunc(b.Earlier, func(e model.EarlierKey) bool { return slices.ContainsFunc(e.Cards, is) })
	return lost || (chosen && !b.Cards.InUse(point))
}

// Usable returns the shares in the state and then the others, without those of removed cards.
func Usable(b model.Backup, others ...[]Share) []Share {
	all := append(In(b.Cards.Lock), slices.Concat(others...)...)
	return slices.DeleteFunc(all, func(s Share) bool { return Removed(b, s.Point) })
}
