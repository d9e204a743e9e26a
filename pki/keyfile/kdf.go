package keyfile

import (
	"bytes"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha3"
	"crypto/sha512"
	"hash"
	"slices"

	"golang.org/x/crypto/scrypt"
)

// A budget is the work that a file may still cause, in blocks of SHA-256. All passwords and their encodings share it.
type budget int64

const (
	maxWork   budget = 100_000_000
	maxMemory        = 256 << 20 // of scrypt
	maxSalt          = 1024
)

const errCostly = unsupported("the file asks for more key derivation work than is allowed")

func (b *budget) spend(work int64) error {
	if work > int64(*b) {
		return errCostly
	}
	*b -= budget(work)
	return nil
}

// A digest is a hash function, with the object identifiers of itself and its HMAC.
type digest struct {
	oid, hmac string
	new       func() hash.Hash
	work      int64 // for one block
}

const (
	nistHash = "2.16.840.1.101.3.4.2."
	rsaHash  = "1.2.840.113549.2."
)

var (
	digestMD5  = digest{rsaHash + "5", rsaHash + "6", md5.New, 1}
	digestSHA1 = digest{"1.3.14.3.2.26", rsaHash + "7", sha1.New, 1}
	digests    = []digest{
		digestMD5,
		digestSHA1,
		{nistHash + "4", rsaHash + "8", sha256.New224, 1},
		{nistHash + "1", rsaHash + "9", sha256.New, 1},
		{nistHash + "2", rsaHash + "10", sha512.New384, 2},
		{nistHash + "3", rsaHash + "11", sha512.New, 2},
		{nistHash + "5", rsaHash + "12", sha512.New512_224, 2},
		{nistHash + "6", rsaHash + "13", sha512.New512_256, 2},
		{nistHash + "7", nistHash + "13", func() hash.Hash { return sha3.New224() }, 4},
		{nistHash + "8", nistHash + "14", func() hash.Hash { return sha3.New256() }, 4},
		{nistHash + "9", nistHash + "15", func() hash.Hash { return sha3.New384() }, 4},
		{nistHash + "10", nistHash + "16", func() hash.Hash { return sha3.New512() }, 4},
	}
)

func digestOf(oid string) (digest, error) {
	if at := slices.IndexFunc(digests, func(d digest) bool { return oid == d.oid || oid == d.hmac }); at >= 0 {
		return digests[at], nil
	}
	return digest{}, unknownError("hash", oid)
}

// cost returns the work of hashing a number of times for each block of a key.
func (d digest) cost(times int64) func(size int) int64 {
	n := d.new().Size()
	return func(size int) int64 { return d.work * times * int64((size+n-1)/n) }
}

// A kdf derives keys from a password.
type kdf struct {
	bmp    bool // it takes the password as a BMPString
	cost   func(size int) int64
	derive func(password []byte, size int) ([]byte, error)
}

// each derives a key from each encoding of a password, until one fits. use is the number of bytes that fits processes.
func (k kdf) each(p password, size int, b *budget, use int, fits func(key []byte) (bool, error)) (bool, error) {
	forms := p.octets
	if k.bmp {
		forms = p.bmp
	}

	for _, form := range forms {
		if err := b.spend(k.cost(size) + int64(use)); err != nil {
			return false, err
		}
		key, err := k.derive(form, size)
		if err != nil {
			return false, err
		}
		ok, err := fits(key)
		clear(key)
		if ok || err != nil {
			return ok, err
		}
	}

	return false, nil
}

const (
	oidPBKDF2 = "1.2.840.113549.1.5.12"
	oidScrypt = "1.3.6.1.4.1.11591.4.11"
)

var errParameters = damagedError("the description of the encryption")

// parseKDF reads the key derivation of PBES2 or PBMAC1 (RFC 8018, RFC 7914). size is 0 if it names no size of the key.
func parseKDF(algorithm value) (k kdf, size int, err error) {
	oid, params := algorithm.algorithm()
	if oid != oidPBKDF2 && oid != oidScrypt {
		return k, 0, unknownError("key derivation", oid)
	}

	l := params.items()
	salt := l.at(0).octets()
	n := l.at(1).count()
	if !l.begin(tagOctets, tagInteger) || n == 0 || len(salt) > maxSalt {
		return k, 0, errParameters
	}
	if oid == oidScrypt {
		k, err = scryptKDF(salt, n, l.at(2).count(), l.at(3).count())
		return k, l.at(4).count(), err
	}

	h := digestSHA1
	if prf := l[len(l)-1]; prf.tag == tagSequence {
		oid, _ := prf.algorithm()
		if h, err = digestOf(oid); err != nil {
			return k, 0, err
		}
	}

	return kdf{cost: h.cost(2 * int64(n)), derive: func(password []byte, size int) ([]byte, error) {
		return pbkdf2.Key(h.new, string(password), salt, n, size)
	}}, l.at(2).count(), nil
}

func scryptKDF(salt []byte, n, r, p int) (kdf, error) {
	if n < 2 || n&(n-1) != 0 || r == 0 || p == 0 {
		return kdf{}, errParameters
	}
	if max(n, p) > maxMemory/128/r {
		return kdf{}, errCostly
	}
	work := 4 * int64(r) * int64(p) * int64(n+len(salt)/64+8) // its PBKDF2 counts where n is small
	return kdf{cost: func(int) int64 { return work }, derive: func(password []byte, size int) ([]byte, error) {
		return scrypt.Key(password, salt, n, r, p, size)
	}}, nil
}

// chainedKDF implements PBKDF1 (RFC 8018) as OpenSSL extends it for PEM: each block also covers the one before.
func chainedKDF(d digest, salt []byte, iterations int) kdf {
	return kdf{cost: d.cost(int64(iterations)), derive: func(password []byte, size int) ([]byte, error) {
		var key, block []byte
		for len(key) < size {
			block = iterate(d.new(), slices.Concat(block, password, salt), iterations)
			key = append(key, block...)
		}
		return key[:size], nil
	}}
}

func iterate(h hash.Hash, b []byte, times int) []byte {
	for range times {
		h.Reset()
		h.Write(b)
		b = h.Sum(b[:0])
	}
	return b
}

// The purposes of the key derivation of PKCS #12.
const (
	forKey = 1
	forIV  = 2
	forMAC = 3
)

// pkcs12KDF implements RFC 7292, appendix B.2.
func pkcs12KDF(d digest, salt []byte, iterations int, purpose byte) kdf {
	return kdf{bmp: true, cost: d.cost(int64(iterations + len(salt))), derive: func(password []byte, size int) ([]byte, error) {
		h := d.new()
		v := h.BlockSize()
		input := slices.Concat(fill(salt, v), fill(password, v))
		var key []byte
		for len(key) < size {
			block := iterate(h, slices.Concat(bytes.Repeat([]byte{purpose}, v), input), iterations)
			key = append(key, block...)
			addend := fill(block, v)
			for part := range slices.Chunk(input, v) {
				for i, carry := v-1, 1; i >= 0; i-- {
					carry += int(part[i]) + int(addend[i])
					part[i] = byte(carry)
					carry = carry >> 8
				}
			}
		}

		return key[:size], nil
	}}
}

// fill repeats b up to the next multiple of size.
func fill(b []byte, size int) []byte {
	out := make([]byte, (len(b)+size-1)/size*size)
	for i := range out {
		out[i] = b[i%len(b)]
	}
	return out
}
