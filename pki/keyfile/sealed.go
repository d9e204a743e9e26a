package keyfile

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

// encrypted is password-encrypted data.
type encrypted struct {
	kdf   kdf
	suite suite
	iv    []byte // nil: it is derived, and follows the key
	data  []byte
}

const (
	pkcs5     = "1.2.840.113549.1.5."
	pkcs12PBE = "1.2.840.113549.1.12.1."
	nistAES   = "2.16.840.1.101.3.4.1."
	oidPBES2  = pkcs5 + "13"
	oidRC2    = "1.2.840.113549.3.2"
)

var (
	pkcs12Suites = map[string]suite{
		pkcs12PBE + "1": rc4Stream(16), pkcs12PBE + "2": rc4Stream(5),
		pkcs12PBE + "3": des3, pkcs12PBE + "4": des2Key,
		pkcs12PBE + "5": rc2CBC(16, 128), pkcs12PBE + "6": rc2CBC(5, 40),
	}
	pbes1Suites = map[string]struct {
		digest digest
		suite  suite
	}{
		pkcs5 + "3": {digestMD5, des1}, pkcs5 + "6": {digestMD5, rc2CBC(8, 64)},
		pkcs5 + "10": {digestSHA1, des1}, pkcs5 + "11": {digestSHA1, rc2CBC(8, 64)},
	}
	pbes2Suites = map[string]suite{nistAES + "2": aes128, nistAES + "22": aes192, nistAES + "42": aes256, "1.2.840.113549.3.7": des3, "1.3.14.3.2.7": des1}
	gcmKeySizes = map[string]int{nistAES + "6": 16, nistAES + "26": 24, nistAES + "46": 32}
	rc2Versions = map[int]int{0: 32, 160: 40, 120: 64, 58: 128} // effective bits (RFC 8018, appendix B.2.3)
	pemSuites   = map[string]suite{"AES-128-CBC": aes128, "AES-192-CBC": aes192, "AES-256-CBC": aes256,
		"DES-EDE3-CBC": des3, "DES-EDE-CBC": des2Key, "DES-CBC": des1}
)

// newEncrypted reads a scheme of PKCS #5 or PKCS #12.
func newEncrypted(algorithm value, data []byte) (encrypted, error) {
	oid, params := algorithm.algorithm()
	l := params.items()
	if oid == oidPBES2 {
		return newPBES2(l, data)
	}

	s := encrypted{data: data}
	salt := l.at(0).octets()
	iterations := l.at(1).count()
	if old, ok := pbes1Suites[oid]; ok {
		s.kdf = chainedKDF(old.digest, salt, iterations)
		s.suite = old.suite
	} else if s.suite, ok = pkcs12Suites[oid]; ok {
		s.kdf = keyAndIV(pkcs12KDF(digestSHA1, salt, iterations, forKey), pkcs12KDF(digestSHA1, salt, iterations, forIV), s.suite)
	} else {
		return s, unknownError("cipher", oid)
	}

	if !l.begin(tagOctets, tagInteger) || iterations == 0 {
		return s, errParameters
	}
	return s, s.check()
}

// keyAndIV joins the two derivations that PKCS #12 uses for a cipher.
func keyAndIV(key, iv kdf, s suite) kdf {
	return kdf{bmp: true, cost: func(int) int64 { return key.cost(s.key) + iv.cost(s.iv) }, derive: func(password []byte, _ int) ([]byte, error) {
		first, err := key.derive(password, s.key)
		if err != nil {
			return nil, err
		}
		second, err := iv.derive(password, s.iv)
		return append(first, second...), err
	}}
}

func newPBES2(l items, data []byte) (encrypted, error) {
	derive, size, err := parseKDF(l.at(0))
	if err != nil {
		return encrypted{}, err
	}

	s := encrypted{kdf: derive, data: data}
	oid, iv := l.at(1).algorithm()
	params := iv.items()
	if fixed, ok := pbes2Suites[oid]; ok {
		s.suite = fixed
	} else if key, ok := gcmKeySizes[oid]; ok {
		tag := 16 // RustCrypto writes only the nonce
		if iv.tag == tagSequence {
			tag = cmp.Or(params.at(1).count(), 12)
			iv = params.at(0)
		}
		if tag < 12 || tag > 16 {
			return s, errParameters
		}
		s.suite = aesGCM(key, tag)
	} else if oid == oidRC2 {
		version := params.at(0).count()
		bits := cmp.Or(rc2Versions[version], version)
		if len(params) == 0 || size > 128 || bits > 1024 {
			return s, errParameters
		}
		s.suite = rc2CBC(cmp.Or(size, (bits+7)/8), bits)
		iv = params[len(params)-1]
	} else {
		return s, unknownError("cipher", oid)
	}

	if s.iv = iv.octets(); len(s.iv) != s.suite.iv {
		return s, errParameters
	}
	return s, s.check()
}

// check refuses data that no password could decrypt.
func (s encrypted) check() error {
	const gcmNonce = 12
	if block := s.suite.iv; len(s.data) == 0 || (block != 0 && block != gcmNonce && len(s.data)%block != 0) {
		return damagedError("the encrypted data")
	}
	return nil
}

// open decrypts without parsing the content. The password fits if the result is one complete SEQUENCE.
func (s encrypted) open(p password, work *budget) (v value, ok bool, err error) {
	size := s.suite.key
	if s.iv == nil {
		size += s.suite.iv
	}

	ok, err = s.kdf.each(p, size, work, len(s.data), func(key []byte) (bool, error) {
		iv := s.iv
		if iv == nil {
			iv = key[s.suite.key:]
		}
		plain, intact := s.suite.decrypt(key[:s.suite.key], iv, s.data)
		if v = parse(plain); intact && v.tag == tagSequence && len(v.raw) == len(plain) && v.items() != nil {
			return true, nil
		}
		if beginsLikeKey(plain) {
			return false, fmt.Errorf("the password is right, but %w", errKey)
		}
		return false, nil
	})

	return v, ok, err
}

// beginsLikeKey reports whether b begins with a SEQUENCE, a version and a field of a key. A wrong password gives that less
// than once in 2^35 tries.
func beginsLikeKey(b []byte) bool {
	if len(b) < 2 || b[0] != 0x30 {
		return false
	}
	head := 2
	if b[1] > 0x80 { // the number of bytes of the length
		head += int(b[1] &^ 0x80)
	}
	if head > 2+4 || len(b) < head+4 {
		return false
	}
	b = b[head:]
	return b[0] == tagInteger && b[1] == 1 && b[2] <= 1 && (b[3] == tagInteger || b[3] == tagOctets || b[3] == 0x30)
}

// decrypt opens a part of the file, and asks for its password if necessary.
func (f *file) decrypt(part string, s encrypted) (v value, err error) {
	err = f.passwords.unlock(part, func(p password) (ok bool, err error) {
		v, ok, err = s.open(p, &f.work)
		return ok, err
	})
	return v, err
}

// opens reports whether a known password decrypts s.
func (f *file) opens(s encrypted) bool {
	ok, err := f.passwords.try(func(p password) (bool, error) {
		_, ok, err := s.open(p, &f.work)
		return ok, err
	})
	return ok || errors.Is(err, errKey)
}

// encryptedPKCS8 reads an EncryptedPrivateKeyInfo (RFC 5958).
func encryptedPKCS8(v value) (encrypted, error) {
	l := v.items()
	if !l.begin(tagSequence, tagOctets) {
		return encrypted{}, errKey
	}
	return newEncrypted(l[0], l[1].octets())
}

// openPKCS8 decrypts and parses a key. convert adds the command for the kind of file that it is in.
func (f *file) openPKCS8(v value, convert func(error) error) (*Key, error) {
	s, err := encryptedPKCS8(v)
	if err != nil {
		return nil, convert(err)
	}
	return f.openKey(s, convert)
}

// openDEK decrypts and parses a PEM block with a DEK-Info header.
func (f *file) openDEK(name, hexIV string, data []byte) (*Key, error) {
	suite, ok := pemSuites[strings.ToUpper(name)]
	if !ok {
		return nil, f.convertKey(unsupported(fmt.Sprintf("the cipher %.40s is not supported", name)))
	}
	iv, err := hex.DecodeString(hexIV)
	if err != nil || len(iv) != suite.iv {
		return nil, errParameters
	}
	s := encrypted{chainedKDF(digestMD5, iv[:8], 1), suite, iv, data}
	if err := s.check(); err != nil {
		return nil, err
	}
	return f.openKey(s, f.convertKey)
}

func (f *file) openKey(s encrypted, convert func(error) error) (*Key, error) {
	v, err := f.decrypt("the key", s)
	if err != nil {
		return nil, convert(err)
	}
	defer clear(v.raw)
	return f.plainKey(v)
}
