package hsm

import "context"

// Operations for package keys that change their scheme.
const (
	OpRelay = "relay"
	OpBond  = "bond"
)

// BondArgs are the arguments of OpBond.
type BondArgs struct {
	Session uint64
	Context []byte
}

// A Relay is a transport key for one job. It takes package keys by one scheme and passes them on by another, between a token and a
// receiver that have no scheme in common. The keys under them are never opened, and the relay is never stored.
type Relay struct {
	Public []byte // as Receiver.Transport

	lease   *lease
	session uint64
}

// Relay creates a relay that receives by Scheme or SchemeRSA. Close the result.
func (t *Token) Relay(ctx context.Context, scheme string) (*Relay, error) {
	l, err := t.module.enterJob(ctx)
	if err != nil {
		return nil, err
	}
	r, err := call[ExportReply](ctx, l, OpRelay, ExportArgs{Serial: t.Serial, Scheme: scheme}, makeDeadline)
	if err != nil {
		l.leave()
		return nil, err
	}
	return &Relay{r.Ephemeral, l, r.Session}, nil
}

// UnwrapForRewrap is Opening.UnwrapForRewrap for a package key that is addressed to the relay.
func (r *Relay) UnwrapForRewrap(ctx context.Context, e Envelope) (*Export, error) {
	return unwrapForRewrap(ctx, r.lease, r.session, e)
}

// Close destroys the relay's key.
func (r *Relay) Close() { r.lease.end(r.session) }

func unwrapForRewrap(ctx context.Context, from *lease, session uint64, e Envelope) (*Export, error) {
	l := from.again()
	r, err := call[ExportReply](ctx, l, OpUnwrapForRewrap, UnwrapForRewrapArgs{session, e.Ephemeral, e.Context, e.PackageKey}, keyDeadline)
	if err != nil {
		l.leave()
		return nil, err
	}
	return &Export{r.Ephemeral, l, r.Session}, nil
}

// Bond wraps 32 bytes of context under the package key, by RFC 5649. The result ties the package key to that context, because only a token
// with the package key can compute it. RSA-OAEP cannot do so itself, since some HSMs accept no OAEP label.
func (e *Export) Bond(ctx context.Context, context []byte) ([]byte, error) {
	r, err := call[BytesReply](ctx, e.lease, OpBond, BondArgs{e.session, context}, keyDeadline)
	return r.Bytes, err
}

// Verify is Export.Try for the keys of an import. A token without session objects has each key for a moment.
func (i *Import) Verify(ctx context.Context, challenge []byte, keys []Incoming) ([]Arrived, error) {
	return tryKeys(ctx, i.lease, UnwrapArgs{Session: i.session, Challenge: challenge, Keys: keys})
}

// Try shows that Unwrap would work. It verifies each key. For each combination of type and attributes, it also imports one key under
// temporary names, with a public key and a certificate, signs with it in another session, and removes it.
func (i *Import) Try(ctx context.Context, challenge []byte, keys []Incoming) ([]Arrived, error) {
	if i.lease.p.overlooks {
		defer signal(i.lease.m.wrote)
	}
	return tryKeys(ctx, i.lease, UnwrapArgs{Session: i.session, Challenge: challenge, Keys: keys, Rehearse: true})
}
