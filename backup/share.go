package backup

import "crypto/ecdh"

// Share returns the private half of the key that opens the recovery code's share of the backup key: a scalar on P-521, for
// the HSM's worker. The caller must clear it.
func (c *Code) Share() ([]byte, error) {
	scalar, err := c.Derive("P-521", 65)
	if err != nil {
		return nil, err
	}
	defer clear(scalar)
	return append(make([]byte, 1, 66), scalar...), nil // less than the curve's order, whatever the code
}

// SharePoint returns the public half, for which the share is locked.
func (c *Code) SharePoint() ([]byte, error) {
	scalar, err := c.Share()
	if err != nil {
		return nil, err
	}
	defer clear(scalar)
	key, err := ecdh.P521().NewPrivateKey(scalar)
	if err != nil {
		return nil, err
	}
	return key.PublicKey().Bytes(), nil
}
