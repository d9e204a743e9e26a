package hsm_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

var domainContext = bytes.Repeat([]byte{9}, 32)

func need[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func envelopeFor(t *testing.T, key *hsm.Export, transport []byte) hsm.Envelope {
	t.Helper()
	wrapped := need(key.Address(t.Context(), hsm.Receiver{Transport: transport, Context: domainContext}))(t)
	return hsm.Envelope{Ephemeral: key.Ephemeral, Context: domainContext, PackageKey: wrapped}
}

// createDomain gives tokens a new domain key. The export has that key until the test ends.
func createDomain(t *testing.T, tokens ...*hsm.Token) (domain string, key *hsm.Export) {
	t.Helper()
	for _, token := range tokens {
		c := need(token.Ceremony(t.Context(), []byte(hsmtest.OfficerCode)))(t)
		t.Cleanup(c.Close)
		if key == nil {
			key = need(c.Generate(t.Context()))(t)
			domain = need(key.Domain(t.Context()))(t)
		}
		if err := c.Store(t.Context(), "0123456789abcdef", envelopeFor(t, key, c.Public)); !errors.Is(err, hsm.NoDomainKey) {
			t.Fatalf("a key with another check value: %v", err)
		}
		if err := c.Store(t.Context(), domain, envelopeFor(t, key, c.Public)); err != nil {
			t.Fatal(err)
		}
	}

	return domain, key
}

func wrapOne(t *testing.T, from *hsm.Token, k hsm.Key) (*hsm.Export, hsm.Wrapped) {
	t.Helper()
	exp := need(from.Export(t.Context()))(t)
	t.Cleanup(exp.Close)
	return exp, need(exp.Wrap(t.Context(), []hsm.Ref{k.Ref}))(t)[0]
}

// unwrapOne imports a key, and returns it as the token lists it.
func unwrapOne(t *testing.T, exp *hsm.Export, to *hsm.Token, k hsm.Key, w hsm.Wrapped) (hsm.Key, *hsm.Error) {
	t.Helper()
	transport := need(to.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-521", ID: w.Blob[:8], Usage: hsm.UseDerive}))(t)
	e := envelopeFor(t, exp, transport.Public[len(transport.Public)-133:])
	e.Transport = transport.Ref
	imp := need(to.Import(t.Context(), e))(t)
	defer imp.Close()
	if err := need(imp.Unwrap(t.Context(), domainContext, []hsm.Incoming{{Key: k, Blob: w.Blob, Domain: w.Domain}}))(t)[0].Err; err != nil {
		return hsm.Key{}, err
	}
	return listedKey(t, to, k), nil
}

func listedKey(t *testing.T, token *hsm.Token, k hsm.Key) hsm.Key {
	t.Helper()
	keys := need(token.Objects(t.Context(), 0, true))(t).Keys
	return keys[slices.IndexFunc(keys, func(o hsm.Key) bool { return bytes.Equal(o.Public, k.Public) })]
}

func TestDomain(t *testing.T) {
	t.Parallel()
	var tokens []*hsm.Token
	for _, label := range []string{"a", "b", "outside"} {
		tokens = append(tokens, hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), label))
	}

	spec := func(id string) hsm.KeySpec {
		return hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte(id), Label: id, Usage: hsm.UseSign, Extractable: true}
	}

	earlier := need(tokens[0].Generate(t.Context(), spec("earlier")))(t)
	if _, err := tokens[0].Ceremony(t.Context(), []byte(hsmtest.Code)); !errors.Is(err, hsm.WrongCode) {
		t.Fatalf("a ceremony with the user's code: %v", err)
	}

	domain, key := createDomain(t, tokens[:2]...)
	a := tokens[0].In(domain)
	b := tokens[1].In(domain)
	outside := tokens[2].In(domain)
	if err := errors.Join(a.ProveDomain(t.Context()), b.ProveDomain(t.Context())); err != nil {
		t.Fatal(err)
	}
	if _, err := outside.Generate(t.Context(), spec("new")); !errors.Is(err, hsm.NoDomainKey) || !errors.Is(outside.ProveDomain(t.Context()), hsm.NoDomainKey) {
		t.Errorf("a token outside the domain creates a key: %v", err)
	}

	ca := need(a.Generate(t.Context(), spec("ca")))(t)
	if _, w := wrapOne(t, tokens[0], ca); !ca.Protected || !ca.Born || w.Err == nil {
		t.Errorf("a package key wraps %+v: %v", ca, w.Err)
	}
	exp, w := wrapOne(t, a, ca)
	if copied, err := unwrapOne(t, exp, b, ca, w); w.Domain != domain || err != nil || !copied.Protected || copied.Born {
		t.Errorf("the copy in domain %q: %+v, %v", w.Domain, copied, err)
	}
	if _, err := unwrapOne(t, exp, tokens[2], ca, w); err == nil || err.Code != hsm.NoDomainKey {
		t.Errorf("a token without a domain imports the key: %v", err)
	}

	plain, unprotected := wrapOne(t, a, earlier)
	if copied, err := unwrapOne(t, plain, b, earlier, unprotected); unprotected.Domain != "" || err != nil || !copied.Protected {
		t.Errorf("the copy of an earlier key: %+v, %v", copied, err)
	}
	if err := need(a.Protect(t.Context(), []hsm.Key{earlier}))(t)[0].Err; err != nil || !listedKey(t, a, earlier).Protected || listedKey(t, a, earlier).Born {
		t.Errorf("protecting an earlier key: %v", err)
	}

	next, _ := createDomain(t, tokens[0], tokens[2])
	if err := tokens[0].In(next).ProveDomain(t.Context()); !errors.Is(err, hsm.Unprotected) {
		t.Errorf("a token with two domain keys: %v", err)
	}
	if err := errors.Join(tokens[0].In(next).DropOtherDomains(t.Context()), tokens[0].In(next).ProveDomain(t.Context())); err != nil {
		t.Error(err)
	}

	relay := need(tokens[2].Relay(t.Context(), hsm.Scheme))(t)
	defer relay.Close()
	former := need(relay.UnwrapForRewrap(t.Context(), envelopeFor(t, key, relay.Public)))(t)
	defer former.Close()

	converted := need(former.Convert(t.Context(), next, []hsm.Incoming{{Key: ca, Blob: w.Blob, Domain: domain}}))(t)[0]
	if converted.Err != nil {
		t.Fatal(converted.Err)
	}
	if copied, err := unwrapOne(t, exp, tokens[2].In(next), ca, converted); err != nil || !copied.Protected {
		t.Errorf("the key in the next domain: %+v, %v", copied, err)
	}
}

func TestSelfTestOfDomains(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	result := func(token *hsm.Token) hsm.Ability {
		tested := need(token.SelfTest(t.Context()))(t)
		return tested[slices.IndexFunc(tested, func(a hsm.Ability) bool { return a.Name == hsm.KeepDomain })]
	}
	if a := result(hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "soft")); !a.OK {
		t.Errorf("SoftHSM: %s", a.Note)
	}
	if a := result(hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.NSS(t, t.TempDir())), "nss")); a.OK || !strings.HasPrefix(a.Note, "a user can ") {
		t.Errorf("NSS ignores the attributes: %+v", a)
	}
}
