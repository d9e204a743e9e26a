package people

import (
	"context"
	"crypto/x509"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
)

// MaxCertificate bounds the file of a client certificate, in bytes: one with RSA 8192 has about 3 kB.
const MaxCertificate = 16 << 10

// ReadCertificate parses a certificate in any common format, optionally with its issuers. It refuses a file with a private key, so
// that users do not get used to uploading one.
func ReadCertificate(b []byte) (*x509.Certificate, error) {
	if b == nil {
		return nil, acts.Refuse("choose the file with the certificate")
	}
	if len(b) > MaxCertificate {
		return nil, acts.Refuse("the file is larger than a certificate: more than %d bytes", MaxCertificate)
	}

	all, err := identity.Certificates(b)
	if err != nil {
		return nil, acts.Refuse("%w", err)
	}

	cert := all[0]
	for _, c := range all[1:] {
		if !c.Equal(cert) && !identity.Issued(c, all) {
			return nil, acts.Refuse("the file contains several certificates: it may contain only yours, or yours with those of its issuers")
		}
	}
	return cert, nil
}

func checkUsableForLogin(cert *x509.Certificate, now time.Time) error {
	switch {
	case now.Before(cert.NotBefore):
		return acts.Refuse("the certificate is not valid before %s", cert.NotBefore.UTC().Format("2006-01-02 15:04 UTC"))
	case !now.Before(cert.NotAfter):
		return acts.Refuse("the certificate expired on %s", cert.NotAfter.UTC().Format("2006-01-02 15:04 UTC"))
	case cert.IsCA:
		return acts.Refuse("the certificate belongs to a certification authority, not to a person")
	case cert.KeyUsage != 0 && cert.KeyUsage&x509.KeyUsageDigitalSignature == 0:
		return acts.Refuse("the key usage of the certificate does not allow signatures (RFC 5280, section 4.2.1.3)")
	case len(cert.ExtKeyUsage)+len(cert.UnknownExtKeyUsage) > 0 && !slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageClientAuth) &&
		!slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageAny):
		return acts.Refuse("the certificate is not for TLS clients (extended key usage, RFC 5280, section 4.2.1.12)")
	}

	return nil
}

// AddCertificate registers a certificate for the actor's account or, with the right to manage accounts, for another. name is for
// display, and defaults to the subject. key is the actor's, and is needed only for their own account.
func (a *Accounts) AddCertificate(ctx context.Context, caller callers.Caller, key *SigningKey, account, name string, cert *x509.Certificate) error {
	if err := checkUsableForLogin(cert, time.Now()); err != nil {
		return err
	}
	subject := acts.Line(cert.Subject.String())
	if name == "" {
		name = clipName(subject)
	}
	c := model.ClientCertificate{Fingerprint: model.CertificateHash(cert.Raw), Subject: subject, Issuer: cert.RawIssuer,
		NotAfter: cert.NotAfter.UTC(), Name: name}

	cmd := &commands.AddCertificate{Name: account, Certificate: c}
	if account != caller.Name {
		return a.h.Apply(ctx, cmd, caller)
	}
	return a.ApplySigned(ctx, cmd, caller, key)
}

// clipName shortens a text to the length of a factor's name.
func clipName(s string) string {
	const most = 48
	if s == "" {
		return "without a name"
	}
	return strings.TrimRight(text.Clip(strings.ToValidUTF8(s, "\uFFFD"), most, ""), " ")
}

// CertificateAccount returns the account for which a certificate is registered, or "". Only LoginByCertificate decides on a login.
func (a *Accounts) CertificateAccount(cert *x509.Certificate) string {
	return a.h.State().CertificateOwner(model.CertificateHash(cert.Raw))
}

// LoginByCertificate logs in the holder of a certificate. It must come from a TLS handshake, which proves the private key.
func (a *Accounts) LoginByCertificate(ctx context.Context, cert *x509.Certificate, from string) (*Login, error) {
	s := a.h.State()
	account, ok := s.Accounts[s.CertificateOwner(model.CertificateHash(cert.Raw))]
	if !ok || account.Disabled || account.IsCompany() {
		return nil, acts.Refuse("this certificate is not registered for an account that can log in")
	}
	if err := checkUsableForLogin(cert, time.Now()); err != nil {
		a.h.Acts.Note(ctx, a.h.Self().Actor, model.NoteLoginRefused, "account/"+account.Name, model.Refused, err.Error()+", from "+from)
		return nil, err
	}
	l := newLogin(account, "certificate", from)
	return l, a.recordLogin(ctx, l)
}

// CertificateIssuers returns the issuer names (DER) of all certificates that may log in, so that browsers offer only those. If it is
// empty, no certificate is requested.
func (a *Accounts) CertificateIssuers() [][]byte {
	var list [][]byte
	seen := map[string]bool{}
	for _, account := range a.h.State().Accounts {
		for _, c := range account.Certificates {
			if !account.Disabled && !seen[string(c.Issuer)] {
				seen[string(c.Issuer)] = true
				list = append(list, c.Issuer)
			}
		}
	}
	return list
}
