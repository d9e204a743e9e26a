package webcert

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/pki/certs"
)

// Certificate describes the certificate of WebConf.
type Certificate struct {
	Names       []string  `json:"names"` // hosts, wildcards and IP addresses
	Issuer      string    `json:"issuer"`
	Fingerprint string    `json:"fingerprint"`
	NotBefore   time.Time `json:"not_before"`
	Expires     time.Time `json:"expires"`             // earlier than it says if its issuer's certificate expires first
	NoIssuer    bool      `json:"no_issuer,omitempty"` // the files lack the issuer's certificate
}

// Covers reports whether the certificate is valid for a host.
func (c *Certificate) Covers(host string) bool {
	var named x509.Certificate
	for _, name := range c.Names {
		if ip := net.ParseIP(name); ip != nil {
			named.IPAddresses = append(named.IPAddresses, ip)
		} else {
			named.DNSNames = append(named.DNSNames, name)
		}
	}
	return named.VerifyHostname(host) == nil
}

// Expired reports whether the certificate's validity has ended.
func (c *Certificate) Expired(now time.Time) bool { return now.After(c.Expires) }

// Due reports whether the certificate should have been renewed by now. certbot and step renew with a third of the lifetime left, so at
// a sixth they have failed for a while. Administrators who renew by hand need no more than a month.
func (c *Certificate) Due(now time.Time) bool {
	return c.Expires.Sub(now) < min(c.Expires.Sub(c.NotBefore)/6, 30*24*time.Hour)
}

// A pair is a certificate with its key and issuers, checked and ready to be served.
type pair struct {
	Certificate
	tls tls.Certificate
}

// Check reads the files as a Store does, and returns their certificate. The error is an *Error.
func (f Files) Check(now time.Time) (*Certificate, error) {
	p, err := f.load(now)
	if err != nil {
		return nil, err
	}
	return &p.Certificate, nil
}

func (f Files) load(now time.Time) (*pair, *Error) {
	found, err := f.read()
	if err != nil {
		return nil, err
	}

	leaf, key := found.leaf(now)
	if leaf == nil {
		return nil, refuse("If only one of the files has been renewed, replace the other one, too.",
			"the key in %s does not belong to any certificate in %s", f.keyPath(), f.Certificate)
	}

	chain, chainErr := found.chain(leaf, now)
	if err := cmp.Or(checkKey(key), checkPurpose(leaf), checkTime(leaf, now), chainErr); err != nil {
		return nil, refuse(err.Remedy, "the certificate in %s %s", f.Certificate, err.Cause)
	}

	p := &pair{tls: tls.Certificate{PrivateKey: key}, Certificate: Certificate{
		Names: hosts(leaf), Issuer: leaf.Issuer.String(), Fingerprint: identity.Fingerprint(&x509.Certificate{Raw: leaf.Raw}),
		NotBefore: leaf.NotBefore, Expires: leaf.NotAfter,
		NoIssuer: !leaf.LooksSelfSigned() && !slices.ContainsFunc(found.certificates, func(c *certs.Certificate) bool { return c.Subject.Equal(leaf.Issuer) }),
	}}
	for _, c := range chain {
		p.tls.Certificate = append(p.tls.Certificate, c.Raw)
	}

	if len(chain) > 1 && chain[1].NotAfter.Before(p.Expires) {
		p.Expires = chain[1].NotAfter
	}
	return p, nil
}

// leaf finds the certificate by its key, wherever it is in the files. Of several it takes the valid one that lasts longest.
func (c contents) leaf(now time.Time) (leaf *certs.Certificate, key crypto.Signer) {
	better := func(a, b *certs.Certificate) bool {
		if valid := checkTime(a, now) == nil; valid != (checkTime(b, now) == nil) {
			return valid
		}
		return a.NotAfter.After(b.NotAfter)
	}

	for _, cert := range c.certificates {
		public, err := x509.ParsePKIXPublicKey(cert.PublicKey)
		if err != nil {
			continue // so it is none of the keys, which were parsed
		}
		for _, k := range c.keys {
			if identity.SameKey(k.Public(), public) && (leaf == nil || better(cert, leaf)) {
				leaf = cert
				key = k
			}
		}
	}

	return leaf, key
}

// chain returns the certificates to send to clients: the leaf and its issuers in order, without the root, which they must have anyway.
func (c contents) chain(leaf *certs.Certificate, now time.Time) ([]*certs.Certificate, *Error) {
	const remedy = "Get the current chain from the CA."
	intermediates := slices.DeleteFunc(slices.Clone(c.certificates), (*certs.Certificate).LooksSelfSigned)
	chain := certs.ChainOf(leaf, nil, intermediates, now)
	list := chain.Certificates
	if len(list) == 1 && chain.Rejected != nil {
		return nil, refuse(remedy, "was not issued under the certificate of %q that comes with it: %v", chain.Rejected.Subject, chain.Reason)
	}

	for i := 1; i < len(list); i++ {
		if err := checkTime(list[i], now); err != nil && i == 1 {
			return nil, refuse(remedy, "comes with a certificate of its issuer %q that %s", list[i].Subject, err.Cause)
		} else if err != nil {
			return list[:i], nil // usually a cross-certificate that clients no longer need
		}
	}
	return list, nil
}

const usableKeys = "Browsers accept RSA keys of at least 2048 bits, and EC keys on P-256 and P-384."

func checkKey(key crypto.Signer) *Error {
	kind := "an Ed25519 key"
	switch k := key.Public().(type) {
	case *rsa.PublicKey:
		if k.N.BitLen() >= 2048 {
			return nil
		}
		kind = "an RSA key that is too short"
	case *ecdsa.PublicKey:
		if k.Curve == elliptic.P256() || k.Curve == elliptic.P384() {
			return nil
		}
		kind = "a key on " + k.Params().Name
	}

	return refuse("Get a certificate for another key. "+usableKeys, "is for %s", kind)
}

func checkPurpose(c *certs.Certificate) *Error {
	const remedy = "Ask the CA for a TLS server certificate."
	usage, limited := c.Extensions.KeyUsage()
	switch {
	case c.Extensions.Has(certs.ExtendedKeyUsages) && !slices.Contains(c.Extensions.Purposes(), certs.ServerAuth):
		return refuse(remedy, "is not for TLS servers: its extended key usage lacks serverAuth")
	case c.IsCA() && !c.LooksSelfSigned(): // "openssl req -x509" marks every certificate as a CA's
		return refuse(remedy, "is that of a CA")
	case limited && usage&certs.DigitalSignature == 0:
		return refuse(remedy, "is not for TLS servers: its key usage lacks digitalSignature")
	case len(hosts(c)) == 0:
		return refuse("Ask the CA for one with the host as a subject alternative name. Browsers ignore the common name.", "names no host")
	}
	return nil
}

func checkTime(c *certs.Certificate, now time.Time) *Error {
	const layout = "2006-01-02 15:04:05 UTC"
	switch {
	case c.Expired(now):
		return refuse("Renew it.", "expired at %s", c.NotAfter.UTC().Format(layout))
	case now.Before(c.NotBefore):
		return refuse("Wait until then, or correct the clock of this machine.", "is not valid before %s", c.NotBefore.UTC().Format(layout))
	}
	return nil
}

// hosts returns the alternative names that browsers look at.
func hosts(c *certs.Certificate) []string {
	return slices.DeleteFunc(certs.Hosts.Get(c.Extensions), func(name string) bool { return !identity.IsHost(strings.TrimPrefix(name, "*.")) })
}
