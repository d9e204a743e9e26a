// This file has RSA-OAEP with the hash that another system needs (see hsm/wrapped.go). Unlike rsa_oaep_software.go, it always leaves the
// padding to the module, because the AES key opens a file that is kept outside Keyferry. Mechanism lists do not name hashes, and a module
// may ignore the one that it is given, so each is tested with a worthless key.

package transfer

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

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// workingHashes returns the hashes that pass a test. If none does, InOneStep reports whether the token has CKM_RSA_AES_KEY_WRAP
// instead, which rsa_aes_wrap.go uses with SHA-256. If a hash is wanted, it must work, and the others are tested only for the error.
// The caller holds Worker.Lock for writing.
func workingHashes(w *tokens.Worker, s pkcs11.SessionHandle, wanted crypto.Hash,
	test func(p11.OAEPHash) error) (hashes []crypto.Hash, inOneStep bool, err error) {
	if h, err := p11.OAEPHashOf(wanted); err == nil && test(h) == nil {
		return []crypto.Hash{wanted}, false, nil
	}

	var refusal error
	for _, h := range p11.OAEPHashes {
		switch err := test(h); {
		case err == nil:
			hashes = append(hashes, h.Hash)
		case p11.IsTransient(err):
			return nil, false, err
		case refusal == nil:
			refusal = err
		}
	}

	inOneStep = len(hashes) == 0 && w.HasRSAAESWrap(s)
	if inOneStep {
		hashes = []crypto.Hash{crypto.SHA256}
	}

	switch {
	case len(hashes) == 0:
		return nil, false, &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("it moves no AES key by RSA-OAEP, with any hash (%s)", p11.NoteOf(refusal)),
			Advice: "Use a node that has this slot on another HSM"}
	case wanted != 0 && !slices.Contains(hashes, wanted):
		return nil, false, errLacksHash(wanted, hashes)
	}
	return hashes, inOneStep, nil
}

// testRecipient is the key for which testExportHash wraps. It protects nothing.
var testRecipient = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// testExportHash checks that software can open what the token wraps with a hash. The caller holds Worker.Lock for writing.
func testExportHash(w *tokens.Worker, s pkcs11.SessionHandle, h p11.OAEPHash) error {
	private, err := testRecipient()
	if err != nil {
		return err
	}
	spki, err := x509.MarshalPKIXPublicKey(private.Public())
	if err != nil {
		return err
	}

	public, err := receiverKey(w, s, spki)
	if err != nil {
		return err
	}
	defer w.Lib.DestroyObject(s, public)

	test := &Transfer{Session: s}
	if _, err := createPackageKey(w, test, hsm.SchemeRSA); err != nil {
		return err
	}
	defer dropPackageKey(w, test)

	head, err := w.Direct.WrapOAEP(s, h, public, test.packageKey)
	if err != nil {
		return err
	}
	_, err = rsa.DecryptOAEP(h.Hash.New(), nil, private, head, nil)
	return err
}

// testImportHash checks that an import key unwraps what software has wrapped with a hash. The caller holds Worker.Lock for writing.
func testImportHash(w *tokens.Worker, s pkcs11.SessionHandle, h p11.OAEPHash, key pkcs11.ObjectHandle, public *rsa.PublicKey) error {
	value := make([]byte, packageKeySize)
	rand.Read(value)
	head, err := rsa.EncryptOAEP(h.Hash.New(), rand.Reader, public, value, nil)
	if err != nil {
		return err
	}

	opened, err := w.Lib.UnwrapKey(s, h.OAEP(), key, head, p11.SessionSecret(pkcs11.CKK_AES, hsm.UseUnwrap, p11.Attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return err
	}
	return w.Lib.DestroyObject(s, opened)
}

func errLacksHash(hash crypto.Hash, working []crypto.Hash) error {
	var names []string
	for _, h := range working {
		names = append(names, h.String())
	}
	return &hsm.Error{Code: hsm.Unsupported, Detail: "RSA-OAEP with " + hash.String(),
		Advice: "Choose " + strings.Join(names, " or ") + " on both sides, or use a node that has this slot on another HSM"}
}
