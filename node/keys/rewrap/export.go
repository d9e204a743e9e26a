// The sending side: this file wraps the keys of a token for a receiver. If the token lacks the receiver's scheme, it wraps for a
// relay in the admin token instead, which passes the package key on: see relay.go.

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
	Schemes []string                   // by which it wraps keys; nil if they are not known yet
	Admin   func() (*hsm.Token, error) // returns the admin token, if a relay is needed
	Under   hsm.WrappingKey            // if it is set, the token wraps by hsm.SchemeOwner, and for no address
}

// ErrNoScheme says that a token has no scheme by which it wraps keys.
var ErrNoScheme = errors.New("its HSM does not wrap keys")

// An Export wraps keys for an address.
type Export struct {
	source   Source
	exp      *hsm.Export
	to       Address
	relay    *hsm.Relay // nil where the token has the scheme of the address
	firstHop Address    // the address for which the token wraps: that of the relay, or else to

	shared Bundle // the package key that all keys share, without those keys

	// With hsm.SchemeWhole (CKM_RSA_AES_KEY_WRAP), the token makes a package key for each key instead.
	packageKeys map[string][]byte // by the wrapped key
	transport   TransportKey      // of the token, once Try has needed it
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
	for _, scheme := range schemesToTry(s.Schemes, SchemeOf(to.Transport)) {
		e := &Export{source: s, to: to, firstHop: to}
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

// schemesToTry returns the schemes to try. That is one for a tested token, so that a transient fault cannot change the scheme.
func schemesToTry(schemes []string, preferred string) []string {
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
		e.packageKeys = map[string][]byte{}
	}

	if scheme != SchemeOf(e.to.Transport) {
		if e.relay, err = Relay(ctx, e.source.Admin, hsm.TransportScheme(scheme)); err != nil {
			return err
		}
		e.firstHop = e.to.Via(e.relay.Public)
	}

	e.shared, err = e.firstHop.Wrap(ctx, e.exp)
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

// Wrap wraps keys as hsm.Export.Wrap does. Pass them to Bundles afterwards.
func (e *Export) Wrap(ctx context.Context, keys []hsm.Ref) ([]hsm.Wrapped, error) {
	wrapped, err := e.exp.Wrap(ctx, keys)
	for _, w := range wrapped {
		if e.packageKeys != nil {
			e.packageKeys[string(w.Blob)] = w.Head
		}
	}
	return wrapped, err
}

// Try tests that wrapped keys can be unwrapped and used, as hsm.Export.Try does. That happens in their own token, never in that of
// the relay. A token that has forgotten their package keys gets them back from the relay.
func (e *Export) Try(ctx context.Context, challenge []byte, keys []hsm.Incoming) (tried []hsm.Arrived, err error) {
	if e.packageKeys == nil {
		return e.exp.Try(ctx, challenge, keys)
	}

	if e.transport.Public == nil {
		if e.transport, err = EnsureTransportKey(ctx, e.source.Token, e.source.Node, nil, hsm.SchemeRSA); err != nil {
			return nil, err
		}
	}

	for i, k := range keys {
		imp, err := e.transport.Open(ctx, e.relay, e.firstHop, Bundle{PackageKey: e.packageKeys[string(k.Blob)]})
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

// Bundles returns keys that Wrap has wrapped, together with their package keys, which are wrapped for the receiver.
func (e *Export) Bundles(ctx context.Context, keys []syncpkg.Key) ([]Bundle, error) {
	bundles := []Bundle{e.shared}
	bundles[0].Keys = keys
	if e.packageKeys != nil {
		bundles = make([]Bundle, len(keys))
		for i, k := range keys {
			bundles[i] = Bundle{PackageKey: e.packageKeys[string(k.Wrapped)], Keys: keys[i : i+1]}
		}
	}
	if e.relay == nil {
		return bundles, nil
	}
	return PackageKeys(ctx, e.relay, e.firstHop, e.to, bundles...)
}
