package rewrap

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/syncpkg"
)

// A Source is a token whose keys are to be wrapped.
type Source struct {
	Token   *hsm.Token
	Node    string
	Schemes []string                   // by which it wraps keys; nil: not known yet
	Admin   func() (*hsm.Token, error) // for a relay
	Under   hsm.WrappingKey            // if it is set, the token wraps by hsm.SchemeOwner, and for no address
}

// ErrNoScheme says that a token has no scheme by which it wraps keys.
var ErrNoScheme = errors.New("its HSM does not wrap keys")

// An Export wraps keys for an address.
type Export struct {
	source Source
	exp    *hsm.Export
	to     Address
	relay  *hsm.Relay // nil where the token has the scheme of the address
	first  Address    // for which the token wraps: the relay, or else to

	shared Parcel            // without keys
	heads  map[string][]byte // with hsm.SchemeWhole instead: the package key of each blob
	inlet  Inlet             // of the token, once keys with heads were tried
}

// Export begins an export, without a relay if the token has the scheme of the address. Close the result.
func (s Source) Export(ctx context.Context, to Address) (*Export, error) {
	if s.Under.Name != "" {
		exp, err := s.Token.ExportUnder(ctx, s.Under)
		return &Export{exp: exp}, err
	}
	if s.Token.Profile().KeysStay {
		return nil, ErrNoScheme
	}
	var failed error
	for _, scheme := range candidates(s.Schemes, SchemeOf(to.Transport)) {
		e := &Export{source: s, to: to, first: to}
		err := e.begin(ctx, scheme)
		if err == nil {
			return e, nil
		}
		e.Close()
		if errors.Is(err, ErrNoRelay) {
			return nil, err
		}
		failed = cmp.Or(failed, err)
	}
	return nil, cmp.Or(failed, ErrNoScheme)
}

// candidates returns the schemes to try. That is one for a tested token, so that a transient fault cannot change the scheme.
func candidates(schemes []string, preferred string) []string {
	switch {
	case schemes == nil:
		return append([]string{preferred}, slices.DeleteFunc(hsm.Schemes(), func(s string) bool { return s == preferred })...)
	case slices.Contains(schemes, preferred):
		return []string{preferred}
	}
	return schemes[:min(len(schemes), 1)]
}

func (e *Export) begin(ctx context.Context, scheme string) (err error) {
	if e.exp, err = e.source.Token.ExportBy(ctx, scheme); err != nil {
		return err
	}
	if scheme == hsm.SchemeWhole {
		e.heads = map[string][]byte{}
	}
	if scheme != SchemeOf(e.to.Transport) {
		if e.relay, err = Relay(ctx, e.source.Admin, hsm.TransportScheme(scheme)); err != nil {
			return err
		}
		e.first = e.to.Via(e.relay.Public)
	}
	e.shared, err = e.first.Wrap(ctx, e.exp)
	return err
}

// Close forgets all package keys.
func (e *Export) Close() {
	if e.exp != nil {
		e.exp.Close()
	}
	if e.relay != nil {
		e.relay.Close()
	}
}

// Wrap is hsm.Export.Wrap.
func (e *Export) Wrap(ctx context.Context, keys []hsm.Ref) ([]hsm.Wrapped, error) {
	wrapped, err := e.exp.Wrap(ctx, keys)
	for _, w := range wrapped {
		if e.heads != nil {
			e.heads[string(w.Blob)] = w.Head
		}
	}
	return wrapped, err
}

// Try is hsm.Export.Try: the keys are opened in their own token, never in that of the relay. A token that has forgotten their
// package keys gets them back from the relay.
func (e *Export) Try(ctx context.Context, challenge []byte, keys []hsm.Incoming) (tried []hsm.Arrived, err error) {
	if e.heads == nil {
		return e.exp.Try(ctx, challenge, keys)
	}
	if e.inlet.Public == nil {
		if e.inlet, err = InletOf(ctx, e.source.Token, e.source.Node, nil, hsm.SchemeRSA); err != nil {
			return nil, err
		}
	}
	for i, k := range keys {
		imp, err := e.inlet.Open(ctx, e.relay, e.first, Parcel{PackageKey: e.heads[string(k.Blob)]})
		if err != nil {
			return nil, err
		}
		one, err := imp.Verify(ctx, challenge, keys[i:i+1])
		imp.Close()
		if err != nil {
			return nil, err
		}
		tried = append(tried, one...)
	}
	return tried, nil
}

// Parcels addresses keys whose blobs Wrap has returned.
func (e *Export) Parcels(ctx context.Context, keys []syncpkg.Key) ([]Parcel, error) {
	parcels := []Parcel{e.shared}
	parcels[0].Keys = keys
	if e.heads != nil {
		parcels = make([]Parcel, len(keys))
		for i, k := range keys {
			parcels[i] = Parcel{PackageKey: e.heads[string(k.Wrapped)], Keys: keys[i : i+1]}
		}
	}
	if e.relay == nil {
		return parcels, nil
	}
	return HandOn(ctx, e.relay, e.first, e.to, parcels...)
}
