package hsmtest

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pki/pubkey"
)

const mechEdwardsGen = 0x1055 // CKM_EC_EDWARDS_KEY_PAIR_GEN

// SoftHSM27 reports whether the SoftHSM of the tests has version 2.7 or later.
func SoftHSM27(t testing.TB) bool {
	t.Helper()
	info, err := Start(t, SoftHSM(t, t.TempDir())).Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var major, minor int
	if _, err := fmt.Sscanf(info.Version, "%d.%d", &major, &minor); err != nil {
		t.Fatal(err)
	}
	return major > 2 || minor >= 7
}

// CreateKinds creates one key of each unusual kind that SoftHSM can wrap, and returns their number.
func (f *Foreign) CreateKinds() (n int) {
	f.t.Helper()
	with := func(base, more Template) Template {
		t := maps.Clone(base)
		maps.Copy(t, more)
		return t
	}

	public := Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_VERIFY: true, pkcs11.CKA_PRIVATE: false}
	private := Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_PRIVATE: true, pkcs11.CKA_SENSITIVE: true, pkcs11.CKA_EXTRACTABLE: true, pkcs11.CKA_SIGN: true}
	pair := func(id string, mechanism uint, pub, priv Template) {
		names := Template{pkcs11.CKA_ID: id, pkcs11.CKA_LABEL: "key " + id}
		n++
		f.GeneratePair(mechanism, with(with(public, names), pub), with(with(private, names), priv))
	}

	secret := func(id string, keyType uint, size int, more Template) {
		n++
		f.CreateFrom(with(with(private,
			Template{pkcs11.CKA_CLASS: pkcs11.CKO_SECRET_KEY, pkcs11.CKA_KEY_TYPE: keyType, pkcs11.CKA_ID: id, pkcs11.CKA_LABEL: "key " + id,
				pkcs11.CKA_VALUE: bytes.Repeat([]byte{byte(size)}, size), pkcs11.CKA_VERIFY: true}), more))
	}

	for _, curve := range []string{"P-224", "secp256k1", "brainpoolP256r1", "brainpoolP384r1", "brainpoolP512t1"} {
		pair(curve, pkcs11.CKM_EC_KEY_PAIR_GEN, Template{pkcs11.CKA_EC_PARAMS: pubkey.Params(curve)}, nil)
	}

	p256 := Template{pkcs11.CKA_EC_PARAMS: pubkey.Params("P-256")}
	pair("zeros", pkcs11.CKM_EC_KEY_PAIR_GEN, p256, Template{pkcs11.CKA_LABEL: "ends in zeros\x00\x00"})
	pair("latin-1", pkcs11.CKM_EC_KEY_PAIR_GEN, p256, Template{pkcs11.CKA_LABEL: "Schl\xfcssel "})
	pair("no label", pkcs11.CKM_EC_KEY_PAIR_GEN, with(p256, Template{pkcs11.CKA_LABEL: ""}), Template{pkcs11.CKA_LABEL: ""})
	pair("derives", pkcs11.CKM_EC_KEY_PAIR_GEN, p256, Template{pkcs11.CKA_SIGN: false, pkcs11.CKA_DERIVE: true})
	pair("guarded", pkcs11.CKM_EC_KEY_PAIR_GEN, with(p256, Template{pkcs11.CKA_MODIFIABLE: false}),
		Template{pkcs11.CKA_MODIFIABLE: false, pkcs11.CKA_COPYABLE: false, pkcs11.CKA_DESTROYABLE: false})
	pair("without log-in", pkcs11.CKM_EC_KEY_PAIR_GEN, p256, Template{pkcs11.CKA_PRIVATE: false})
	pair("public names", pkcs11.CKM_EC_KEY_PAIR_GEN,
		with(p256, Template{pkcs11.CKA_LABEL: "of its own", pkcs11.CKA_DERIVE: true,
			pkcs11.CKA_START_DATE: []byte("20260102"), pkcs11.CKA_SUBJECT: []byte{0x30, 0}}), nil)
	pair("large exponent", pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, Template{pkcs11.CKA_MODULUS_BITS: 2048, pkcs11.CKA_PUBLIC_EXPONENT: []byte{1, 0, 0, 0, 1}}, nil)
	pair(string(bytes.Repeat([]byte("long "), 60)), pkcs11.CKM_EC_KEY_PAIR_GEN, p256, nil)
	if SoftHSM27(f.t) {
		pair("Ed25519 by name", mechEdwardsGen, Template{pkcs11.CKA_EC_PARAMS: edwards25519}, nil)
		pair("Ed25519 by OID", mechEdwardsGen, Template{pkcs11.CKA_EC_PARAMS: "\x06\x03\x2b\x65\x70"}, nil)
	}

	for _, k := range []struct {
		id      string
		keyType uint
		size    int
	}{
		{"HMAC-SHA256", pkcs11.CKK_SHA256_HMAC, 32}, {"HMAC-SHA1", pkcs11.CKK_SHA_1_HMAC, 20}, {"HMAC-SHA512", pkcs11.CKK_SHA512_HMAC, 64},
		{"HMAC-SHA224", pkcs11.CKK_SHA224_HMAC, 28}, {"HMAC-SHA384", pkcs11.CKK_SHA384_HMAC, 48}, {"short HMAC-SHA512", pkcs11.CKK_SHA512_HMAC, 40},
		{"10 bytes", pkcs11.CKK_GENERIC_SECRET, 10}, {"16 bytes", pkcs11.CKK_GENERIC_SECRET, 16}, {"20 bytes", pkcs11.CKK_GENERIC_SECRET, 20},
		{"27 bytes", pkcs11.CKK_GENERIC_SECRET, 27}, {"104 bytes", pkcs11.CKK_GENERIC_SECRET, 104}, {"DES3", pkcs11.CKK_DES3, 24},
	} {
		secret(k.id, k.keyType, k.size, nil)
	}

	secret("GCM only", pkcs11.CKK_AES, 32, Template{pkcs11.CKA_ENCRYPT: true, pkcs11.CKA_SIGN: false, pkcs11.CKA_VERIFY: false,
		pkcs11.CKA_ALLOWED_MECHANISMS: []byte{0x87, 0x10, 0, 0, 0, 0, 0, 0}}) // CKM_AES_GCM
	return n
}

// GenerateMLDSA creates an extractable ML-DSA key pair.
func (f *Foreign) GenerateMLDSA(typ, id, label string) {
	f.t.Helper()
	const generator, parameterSet = 0x1C, 0x61D // CKM_ML_DSA_KEY_PAIR_GEN, CKA_PARAMETER_SET
	f.GeneratePair(generator,
		Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_ID: id, pkcs11.CKA_LABEL: label,
			pkcs11.CKA_VERIFY: true, parameterSet: 1 + slices.Index(pubkey.MLDSATypes(), typ)},
		Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_ID: id, pkcs11.CKA_LABEL: label, pkcs11.CKA_SIGN: true,
			pkcs11.CKA_PRIVATE: true, pkcs11.CKA_SENSITIVE: true, pkcs11.CKA_EXTRACTABLE: true})
}
