package p11child

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/miekg/pkcs11"
)

// A PKCS#11 module reads its configuration from the environment, and only once. So the explorer starts itself as a child process for each
// use of a module (see world.UsePKCS11). This file is that child: it reads calls as JSON, and writes the answers.

// ModuleVariable makes this program a child that uses the PKCS#11 module at that path.
const ModuleVariable = "KEYFERRY_EXPLORE_MODULE"

var Challenge = sha256.Sum256([]byte("explore"))

// A Call logs in to a token with the first code that works. It changes the key with an ID, or lists all keys if Do is empty.
type Call struct {
	Token string // empty for the only one
	Codes []string
	Do    Verb
	ID    []byte

	Label       string
	Kind        string // of a new key
	Private     []byte // of a new key, in PKCS #8; without it, the token generates one
	NewID       []byte
	Subject     []byte // in DER
	Certificate []byte
	Envelope    *Envelope
}

type Verb string

const (
	Create    Verb = "create"
	Survey    Verb = "survey" // list the keys without using them
	Rename    Verb = "rename"
	Freeze    Verb = "freeze"  // replace both halves by unmodifiable copies
	Certify   Verb = "certify" // store a certificate, and delete the earlier ones
	Uncertify Verb = "uncertify"
	Destroy   Verb = "destroy"
	Wipe      Verb = "wipe"     // delete all keys and certificates, also those of Keyferry
	Distrust  Verb = "distrust" // delete the domain key
	Block     Verb = "block"    // keep the transport keys from opening packages
	Unblock   Verb = "unblock"
)

const domainKey = "keyferry:domain"

type Answer struct {
	Code string
	Keys []FoundKey // all, or the new one
}

type FoundKey struct {
	Label        string
	ID           []byte
	Public       []byte // in PKIX form
	Subject      []byte // of the public key object
	Signature    []byte // of challenge; empty if the key does not sign
	Certificates [][]byte
	Taken        bool // a key of this program wraps it
	Sealed       bool
	Envelope     *Envelope

	PrivateSubject []byte
}

// ServeCalls answers the calls on standard input and exits, if this process is a child.
func ServeCalls() {
	module := os.Getenv(ModuleVariable)
	if module == "" {
		return
	}
	if err := answerCalls(module); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func answerCalls(module string) error {
	var calls []Call
	if err := json.NewDecoder(os.Stdin).Decode(&calls); err != nil {
		return err
	}

	p := pkcs11.New(module)
	if p == nil {
		return errors.New("cannot load " + module)
	}
	if err := p.Initialize(); err != nil {
		return err
	}

	answers := make([]Answer, len(calls))
	for i, c := range calls {
		s, err := logIn(p, c)
		if err != nil {
			return fmt.Errorf("login to %s: %w", c.Token, err)
		}
		answers[i].Code = s.code
		if answers[i].Keys, err = s.do(c); err != nil {
			return fmt.Errorf("%s: %w", cmp.Or(c.Do, "list"), err)
		}
	}

	return json.NewEncoder(os.Stdout).Encode(answers)
}

type session struct {
	p    *pkcs11.Ctx
	h    pkcs11.SessionHandle
	code string
	idle bool // it uses no key
}

func logIn(p *pkcs11.Ctx, c Call) (s session, err error) {
	slots, err := p.GetSlotList(true)
	if err != nil {
		return s, err
	}

	i := slices.IndexFunc(slots, func(slot uint) bool {
		info, err := p.GetTokenInfo(slot)
		return err == nil && (c.Token == "" || info.Label == c.Token)
	})
	if i < 0 {
		return s, errors.New("no such token")
	}

	s.p = p
	if s.h, err = p.OpenSession(slots[i], pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION); err != nil {
		return s, err
	}

	for _, tried := range c.Codes {
		s.code = tried
		if err = p.Login(s.h, pkcs11.CKU_USER, s.code); err == nil {
			break
		}
	}
	return s, err
}

var attribute = pkcs11.NewAttribute

func (s session) do(c Call) ([]FoundKey, error) {
	all := []uint{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKO_SECRET_KEY, pkcs11.CKO_PUBLIC_KEY, pkcs11.CKO_CERTIFICATE}
	certificates := []uint{pkcs11.CKO_CERTIFICATE}
	remove := func(o pkcs11.ObjectHandle) error { return s.p.DestroyObject(s.h, o) }
	switch c.Do {
	case Create:
		if err := s.create(c); err != nil {
			return nil, err
		}
		return s.list(attribute(pkcs11.CKA_ID, c.ID))
	case Survey:
		s.idle = true
	case Rename:
		names := []*pkcs11.Attribute{attribute(pkcs11.CKA_LABEL, c.Label)}
		if c.NewID != nil {
			names = append(names, attribute(pkcs11.CKA_ID, c.NewID))
		}
		return nil, s.each(c.ID, all, nil, func(o pkcs11.ObjectHandle) error { return s.p.SetAttributeValue(s.h, o, names) })
	case SetSubject:
		return nil, s.setSubject(c)
	case Freeze:
		return nil, s.each(c.ID, []uint{pkcs11.CKO_PUBLIC_KEY, pkcs11.CKO_PRIVATE_KEY}, nil, func(o pkcs11.ObjectHandle) error {
			if _, err := s.p.CopyObject(s.h, o, []*pkcs11.Attribute{attribute(pkcs11.CKA_MODIFIABLE, false)}); err != nil {
				return err
			}
			return remove(o)
		})
	case Certify:
		return nil, s.each(c.ID, certificates, func() error { return s.store(c) }, remove)
	case Derive:
		return nil, s.each(c.ID, []uint{pkcs11.CKO_PRIVATE_KEY}, nil, s.derive)
	case Wrap:
		e := new(Envelope)
		return []FoundKey{{Envelope: e}}, s.each(c.ID, all, nil, func(o pkcs11.ObjectHandle) error { return e.seal(s, o) })
	case Unwrap:
		return nil, s.each(c.ID, all, nil, func(o pkcs11.ObjectHandle) error { return c.Envelope.open(s, o) })
	case Uncertify:
		return nil, s.each(c.ID, certificates, nil, remove)
	case Destroy:
		return nil, s.each(c.ID, all, nil, remove)
	case Wipe:
		return nil, s.destroyAll(all)
	case Block, Unblock:
		return nil, s.letTransportDerive(c.Do == Unblock)
	case Distrust:
		found, err := s.find(pkcs11.CKO_SECRET_KEY, attribute(pkcs11.CKA_LABEL, domainKey))
		if err != nil || len(found) != 1 {
			return nil, cmp.Or(err, fmt.Errorf("the token has %d domain keys", len(found)))
		}
		return nil, remove(found[0])
	}

	return s.list()
}

func (s session) destroyAll(classes []uint) error {
	for _, class := range classes {
		found, err := s.find(class)
		if err != nil {
			return err
		}
		for _, o := range found {
			if err := s.p.DestroyObject(s.h, o); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s session) letTransportDerive(may bool) error {
	found, err := s.find(pkcs11.CKO_PRIVATE_KEY, attribute(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_EC))
	for _, o := range found {
		if id, _ := s.value(o, pkcs11.CKA_ID); bytes.HasPrefix(id, []byte("keyferry:transport")) {
			err = errors.Join(err, s.p.SetAttributeValue(s.h, o, []*pkcs11.Attribute{attribute(pkcs11.CKA_DERIVE, may)}))
		}
	}
	return err
}

// each finds the objects of some classes with an ID, calls first if that is given, and then f for each of them.
func (s session) each(id []byte, classes []uint, first func() error, f func(pkcs11.ObjectHandle) error) error {
	var objects []pkcs11.ObjectHandle
	for _, class := range classes {
		found, err := s.find(class, attribute(pkcs11.CKA_ID, id))
		if err != nil {
			return err
		}
		objects = append(objects, found...)
	}

	if first != nil {
		if err := first(); err != nil {
			return err
		}
	} else if len(objects) == 0 {
		return errors.New("no such object")
	}

	for _, o := range objects {
		if err := f(o); err != nil {
			return err
		}
	}
	return nil
}

func (s session) find(class uint, with ...*pkcs11.Attribute) ([]pkcs11.ObjectHandle, error) {
	if err := s.p.FindObjectsInit(s.h, append(with, attribute(pkcs11.CKA_CLASS, class))); err != nil {
		return nil, err
	}
	found, _, err := s.p.FindObjects(s.h, 1000)
	return found, errors.Join(err, s.p.FindObjectsFinal(s.h))
}

func (s session) value(o pkcs11.ObjectHandle, of uint) ([]byte, error) {
	values, err := s.p.GetAttributeValue(s.h, o, []*pkcs11.Attribute{attribute(of, nil)})
	if err != nil {
		return nil, err
	}
	return values[0].Value, nil
}

// list returns the keys, except those that Keyferry has for itself.
func (s session) list(with ...*pkcs11.Attribute) (keys []FoundKey, err error) {
	found, private, err := s.keys(with...)
	if err != nil {
		return nil, err
	}

	for i, o := range found {
		label, err := s.value(o, pkcs11.CKA_LABEL)
		id, other := s.value(o, pkcs11.CKA_ID)
		if err := errors.Join(err, other); err != nil {
			return nil, err
		}
		if bytes.HasPrefix(id, []byte("keyferry")) {
			continue
		}

		extractable, _ := s.value(o, pkcs11.CKA_EXTRACTABLE) // a client need not see it
		k := FoundKey{Label: string(label), ID: id, Taken: !s.idle && s.takes(o), Sealed: bytes.Equal(extractable, []byte{0})}
		k.PrivateSubject, _ = s.value(o, pkcs11.CKA_SUBJECT) // a secret key has none
		if !s.idle && i >= private {
			k.Public = s.proof(o)
			k.Signature = k.Public
		} else if !s.idle && s.p.SignInit(s.h, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_ECDSA, nil)}, o) == nil {
			k.Signature, _ = s.p.Sign(s.h, Challenge[:])
		}

		if err := s.complete(&k); err != nil {
			return nil, err
		}
		keys = append(keys, k)
	}

	return keys, nil
}

// takes reports whether a key can be extracted, by wrapping it under an AES key whose value this program has chosen.
func (s session) takes(key pkcs11.ObjectHandle) bool {
	own, err := s.p.CreateObject(s.h, []*pkcs11.Attribute{attribute(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), attribute(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_AES),
		attribute(pkcs11.CKA_TOKEN, false), attribute(pkcs11.CKA_WRAP, true), attribute(pkcs11.CKA_VALUE, Challenge[:])})
	if err == nil {
		_, err = s.p.WrapKey(s.h, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_WRAP_PAD, nil)}, own, key)
	}
	return err == nil
}

// complete adds the public key and the certificates that have the ID of a key.
func (s session) complete(k *FoundKey) error {
	points, err := s.values(pkcs11.CKO_PUBLIC_KEY, k.ID, pkcs11.CKA_EC_POINT)
	if err != nil {
		return err
	}

	for _, point := range points {
		curve := elliptic.P256()
		// The size of an uncompressed point. An octet string may enclose the point, so it is taken from the end.
		size := 65
		if len(point) > 2*size {
			curve = elliptic.P521()
			size = 133
		}
		if public, err := ecdsa.ParseUncompressedPublicKey(curve, point[max(0, len(point)-size):]); err == nil {
			if k.Public, err = x509.MarshalPKIXPublicKey(public); err != nil {
				return err
			}
		}
	}

	subjects, err := s.values(pkcs11.CKO_PUBLIC_KEY, k.ID, pkcs11.CKA_SUBJECT)
	if err != nil {
		return err
	}

	k.Subject = slices.Concat(subjects...)
	k.Certificates, err = s.values(pkcs11.CKO_CERTIFICATE, k.ID, pkcs11.CKA_VALUE)
	return err
}

func (s session) values(class uint, id []byte, of uint) (values [][]byte, err error) {
	objects, err := s.find(class, attribute(pkcs11.CKA_ID, id))
	for _, o := range objects {
		v, failed := s.value(o, of)
		values = append(values, v)
		err = errors.Join(err, failed)
	}
	return values, err
}

func (s session) create(c Call) error {
	if c.Kind == Symmetric {
		return s.createSecret(c)
	}
	p256 := []byte{6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7}
	both := []*pkcs11.Attribute{attribute(pkcs11.CKA_TOKEN, true), attribute(pkcs11.CKA_LABEL, c.Label), attribute(pkcs11.CKA_ID, c.ID)}
	public := append(slices.Clone(both), attribute(pkcs11.CKA_PRIVATE, false), attribute(pkcs11.CKA_EC_PARAMS, p256), attribute(pkcs11.CKA_VERIFY, true))
	private := append(both, attribute(pkcs11.CKA_PRIVATE, true), attribute(pkcs11.CKA_SENSITIVE, true), attribute(pkcs11.CKA_SIGN, true),
		attribute(pkcs11.CKA_DERIVE, true), attribute(pkcs11.CKA_EXTRACTABLE, c.Kind != Fixed))
	if c.Kind == Protected {
		private = append(private, attribute(pkcs11.CKA_DESTROYABLE, false))
	}
	if c.Private != nil {
		return s.writePair(c.Private, public, append(private, attribute(pkcs11.CKA_EC_PARAMS, p256)))
	}
	_, _, err := s.p.GenerateKeyPair(s.h, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_EC_KEY_PAIR_GEN, nil)}, public, private)
	return err
}

// writePair stores an EC key in PKCS #8 as two objects with further attributes.
func (s session) writePair(der []byte, public, private []*pkcs11.Attribute) error {
	parsed, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return err
	}

	pair, err := parsed.(*ecdsa.PrivateKey).ECDH()
	if err != nil {
		return err
	}
	point, err := asn1.Marshal(pair.PublicKey().Bytes())
	if err != nil {
		return err
	}

	ec := attribute(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_EC)
	public = append(public, ec, attribute(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY), attribute(pkcs11.CKA_EC_POINT, point))
	if _, err := s.p.CreateObject(s.h, public); err != nil {
		return err
	}

	private = append(private, ec, attribute(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), attribute(pkcs11.CKA_VALUE, pair.Bytes()))
	_, err = s.p.CreateObject(s.h, private)
	return err
}

func (s session) store(c Call) error {
	cert, err := x509.ParseCertificate(c.Certificate)
	if err != nil {
		return err
	}
	_, err = s.p.CreateObject(s.h, []*pkcs11.Attribute{attribute(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE),
		attribute(pkcs11.CKA_CERTIFICATE_TYPE, pkcs11.CKC_X_509), attribute(pkcs11.CKA_TOKEN, true), attribute(pkcs11.CKA_PRIVATE, false),
		attribute(pkcs11.CKA_LABEL, c.Label), attribute(pkcs11.CKA_ID, c.ID), attribute(pkcs11.CKA_SUBJECT, cert.RawSubject),
		attribute(pkcs11.CKA_VALUE, c.Certificate)})
	return err
}

// The kinds of keys.
const (
	Plain     = "plain"
	Fixed     = "fixed"     // not extractable
	Protected = "protected" // not destroyable
	Symmetric = "aes"
	Frozen    = "frozen" // not modifiable
	Master    = "master" // opens keys in escrow
)
