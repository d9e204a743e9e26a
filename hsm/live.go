package hsm

import (
	"context"
	"crypto"
	"errors"
	"io"
	"slices"
	"sync/atomic"
)

// RetryStale calls f with what was listed earlier. If that fails with Stale or one of also, it calls f once more with the result of relist.
func RetryStale[T any](listed T, relist func() (T, error), f func(T) error, also ...error) error {
	err := f(listed)
	if err == nil || (!errors.Is(err, Stale) && !slices.ContainsFunc(also, func(e error) bool { return errors.Is(err, e) })) {
		return err
	}
	if listed, err = relist(); err != nil {
		return err
	}
	return f(listed)
}

// A LiveKey is a private key that finds its object again after a restart of its module.
type LiveKey struct {
	token *Token
	key   atomic.Pointer[Key]
}

// Live returns a listed key as a LiveKey.
func (t *Token) Live(key Key) *LiveKey {
	l := &LiveKey{token: t}
	l.key.Store(&key)
	return l
}

// Use calls f with the key, and once more if its reference was stale.
func (l *LiveKey) Use(ctx context.Context, f func(*Token, Key) error) error {
	return RetryStale(*l.key.Load(), func() (_ Key, err error) {
		key := *l.key.Load()
		if key.Ref, err = l.token.FindAgain(ctx, key); err == nil {
			l.key.Store(&key)
		}
		return key, err
	}, func(key Key) error { return f(l.token, key) })
}

// Public implements crypto.Signer. It returns nil for a key that Token.Signer refuses.
func (l *LiveKey) Public() crypto.PublicKey {
	if s, err := l.token.Signer(*l.key.Load()); err == nil {
		return s.Public()
	}
	return nil
}

// Sign implements crypto.Signer.
func (l *LiveKey) Sign(rand io.Reader, digest []byte, opts crypto.SignerOpts) (signature []byte, err error) {
	err = l.Use(context.Background(), func(t *Token, key Key) error {
		s, err := t.Signer(key)
		if err == nil {
			signature, err = s.Sign(rand, digest, opts)
		}
		return err
	})
	return signature, err
}
