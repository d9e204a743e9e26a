package rewrap

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/tokens"
)

// An Inlet is the transport key with which a token receives parcels.
type Inlet struct {
	Public []byte

	token *hsm.Token
	key   hsm.Ref
}

// ErrNoInlet says that a token has no scheme by which it unwraps keys.
var ErrNoInlet = errors.New("its HSM does not unwrap keys")

// InletOf finds or creates a transport key on a node's token, for the preferred scheme if the token has it. schemes are those by
// which it unwraps keys; nil: not known yet.
func InletOf(ctx context.Context, token *hsm.Token, node string, schemes []string, preferred string) (in Inlet, err error) {
	scheme := candidates(schemes, preferred)
	if len(scheme) == 0 || token.Profile().KeysStay {
		return in, ErrNoInlet
	}
	if scheme[0] == hsm.Scheme {
		in.Public, err = tokens.EnsureTransport(ctx, token, node)
	}
	if scheme[0] != hsm.Scheme || schemes == nil && err == nil && !supportsECDH(ctx, token, in.Public) {
		in.Public, err = tokens.EnsureRSA(ctx, token, node)
	}
	if err != nil {
		return in, fmt.Errorf("the transport key of its token: %w", err)
	}
	keys, err := tokens.TransportKeys(ctx, token)
	if err != nil {
		return in, err
	}
	i := slices.IndexFunc(keys, func(k tokens.TransportKey) bool { return bytes.Equal(k.Public, in.Public) })
	if i < 0 {
		return in, errors.New("another program has just removed the transport key of its token")
	}
	in.token, in.key = token, keys[i].Ref
	return in, nil
}

// supportsECDH reports whether a token can use ECDH. That is not known while its self-test is running.
func supportsECDH(ctx context.Context, token *hsm.Token, point []byte) bool {
	exp, err := token.Export(ctx)
	if err != nil {
		return false
	}
	defer exp.Close()
	_, err = Address{Transport: point}.Wrap(ctx, exp)
	return err == nil
}

// Open rewraps a parcel for the token, and opens its package key there. Close the result.
func (in Inlet) Open(ctx context.Context, by Opener, from Address, p Parcel) (*hsm.Import, error) {
	to := from.Via(in.Public)
	handed, err := HandOn(ctx, by, from, to, p)
	if err != nil {
		return nil, err
	}
	return in.token.Import(ctx, to.Envelope(handed[0], in.key))
}
