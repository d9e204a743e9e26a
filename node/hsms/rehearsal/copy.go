package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// copySteps copies in both directions, and returns the keys that have come to the first token.
func (r *rehearsal) copySteps(ctx context.Context, keys []testKey) (received []testKey) {
	first := r.first
	other := r.second
	if other == nil {
		r.copyStep(ctx, "Copy keys out of the token and back", first, first, func() ([]testKey, error) {
			var specs []hsm.KeySpec // new keys, because a failure loses them
			for _, k := range keys {
				specs = append(specs, k.KeySpec)
			}
			return r.create(ctx, first, specs...)
		})
		other = r.softHSM(ctx)
	} else if !r.step("Use the second token as a slot", func() (string, error) { return other.Profile().Name, r.prepareSecond(ctx, keys) }) {
		other.unfit = skip{why: "the second token cannot be used"}
	}

	r.copyStep(ctx, "Copy keys to "+other.name, first, other, func() ([]testKey, error) { return keys, nil })
	received = r.copyStep(ctx, "Copy keys from "+other.name, other, first, func() ([]testKey, error) { return r.createEachKind(ctx, other) })
	if r.second == nil && first.hasWrappingKey() { // such devices copy among themselves, and nobody has asked for SoftHSM
		r.excuse(2)
	}
	return received
}

func (r *rehearsal) prepareSecond(ctx context.Context, keys []testKey) error {
	s := r.second
	if err := s.Module().Restart(ctx); err != nil { // it may cache its objects
		return s.failed(listing, err)
	}

	o, err := s.Objects(ctx, 0, true)
	if err != nil {
		return s.failed(listing, err)
	}
	if len(among(o, keys)) > 0 {
		return skip{"it already has the new keys, so it is the same token, or the HSM copies them itself", "Name another token with --with"}
	}
	if err := s.test(ctx); err != nil {
		return s.failed(creating, err)
	}
	if err := s.shareWrappingKey(ctx, r.first); err != nil {
		return err
	}
	return s.prepare(ctx)
}

// copyStep copies the keys that choose returns, records that as a step, and returns the keys that have arrived.
func (r *rehearsal) copyStep(ctx context.Context, what string, from, to *side, choose func() ([]testKey, error)) (keys []testKey) {
	var err error
	ok := r.step(what, func() (scheme string, _ error) {
		err = cmp.Or(from.unfit, to.unfit)
		if err == nil {
			err = checkKinds(from, to)
		}
		if err == nil {
			keys, err = choose()
		}
		if err == nil {
			keys, scheme, err = r.copyEachKind(ctx, what, from, to, keys)
		}
		return kindsOf(keys) + ", by " + scheme, err
	})

	if from.hasWrappingKey() && to.hasWrappingKey() {
		r.noteCopyUnder()
	}

	// The step decides whether the first token can send or receive if it has passed, or has failed in that token's own part of the copy. An
	// earlier failure is not overruled.
	f, _ := errors.AsType[*failure](err)
	for way, s := range map[string]*side{hsm.OnlySend: from, hsm.OnlyReceive: to} {
		blamed := f != nil && f.side == s && f.in == transfers[way]
		if s == r.first && (ok || blamed) && r.ways[way].Answer != hsm.Fails {
			r.ways[way] = r.Steps[len(r.Steps)-1]
		}
	}

	if !ok {
		return nil
	}
	return keys
}

// copyKeys copies keys as package keysync does, and signs with the copies. Within one token, it destroys the keys on their way.
func copyKeys(ctx context.Context, from, to *side, keys []testKey) (scheme string, err error) {
	if from.hasWrappingKey() && to.hasWrappingKey() {
		return hsm.SchemeOwner, copyUnder(ctx, from, to, keys)
	}
	if scheme, err = commonScheme(from, to); err != nil {
		return "", err
	}
	if err := to.prepare(ctx); err != nil { // without this key, a node publishes none
		return "", err
	}

	transport, err := rewrap.EnsureTransportKey(ctx, to.Token, nodeName, []string{scheme}, scheme)
	if err != nil {
		return "", to.failed(receiving, err)
	}

	at := address(transport.Public)
	content, err := from.send(ctx, scheme, at, keys)
	if err == nil && from == to {
		err = from.destroy(ctx, keys)
	}
	if err == nil && from == to {
		err = to.receiveDestroyed(ctx, at, content)
	} else if err == nil {
		err = to.failed(receiving, to.receive(ctx, at, content, (*hsm.Import).Unwrap))
	}
	if err != nil {
		return "", err
	}
	return scheme, to.sign(ctx, keys)
}

func commonScheme(from, to *side) (string, error) {
	sends, err := from.schemes(hsm.OnlySend)
	if err != nil {
		return "", err
	}
	opens, err := to.schemes(hsm.OnlyReceive)
	if scheme := hsm.CommonScheme(sends, opens); scheme != "" || err != nil {
		return scheme, err
	}
	choosing := activity{"choosing a mechanism", "Allow the same mechanism on both, or add a node whose HSM has both"}
	return "", from.failed(choosing, fmt.Errorf("it wraps keys by %s, and %s unwraps them by %s", sends[0], to.name, opens[0]))
}

func address(transport []byte) rewrap.Address {
	return rewrap.Address{Header: syncpkg.Header{ID: syncpkg.NewID(), Source: nodeName}, Receiver: nodeName, Transport: transport}
}

// send returns the content of a package.
func (s *side) send(ctx context.Context, scheme string, to rewrap.Address, keys []testKey) (c syncpkg.Content, err error) {
	exp, err := s.ExportBy(ctx, scheme)
	if err != nil {
		return c, s.failed(sending, err)
	}
	defer exp.Close()
	p, err := to.Wrap(ctx, exp)
	if err != nil {
		return c, s.failed(sending, err)
	}
	packaged, heads, err := s.wrap(ctx, exp.Wrap, keys)
	return syncpkg.Content{Scheme: scheme, Ephemeral: p.Ephemeral, Keys: packaged,
		PackageKeys: []syncpkg.PackageKey{{Receiver: to.Receiver, Wrapped: append(p.PackageKey, heads...)}}}, err
}

type wrapper = func(context.Context, []hsm.Ref) ([]hsm.Wrapped, error)

// wrap returns keys in the form of packages, and with hsm.SchemeWhole their package keys.
func (s *side) wrap(ctx context.Context, wrap wrapper, keys []testKey) (packaged []syncpkg.Key, heads []byte, err error) {
	found, o, err := s.find(ctx, keys, onlyNew)
	if err != nil {
		return nil, nil, err
	}

	var refs []hsm.Ref
	for _, k := range found {
		if why := keyforms.Obstacle(k); why != "" {
			return nil, nil, s.failed(sending, fmt.Errorf("%s: %s", k.Kind(), coverage.ObstacleWords(why)))
		}
		refs = append(refs, k.Ref)
	}

	wrapped, err := wrap(ctx, refs)
	if err != nil {
		return nil, nil, s.failed(sending, err)
	}

	index := keyforms.NewCertificateIndex(o)
	for i, w := range wrapped {
		k, err := keyforms.Wrapped(found[i], w, index)
		if err != nil {
			return nil, nil, s.failed(sending, errs.Explain(err, "%s: %s", found[i].Kind(), brief(err)))
		}
		packaged = append(packaged, k)
		heads = append(heads, w.Head...)
	}

	return packaged, heads, nil
}

// An importer is hsm.Import.Unwrap, or Try to keep nothing.
type importer = func(*hsm.Import, context.Context, []byte, []hsm.Incoming) ([]hsm.Arrived, error)

// receive imports the content of a package.
func (s *side) receive(ctx context.Context, at rewrap.Address, c syncpkg.Content, by importer) error {
	transports, err := tokens.TransportKeys(ctx, s.Token)
	if err != nil {
		return err
	}

	var transport hsm.Ref
	for _, k := range transports {
		if string(k.Public) == string(at.Transport) {
			transport = k.Ref
		}
	}

	for _, p := range rewrap.Split(c, at.Receiver) {
		envelope := at.Envelope(p, transport)
		head := []byte(nil)
		if c.Scheme == hsm.SchemeWhole {
			envelope.Scheme, envelope.PackageKey, head = c.Scheme, nil, p.PackageKey
		}

		imp, err := s.Import(ctx, envelope)
		if err != nil {
			return err
		}

		err = unwrap(ctx, func(ctx context.Context, challenge []byte, keys []hsm.Incoming) ([]hsm.Arrived, error) {
			return by(imp, ctx, challenge, keys)
		}, head, p.Keys)

		imp.Close()
		if err != nil {
			return err
		}
	}

	return nil
}

// unwrap opens keys, and verifies their proofs.
func unwrap(ctx context.Context, open func(context.Context, []byte, []hsm.Incoming) ([]hsm.Arrived, error), head []byte, keys []syncpkg.Key) error {
	for _, k := range keys {
		in, err := keyforms.Incoming(k)
		if err != nil {
			return err
		}

		in.Head = head
		asked := challenge()
		arrived, err := open(ctx, asked, []hsm.Incoming{in})
		switch {
		case err != nil:
		case arrived[0].Err != nil:
			err = arrived[0].Err
		default:
			err = hsm.VerifyProof(k.Public, asked, arrived[0].Proof)
		}
		if err != nil {
			return errs.Explain(err, "%s: %s", in.Kind(), brief(err))
		}
	}

	return nil
}
