package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"

	"github.com/keyferry/keyferry/pki/pubkey"
	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

const (
	oidRSA = "1.2.840.113549.1.1.1"
	oidPSS = "1.2.840.113549.1.1.10"
	oidEC  = "1.2.840.10045.2.1"

	maxRSABits = 16384
)

var errKey = damagedError("the private key")

func otherType(name string) error {
	return fmt.Errorf("the key is of the type %s, but only RSA, EC, Ed25519 and ML-DSA keys can be imported: create a new key", name)
}

func isPlainKey(l items) bool {
	return l.begin(tagInteger, tagSequence, tagOctets) || l.begin(tagInteger, tagOctets) || isNumbers(l, 6)
}

func isNumbers(l items, n int) bool { return l.begin(bytes.Repeat([]byte{tagInteger}, n)...) }

// plainKey parses PKCS #8, PKCS #1 or SEC 1.
func (f *file) plainKey(v value) (*Key, error) {
	l := v.items()
	switch {
	case l.begin(tagInteger, tagOctets):
		return parseSEC1(l, f.curve)
	case len(l) == 6 && isNumbers(l, 6):
		return nil, otherType("DSA")
	case !l.begin(tagInteger, tagSequence, tagOctets):
		return parsePKCS1(l)
	}

	content := l[2].octets()
	defer clear(content)
	switch oid, params := l[1].algorithm(); oid {
	case oidRSA, oidPSS:
		key, err := parsePKCS1(parse(content).items())
		if err == nil {
			key.PSS = oid == oidPSS
		}
		return key, err
	case oidEC:
		return parseSEC1(parse(content).items(), params.raw)
	case oidEd25519:
		return parseEd25519(parse(content), l.tagged(tag1).body)
	case "":
		return nil, errKey
	default:
		if typ := pubkey.MLDSAOf(oid); typ != "" {
			return parseMLDSA(typ, content)
		}
		return nil, otherType(nameOf(oid))
	}
}

var errMultiPrime = errors.New("this RSA key has more than two primes (multi-prime RSA), which PKCS#11 cannot store: create a new key")

func parsePKCS1(l items) (*Key, error) {
	switch {
	case !isNumbers(l, 9):
		return nil, errKey
	case len(l) > 9:
		return nil, errMultiPrime
	}
	return newRSA(l[1].number(), l[2].number(), l[3].number(), l[4].number(), l[5].number())
}

// newRSA checks that the numbers belong together, and computes the remaining ones. crypto/rsa would refuse large exponents.
func newRSA(n, e, d, p, q *big.Int) (*Key, error) {
	switch {
	case n.BitLen() > maxRSABits:
		return nil, fmt.Errorf("this RSA key has %d bits, but at most %d are supported: create a new key", n.BitLen(), maxRSABits)
	case p.Sign() == 0 && q.Sign() == 0:
		return nil, errors.New("this RSA key lacks its primes, which HSMs need: export it again with its CRT parameters")
	case p.BitLen() < 2 || q.BitLen() < 2 || max(e.BitLen(), d.BitLen(), p.BitLen(), q.BitLen()) > n.BitLen() || new(big.Int).Mul(p, q).Cmp(n) != 0:
		return nil, errKey
	}

	one := big.NewInt(1)
	numbers := []*big.Int{new(big.Int), n, e, d, p, q}
	for _, prime := range []*big.Int{p, q} {
		order := new(big.Int).Sub(prime, one)
		exponent := new(big.Int).Mod(d, order)
		if product := new(big.Int).Mul(exponent, e); product.Mod(product, order).Cmp(one) != 0 {
			return nil, errKey
		}
		numbers = append(numbers, exponent)
	}

	coefficient := new(big.Int).ModInverse(q, p)
	public, err := pubkey.NewRSA(n.Bytes(), e.Bytes())
	if coefficient == nil || err != nil {
		return nil, errKey
	}

	return newKey(public, func(b *cryptobyte.Builder) {
		for _, number := range append(numbers, coefficient) {
			b.AddASN1BigInt(number)
		}
	})
}

// parseSEC1 reads an ECPrivateKey (RFC 5915). params name the curve unless the key does.
func parseSEC1(l items, params []byte) (*Key, error) {
	if !l.begin(tagInteger, tagOctets) {
		return nil, errKey
	}

	d := new(big.Int).SetBytes(l[1].octets())
	var point []byte
	for _, field := range l[2:] { // strictly, because only the point reveals a damaged d
		switch inner := field.items().at(0); {
		case field.tag == tag0 && inner.tag != 0:
			params = inner.raw
		case field.tag == tag1 && inner.tag == tagBits && len(inner.body) > 1:
			point = inner.body[1:]
		default:
			return nil, errKey
		}
	}

	if len(params) == 0 { // as after "certtool --key-info"
		for _, curve := range pubkey.Curves() {
			if key, err := newEC(curve, d, point); err == nil && point != nil {
				return key, nil
			}
		}
		return nil, errors.New("this EC key does not name its curve: export it again as PKCS #8")
	}

	if curve := pubkey.CurveOf(params); curve != "" {
		return newEC(curve, d, point)
	}

	name := "a curve with custom parameters"
	if oid := parse(params).oid(); oid != "" {
		name = "the curve " + nameOf(oid)
	}
	return nil, fmt.Errorf("this EC key is on %s, which is not supported: create a new key", name)
}

// newEC computes the public key. If the file has one, compressed or not, it must be the same.
func newEC(curve string, d *big.Int, stated []byte) (*Key, error) {
	public, err := pubkey.OfScalar(curve, d)
	if err != nil {
		return nil, errKey
	}

	point := public.Point()
	size := len(point) / 2
	if len(stated) > 0 && !bytes.Equal(stated[1:], point[1:]) && !bytes.Equal(stated[1:], point[1:1+size]) {
		return nil, errKey
	}

	return newKey(public, func(b *cryptobyte.Builder) {
		b.AddASN1Int64(1)
		b.AddASN1OctetString(d.FillBytes(make([]byte, size)))
		b.AddASN1(asn1.Tag(1).Constructed().ContextSpecific(), func(b *cryptobyte.Builder) { b.AddASN1BitString(point) })
	})
}

// newKey writes PKCS #8 without attributes, with the algorithm of the public key.
func newKey(public *pubkey.Key, fields cryptobyte.BuilderContinuation) (*Key, error) {
	var b cryptobyte.Builder
	b.AddASN1(asn1.SEQUENCE, func(b *cryptobyte.Builder) {
		b.AddASN1Int64(0)
		b.AddBytes(parse(public.DER()).items().at(0).raw)
		b.AddASN1(asn1.OCTET_STRING, func(b *cryptobyte.Builder) { b.AddASN1(asn1.SEQUENCE, fields) })
	})
	private, err := b.Bytes()
	return &Key{Private: private, Public: public}, err
}
