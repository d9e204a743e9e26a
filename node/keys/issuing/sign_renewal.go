// A request can be the renewal of a certificate that the same CA key has signed. This file keeps what the CA had decided then.

package issuing

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// lastSignedFor returns the latest certificate with a use that the key has signed for the key of r or, failing that, for its subject.
// It returns nil if the history has none.
func (h tokenKey) lastSignedFor(r *certs.Request, use string) (*certs.Certificate, error) {
	records, _, err := h.node.records(h.slot, keyforms.Fingerprint(h.key), model.KeptIssued)
	if err != nil {
		return nil, err
	}

	var namesake *certs.Certificate
	for _, record := range slices.Backward(records) {
		c, err := certs.Parse(record.DER[0])
		switch {
		case err != nil || useOf(c) != use:
		case bytes.Equal(c.PublicKey, r.PublicKey):
			return c, nil
		case namesake == nil && !r.Subject.Empty() && c.Subject.Equal(r.Subject):
			namesake = c
		}
	}
	return namesake, nil
}

// registeredDays returns the lifetime of the latest certificate that the key has signed for the subject of r, or 0. The register
// reaches further back than the history, but only knows whether a certificate was for a CA.
func (h tokenKey) registeredDays(r *certs.Request, use Use) int {
	key := keyforms.Fingerprint(h.key)
	subject := acts.Line(r.Subject.String())

	var last model.IssuedCertificate
	for _, c := range h.node.h.State().Issued {
		if c.Key == key && c.Subject == subject && c.CA == (use.Name == ForCA) && c.Time.After(last.Time) {
			last = c
		}
	}
	if subject == "" || last.Time.IsZero() {
		return 0
	}

	days := daysBetween(last.Time, last.Until)
	if !last.CA { // it may have had a use with a longer lifetime
		days = min(days, use.Days)
	}
	return days
}

// renewing returns spec with the lifetime and the terms of the certificate that r renews. What spec sets stays.
func (d *draft) renewing(spec CertificateSpec, r *certs.Request, earlier *certs.Certificate) (CertificateSpec, error) {
	use, err := useNamed(spec.Use)
	if err != nil {
		return spec, err
	}

	before := CertificateSpec{Days: d.signingKey.registeredDays(r, use)}
	if earlier != nil {
		before = wantedBy(earlier)
	}

	if spec.Days == 0 && before.Days > 0 {
		spec.Days = min(before.Days, maxDays)
		d.note("This renews a certificate of this CA, and keeps its lifetime of %s.", acts.Plural(spec.Days, "day"))
	}

	if earlier == nil {
		d.doubtForgottenLimits(spec, r)
		return spec, nil
	}
	spec.fillLists(before, "permitted_names", "excluded_names")

	// Anybody can put a subject into a request, so only the same key keeps what was granted.
	if !bytes.Equal(earlier.PublicKey, r.PublicKey) {
		return spec, nil
	}
	if spec.PathLength == nil {
		spec.PathLength = before.PathLength
	}
	spec.fillLists(before, "policies", "issuer_urls", "ocsp_urls")
	return spec, nil
}

// doubtForgottenLimits records a doubt about the renewal of a CA whose certificate has left the history, unless spec decides on its name
// constraints.
func (d *draft) doubtForgottenLimits(spec CertificateSpec, r *certs.Request) {
	removed := slices.Contains(spec.Remove, "permitted_names") || slices.Contains(spec.Remove, "excluded_names")
	if spec.Use != ForCA || removed || len(spec.Permitted)+len(spec.Excluded) > 0 {
		return
	}

	signer := keyforms.Fingerprint(d.signingKey.key)
	key := fingerprintIn(d.cert)
	subject := acts.Line(r.Subject.String())
	renewed := func(c model.IssuedCertificate) bool {
		return c.Key == signer && c.CA && (c.Certified == key || c.Subject == subject)
	}

	if slices.ContainsFunc(d.signingKey.node.h.State().Issued, renewed) {
		d.doubt("This CA was certified before, but Keyferry no longer has that certificate. " +
			"Any name constraints in it are lost, unless you enter them again.")
	}
}
