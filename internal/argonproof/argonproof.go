// Package argonproof proves that a password is known, to somebody who has only its argon2id hash.
//
// Argon2 fills its memory, takes the final block of 1,024 bytes, and hashes that with BLAKE2b (RFC 9106, section 3.2, steps 7 and 8). The
// proof is that block. Finding it takes the password or a preimage of BLAKE2b, and checking it takes one BLAKE2b. It does not help to guess
// the password, because each guess still needs all of Argon2. Whoever has seen a proof can repeat it, so accept it only once.
//
// golang.org/x/crypto/argon2 does not return the block, so this package computes it. A mistake here cannot weaken a password: it would
// give a proof that Check refuses.
package argonproof

import (
	"crypto/subtle"
	"encoding/binary"

	"golang.org/x/crypto/blake2b"
)

// Size is the length of a proof, in bytes.
const Size = 1024

// Params are the parameters of an argon2id hash.
type Params struct {
	Passes  uint32
	Memory  uint32 // in KiB
	Threads uint8  // at least 1
	Size    uint32 // of the hash, in bytes
}

// Make returns the proof for a password. It takes the time and the memory of the hash.
func Make(password, salt []byte, p Params) []byte {
	m := newMemory(p)
	defer clear(m.blocks)

	m.start(initialHash(password, salt, p))
	m.fill()
	return m.finalBlock()
}

// Check reports whether a proof was made from the password of a hash. sum is the hash without its salt and parameters.
func Check(proof, sum []byte) bool {
	if len(proof) != Size || len(sum) < 16 || len(sum) > blake2b.Size {
		return false
	}
	return subtle.ConstantTimeCompare(longHash(len(sum), proof), sum) == 1
}

// initialHash is H_0 of RFC 9106, without a secret and associated data.
func initialHash(password, salt []byte, p Params) []byte {
	const version, argon2id = 0x13, 2

	var input []byte
	for _, n := range []uint32{uint32(p.Threads), p.Size, p.Memory, p.Passes, version, argon2id} {
		input = binary.LittleEndian.AppendUint32(input, n)
	}
	for _, field := range [][]byte{password, salt, nil, nil} {
		input = binary.LittleEndian.AppendUint32(input, uint32(len(field)))
		input = append(input, field...)
	}

	sum := blake2b.Sum512(input)
	clear(input)
	return sum[:]
}

// longHash is H' of RFC 9106, section 3.3.
func longHash(size int, data []byte) []byte {
	data = append(binary.LittleEndian.AppendUint32(nil, uint32(size)), data...)

	var out []byte
	for size-len(out) > blake2b.Size {
		sum := blake2b.Sum512(data)
		out = append(out, sum[:blake2b.Size/2]...)
		data = sum[:]
	}

	last, _ := blake2b.New(size-len(out), nil) // the rest has 1 to 64 bytes, which are the valid sizes
	last.Write(data)
	return last.Sum(out)
}
