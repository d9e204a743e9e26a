// Package bench measures Keyferry beside the bare PKCS#11 calls that it cannot do without, in one run on
// the same machine, so that its figures are ratios and not a machine's.
//
// bare.go is the floor, sync_test.go the measurement; "make bench" runs it.
package bench

/*
#cgo LDFLAGS: -ldl
#include <dlfcn.h>
#include <stddef.h>
typedef unsigned long ulong_t;
typedef struct { ulong_t mechanism; void *parameter; ulong_t len; } mech_t;

// One C_WrapKey call with a buffer that is large enough. miekg/pkcs11 asks for the size first, which makes
// SoftHSM do all the work twice.
static ulong_t wrap(const char *path, ulong_t s, ulong_t kek, ulong_t key, void *out, ulong_t *n) {
	void *h = dlopen(path, RTLD_NOW | RTLD_NOLOAD);
	ulong_t (*f)(ulong_t, mech_t *, ulong_t, ulong_t, void *, ulong_t *) = h ? dlsym(h, "C_WrapKey") : NULL;
	mech_t mech = { 0x210A, NULL, 0 };
	return f ? f(s, &mech, kek, key, out, n) : 1;
}

// The same for C_Sign, which is at position 43 of CK_FUNCTION_LIST. The list must be the one in the context of miekg/pkcs11, because
// p11-kit returns another instance each time.
typedef struct { unsigned char major, minor; void *call[68]; } list_t;
typedef struct { void *handle; list_t *list; } context_t;
static ulong_t sign(context_t *c, ulong_t s, void *in, ulong_t n) {
	unsigned char out[512];
	ulong_t room = sizeof out;
	return ((ulong_t (*)(ulong_t, void *, ulong_t, void *, ulong_t *))c->list->call[43])(s, in, n, out, &room);
}
*/
import "C"

import (
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"sync"
	"unsafe"

	"github.com/miekg/pkcs11"
)

// SignOnce calls C_Sign as a program does that does not ask for the length of the signature first.
func SignOnce(ctx *pkcs11.Ctx, s pkcs11.SessionHandle, data []byte) error {
	if rv := C.sign(*(**C.context_t)(unsafe.Pointer(ctx)), C.ulong_t(s), unsafe.Pointer(&data[0]), C.ulong_t(len(data))); rv != 0 {
		return pkcs11.Error(rv)
	}
	return nil
}

// Bare is a SoftHSM used directly, by a program that does nothing else.
type Bare struct {
	path string
	conf string
	ctx  *pkcs11.Ctx
	mu   sync.Mutex // SoftHSM 2.6.1 fails where one thread makes keys while another signs
}

// OpenBare loads SoftHSM with a configuration of its own, from a copy of the library in dir: a library is
// one instance in a process, its copy another.
func OpenBare(path, conf, dir string) (*Bare, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	path = filepath.Join(dir, "softhsm-bare.so")
	if err := os.WriteFile(path, b, 0o700); err != nil {
		return nil, err
	}
	if err := os.Setenv("SOFTHSM2_CONF", conf); err != nil {
		return nil, err
	}
	ctx := pkcs11.New(path)
	if ctx == nil {
		return nil, errors.New("SoftHSM cannot be loaded")
	}
	return &Bare{path: path, conf: conf, ctx: ctx}, ctx.Initialize()
}

// Reload initializes SoftHSM anew, so that it sees new tokens. Sessions end.
func (b *Bare) Reload() error {
	if err := b.ctx.Finalize(); err != nil {
		return err
	}
	if err := os.Setenv("SOFTHSM2_CONF", b.conf); err != nil {
		return err
	}
	return b.ctx.Initialize()
}

// Token is a session on one token, logged in.
type Token struct {
	bare *Bare
	s    pkcs11.SessionHandle
	kek  pkcs11.ObjectHandle

	Protect bool // its new EC keys have CKA_WRAP_WITH_TRUSTED
}

func attr(t uint, v any) *pkcs11.Attribute { return pkcs11.NewAttribute(t, v) }

// Open logs in to the token with a label. Every token gets the same wrapping key, as a session object.
func (b *Bare) Open(label, pin string) (*Token, error) {
	slots, err := b.ctx.GetSlotList(true)
	if err != nil {
		return nil, err
	}
	for _, slot := range slots {
		if t, err := b.ctx.GetTokenInfo(slot); err != nil || t.Label != label {
			continue
		}
		s, err := b.ctx.OpenSession(slot, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION)
		if err != nil {
			return nil, err
		}
		if err := b.ctx.Login(s, pkcs11.CKU_USER, pin); err != nil && err != pkcs11.Error(pkcs11.CKR_USER_ALREADY_LOGGED_IN) {
			return nil, err
		}
		kek, err := b.ctx.CreateObject(s, []*pkcs11.Attribute{
			attr(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_AES), attr(pkcs11.CKA_TOKEN, false),
			attr(pkcs11.CKA_VALUE, []byte("a wrapping key for benchmarks 32")), attr(pkcs11.CKA_WRAP, true), attr(pkcs11.CKA_UNWRAP, true),
		})
		return &Token{bare: b, s: s, kek: kek}, err
	}
	return nil, fmt.Errorf("no token %q", label)
}

var p256 = []byte{0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07}

func privateTemplate(keyType uint, token bool, id []byte, label string) []*pkcs11.Attribute {
	return []*pkcs11.Attribute{
		attr(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), attr(pkcs11.CKA_KEY_TYPE, keyType), attr(pkcs11.CKA_TOKEN, token), attr(pkcs11.CKA_PRIVATE, true),
		attr(pkcs11.CKA_SENSITIVE, true), attr(pkcs11.CKA_EXTRACTABLE, true), attr(pkcs11.CKA_SIGN, true), attr(pkcs11.CKA_DECRYPT, false),
		attr(pkcs11.CKA_UNWRAP, false), attr(pkcs11.CKA_SIGN_RECOVER, false), attr(pkcs11.CKA_DERIVE, false), attr(pkcs11.CKA_ID, id), attr(pkcs11.CKA_LABEL, label),
	}
}

// GenerateEC makes a P-256 key pair on the token.
func (t *Token) GenerateEC(id []byte, label string) (pkcs11.ObjectHandle, error) {
	t.bare.mu.Lock()
	defer t.bare.mu.Unlock()
	_, key, err := t.generate(true, id, label)
	return key, err
}

// FillEC is GenerateEC for filling a token. It copies the pair from the session, so that SoftHSM writes each file once instead of
// thirty times.
func (t *Token) FillEC(id []byte, label string) (key pkcs11.ObjectHandle, err error) {
	t.bare.mu.Lock()
	defer t.bare.mu.Unlock()
	public, private, err := t.generate(false, id, label)
	if err != nil {
		return 0, err
	}
	return t.store(public, private)
}

// FillCertified is FillEC with a certificate, which certify makes for the uncompressed point of the key.
func (t *Token) FillCertified(id []byte, label string, certify func(point []byte) (*x509.Certificate, error)) error {
	t.bare.mu.Lock()
	defer t.bare.mu.Unlock()
	public, private, err := t.generate(false, id, label)
	if err != nil {
		return err
	}
	point, err := t.bare.ctx.GetAttributeValue(t.s, public, []*pkcs11.Attribute{attr(pkcs11.CKA_EC_POINT, nil)})
	if err != nil {
		return err
	}
	c, err := certify(point[0].Value[2:]) // without the header of its OCTET STRING
	if err != nil {
		return err
	}
	certificate, err := t.bare.ctx.CreateObject(t.s, []*pkcs11.Attribute{
		attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE), attr(pkcs11.CKA_CERTIFICATE_TYPE, pkcs11.CKC_X_509), attr(pkcs11.CKA_TOKEN, false),
		attr(pkcs11.CKA_ID, id), attr(pkcs11.CKA_LABEL, label), attr(pkcs11.CKA_SUBJECT, c.RawSubject), attr(pkcs11.CKA_VALUE, c.Raw),
	})
	if err != nil {
		return err
	}
	_, err = t.store(public, private, certificate)
	return err
}

// store moves objects from the session to the token, and returns the last one.
func (t *Token) store(objects ...pkcs11.ObjectHandle) (last pkcs11.ObjectHandle, err error) {
	for _, h := range objects {
		last, err = t.bare.ctx.CopyObject(t.s, h, []*pkcs11.Attribute{attr(pkcs11.CKA_TOKEN, true)})
		if err := errors.Join(err, t.bare.ctx.DestroyObject(t.s, h)); err != nil {
			return 0, err
		}
	}
	return last, nil
}

func (t *Token) generate(token bool, id []byte, label string) (public, private pkcs11.ObjectHandle, err error) {
	template := privateTemplate(pkcs11.CKK_EC, token, id, label)[2:]
	if t.Protect {
		template = append(template, attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true))
	}
	return t.bare.ctx.GenerateKeyPair(t.s, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_EC_KEY_PAIR_GEN, nil)},
		[]*pkcs11.Attribute{attr(pkcs11.CKA_TOKEN, token), attr(pkcs11.CKA_EC_PARAMS, p256), attr(pkcs11.CKA_ID, id), attr(pkcs11.CKA_LABEL, label), attr(pkcs11.CKA_VERIFY, true)},
		template)
}

// Point is the public key of a P-256 key: 65 bytes.
func (t *Token) Point(id []byte) ([]byte, error) {
	t.bare.mu.Lock()
	defer t.bare.mu.Unlock()
	h, err := t.find(pkcs11.CKO_PUBLIC_KEY, id)
	if err != nil {
		return nil, err
	}
	a, err := t.bare.ctx.GetAttributeValue(t.s, h, []*pkcs11.Attribute{attr(pkcs11.CKA_EC_POINT, nil)})
	if err != nil || len(a[0].Value) != 67 {
		return nil, fmt.Errorf("not a point on P-256: %w", err)
	}
	return a[0].Value[2:], nil // in a DER octet string
}

// ErrNoKey says that a token has no such key.
var ErrNoKey = errors.New("there is no such key on the token")

func (t *Token) find(class uint, id []byte) (pkcs11.ObjectHandle, error) {
	if err := t.bare.ctx.FindObjectsInit(t.s, []*pkcs11.Attribute{attr(pkcs11.CKA_CLASS, class), attr(pkcs11.CKA_ID, id)}); err != nil {
		return 0, err
	}
	found, _, err := t.bare.ctx.FindObjects(t.s, 1)
	if err := errors.Join(err, t.bare.ctx.FindObjectsFinal(t.s)); err != nil {
		return 0, err
	}
	if len(found) == 0 {
		return 0, ErrNoKey
	}
	return found[0], nil
}

// Relabel gives the private key with an ID another label.
func (t *Token) Relabel(id []byte, label string) error {
	t.bare.mu.Lock()
	defer t.bare.mu.Unlock()
	key, err := t.find(pkcs11.CKO_PRIVATE_KEY, id)
	if err != nil {
		return err
	}
	return t.bare.ctx.SetAttributeValue(t.s, key, []*pkcs11.Attribute{attr(pkcs11.CKA_LABEL, label)})
}

// ReadNames finds all objects and reads their labels and IDs, which is the only way in PKCS#11 to notice that one was renamed.
func (t *Token) ReadNames() error {
	if err := t.bare.ctx.FindObjectsInit(t.s, nil); err != nil {
		return err
	}
	all, _, err := t.bare.ctx.FindObjects(t.s, 100_000)
	if err := errors.Join(err, t.bare.ctx.FindObjectsFinal(t.s)); err != nil {
		return err
	}
	for _, h := range all {
		if _, err := t.bare.ctx.GetAttributeValue(t.s, h, []*pkcs11.Attribute{attr(pkcs11.CKA_LABEL, nil), attr(pkcs11.CKA_ID, nil)}); err != nil {
			return err
		}
	}
	return nil
}

// Sign signs a digest with an EC key of the token, found by its ID as an application finds it.
func (t *Token) Sign(id, digest []byte) ([]byte, error) {
	t.bare.mu.Lock()
	defer t.bare.mu.Unlock()
	h, err := t.find(pkcs11.CKO_PRIVATE_KEY, id)
	if err != nil {
		return nil, err
	}
	if err := t.bare.ctx.SignInit(t.s, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_ECDSA, nil)}, h); err != nil {
		return nil, err
	}
	return t.bare.ctx.Sign(t.s, digest)
}

// CreateRSA puts an RSA key pair on the token.
func (t *Token) CreateRSA(k *rsa.PrivateKey, id []byte, label string) (pkcs11.ObjectHandle, error) {
	_, err := t.bare.ctx.CreateObject(t.s, []*pkcs11.Attribute{
		attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY), attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_RSA), attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_ID, id), attr(pkcs11.CKA_LABEL, label),
		attr(pkcs11.CKA_VERIFY, true), attr(pkcs11.CKA_MODULUS, k.N.Bytes()), attr(pkcs11.CKA_PUBLIC_EXPONENT, big.NewInt(int64(k.E)).Bytes())})
	if err != nil {
		return 0, err
	}
	return t.bare.ctx.CreateObject(t.s, append(privateTemplate(pkcs11.CKK_RSA, true, id, label),
		attr(pkcs11.CKA_MODULUS, k.N.Bytes()), attr(pkcs11.CKA_PUBLIC_EXPONENT, big.NewInt(int64(k.E)).Bytes()), attr(pkcs11.CKA_PRIVATE_EXPONENT, k.D.Bytes()),
		attr(pkcs11.CKA_PRIME_1, k.Primes[0].Bytes()), attr(pkcs11.CKA_PRIME_2, k.Primes[1].Bytes()), attr(pkcs11.CKA_EXPONENT_1, k.Precomputed.Dp.Bytes()),
		attr(pkcs11.CKA_EXPONENT_2, k.Precomputed.Dq.Bytes()), attr(pkcs11.CKA_COEFFICIENT, k.Precomputed.Qinv.Bytes())))
}

// Wrap calls C_WrapKey once for each key.
func (t *Token) Wrap(keys []pkcs11.ObjectHandle) ([][]byte, error) {
	path := C.CString(t.bare.path) // a few bytes, once per run
	blobs := make([][]byte, 0, len(keys))
	for _, k := range keys {
		out := make([]byte, 16<<10)
		n := C.ulong_t(len(out))
		if rv := C.wrap(path, C.ulong_t(t.s), C.ulong_t(t.kek), C.ulong_t(k), unsafe.Pointer(&out[0]), &n); rv != 0 {
			return nil, pkcs11.Error(rv)
		}
		blobs = append(blobs, out[:n])
	}
	return blobs, nil
}

// Unwrap calls C_UnwrapKey once for each blob, to the token.
func (t *Token) Unwrap(blobs [][]byte, keyType uint) error {
	for i, b := range blobs {
		_, err := t.bare.ctx.UnwrapKey(t.s, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_WRAP_PAD, nil)}, t.kek, b,
			privateTemplate(keyType, true, fmt.Appendf(nil, "key %04d", i), fmt.Sprintf("key %04d", i)))
		if err != nil {
			return err
		}
	}
	return nil
}
