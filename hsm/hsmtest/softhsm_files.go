package hsmtest

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// SoftHSM keeps each object in a file, and does not encrypt public ones. The file has a counter of changes, and then each attribute
// as its type, the kind of its value, and the value. Numbers have 8 bytes, big-endian.

const storedBytes = 3 // a kind of value; it begins with its length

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
