package argonproof

import (
	"testing"

	"golang.org/x/crypto/argon2"
)

// A proof fits the hash that the usual library computes, and no other.
func TestProofFitsTheHash(t *testing.T) {
	password := []byte("plum river granite")
	salt := []byte("salt of a person")
	for _, p := range []Params{
		{Passes: 1, Memory: 8, Threads: 1, Size: 32},
		{Passes: 3, Memory: 2048, Threads: 1, Size: 32}, // several blocks of addresses in a segment
		{Passes: 2, Memory: 1027, Threads: 4, Size: 16},
		{Passes: 2, Memory: 8, Threads: 8, Size: 64}, // less than the least memory
	} {
		sum := argon2.IDKey(password, salt, p.Passes, p.Memory, p.Threads, p.Size)
		proof := Make(password, salt, p)
		if !Check(proof, sum) {
			t.Errorf("%+v: the proof does not fit", p)
		}

		for name, wrong := range map[string][]byte{
			"another password": Make([]byte("plum river marble"), salt, p),
			"the hash itself":  append(sum, make([]byte, Size-len(sum))...),
			"a part":           proof[:Size-1],
			"nothing":          nil,
		} {
			if Check(wrong, sum) {
				t.Errorf("%+v: %s is accepted", p, name)
			}
		}
	}

	if Check(make([]byte, Size), nil) {
		t.Error("an empty hash is accepted")
	}
}
