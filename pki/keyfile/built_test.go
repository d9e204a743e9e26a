package keyfile

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/pki/certs"
)

// The files here are assembled from parts that OpenSSL wrote, because the installed programs have no option for them.

func der(tag byte, parts ...[]byte) []byte {
	b, _ := asn1.Marshal(asn1.RawValue{Bytes: slices.Concat(parts...)})
	b[0] = tag
	return b
}

func seq(parts ...[]byte) []byte { return der(0x30, parts...) }

func integer(n int) []byte {
	b, _ := asn1.Marshal(n)
	return b
}

func oid(dotted string) []byte {
	id, _ := x509.ParseOID(dotted)
	b, _ := id.MarshalBinary()
	return der(tagOID, b)
}

func typed(dotted string, content []byte) []byte { return seq(oid(dotted), der(0xa0, content)) }

func data(content []byte) []byte { return typed(oidData, der(tagOctets, content)) }

// partsOf returns the certificates and the key of a file of OpenSSL, each as a ContentInfo.
func partsOf(p12 []byte) items {
	return parse(parse(p12).items()[1].items().tagged(tag0).octets()).items()
}

func pbkdf2Of(iterations, size int) []byte {
	return seq(oid(oidPBKDF2), seq(der(tagOctets, []byte("saltsalt")), integer(iterations), integer(size), seq(oid(rsaHash+"9"))))
}

func pbes2(kdf, cipher, encrypted []byte) []byte {
	return seq(seq(oid(oidPBES2), seq(kdf, cipher)), der(tagOctets, encrypted))
}

func derived(size int) []byte {
	key, _ := pbkdf2.Key(sha256.New, "secret", []byte("saltsalt"), 2, size)
	return key
}

func withPBMAC1(content []byte, size int) []byte {
	m := hmac.New(sha256.New, derived(size))
	m.Write(content)
	scheme := seq(oid(oidPBMAC1), seq(pbkdf2Of(2, size), seq(oid(rsaHash+"9"))))
	return seq(integer(3), data(content), seq(seq(scheme, der(tagOctets, m.Sum(nil))), der(tagOctets, []byte("unused"))))
}

func withGCM(plain []byte) []byte {
	block, _ := aes.NewCipher(derived(32))
	gcm, _ := cipher.NewGCM(block)
	nonce := make([]byte, 12)
	return pbes2(pbkdf2Of(2, 32), seq(oid(nistAES+"46"), seq(der(tagOctets, nonce), integer(16))), gcm.Seal(nil, nonce, plain, nil))
}

// indefinite encodes all lengths as indefinite, and splits strings.
func indefinite(v value) []byte {
	if v.tag == tagOctets && len(v.body) > 1 {
		return slices.Concat([]byte{0x24, 0x80}, der(tagOctets, v.body[:1]), der(tagOctets, v.body[1:]), []byte{0, 0})
	}
	if v.items() == nil {
		return v.raw
	}
	b := []byte{v.raw[0], 0x80}
	for _, item := range v.items() {
		b = append(b, indefinite(item)...)
	}
	return append(b, 0, 0)
}

func TestRareStructures(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.run("p8 -nocrypt -outform DER; mv file plain; p12 -passout pass:other", "")
	parts := partsOf(d.bytes("chain.p12"))
	keyBags := parts[1].items().tagged(tag0).octets()

	nested := seq(typed("1.2.840.113549.1.12.10.1.4", seq()), typed(oidSafeBag, seq(typed(oidSafeBag, keyBags))), typed("1.2.840.113549.1.12.10.1.5", seq()))
	for name, file := range map[string][]byte{
		"nested, with a CRL and a secret": seq(integer(3), data(seq(parts[0].raw, data(nested)))),
		"PBMAC1":                          withPBMAC1(seq(parts[0].raw, parts[1].raw), 32),
		"BER":                             indefinite(parse(d.bytes("chain.p12"))),
		"AES-GCM":                         seq(integer(3), data(seq(parts[0].raw, data(seq(typed(oidShroudedBag, withGCM(d.bytes("plain")))))))),
	} {
		t.Log(name)
		key, err := read(file, "", "secret")
		d.check(key, err, "ec", "chain.pem")
		_, err = read(file, "", "wrong")
		refused(t, err, "the password is wrong")
	}

	_, err := read(withPBMAC1(seq(parts[1].raw), 1), "", "secret")
	refused(t, err, "damaged")
	_, err = read(withGCM(seq(integer(0), seq(oid("2.16.840.1.101.3.4.4.2")), der(tagOctets, make([]byte, 66)))), "", "secret")
	refused(t, err, "type ML-KEM")
	bare := pbes2(pbkdf2Of(2, 32), seq(oid(nistAES+"46"), der(tagOctets, make([]byte, 12))), parse(withGCM(d.bytes("plain"))).items()[1].body)
	key, err := read(bare, "", "secret")
	d.check(key, err, "ec", "")
	_, err = read(pbes2(pbkdf2Of(2, 32), seq(oid("1.2.643.2.2.21")), make([]byte, 16)), "")
	refused(t, err, "GOST (1.2.643.2.2.21) is not supported: export")

	two := withPBMAC1(seq(parts[0].raw, partsOf(d.bytes("file"))[1].raw), 32)
	key, err = read(two, "", "secret", "other")
	d.check(key, err, "ec", "chain.pem")
	_, err = read(two, "", "secret")
	refused(t, err, "the password of the file is right, but does not fit the key")
	_, err = read(two, "", "secret", "wrong")
	refused(t, err, "for the key the password is wrong")

	d.run("openssl pkcs12 -export -twopass -inkey ec.key -in chain.pem -out file", "mac\nmac\nsecret\nsecret\n")
	for _, passwords := range [][]string{{"mac", "secret"}, {"secret", "mac"}} {
		key, err := read(d.bytes("file"), "", passwords...)
		d.check(key, err, "ec", "chain.pem")
	}
}

// TestDamage changes each byte of a file. That never gives another key, and in PKCS #12 never blames the password.
func TestDamage(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.run("p12 -in ec.pem -iter 1; mv file p12; p8 -iter 1 -outform DER; mv file p8; openssl ec -in ec.key -outform DER -out sec1", "")
	for _, name := range []string{"p12", "p8", "sec1"} {
		file := d.bytes(name)
		for i := range file {
			changed := bytes.Clone(file)
			changed[i] ^= 4
			key, err := newFile("file", typist(&[]string{"secret"})).read(changed, "")
			// In PKCS #8, damage to the salt or the first block cannot be distinguished from a wrong password.
			if (err == nil && !bytes.Equal(key.Public.DER(), d.bytes("ec.pub"))) || (errors.Is(err, errPassword) && (name == "p12" || i > len(file)-100)) {
				t.Errorf("%s, byte %d of %d: %v", name, i, len(file), err)
			}
		}
	}
}

func TestLimits(t *testing.T) {
	t.Parallel()
	cbc := seq(oid(nistAES+"42"), der(tagOctets, make([]byte, 16)))
	block := make([]byte, 16)
	scrypt := func(n, r, p int) []byte {
		return pbes2(seq(oid(oidScrypt), seq(der(tagOctets, block), integer(n), integer(r), integer(p))), cbc, block)
	}

	for name, file := range map[string][]byte{
		"PBKDF2":          pbes2(pbkdf2Of(1<<40, 32), cbc, block),
		"PKCS #12":        seq(seq(oid(pkcs12PBE+"3"), seq(der(tagOctets, block), integer(1<<30))), der(tagOctets, block)),
		"scrypt's memory": scrypt(1<<22, 8, 1),
		"scrypt's time":   scrypt(1<<14, 8, 1<<12),
		"scrypt's blocks": scrypt(2, 1<<30, 1<<30),
	} {
		t.Log(name)
		_, err := read(file, "")
		refused(t, err, string(errCostly))
	}

	f := newFile("file", typist(&[]string{"secret"}))
	f.work = 5000 // enough for each derivation, but not for all
	_, err := f.read(pbes2(pbkdf2Of(1000, 32), cbc, block), "")
	refused(t, err, string(errCostly))

	_, err = read(bytes.Repeat([]byte{0x30, 0x80}, 1<<20), "")
	refused(t, err, "damaged")
	_, err = Read("/dev/zero", "", nil)
	refused(t, err, "larger than 4 MiB")
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	go os.WriteFile(fifo, make([]byte, 2*maxSize), 0o600) // it fails when the reader stops
	_, err = Read(fifo, "", nil)
	refused(t, err, "larger than 4 MiB")
}

// FuzzRead requires that no input panics, and that the PKCS #8 of any key that is found reads back unchanged.
func FuzzRead(f *testing.F) {
	d := newDesk(f)
	for _, script := range []string{
		"p12 -iter 1", "p12 -nomac -iter 1 -legacy -certpbe PBE-SHA1-RC2-40", "p12 -keypbe NONE -certpbe NONE -nomac -name x", "p8 -iter 1 -v2 rc2 -outform DER",
		"p8 -scrypt -scrypt_N 2 -outform DER", "p8 -iter 1 -v1 PBE-MD5-DES -outform DER", "p8 -in rsa.key -nocrypt -outform DER",
		"openssl ec -in ec.key -param_enc explicit -outform DER -out file", "openssl ec -in ec.key -des3 -passout pass:secret -out file",
		"cat ec.key rsa.key chain.pem >file", "ssh ec -N ''", `jose jwk gen -i '{"alg":"ES256"}' -o file`,
	} {
		d.run(script, "")
		file := d.bytes("file")
		f.Add(file)
		if certs.IsBinary(file) {
			f.Add(indefinite(parse(file)))
		}
	}

	f.Add(withPBMAC1(seq(data(seq(typed(oidShroudedBag, withGCM(seq()))))), 32))
	f.Fuzz(func(t *testing.T, data []byte) {
		file := newFile("file", typist(&[]string{"secret"}))
		file.work = 50_000
		key, err := file.read(data, "")
		if err != nil {
			return
		}
		if again, err := read(key.Private, ""); err != nil || !bytes.Equal(again.Private, key.Private) || !bytes.Equal(again.Public.DER(), key.Public.DER()) {
			t.Errorf("the key does not read back: %v", err)
		}
	})
}
