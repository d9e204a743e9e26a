package worker

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

type attributes = []*pkcs11.Attribute

func attr(t uint, v any) *pkcs11.Attribute { return pkcs11.NewAttribute(t, v) }

func mechanism(m uint, parameter any) []*pkcs11.Mechanism {
	return []*pkcs11.Mechanism{pkcs11.NewMechanism(m, parameter)}
}

// usageOf sets each usage of a class explicitly: what is left out gets a default, and the defaults of
// modules allow too much.
func usageOf(class uint, u hsm.Usage) attributes {
	which := hsm.UseSign | hsm.UseSignRecover | hsm.UseDecrypt | hsm.UseUnwrap | hsm.UseDerive
	switch class {
	case pkcs11.CKO_PUBLIC_KEY:
		which = hsm.UseVerify | hsm.UseEncrypt | hsm.UseWrap | hsm.UseDerive | hsm.UseVerifyRecover
	case pkcs11.CKO_SECRET_KEY:
		which = hsm.UseSign | hsm.UseVerify | hsm.UseEncrypt | hsm.UseDecrypt | hsm.UseWrap | hsm.UseUnwrap | hsm.UseDerive
	}
	var a attributes
	for _, n := range usageAttributes {
		if which&n.use != 0 {
			a = append(a, attr(n.attribute, u&n.use != 0))
		}
	}
	return a
}

// sessionSecret is the template of a secret key that lives only in a session and never leaves it in
// plaintext.
func sessionSecret(keyType uint, u hsm.Usage, more ...*pkcs11.Attribute) attributes {
	a := attributes{
		attr(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), attr(pkcs11.CKA_KEY_TYPE, keyType),
		attr(pkcs11.CKA_TOKEN, false), attr(pkcs11.CKA_PRIVATE, true), attr(pkcs11.CKA_SENSITIVE, true),
	}
	a = append(a, usageOf(pkcs11.CKO_SECRET_KEY, u)...)
	return append(a, more...)
}

func (w *worker) generate(a hsm.GenerateArgs) (hsm.Key, error) {
	var key hsm.Key
	err := w.withSpareSession(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		create := func(spec hsm.KeySpec) (hsm.Key, error) {
			made, err := w.generateJournaled(t, s, spec, a.Domain)
			if err != nil {
				return hsm.Key{}, err
			}
			return w.listedKey(t, s, made)
		}
		var err error
		if card := w.lib.cardIn(t.slot); card != nil {
			key, err = card.generate(a.Spec, create)
		} else if err = t.checkCard(); err == nil { // a key that must stay would lack its mark
			key, err = create(a.Spec)
		}
		return err
	})
	return key, failure(fmt.Sprintf("new key %q", a.Spec.Label), err)
}

// generateJournaled is generateOnToken. A pair with a unique ID counts as temporary until both halves are stored, because no listing
// shows a public half that a crash has left.
func (w *worker) generateJournaled(t *openToken, s pkcs11.SessionHandle, spec hsm.KeySpec, domain string) (pkcs11.ObjectHandle, error) {
	if !spec.UniqueID {
		return w.generateOnToken(s, spec, domain)
	}

	want := attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), attr(pkcs11.CKA_ID, spec.ID)}
	e := &journalEntry{Token: w.lib.serialOf(t.slot), Intent: intent{Want: want}, Temporary: true}
	if err := w.lib.journal.add(e); err != nil {
		return 0, err
	}

	key, err := w.generateOnToken(s, spec, domain)
	w.lib.journal.end(e, err == nil)
	return key, err
}

// generateOnToken creates a key while signatures continue. SoftHSM must not write to a token during a signature, so where
// objects can be copied, they are created in the session first.
func (w *worker) generateOnToken(s pkcs11.SessionHandle, spec hsm.KeySpec, domain string) (key pkcs11.ObjectHandle, err error) {
	var public pkcs11.ObjectHandle
	err = w.withCreateLock(func() (err error) {
		switch {
		case w.profile.Creation == hsm.InCloudKMS:
			key, err = w.generateInKMS(s, spec)
		case w.profile.Creation == hsm.InNetHSM:
			key, err = w.generateInNetHSM(s, spec)
		case domain != "" && spec.Extractable && !spec.Secret():
			public, key, err = w.generateProtected(s, spec, domain)
		default:
			public, key, err = w.generateIn(s, spec, !w.profile.Copies)
		}
		if err == nil && w.profile.Creation == hsm.ByTemplate {
			if err = w.checkListable(s, key); err != nil {
				err = notRemoved(err, w.lib.DestroyObject(s, key))
				w.destroyPublicKey(s, public)
			}
		}
		return err
	})
	if err != nil || !w.profile.Copies {
		return key, err
	}
	store := func(h pkcs11.ObjectHandle) (pkcs11.ObjectHandle, error) {
		c := w.lib.copyCall(s, h, attributes{attr(pkcs11.CKA_TOKEN, true)})
		c.original = attributes{attr(pkcs11.CKA_ID, spec.ID), attr(pkcs11.CKA_LABEL, spec.Label)}
		return firstHandle(w.lib.create(s, c))
	}
	err = w.withWriteLock(func() (err error) {
		if public != 0 {
			if public, err = store(public); err != nil {
				return err
			}
		}
		if key, err = store(key); err != nil {
			w.destroyPublicKey(s, public)
		}
		return err
	})
	return key, err
}

// destroyPublicKey destroys the public key of a pair whose creation has failed. If this fails too, only a public key remains.
func (w *worker) destroyPublicKey(s pkcs11.SessionHandle, public pkcs11.ObjectHandle) {
	if public != 0 {
		w.lib.DestroyObject(s, public)
	}
}

// checkListable refuses a new key that no listing would show. It would be created again and again. The caller holds the lock.
func (w *worker) checkListable(s pkcs11.SessionHandle, key pkcs11.ObjectHandle) error {
	if w.lib.wellBehaved {
		return nil
	}

	o := w.read(s, key)
	if o.incomplete && !o.readFailed {
		return &hsm.Error{Code: hsm.Unsupported, Call: "C_GetAttributeValue",
			Detail: "it does not tell the " + attributeName(o.missingAttribute()) + " of the new key"}
	}

	if o.hidesModulus() && !o.bool(pkcs11.CKA_SIGN) {
		if _, err := w.alreadyLocked().proveByCopy(s, key, o, challenge()); err != nil {
			return &hsm.Error{Code: hsm.Unsupported, Call: "C_GetAttributeValue", Detail: "it does not tell the CKA_MODULUS of the new key",
				Attribute: "CKA_MODULUS protects the key: without it or a signature, another public key could be passed off as its own"}
		}
	}
	return nil
}

// A key that another program's reading has torn is read again: SoftHSM's processes disturb one another for
// some milliseconds.
const (
	partialReadTries = 20
	partialReadPause = 25 * time.Millisecond
)

// listedKey is a key of the token as the listing has it.
func (w *worker) listedKey(t *openToken, s pkcs11.SessionHandle, h pkcs11.ObjectHandle) (hsm.Key, error) {
	t.cacheLock.Lock()
	defer t.cacheLock.Unlock()
	for range partialReadTries {
		if err := w.refreshListing(t, s, scanNew); err != nil {
			return hsm.Key{}, err
		}
		for _, k := range t.cache.reply.Keys {
			if k.Ref == w.ref(h) {
				return k, nil
			}
		}
		time.Sleep(partialReadPause)
	}
	return hsm.Key{}, &hsm.Error{Code: hsm.NoKey, Detail: "the key was made, but the token does not list it"}
}

// generateIn makes a key, on the token or in the session, and its public key object where it has one.
// The caller holds the lock.
func (w *worker) generateIn(s pkcs11.SessionHandle, spec hsm.KeySpec, token bool, more ...*pkcs11.Attribute) (public, key pkcs11.ObjectHandle, err error) {
	if w.profile.Creation != hsm.ByTemplate { // such a module may ignore what it is told, and overwrite a key or keep one for good
		return 0, 0, &hsm.Error{Code: hsm.Unsupported, Detail: "it creates keys only in its own way"}
	}
	common := attributes{attr(pkcs11.CKA_TOKEN, token)}
	if len(spec.ID) > 0 { // some modules read the first byte of an empty one
		common = append(common, attr(pkcs11.CKA_ID, spec.ID))
	}
	if spec.Label != "" {
		common = append(common, attr(pkcs11.CKA_LABEL, spec.Label))
	}
	private := append(attributes{attr(pkcs11.CKA_PRIVATE, true), attr(pkcs11.CKA_SENSITIVE, true), attr(pkcs11.CKA_EXTRACTABLE, spec.Extractable)}, common...)
	if spec.Secret() {
		key, err = w.generateSecret(s, spec, private)
		return 0, key, err
	}
	if len(spec.Subject) > 0 {
		private = append(private, attr(pkcs11.CKA_SUBJECT, spec.Subject))
	}
	generator, shape, err := shapeOf(spec)
	if err != nil {
		return 0, 0, err
	}
	if w.profile.RSADecrypts && spec.Type == pubkey.RSA {
		spec.Usage |= hsm.UseDecrypt
	}
	if w.profile.Terse && spec.Usage&(hsm.UseSign|hsm.UseDecrypt) != 0 { // reading back would find a key that can only unwrap, but after minutes
		spec.Usage &^= hsm.UseUnwrap
	}
	if !w.profile.SharedUsages {
		common = append(common, usageOf(pkcs11.CKO_PUBLIC_KEY, publicUsageFor(spec.Usage))...)
	}
	if len(spec.PublicSubject) > 0 {
		common = append(common, attr(pkcs11.CKA_SUBJECT, spec.PublicSubject))
	}
	private = slices.Concat(private, usageOf(pkcs11.CKO_PRIVATE_KEY, spec.Usage), more)
	public, key, err = w.lib.GenerateKeyPair(s, mechanism(generator, nil), append(shape, common...), private)
	if spec.Type == pubkey.Ed25519 && (isPermanent(err) || returned(err, pkcs11.CKR_CURVE_NOT_SUPPORTED, pkcs11.CKR_DOMAIN_PARAMS_INVALID)) {
		return w.lib.GenerateKeyPair(s, mechanism(generator, nil), append(common, attr(pkcs11.CKA_EC_PARAMS, edwardsOID)), private)
	}
	if spec.Type == pubkey.EC && (returned(err, pkcs11.CKR_CURVE_NOT_SUPPORTED, pkcs11.CKR_DOMAIN_PARAMS_INVALID)) {
		rv := returnValue(err)
		return 0, 0, &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("the HSM does not have the curve %s: %s", spec.Curve, nameOf(rv)), RV: uint(rv)}
	}
	return public, key, err
}

// edwardsOID is CKA_EC_PARAMS of Ed25519 keys for modules that refuse the curve's name. PKCS#11 allows both.
var edwardsOID = []byte{0x06, 0x03, 0x2b, 0x65, 0x70}

// shapeOf returns the mechanism that creates a kind of key pair, and what the template of the public key has to say.
func shapeOf(spec hsm.KeySpec) (generator uint, shape attributes, err error) {
	switch {
	case spec.Type == pubkey.RSA:
		if spec.Bits < 2048 || spec.Bits > 8192 {
			return 0, nil, &hsm.Error{Code: hsm.BadInput, Detail: "RSA keys have 2048 to 8192 bits"}
		}
		return pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, attributes{attr(pkcs11.CKA_MODULUS_BITS, spec.Bits), attr(pkcs11.CKA_PUBLIC_EXPONENT, []byte{1, 0, 1})}, nil
	case spec.Type == pubkey.EC:
		params := pubkey.Params(spec.Curve)
		if params == nil {
			return 0, nil, &hsm.Error{Code: hsm.BadInput, Detail: "EC keys are on " + strings.Join(pubkey.Curves(), ", ")}
		}
		return pkcs11.CKM_EC_KEY_PAIR_GEN, attributes{attr(pkcs11.CKA_EC_PARAMS, params)}, nil
	case spec.Type == pubkey.Ed25519:
		return mechEdwardsGen, attributes{attr(pkcs11.CKA_EC_PARAMS, edwards25519)}, nil
	case pubkey.IsMLDSA(spec.Type):
		return mechMLDSAGen, attributes{parameterSet(spec.Type)}, nil
	}
	return 0, nil, &hsm.Error{Code: hsm.BadInput, Detail: fmt.Sprintf("no keys of type %q are made", spec.Type)}
}

// readPublicKey reads a public key object. The caller holds the lock.
func (w *worker) readPublicKey(s pkcs11.SessionHandle, public pkcs11.ObjectHandle) (object, error) {
	return w.readAs(s, public, pkcs11.CKO_PUBLIC_KEY, readPublic)
}

// publicUsageFor is what a public key may do, given what its private key may.
func publicUsageFor(u hsm.Usage) hsm.Usage {
	var m hsm.Usage
	for _, pair := range [][2]hsm.Usage{{hsm.UseSign, hsm.UseVerify}, {hsm.UseDecrypt, hsm.UseEncrypt}, {hsm.UseUnwrap, hsm.UseWrap}} {
		if u&pair[0] != 0 {
			m |= pair[1]
		}
	}
	return m
}

func (w *worker) destroy(a hsm.RefArgs) (hsm.Empty, error) {
	err := w.withSession(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		h, err := w.handleOf(a.Ref)
		if err != nil {
			return err
		}
		if err := w.mayDestroy(); err != nil {
			return err
		}
		t.cacheLock.Lock()
		defer t.cacheLock.Unlock()
		return w.withWriteLock(func() error {
			if was := t.cache.objects[h]; was.values != nil { // handles are reused
				if o := w.read(s, h); o.values != nil && (o.class != was.class || !bytes.Equal(o.values[pkcs11.CKA_ID], was.values[pkcs11.CKA_ID])) {
					return errKeyChanged()
				}
			}
			err := w.lib.DestroyObject(s, h)
			if err == nil {
				newListingUpdate(w, t, s).drop(h)
			}
			return err
		})
	})
	return hsm.Empty{}, failure("token "+a.Serial, err)
}

// mayDestroy refuses a module that would report a key as destroyed while the device still has it.
func (w *worker) mayDestroy() error {
	if why := w.profile.NoDestroy; why != "" {
		return &hsm.Error{Code: hsm.Unsupported, Detail: why}
	}
	return nil
}

// agree gives the raw ECDH secret, the x-coordinate, to the daemon (CKM_ECDH1_DERIVE with CKD_NULL).
func (w *worker) agree(a hsm.AgreeArgs) (hsm.BytesReply, error) {
	var secret []byte
	err := w.withSession(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		h, err := w.handleOf(a.Ref)
		if err != nil {
			return err
		}
		if len(a.Point) < 65 || len(a.Point) > 133 || a.Point[0] != 4 {
			return &hsm.Error{Code: hsm.BadInput, Detail: "not an uncompressed point"}
		}
		return w.withWriteLock(func() (err error) {
			secret, err = w.agreeIn(s, h, a.Point)
			if err == nil && len(secret) != (len(a.Point)-1)/2 {
				err = &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("ECDH gave %d bytes", len(secret))}
			}
			return err
		})
	})
	return hsm.BytesReply{Bytes: secret}, failure("token "+a.Serial, err)
}

// agreeIn gives the raw ECDH secret of a key and a point. The caller holds the lock for writing.
func (w *worker) agreeIn(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, point []byte) ([]byte, error) {
	out := attributes{
		attr(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_GENERIC_SECRET),
		attr(pkcs11.CKA_TOKEN, false), attr(pkcs11.CKA_SENSITIVE, false), attr(pkcs11.CKA_EXTRACTABLE, true),
	}
	o, err := w.lib.DeriveKey(s, mechanism(pkcs11.CKM_ECDH1_DERIVE, pkcs11.NewECDH1DeriveParams(pkcs11.CKD_NULL, nil, point)), key, out,
		attr(pkcs11.CKA_VALUE_LEN, max(32, len(point)/2)))
	if err != nil {
		return nil, err
	}
	defer w.lib.DestroyObject(s, o)
	v, err := w.direct.attributes(s, o, []uint{pkcs11.CKA_VALUE})
	return v[pkcs11.CKA_VALUE], err
}

// deriveKEK derives the key that wraps a package key: ECDH between an EC key and a point, then a key derivation over the
// context. The caller holds the lock for writing, and destroys the result.
func (w *worker) deriveKEK(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, point, context []byte, u hsm.Usage, more ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
	if err := p521(point); err != nil {
		return 0, err
	}
	if len(context) != 32 {
		return 0, &hsm.Error{Code: hsm.BadInput, Detail: "the context has 32 bytes"}
	}
	shared, err := w.agreeInside(s, key, point)
	if err != nil {
		return 0, err
	}
	defer w.discard(s, shared)
	return w.subKey(s, shared, context, u, more...)
}

func aes32() attributes {
	return attributes{attr(pkcs11.CKA_VALUE_LEN, 32), attr(pkcs11.CKA_EXTRACTABLE, false)}
}

// agreeInside keeps the shared secret of an EC key and a point inside, as an AES key (its last 32 bytes) from which others can
// be derived. The caller holds the lock for writing, and destroys the result.
func (w *worker) agreeInside(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, point []byte) (pkcs11.ObjectHandle, error) {
	shared, err := w.lib.DeriveKey(s, mechanism(pkcs11.CKM_ECDH1_DERIVE, pkcs11.NewECDH1DeriveParams(pkcs11.CKD_NULL, nil, point)),
		key, sessionSecret(pkcs11.CKK_AES, hsm.UseDerive, aes32()...))
	if err != nil {
		return 0, fmt.Errorf("agreeing on a key: %w", err)
	}
	return shared, nil
}

// subKey derives a key for one use from another: AES-CBC over 32 bytes of context (IV zero). The caller holds the lock for
// writing, and destroys the result.
func (w *worker) subKey(s pkcs11.SessionHandle, from pkcs11.ObjectHandle, context []byte, u hsm.Usage, more ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
	parameter, free := cbcData(context)
	defer free()
	key, err := w.lib.DeriveKey(s, mechanism(mechCBCEncrypt, parameter), from, sessionSecret(pkcs11.CKK_AES, u, append(aes32(), more...)...))
	if err != nil {
		return 0, fmt.Errorf("deriving a key: %w", err)
	}
	return key, nil
}
