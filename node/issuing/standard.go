package issuing

import (
	"crypto/x509"
	"crypto/x509/pkix"

	"github.com/keyferry/keyferry/internal/certs"
)

// standard returns a certificate as crypto/x509 reads it, or as much of it as that needs to sign.
func standard(c *certs.Certificate) *x509.Certificate {
	if x, err := x509.ParseCertificate(c.Raw); err == nil {
		return x
	}
	return &x509.Certificate{Subject: pkix.Name{CommonName: c.Subject.CommonName()}, RawSubject: c.Subject, SubjectKeyId: c.Extensions.KeyID(), IsCA: c.IsCA(), NotBefore: c.NotBefore, NotAfter: c.NotAfter}
}

func hostsOf(c *x509.Certificate) []string {
	hosts := append(c.DNSNames, c.EmailAddresses...)
	for _, ip := range c.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// requested returns what a request asks for.
func requested(der []byte) (c *certs.Certificate, hosts []string, err error) {
	r, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return nil, nil, err
	}
	c = &certs.Certificate{Subject: r.RawSubject}
	for _, e := range r.Extensions {
		c.Extensions = append(c.Extensions, certs.Extension{ID: certs.OID(e.Id.String()), Critical: e.Critical, Value: e.Value})
	}
	return c, hostsOf(&x509.Certificate{DNSNames: r.DNSNames, EmailAddresses: r.EmailAddresses, IPAddresses: r.IPAddresses}), nil
}
