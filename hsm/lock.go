package hsm

import (
	"context"
	"crypto/ecdh"
	"fmt"
	"slices"
)

// The backup key must open only for enough of its holders together, without its private half ever leaving an HSM in plaintext. A lock achieves
// that without secret-sharing arithmetic: each share is an AES key, and for each combination of shares that suffices, a box holds the backup
// key encrypted under all of them. It has nothing to do with a mutex or a locked PIN.

// A Lock protects the backup key: the P-521 pair for which the keys in backups are wrapped. Its private half is created and
// opened only inside HSMs, and is stored here in boxes, each of which needs certain shares. A Lock holds no secret, so it may
// be stored and shown.
type Lock struct {
	Public []byte  `json:"public"` // uncompressed point of the backup key
	Need   int     `json:"need"`   // how many shares open it
	Shares []Share `json:"shares"`
	Boxes  []Box   `json:"boxes"` // one for each combination of Need shares
}

// A Share is a random AES-256 key, encrypted for one or more holders. The key of any holder opens it.
type Share struct {
	Check   []byte   `json:"check"` // distinguishes this share from other and damaged ones
	Holders []Holder `json:"holders"`
}

// A Holder is an EC key that opens a share by ECDH: on a smart card, or derived from the recovery code.
type Holder struct {
	Point     []byte `json:"point"`     // uncompressed, on P-256, P-384 or P-521
	Ephemeral []byte `json:"ephemeral"` // on the same curve
	Wrapped   []byte `json:"wrapped"`   // RFC 5649
}

// A Box holds the backup key, wrapped under the last of its shares (RFC 5649) and encrypted under each other one.
type Box struct {
	Shares []int  `json:"shares"` // in ascending order
	Blob   []byte `json:"blob"`
}

// MaxShares bounds the shares of a lock: with nine there are at most 126 boxes.
const MaxShares = 9

// Check refuses a lock that MakeLock cannot have created, before a module sees any of it.
func (l Lock) Check() error {
	bad := func(format string, a ...any) error {
		return &Error{Code: BadInput, Object: "backup key", Detail: fmt.Sprintf(format, a...)}
	}

	if _, err := ecdh.P521().NewPublicKey(l.Public); err != nil {
		return bad("its public half is no point on P-521")
	}
	if n := len(l.Shares); n > MaxShares || l.Need < 1 || l.Need > n {
		return bad("%d of %d shares are to open it", l.Need, n)
	}

	for i, s := range l.Shares {
		if len(s.Check) != 16 || len(s.Holders) == 0 || len(s.Holders) > MaxBatch {
			return bad("share %d has no check value, or no holders", i+1)
		}
		for _, h := range s.Holders {
			if _, err := PointOn(h.Point); err != nil || len(h.Ephemeral) != len(h.Point) || len(h.Wrapped) != wrappedShare {
				return bad("share %d has a holder that cannot open it", i+1)
			}
			if _, err := PointOn(h.Ephemeral); err != nil {
				return bad("share %d has a holder that cannot open it", i+1)
			}
		}
	}

	if !slices.EqualFunc(l.Boxes, Groups(len(l.Shares), l.Need), func(b Box, group []int) bool { return slices.Equal(b.Shares, group) }) {
		return bad("its boxes are not those of %d of %d shares", l.Need, len(l.Shares))
	}

	for _, b := range l.Boxes {
		if n := len(b.Blob); n < 16 || n > 1024 || n%8 != 0 {
			return bad("a box of %d bytes", n)
		}
	}
	return nil
}

// Groups returns all combinations of m of n shares.
func Groups(n, m int) [][]int {
	var all [][]int
	var add func(group []int, from int)
	add = func(group []int, from int) {
		if len(group) == m {
			all = append(all, slices.Clone(group))
			return
		}
		for i := from; i < n; i++ {
			add(append(group, i), i+1)
		}
	}
	add(nil, 0)
	return all
}

// MakeLock creates a backup key inside the token, and locks it so that any need holders can open it. Each holder is given by
// the public point of its key. Every box is opened once as a check. Nothing stays on the token.
func (t *Token) MakeLock(ctx context.Context, need int, holders [][]byte, copies ...Copy) (Lock, error) {
	l, err := once[Lock](ctx, t.module, OpMakeLock, MakeLockArgs{t.Serial, need, holders, copies}, batchDeadline)
	if err == nil {
		err = l.Check()
	}
	return l, err
}

// A Copy is another key that opens the same share as a holder's.
type Copy struct {
	Share int
	Point []byte
}

// An Opening is a lock that is being opened in a token.
type Opening struct {
	Receiver []byte // the point for which holders wrap their shares
	About    []byte // the purpose, as shown to the holders: see Ask

	lock    Lock
	lease   *lease
	session uint64
}

// OpenLock begins to open a lock. Close the result: the backup key leaves the token with it.
func (t *Token) OpenLock(ctx context.Context, lock Lock) (*Opening, error) {
	if err := lock.Check(); err != nil {
		return nil, err
	}
	l, err := t.module.enterJob(ctx)
	if err != nil {
		return nil, err
	}
	r, err := call[ExportReply](ctx, l, OpOpenLock, OpenLockArgs{t.Serial, lock}, keyDeadline)
	if err != nil {
		l.leave()
		return nil, err
	}
	return &Opening{Receiver: r.Ephemeral, lock: lock, lease: l, session: r.Session}, nil
}

// Ask returns the request for the holder of a share.
func (o *Opening) Ask(share int) Ask {
	return Ask{Public: o.lock.Public, Share: share, Check: o.lock.Shares[share].Check, Holders: o.lock.Shares[share].Holders, Receiver: o.Receiver, About: o.About}
}

// Take accepts a share from its holder. It refuses one that does not match the lock.
func (o *Opening) Take(ctx context.Context, share int, g Given) error {
	_, err := call[Empty](ctx, o.lease, OpTakeShare, TakeShareArgs{o.session, share, g, o.About}, keyDeadline)
	return err
}

// Rest allows the module to restart while holders fetch their cards. A restart ends the opening.
func (o *Opening) Rest() { o.lease.leave() }

// TakeWith takes a share with the private half of its holder's key, a scalar on P-521, which is wiped. The share is opened in
// the module's process, so the daemon never has it.
func (o *Opening) TakeWith(ctx context.Context, share int, scalar []byte) error {
	defer clear(scalar)
	_, err := call[Empty](ctx, o.lease, OpUseShare, UseShareArgs{o.session, share, scalar}, keyDeadline)
	return err
}

// Open opens the box of the shares that were taken, and verifies the backup key. With too few shares it fails with TooFew.
func (o *Opening) Open(ctx context.Context) error {
	_, err := call[Empty](ctx, o.lease, OpUnlock, EndArgs{o.session}, keyDeadline)
	return err
}

// UnwrapForRewrap opens the package key of a package that is addressed to the backup key, and returns it as an export that can be
// addressed to others, by Scheme or SchemeRSA, without wrapping the package's keys again. Envelope.Transport is not used.
func (o *Opening) UnwrapForRewrap(ctx context.Context, e Envelope) (*Export, error) {
	return unwrapForRewrap(ctx, o.lease, o.session, e)
}

// Close destroys the shares and the backup key.
func (o *Opening) Close() { o.lease.end(o.session) }

// Try unwraps keys that were wrapped under the export's package key as session objects, and verifies each. That proves
// that a blob is intact before anyone relies on it. Nothing is stored on the token.
func (e *Export) Try(ctx context.Context, challenge []byte, keys []Incoming) ([]Arrived, error) {
	return tryKeys(ctx, e.lease, UnwrapArgs{Session: e.session, Challenge: challenge, Keys: keys})
}

func tryKeys(ctx context.Context, l *lease, a UnwrapArgs) ([]Arrived, error) {
	return inBatch(len(a.Keys), func() (UnwrapReply, error) {
		return call[UnwrapReply](ctx, l, OpTry, a, batchDeadline)
	})
}
