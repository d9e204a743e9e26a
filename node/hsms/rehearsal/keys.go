package rehearsal

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/pki/pubkey"
)

var kinds = []hsm.KeySpec{{Type: pubkey.EC, Curve: "P-256"}, {Type: pubkey.RSA, Bits: 2048}}

// A testKey is a key as it must be on each token.
type testKey struct {
	hsm.KeySpec
	public, certificate []byte
}

func (k testKey) is(listed hsm.Key) bool { return bytes.Equal(listed.Public, k.public) }

func (k testKey) has(c hsm.Certificate) bool {
	return bytes.Equal(c.DER, k.certificate) && bytes.Equal(c.ID, k.ID)
}

var errNoKeys = skip{why: "no key could be created"}

// kindsOf names what a step has shown to work.
func kindsOf(keys []testKey) string {
	var names []string
	for _, k := range keys {
		names = append(names, k.Kind())
	}
	slices.Sort(names)
	return text.And(slices.Compact(names))
}

// create creates keys as "keys create" does, each with a certificate that it has signed.
func (r *rehearsal) create(ctx context.Context, s *side, specs ...hsm.KeySpec) (keys []testKey, err error) {
	for _, spec := range specs {
		spec = named(spec, rand.Text()[:nameSize])
		key, err := r.generate(ctx, s, spec)
		if err != nil {
			return nil, err
		}

		cert, err := selfSigned(s.Token, key)
		if err != nil {
			return nil, s.failed(signing, err)
		}

		r.created[string(cert.Raw)] = true
		if s.uncertified {
			keys = append(keys, testKey{spec, key.Public, nil})
			continue
		}
		if err := s.store(ctx, key, cert); err != nil {
			s.uncertified = true
			return append(keys, testKey{spec, key.Public, nil}), s.failed(certifying, err)
		}
		keys = append(keys, testKey{spec, key.Public, cert.Raw})
	}

	if _, _, err := s.find(ctx, keys, everything); err != nil {
		return nil, err
	}
	return keys, nil
}

func (r *rehearsal) generate(ctx context.Context, s *side, spec hsm.KeySpec) (hsm.Key, error) {
	spec.Usage = hsm.UseSign
	spec.Extractable = true
	key, err := s.Generate(ctx, spec)
	if err == nil && len(key.Public) > 0 && key.Unverified.Code == 0 {
		r.created[string(key.Public)] = true
	}
	return key, s.failed(creating, err)
}

func selfSigned(token *hsm.Token, key hsm.Key) (*x509.Certificate, error) {
	signer, err := token.Signer(key)
	if err != nil {
		return nil, err
	}
	c := &x509.Certificate{Subject: pkix.Name{CommonName: key.Label}, NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, signer.Public(), signer)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// store stores a certificate as package issuing does, which also writes its subject to the public key.
func (s *side) store(ctx context.Context, key hsm.Key, cert *x509.Certificate) error {
	like := hsm.Incoming{Key: key, Certificates: []hsm.Certificate{{ID: key.ID, Label: key.Label, DER: cert.Raw}}}
	if lacks, _ := s.Lacks(ctx, "C_SetAttributeValue"); !lacks && key.PublicStored.Rules&hsm.NotModifiable == 0 {
		like.PublicStored.Subject = cert.RawSubject
	}
	changed, err := s.Adapt(ctx, []hsm.Adaptation{{Key: key, Like: like}})
	if err == nil && changed[0].Err != nil {
		return changed[0].Err
	}
	return err
}

// A reading says how much of a token a listing reads.
type reading bool

const (
	// everything is for a listing that checks a change.
	everything reading = true
	// onlyNew is for one that prepares the next call. Each change is followed by a reading of everything, so the rest is known.
	onlyNew reading = false
)

// find reads the token, and returns the keys if they are complete and have their names.
func (s *side) find(ctx context.Context, keys []testKey, read reading) (found []hsm.Key, o hsm.Objects, err error) {
	if o, err = s.listWith(ctx, keys, read); err != nil {
		return nil, o, s.failed(listing, err)
	}

	for _, k := range keys {
		var lacks string
		switch i := slices.IndexFunc(o.Keys, k.is); {
		case i < 0:
			lacks = "private key"
		case !bytes.Equal(o.Keys[i].ID, k.ID):
			lacks = "CKA_ID"
		case o.Keys[i].Label != k.Label:
			lacks = "CKA_LABEL"
		case !o.Keys[i].PublicObject:
			lacks = "public key"
		case k.certificate != nil && !slices.ContainsFunc(o.Certificates, k.has):
			lacks = "certificate"
		default:
			found = append(found, o.Keys[i])
			continue
		}

		return nil, o, s.failed(comparing, fmt.Errorf("the %s key lacks its %s", k.Kind(), lacks))
	}

	return found, o, nil
}

// sign finds the keys, and verifies a signature of each.
func (s *side) sign(ctx context.Context, keys []testKey) error {
	found, _, err := s.find(ctx, keys, everything)
	for _, k := range found {
		if _, err := s.Prove(k, challenge()); err != nil {
			return s.failed(signing, err)
		}
	}
	return err
}

func challenge() []byte {
	b := make([]byte, 32)
	rand.Read(b)
	return b
}

// destroy destroys keys as "keys destroy" does, and checks that they are gone.
func (s *side) destroy(ctx context.Context, keys []testKey) error {
	o, err := s.listWith(ctx, keys, onlyNew)
	if err != nil {
		return s.failed(listing, err)
	}

	changed, err := s.DestroyKeys(ctx, among(o, keys))
	for _, c := range changed {
		if e := cmp.Or(c.Err, c.Left); e != nil {
			err = e
		}
	}
	if err == nil {
		o, err = s.listWith(ctx, keys, everything)
	}
	if err == nil && len(among(o, keys)) > 0 {
		err = errors.New("the module reports a key as destroyed, and still has it")
	}
	return s.failed(destroying, err)
}

// listWith reads the token. Like a node, it searches for the keys that it expects if the listing is incomplete.
func (s *side) listWith(ctx context.Context, keys []testKey, read reading) (hsm.Objects, error) {
	o, err := s.Objects(ctx, 0, bool(read))
	if err != nil || !o.Incomplete {
		return o, err
	}

	var names hsm.Names
	for _, k := range keys {
		names.IDs = append(names.IDs, k.ID)
	}
	return s.Seek(ctx, names)
}

// among returns those of the keys that a listing has.
func among(o hsm.Objects, keys []testKey) (listed []hsm.Key) {
	for _, k := range keys {
		if i := slices.IndexFunc(o.Keys, k.is); i >= 0 {
			listed = append(listed, o.Keys[i])
		}
	}
	return listed
}
