package deviations

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
)

// keepsCertificate reports whether the worker lists the certificate of a key from a file, because the device stores none.
func (d *device) keepsCertificate(k key) bool {
	listing, err := d.Objects(d.t.Context(), 0, false)
	return err == nil && slices.ContainsFunc(listing.Certificates, func(c hsm.Certificate) bool {
		return c.Kept && bytes.Equal(c.ID, k.ID) && c.Label == k.Label && bytes.Equal(c.DER, k.certificate)
	})
}
