// The receiving side: this file chooses the public key for which a token gets wrapped keys, and unwraps package keys there.

package rewrap

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// A TransportKey is the key pair with which a token receives bundles.
type TransportKey struct {
	Public []byte

	token   *hsm.Token
	private hsm.Ref
}

// ErrCannotUnwrap says that a token has no scheme by which it unwraps keys.
var ErrCannotUnwrap = errors.New("its HSM does not unwrap keys")

// EnsureTransportKey finds or creates a transport key on a node's token, for the preferred scheme if the token has it. schemes are
// those by which the token unwraps keys, or nil if they are not known yet.
func EnsureTransportKey(ctx context.Context, token *hsm.Token, node string, schemes []string, preferred string) (key TransportKey, err error) {
	candidates := schemesToTry(schemes, preferred)
	if len(candidates) == 0 || token.Profile().KeysStay {
		return key, ErrCannotUnwrap
	}

	useRSA := candidates[0] != hsm.Scheme
	if !useRSA {
		key.Public, err = tokens.EnsureTransport(ctx, token, node)
		useRSA = schemes == nil && err == nil && !supportsECDH(ctx, token, key.Public)
	}
	if useRSA {
		key.Public, err = tokens.EnsureRSA(ctx, token, node)
	}
	if err != nil {
		return key, fmt.Errorf("the transport key of its token: %w", err)
	}

	keys, err := tokens.TransportKeys(ctx, token)
	if err != nil {
		return key, err
	}
	i := slices.IndexFunc(keys, func(k tokens.TransportKey) bool { return bytes.Equal(k.Public, key.Public) })
	if i < 0 {
		return key, errors.New("another program has just removed the transport key of its token")
	}
	key.token = token
	key.private = keys[i].Ref
	return key, nil
}

// supportsECDH tries whether a token can use ECDH. That is needed while its self-test is still running.
func supportsECDH(ctx context.Context, token *hsm.Token, point []byte) bool {
	exp, err := token.Export(ctx)
	if err != nil {
		return false
	}
	defer exp.Close()
	_, err = Address{Transport: point}.Wrap(ctx, exp)
	return err == nil
}

// Open rewraps a bundle for the token, and opens its package key there. Close the result.
func (key TransportKey) Open(ctx context.Context, by Opener, from Address, b Bundle) (*hsm.Import, error) {
	to := from.Via(key.Public)
	rewrapped, err := PackageKeys(ctx, by, from, to, b)
	if err != nil {
		return nil, err
	}
	return key.token.Import(ctx, to.Envelope(rewrapped[0], key.private))
}
