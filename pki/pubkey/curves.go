package pubkey

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"encoding/asn1"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"

	"github.com/ProtonMail/go-crypto/bitcurves"
	"github.com/ProtonMail/go-crypto/brainpool"
)

// A curve has one object identifier. Its hash is that of its JWS algorithm (RFC 7518, RFC 8812), or one that matches its size.
type curve struct {
	elliptic.Curve
	oid  []byte // DER
	hash crypto.Hash
}

var curves = map[string]curve{
	"P-224":           {elliptic.P224(), oid(1, 3, 132, 0, 33), crypto.SHA256},
	"P-256":           {elliptic.P256(), oid(1, 2, 840, 10045, 3, 1, 7), crypto.SHA256},
	"P-384":           {elliptic.P384(), oid(1, 3, 132, 0, 34), crypto.SHA384},
	"P-521":           {elliptic.P521(), oid(1, 3, 132, 0, 35), crypto.SHA512},
	"secp256k1":       {bitcurves.S256(), oid(1, 3, 132, 0, 10), crypto.SHA256},
	"brainpoolP256r1": {brainpool.P256r1(), oid(1, 3, 36, 3, 3, 2, 8, 1, 1, 7), crypto.SHA256},
	"brainpoolP256t1": {brainpool.P256t1(), oid(1, 3, 36, 3, 3, 2, 8, 1, 1, 8), crypto.SHA256},
	"brainpoolP384r1": {brainpool.P384r1(), oid(1, 3, 36, 3, 3, 2, 8, 1, 1, 11), crypto.SHA384},
	"brainpoolP384t1": {brainpool.P384t1(), oid(1, 3, 36, 3, 3, 2, 8, 1, 1, 12), crypto.SHA384},
	"brainpoolP512r1": {brainpool.P512r1(), oid(1, 3, 36, 3, 3, 2, 8, 1, 1, 13), crypto.SHA512},
	"brainpoolP512t1": {brainpool.P512t1(), oid(1, 3, 36, 3, 3, 2, 8, 1, 1, 14), crypto.SHA512},
}

// otherNames are those by which PKCS#11 3.0 modules may name curves (section 2.3.1, curveName).
var otherNames = map[string]string{"secp224r1": "P-224", "secp256r1": "P-256", "prime256v1": "P-256", "secp384r1": "P-384", "secp521r1": "P-521"}

func oid(id ...int) []byte {
	der, _ := asn1.Marshal(asn1.ObjectIdentifier(id)) // constants
	return der
}

// Curves returns the names of the supported curves for EC keys, sorted.
func Curves() []string { return slices.Sorted(maps.Keys(curves)) }

// Params returns the object identifier of a curve in DER, as in CKA_EC_PARAMS, or nil if the curve is unknown.
func Params(curve string) []byte { return bytes.Clone(curves[curve].oid) }

// Hash returns the hash function for signatures on a curve.
func Hash(curve string) crypto.Hash { return curves[curve].hash }

// CurveOf names the curve of CKA_EC_PARAMS: an object identifier, a name, or all its parameters, as old programs write
// them. It is empty where the curve is unknown.
func CurveOf(params []byte) string {
	for name, c := range curves {
		if bytes.Equal(params, c.oid) {
			return name
		}
	}

	var name string
	if rest, err := asn1.UnmarshalWithParams(params, &name, "printable"); err == nil && len(rest) == 0 {
		if _, known := curves[name]; known {
			return name
		}
		return otherNames[name]
	}

	explicit, err := parseParameters(params)
	for name, c := range curves {
		if err == nil && explicit.match(c.Params()) {
			return name
		}
	}
	return ""
}

// parameters are the ECParameters of X9.62 (RFC 3279, section 2.3.5).
type parameters struct {
	Version int
	Field   struct {
		OID   asn1.ObjectIdentifier
		Prime asn1.RawValue
	}
	Curve    asn1.RawValue
	Base     []byte
	Order    *big.Int
	Cofactor asn1.RawValue `asn1:"optional"`
}

func parseParameters(der []byte) (p parameters, err error) {
	rest, err := asn1.Unmarshal(der, &p)
	if err == nil && len(rest) > 0 {
		err = errors.New("trailing data")
	}
	return p, err
}

// match reports whether the parameters match a known curve by field, order and base point. A key with other changes proves
// nothing, since signatures are verified on the known curve.
func (p parameters) match(c *elliptic.CurveParams) bool {
	var prime *big.Int
	if _, err := asn1.Unmarshal(p.Field.Prime.FullBytes, &prime); err != nil || prime.Cmp(c.P) != 0 || p.Order.Cmp(c.N) != 0 {
		return false
	}
	size := (c.BitSize + 7) / 8
	return len(p.Base) > size && bytes.Equal(p.Base[1:1+size], c.Gx.FillBytes(make([]byte, size)))
}

// rawPoint extracts a point from the OCTET STRING in CKA_EC_POINT (PKCS#11 2.40, 2.3.3). Some modules return the raw point,
// which may begin like an OCTET STRING of another length, so the size decides.
func rawPoint(point []byte, size int) []byte {
	var inner []byte
	if len(point) == size {
		return point
	}
	if rest, err := asn1.Unmarshal(point, &inner); err == nil && len(rest) == 0 {
		return inner
	}
	return point
}

// NewEC creates a key from CKA_EC_PARAMS and CKA_EC_POINT.
func NewEC(params, point []byte) (*Key, error) {
	name := CurveOf(params)
	if name == "" {
		return nil, fmt.Errorf("an EC key on an unknown curve (parameters %.40x)", params)
	}

	c := curves[name]
	size := (c.Params().BitSize + 7) / 8
	point = rawPoint(point, 1+2*size)
	if len(point) > 0 && slices.Contains([]byte{2, 3, 6, 7}, point[0]) { // SEC 1, section 2.3.3, and X9.62
		return nil, errors.New("its point is in compressed or hybrid form, but the uncompressed form is needed")
	}

	notOn := fmt.Errorf("its point is not on %s", name)
	if len(point) != 1+2*size || point[0] != 4 {
		return nil, notOn
	}

	x := new(big.Int).SetBytes(point[1 : 1+size])
	y := new(big.Int).SetBytes(point[1+size:])
	if p := c.Params().P; x.Cmp(p) >= 0 || y.Cmp(p) >= 0 || !c.IsOnCurve(x, y) {
		return nil, notOn
	}

	//lint:ignore SA1019 keys on curves that Go does not have cannot be made otherwise
	return &Key{Type: EC, Curve: name, ec: &ecdsa.PublicKey{Curve: c.Curve, X: x, Y: y}, point: bytes.Clone(point)}, nil
}

// NewEdwards creates an Ed25519 or X25519 key from CKA_EC_PARAMS and CKA_EC_POINT.
func NewEdwards(params, point []byte) (*Key, error) {
	if typ := EdwardsOf(params); typ != "" {
		return newOctets(typ, rawPoint(point, ed25519.PublicKeySize))
	}
	return nil, fmt.Errorf("a key on an unknown curve (parameters %.40x)", params)
}

// EdwardsOf names the type of key that has CKA_EC_PARAMS on an Edwards or Montgomery curve: an object identifier
// (RFC 8410) or a name. It is empty where the curve is unknown.
func EdwardsOf(params []byte) string {
	var name string
	asn1.UnmarshalWithParams(params, &name, "printable") // name stays empty if params is not a name
	switch {
	case name == "edwards25519", bytes.Equal(params, oid(oidEd25519...)):
		return Ed25519
	case name == "curve25519", bytes.Equal(params, oid(oidX25519...)):
		return X25519
	}
	return ""
}

// OfScalar returns the public key of a private EC key, which files may have without it.
func OfScalar(curve string, d *big.Int) (*Key, error) {
	c, known := curves[curve]
	if !known || d.Sign() <= 0 || d.Cmp(c.Params().N) >= 0 {
		return nil, fmt.Errorf("not a private key on the curve %q", curve)
	}
	size := (c.Params().BitSize + 7) / 8
	x, y := c.ScalarBaseMult(d.FillBytes(make([]byte, size)))
	point := make([]byte, 1+2*size)
	point[0] = 4
	x.FillBytes(point[1 : 1+size])
	y.FillBytes(point[1+size:])
	return NewEC(c.oid, point)
}
