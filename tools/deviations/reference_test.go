package deviations

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/miekg/pkcs11"
)

// The reference path shows what PKCS#11 allows on a device. It copies a key by the mechanisms of syncpkg/FORMAT.md, with the shortest
// templates and without any care for protection. It imports nothing of Keyferry, and its other side is Go's library and OpenSSL.
//
// A copy is a private key and its public key object, under the original's ID and label, that another session finds and signs with.

type (
	template = []*pkcs11.Attribute
	handle   = pkcs11.ObjectHandle
)

// list returns the template of pairs of types and values.
func list(pairs ...any) (t template) {
	for i := 0; i < len(pairs); i += 2 {
		t = append(t, pkcs11.NewAttribute(uint(pairs[i].(int)), pairs[i+1]))
	}
	return t
}

func mech(number uint, parameter any) []*pkcs11.Mechanism {
	return []*pkcs11.Mechanism{pkcs11.NewMechanism(number, parameter)}
}

// A reference is a plain program that is logged in to a token.
type reference struct {
	*pkcs11.Ctx
	slot uint
	s    pkcs11.SessionHandle
	made []handle // by the current attempt
}

func openReference(module, code string) (*reference, error) {
	r := &reference{Ctx: pkcs11.New(module)}
	if r.Ctx == nil {
		return nil, errors.New("the module cannot be loaded")
	}
	if err := r.Initialize(); err != nil {
		return nil, err
	}

	for _, slot := range must(r.GetSlotList(true)) {
		if strings.TrimSpace(must(r.GetTokenInfo(slot)).Label) == "ca" {
			r.slot = slot
		}
	}
	r.s = must(r.session())
	return r, r.Login(r.s, pkcs11.CKU_USER, code)
}

func (r *reference) session() (pkcs11.SessionHandle, error) {
	return r.OpenSession(r.slot, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION)
}

// attempt runs steps, of which each panics with the module's error, and destroys what they have created.
func (r *reference) attempt(steps func()) (err error) {
	defer func() {
		for _, h := range r.made {
			r.DestroyObject(r.s, h) // the caller throws the whole token away
		}
		r.made = nil

		if failure := recover(); failure != nil {
			err = fmt.Errorf("%v", failure)
		}
	}()
	steps()
	return nil
}

// create makes a call with a template, and then with what some modules demand besides.
func (r *reference) create(t template, call func(template) (handle, error)) (h handle, err error) {
	protected := list(pkcs11.CKA_SENSITIVE, true, pkcs11.CKA_PRIVATE, true)
	sized := list(pkcs11.CKA_VALUE_LEN, 32)
	for _, more := range []template{nil, protected, sized, slices.Concat(protected, sized)} {
		h, err = call(slices.Concat(t, more))
		if err == nil {
			r.made = append(r.made, h)
			return h, nil
		}
	}
	return 0, err
}

func (r *reference) generatePair(generator uint, public, private template) (publicKey, privateKey handle) {
	privateKey = must(r.create(private, func(t template) (h handle, err error) {
		publicKey, h, err = r.GenerateKeyPair(r.s, mech(generator, nil), public, t)
		return h, err
	}))
	r.made = append(r.made, publicKey)
	return publicKey, privateKey
}

func (r *reference) unwrap(m []*pkcs11.Mechanism, kek handle, blob []byte, t template) (handle, error) {
	return r.create(t, func(t template) (handle, error) { return r.UnwrapKey(r.s, m, kek, blob, t) })
}

func (r *reference) store(t template) handle {
	return must(r.create(t, func(t template) (handle, error) { return r.CreateObject(r.s, t) }))
}

func (r *reference) read(h handle, attribute int) []byte {
	return must(r.GetAttributeValue(r.s, h, list(attribute, nil)))[0].Value
}

func (r *reference) find(s pkcs11.SessionHandle, t template) []handle {
	check(r.FindObjectsInit(s, t))
	defer r.FindObjectsFinal(s)
	found, _, err := r.FindObjects(s, 10)
	check(err)
	return found
}

func aesKey(more ...any) template {
	return list(append([]any{pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY, pkcs11.CKA_KEY_TYPE, pkcs11.CKK_AES, pkcs11.CKA_TOKEN, false}, more...)...)
}

// A subject is the key to copy.
type subject struct {
	ID, Label string
	Key       []byte // in PKCS #8; when a key is sent, only its type counts
}

func (k subject) private() crypto.Signer {
	return must(x509.ParsePKCS8PrivateKey(k.Key)).(crypto.Signer)
}

func (k subject) names() template { return list(pkcs11.CKA_ID, k.ID, pkcs11.CKA_LABEL, k.Label) }

// usage is what a key of this type must be able to do.
func (k subject) usage() template {
	if _, isRSA := k.private().(*rsa.PrivateKey); isRSA {
		return list(pkcs11.CKA_SIGN, true, pkcs11.CKA_DECRYPT, true)
	}
	return list(pkcs11.CKA_SIGN, true)
}

// numbers returns the type of a public key, and the attributes with its value.
func numbers(public crypto.PublicKey) template {
	if k, isRSA := public.(*rsa.PublicKey); isRSA {
		return list(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_RSA, pkcs11.CKA_MODULUS, k.N.Bytes(), pkcs11.CKA_PUBLIC_EXPONENT, exponent)
	}
	point := must(asn1.Marshal(must(public.(*ecdsa.PublicKey).Bytes())))
	return list(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_EC, pkcs11.CKA_EC_PARAMS, p256, pkcs11.CKA_EC_POINT, point)
}

// receive brings a key to the token.
func (r *reference) receive(k subject, way scheme) {
	packageKey := []byte(rand.Text() + rand.Text())[:32]
	unwrap := way.open(r, packageKey, wrapByOpenSSL(packageKey, k.Key))

	public := numbers(k.private().Public())
	private := slices.Concat(list(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), public[:1], k.names(), k.usage())
	onToken := list(pkcs11.CKA_TOKEN, true)
	before := r.find(r.s, slices.Concat(onToken, public))

	h, err := unwrap(slices.Concat(private, onToken))
	if err != nil {
		inSession := must(unwrap(slices.Concat(private, list(pkcs11.CKA_TOKEN, false))))
		h = must(r.CopyObject(r.s, inSession, onToken))
		r.made = append(r.made, h)
	}
	r.SetAttributeValue(r.s, h, slices.Concat(k.names(), k.usage())) // if the module has not kept them; use shows the result

	publicClass := list(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY)
	halves := r.find(r.s, slices.Concat(onToken, publicClass, public))
	halves = slices.DeleteFunc(halves, func(h handle) bool { return slices.Contains(before, h) })
	if len(halves) == 0 {
		halves = append(halves, r.store(slices.Concat(onToken, publicClass, public, k.names())))
	}
	r.made = append(r.made, halves[0])
	r.SetAttributeValue(r.s, halves[0], k.names())

	r.use(k, k.private().Public())
}

// send creates a key on the token, and takes it from there.
func (r *reference) send(k subject, way scheme, receiver *rsa.PrivateKey) {
	generator := uint(pkcs11.CKM_EC_KEY_PAIR_GEN)
	shape := list(pkcs11.CKA_EC_PARAMS, p256)
	if _, isRSA := k.private().(*rsa.PrivateKey); isRSA {
		generator = pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN
		shape = rsaShape
	}

	common := slices.Concat(k.names(), list(pkcs11.CKA_TOKEN, true))
	public, private := r.generatePair(generator, slices.Concat(shape, common), slices.Concat(common, k.usage(), list(pkcs11.CKA_EXTRACTABLE, true)))
	r.SetAttributeValue(r.s, public, k.names())
	r.SetAttributeValue(r.s, private, k.names())

	packageKey, blob := way.wrap(r, private, receiver)
	taken := subject{Key: unwrapByOpenSSL(packageKey, blob)}
	r.use(k, taken.private().Public())
}

// use finds a key by its names in a new session, and signs with it in the first. PKCS#11 says that a handle holds in both.
func (r *reference) use(k subject, public crypto.PublicKey) {
	s := must(r.session())
	defer r.CloseSession(s)

	var key handle
	for _, class := range []int{pkcs11.CKO_PUBLIC_KEY, pkcs11.CKO_PRIVATE_KEY} {
		found := r.find(s, slices.Concat(k.names(), list(pkcs11.CKA_CLASS, class, pkcs11.CKA_TOKEN, true)))
		if len(found) != 1 {
			panic(fmt.Sprintf("%d objects of class %d have the key's names", len(found), class))
		}
		key = found[0]
	}

	for _, usage := range k.usage() {
		if !bytes.Equal(r.read(key, int(usage.Type)), usage.Value) {
			panic(fmt.Sprintf("the key lacks the usage %X", usage.Type))
		}
	}

	digest := sha256.Sum256([]byte("message"))
	if p, isRSA := public.(*rsa.PublicKey); isRSA {
		check(r.SignInit(r.s, mech(pkcs11.CKM_RSA_PKCS, nil), key))
		check(rsa.VerifyPKCS1v15(p, 0, digest[:], must(r.Sign(r.s, digest[:]))))
		return
	}

	check(r.SignInit(r.s, mech(pkcs11.CKM_ECDSA, nil), key))
	signature := must(r.Sign(r.s, digest[:]))
	if !ecdsa.Verify(public.(*ecdsa.PublicKey), digest[:], integer(signature[:32]), integer(signature[32:])) {
		panic("the signature is wrong")
	}
}
