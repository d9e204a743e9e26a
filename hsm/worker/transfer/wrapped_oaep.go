// This file has RSA-OAEP with the hash that another system needs (see hsm/wrapped.go). Unlike rsa_oaep_software.go, it always leaves the
// padding to the module, because the AES key opens a file that is kept outside Keyferry. Mechanism lists do not name hashes, and a module
// may ignore the one that it is given, so each is tested with a worthless key.

package worker

/*
#include <stddef.h>

typedef unsigned long ck_ulong;

// wrap_oaep calls C_WrapKey, which is at position 60 of the function list, with CKM_RSA_PKCS_OAEP and no label.
static ck_ulong wrap_oaep(void *functions, ck_ulong s, ck_ulong hash, ck_ulong mgf, ck_ulong kek, ck_ulong key, void *out, ck_ulong *n) {
	struct { unsigned char major, minor; void *call[68]; } *list = functions;
	struct { ck_ulong hash, mgf, source; void *label; ck_ulong len; } parameter = { hash, mgf, 1, NULL, 0 };
	struct { ck_ulong mechanism; void *parameter; ck_ulong len; } mech = { 9, &parameter, sizeof parameter };
	return ((ck_ulong (*)(ck_ulong, void *, ck_ulong, ck_ulong, void *, ck_ulong *))list->call[60])(s, &mech, kek, key, out, n);
}
*/
import "C"

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	_ "crypto/sha1" // for crypto.Hash.New, as the next one
	_ "crypto/sha512"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// An oaepHash is a hash for the label and for MGF1.
type oaepHash struct {
	hash      crypto.Hash
	mechanism uint
	mgf       uint
}

// oaepHashes are in the order of preference.
var oaepHashes = []oaepHash{
	{crypto.SHA256, pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256},
	{crypto.SHA384, pkcs11.CKM_SHA384, pkcs11.CKG_MGF1_SHA384},
	{crypto.SHA512, pkcs11.CKM_SHA512, pkcs11.CKG_MGF1_SHA512},
	{crypto.SHA1, pkcs11.CKM_SHA_1, pkcs11.CKG_MGF1_SHA1},
}

func oaepHashOf(hash crypto.Hash) (oaepHash, error) {
	for _, h := range oaepHashes {
		if h.hash == hash {
			return h, nil
		}
	}
	return oaepHash{}, &hsm.Error{Code: hsm.BadInput, Detail: "RSA-OAEP needs SHA-1, SHA-256, SHA-384 or SHA-512"}
}

func (h oaepHash) oaep() []*pkcs11.Mechanism {
	return mechanism(pkcs11.CKM_RSA_PKCS_OAEP, pkcs11.NewOAEPParams(h.mechanism, h.mgf, pkcs11.CKZ_DATA_SPECIFIED, nil))
}

// wrapOAEP wraps an AES key for a public key, in one call like wrapKey.
func (c *cryptoki) wrapOAEP(s pkcs11.SessionHandle, h oaepHash, public, key pkcs11.ObjectHandle) ([]byte, error) {
	out := make([]byte, 1024) // for RSA 8192
	n := C.ck_ulong(len(out))
	code := C.wrap_oaep(unsafe.Pointer(c.list), C.ck_ulong(s), C.ck_ulong(h.mechanism), C.ck_ulong(h.mgf), C.ck_ulong(public), C.ck_ulong(key), ptr(out), &n)
	if code == 0 && n > C.ck_ulong(len(out)) {
		code = pkcs11.CKR_BUFFER_TOO_SMALL
	}
	if code != 0 {
		return nil, inCall("C_WrapKey", pkcs11.Error(code))
	}
	return out[:n], nil
}

// workingHashes returns the hashes that pass a test. If none does, inOneStep reports whether the token has CKM_RSA_AES_KEY_WRAP
// instead, which rsa_aes_wrap.go uses with SHA-256. If a hash is wanted, it must work, and the others are tested only for the error.
// The caller holds worker.lock for writing.
func (w *worker) workingHashes(s pkcs11.SessionHandle, wanted crypto.Hash, test func(oaepHash) error) (hashes []crypto.Hash, inOneStep bool, err error) {
	if h, err := oaepHashOf(wanted); err == nil && test(h) == nil {
		return []crypto.Hash{wanted}, false, nil
	}

	var refusal error
	for _, h := range oaepHashes {
		switch err := test(h); {
		case err == nil:
			hashes = append(hashes, h.hash)
		case isTransient(err):
			return nil, false, err
		case refusal == nil:
			refusal = err
		}
	}

	inOneStep = len(hashes) == 0 && w.hasRSAAESWrap(s)
	if inOneStep {
		hashes = []crypto.Hash{crypto.SHA256}
	}

	switch {
	case len(hashes) == 0:
		return nil, false, &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("it moves no AES key by RSA-OAEP, with any hash (%s)", noteOf(refusal)),
			Advice: "Use a node that has this slot on another HSM"}
	case wanted != 0 && !slices.Contains(hashes, wanted):
		return nil, false, errLacksHash(wanted, hashes)
	}
	return hashes, inOneStep, nil
}

// testRecipient is the key for which testExportHash wraps. It protects nothing.
var testRecipient = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// testExportHash checks that software can open what the token wraps with a hash. The caller holds worker.lock for writing.
func (w *worker) testExportHash(s pkcs11.SessionHandle, h oaepHash) error {
	private, err := testRecipient()
	if err != nil {
		return err
	}
	spki, err := x509.MarshalPKIXPublicKey(private.Public())
	if err != nil {
		return err
	}

	public, err := w.receiverKey(s, spki)
	if err != nil {
		return err
	}
	defer w.lib.DestroyObject(s, public)

	test := &transfer{session: s}
	if _, err := w.createPackageKey(test, hsm.SchemeRSA); err != nil {
		return err
	}
	defer w.dropPackageKey(test)

	head, err := w.direct.wrapOAEP(s, h, public, test.packageKey)
	if err != nil {
		return err
	}
	_, err = rsa.DecryptOAEP(h.hash.New(), nil, private, head, nil)
	return err
}

// testImportHash checks that an import key unwraps what software has wrapped with a hash. The caller holds worker.lock for writing.
func (w *worker) testImportHash(s pkcs11.SessionHandle, h oaepHash, key pkcs11.ObjectHandle, public *rsa.PublicKey) error {
	value := make([]byte, packageKeySize)
	rand.Read(value)
	head, err := rsa.EncryptOAEP(h.hash.New(), rand.Reader, public, value, nil)
	if err != nil {
		return err
	}

	opened, err := w.lib.UnwrapKey(s, h.oaep(), key, head, sessionSecret(pkcs11.CKK_AES, hsm.UseUnwrap, attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return err
	}
	return w.lib.DestroyObject(s, opened)
}

func errLacksHash(hash crypto.Hash, working []crypto.Hash) error {
	var names []string
	for _, h := range working {
		names = append(names, h.String())
	}
	return &hsm.Error{Code: hsm.Unsupported, Detail: "RSA-OAEP with " + hash.String(),
		Advice: "Choose " + strings.Join(names, " or ") + " on both sides, or use a node that has this slot on another HSM"}
}
