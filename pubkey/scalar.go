package pubkey

import (
	"fmt"
	"math/big"
)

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
