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

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// wrappedImportActions bring keys from another system. Such a key gets all promises of the record. An import key is in no record, so
// those promises also fail if one is listed, copied or restored.
var wrappedImportActions = []action{
	{name: "import-wrapped", weight: 2, takes: aSeat | aNumber, hows: []string{"keep", "end", "again"},
		ops: "CreateImportKey ImportWrappedKey CheckWrappedKey DestroyImportKeys", when: roomForKey, run: importWrapped},
}

func importWrapped(w *world.World, t world.Target) error {
	importKey := filepath.Join(w.Dir, "import-key.pem")
	if _, err := w.Typed(t.M, "", "keys", "prepare-import", t.Slot, "--file", importKey); err != nil {
		return err
	}

	k := newKey(t, p11child.Plain)
	file := filepath.Join(w.Dir, "key.wrapped")
	public, err := wrapNewKey(importKey, file)
	if err != nil {
		return err
	}
	publicFile, err := writePEM(w, "public-key", pem.Block{Type: "PUBLIC KEY", Bytes: public})
	if err != nil {
		return err
	}

	k.Use = "ca"
	if _, err := w.Change(t.M, "key.import", "", "keys", "import", t.Slot, file, "--label", k.Label, "--id", k.ID, "--public-key", publicFile); err != nil {
		return err
	}
	add(w, k, public)

	switch t.How {
	case "end":
		_, err = w.Typed(t.M, "", "keys", "prepare-import", "--end", t.Slot)
	case "again": // as a script that runs twice
		_, err = w.Typed(t.M, "", "keys", "import", t.Slot, file, "--label", k.Label, "--public-key", publicFile, "--if-not-exists")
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
