package pubkey

import "math/big"

// Signers recovers the two EC keys that verify a signature of a digest, one of which has signed (SEC 1, section 4.1.6). So
// the signer can be looked up among thousands of keys without trying each.
//
// The section also has keys for an r that was reduced by the order of the curve, which no signature will ever show.
func Signers(curve string, digest, signature []byte) []*Key {
	c, known := curves[curve]
	if !known {
		return nil
	}

	p := c.Params()
	half := (p.N.BitLen() + 7) / 8
	size := (p.BitSize + 7) / 8
	if len(signature) != 2*half {
		return nil
	}

	r := new(big.Int).SetBytes(signature[:half])
	s := new(big.Int).SetBytes(signature[half:])
	y := c.y(r)
	if y == nil || r.Sign() == 0 || s.Sign() == 0 || r.Cmp(p.N) >= 0 || s.Cmp(p.N) >= 0 {
		return nil
	}

	e := new(big.Int).SetBytes(digest)
	e.Rsh(e, uint(max(0, 8*len(digest)-p.N.BitLen())))
	if e.Mod(e, p.N).Sign() == 0 { // of no message
		return nil
	}

	inverse := new(big.Int).ModInverse(r, p.N)
	times := func(n *big.Int) []byte { return n.Mul(n, inverse).Mod(n, p.N).FillBytes(make([]byte, half)) }
	x, y := c.ScalarMult(r, y, times(s))

	ex, ey := c.ScalarBaseMult(times(e.Neg(e)))
	var keys []*Key
	for _, y := range []*big.Int{y, new(big.Int).Sub(p.P, y)} {
		x, y := c.Add(x, y, ex, ey)
		if x == nil { // infinity, as some implementations have it
			continue
		}
		point := append([]byte{4}, x.FillBytes(make([]byte, size))...)
		if k, err := NewEC(c.oid, append(point, y.FillBytes(make([]byte, size))...)); err == nil {
			keys = append(keys, k)
		}
	}

	return keys
}

// y returns the y of one of the two points with an x, or nil if there is none. The points of a curve solve y² = x³ + ax + b.
// Not every implementation exposes a and b, so they are derived from two points.
func (c curve) y(x *big.Int) *big.Int {
	p := c.Params()
	rest := func(x, y *big.Int) *big.Int { // ax + b
		cube := new(big.Int).Exp(x, big.NewInt(3), p.P)
		return cube.Sub(new(big.Int).Mul(y, y), cube)
	}
	x2, y2 := c.Double(p.Gx, p.Gy)
	a := rest(p.Gx, p.Gy)
	a.Sub(a, rest(x2, y2)).Mul(a, new(big.Int).ModInverse(new(big.Int).Sub(p.Gx, x2), p.P))
	square := new(big.Int).Sub(x, p.Gx) // a(x - Gx) + (aGx + b) + x³
	square.Mul(square, a).Add(square, rest(p.Gx, p.Gy)).Add(square, new(big.Int).Exp(x, big.NewInt(3), p.P)).Mod(square, p.P)
	return square.ModSqrt(square, p.P)
}
