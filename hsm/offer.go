package hsm

import (
	"context"
	"strings"
)

// Creates lists the kinds of key pairs that the token can create, according to its mechanisms. A policy of the HSM
// may still refuse one. Extractable is false for kinds that are known never to leave the token.
func (t *Token) Creates(ctx context.Context) ([]KeySpec, error) {
	r, err := once[CreatesReply](ctx, t.module, OpCreates, TokenArgs{t.Serial}, openDeadline)
	return r.Kinds, err
}

// KeyRing reports whether the token is a key ring in a cloud service, which several nodes can reach, and returns its name.
// The name comes from its keys, so it is empty while there are none.
func (t *Token) KeyRing(ctx context.Context) (name string, is bool, err error) {
	if t.Profile().Creation != InCloudKMS {
		return "", false, nil
	}
	o, err := t.Objects(ctx, 0, false)
	for _, k := range o.Keys {
		if ring, _, found := strings.Cut(string(k.ID), "/cryptoKeys/"); found {
			return Shown(ring), true, nil
		}
	}
	return "", true, err
}
