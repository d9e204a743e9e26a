package explore

import (
	"crypto/aes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"slices"
)

// wrappedImportActions bring keys from another system. Such a key gets all promises of the record. An import key is in no record, so
// those promises also fail if one is listed, copied or restored.
var wrappedImportActions = []action{
	{name: "import-wrapped", weight: 2, takes: aSeat | aNumber, hows: []string{"keep", "end"}, ops: "CreateImportKey ImportWrappedKey DestroyImportKeys",
		when: func(w *world, t target) bool { return w.program.has("prepare-import") && roomForKey(w, t) }, run: (*world).importWrapped},
}

func (w *world) importWrapped(t target) error {
	importKey := filepath.Join(w.dir, "import-key.pem")
	if _, err := w.typed(t.m, "", "keys", "prepare-import", t.slot, "--file", importKey); err != nil {
		return err
	}

	k := newKey(t, plain)
	file := filepath.Join(w.dir, "key.wrapped")
	public, err := wrapNewKey(importKey, file)
	if err != nil {
		return err
	}
	publicFile, err := w.writePEM("public-key", pem.Block{Type: "PUBLIC KEY", Bytes: public})
	if err != nil {
		return err
	}

	k.use = "ca"
	if _, err := w.change(t.m, "key.import", "", "keys", "import", t.slot, file, "--label", k.label, "--id", k.id, "--public-key", publicFile); err != nil {
		return err
	}
	w.add(k, public)

	if t.how == "end" {
		_, err = w.typed(t.m, "", "keys", "prepare-import", "--end", t.slot)
	}
	return err
}

// wrapNewKey wraps a new key for the import key in a file, writes it to the file to, and returns its public key.
func wrapNewKey(importKey, to string) ([]byte, error) {
	text, err := os.ReadFile(importKey)
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, errors.Join(errors.New("the import key is not in PEM"), err)
	}
	parsed, err := x509.ParsePKIXPublicKey(block.Bytes)
	recipient, ok := parsed.(*rsa.PublicKey)
	if !ok {
		return nil, errors.Join(errors.New("the import key is no RSA key"), err)
	}

	pair, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(pair)
	if err != nil {
		return nil, err
	}

	var kek [32]byte
	rand.Read(kek[:])
	head, err := rsa.EncryptOAEP(sha1.New(), rand.Reader, recipient, kek[:], nil) // SoftHSM has no other hash
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(to, slices.Concat(head, wrapPadded(kek, private)), 0o600); err != nil {
		return nil, err
	}
	return x509.MarshalPKIXPublicKey(pair.Public())
}

// wrapPadded is RFC 5649, for more than 8 bytes.
func wrapPadded(kek [32]byte, plain []byte) []byte {
	cipher, _ := aes.NewCipher(kek[:]) // the size is right
	n := (len(plain) + 7) / 8
	out := make([]byte, 8+8*n)
	binary.BigEndian.PutUint64(out, 0xa65959a6<<32|uint64(len(plain)))
	copy(out[8:], plain)

	for step := range 6 * n {
		half := out[8+8*(step%n):][:8]
		block := slices.Concat(out[:8], half)
		cipher.Encrypt(block, block)
		binary.BigEndian.PutUint64(out, binary.BigEndian.Uint64(block)^uint64(step+1))
		copy(half, block[8:])
	}
	return out
}
