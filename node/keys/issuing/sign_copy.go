// This file copies the extensions of a request. They grant no power beyond the purpose that the operator has chosen.

package issuing

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/pki/certs"
)

// copyExtensions returns the extensions of a request, completed by those of profile, which says what the certificate is for.
func copyExtensions(r *certs.Request, profile *certs.Certificate) (certs.Extensions, error) {
	if why := obstacleToCopy(r, profile); why != "" {
		return nil, fieldError{"copy_extensions", invalid("the extensions of the request cannot be copied, because %s: sign it without copying them", why)}
	}

	list := asCertificate(r).Successor().Extensions.Without(certs.AuthorityKeyID)
	for _, e := range profile.Extensions {
		at := slices.IndexFunc(list, func(asked certs.Extension) bool { return asked.ID == e.ID })
		switch {
		case at < 0: // without it, the certificate would be valid for every purpose
			list = append(list, e)
		case e.ID != certs.KeyUsages: // encoded again, so that no program reads something else in it than the preview shows
			list[at] = e
		}
	}
	return list, nil
}

// obstacleToCopy says why the extensions of a request do not fit into a certificate like profile, or returns "".
func obstacleToCopy(r *certs.Request, profile *certs.Certificate) string {
	for _, e := range r.Extensions {
		if len(r.Extensions.Without(e.ID)) < len(r.Extensions)-1 {
			return "it has " + certs.ExtensionName(e.ID) + " twice"
		}
	}

	use := useOf(profile)
	usage, limited := r.Extensions.KeyUsage()
	var fits bool
	if use == ForCA { // an extended key usage only restricts a CA, except that it can make it a responder of its issuer
		fits = (!limited || usage&certs.CertSign != 0) && !slices.Contains(r.Extensions.Purposes(), certs.OCSPSigning)
	} else {
		fits = !asksToBeCA(r) && len(purposesBeyond(r, profile.Extensions.Purposes())) == 0
	}

	if !fits || (use != ForOCSP && r.Extensions.Has(certs.OCSPNoCheck)) {
		return "they are for another purpose"
	}
	return ""
}

// doubtCopied records a doubt about what the draft has only because its request asks for it: addresses, policies, unusual names and unknown
// extensions. Programs derive rights from them, or look for revocations there. earlier is the certificate that the request renews, or nil.
func (d *draft) doubtCopied(r *certs.Request, earlier *certs.Certificate, t Terms) {
	c := d.cert
	decided := []certs.OID{certs.BasicConstraints, certs.KeyUsages, certs.ExtendedKeyUsages, certs.OCSPNoCheck, certs.NameConstraints,
		certs.SubjectKeyID, certs.AuthorityKeyID}
	if len(c.Extensions.NamesNotListed()) == 0 {
		decided = append(decided, certs.AlternativeNames)
	}
	if len(t.CRLs) > 0 {
		decided = append(decided, certs.CRLDistribution)
	}

	var copied []string
	for _, e := range r.Extensions.Without(decided...) {
		grantedBefore := earlier != nil && bytes.Equal(earlier.PublicKey, c.PublicKey) && unchanged(c, earlier, e.ID)
		if c.Extensions.Has(e.ID) && !grantedBefore {
			copied = append(copied, certs.ExtensionName(e.ID))
		}
	}

	if len(copied) > 0 {
		d.doubt("The sender of the request has chosen these extensions, and this CA is not known to have granted them before: %s.", some(copied))
	}
}
