package hsmtest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// SoftHSM keeps each object in a file, and does not encrypt public ones. The file has a counter of changes, and then each attribute
// as its type, the kind of its value, and the value. Numbers have 8 bytes, big-endian.

// Kinds of values.
const (
	storedBool  = 1 // one byte
	storedBytes = 3 // begins with its length
)

func storedNumbers(numbers ...uint64) (b []byte) {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

// publicFiles returns the files of the public objects whose ID begins with a prefix, by path.
func publicFiles(t testing.TB, env map[string]string, prefix string) map[string][]byte {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(filepath.Dir(env["SOFTHSM2_CONF"]), "tokens", "*", "*.object"))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for _, path := range paths {
		content, _ := os.ReadFile(path) // a temporary object may be gone
		if _, id, has := bytes.Cut(content, storedNumbers(pkcs11.CKA_ID, storedBytes)); has && len(id) > 8 && bytes.HasPrefix(id[8:], []byte(prefix)) {
			files[path] = content
		}
	}
	return files
}

// DomainKeys reads the domain keys of a SoftHSM from its files, by check value. env is that of the module.
func DomainKeys(t testing.TB, env map[string]string) map[string][]byte {
	t.Helper()
	keys := map[string][]byte{}
	for path, content := range publicFiles(t, env, hsm.DomainKey) {
		_, value, has := bytes.Cut(content, storedNumbers(pkcs11.CKA_VALUE, storedBytes, 32))
		if !has {
			t.Fatalf("%s has no AES key", path)
		}
		keys[hsm.DomainOf(hsm.WrapKWP(value[:32], hsm.DomainContext()))] = value[:32]
	}
	return keys
}

// MarkTrusted is a stand-in for a vendor's tool: it sets CKA_TRUSTED in SoftHSM's files of the public keys with an ID, and returns
// their number. env is that of the module.
func MarkTrusted(t testing.TB, env map[string]string, id string) int {
	t.Helper()
	return editPublic(t, env, id, storedNumbers(pkcs11.CKA_TRUSTED, storedBool), []byte{0xff})
}

// ExchangeDomainKey gives the domain key with an ID another value, as if a user had replaced it with a key of their own.
func ExchangeDomainKey(t testing.TB, env map[string]string, id string) {
	t.Helper()
	editPublic(t, env, id, storedNumbers(pkcs11.CKA_VALUE, storedBytes, 32), make([]byte, 32))
}

// editPublic overwrites the value after a header in the files of the public objects with an ID, and returns their number.
func editPublic(t testing.TB, env map[string]string, id string, header, value []byte) int {
	t.Helper()
	files := publicFiles(t, env, id)
	for path, content := range files {
		_, rest, has := bytes.Cut(content, header)
		if !has {
			t.Fatalf("%s lacks the attribute %x", path, header)
		}
		copy(rest, value)
		binary.BigEndian.PutUint64(content, binary.BigEndian.Uint64(content)+1) // so that running modules read it again
		if err := errors.Join(os.WriteFile(path+".next", content, 0o600), os.Rename(path+".next", path)); err != nil {
			t.Fatal(err)
		}
	}

	return len(files)
}
