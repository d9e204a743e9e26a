package nodekey

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// Earlier versions derived the key from the bytes that they got.
func TestStoredFormsOpen(t *testing.T) {
	const composed, decomposed = "gr\u00fcne M\u00f6we am Dach", "gru\u0308ne Mo\u0308we am Dach"
	terms := &argonParams{Salt: make([]byte, keySalt), Passes: 1, Memory: 8, Threads: 1}
	for _, stored := range []string{composed, decomposed, "\ufeff" + composed} {
		aead, err := terms.cipher([]byte(stored))
		if err != nil {
			t.Fatal(err)
		}

		k := sealedKey{Protector: model.ByPassphrase, Argon2: terms, Sealed: aead.Seal(nil, nil, []byte("key"), []byte(sealedFormat))}
		for _, typed := range []string{composed, decomposed} {
			if key, err := k.open(SealConfig{}, []byte(typed)); string(key) != "key" {
				t.Errorf("%+q does not open %+q: %v", typed, stored, err)
			}
		}
	}
}
