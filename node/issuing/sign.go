package issuing

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/certs"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/keyforms"
)

// Sign signs the request of another machine with a CA key on this node, and returns the certificate with its chain (PEM). The profile is
// that of this package: of the request count its key, its names and what it is for.
func (i *Issuing) Sign(ctx context.Context, actor cluster.Actor, slot, fingerprint string, file []byte, days int) (string, error) {
	r, err := readRequest(file)
	if err != nil {
		return "", err
	}
	w := wantedBy(&x509.Certificate{Subject: r.Subject, DNSNames: r.DNSNames, EmailAddresses: r.EmailAddresses, IPAddresses: r.IPAddresses, IsCA: asksForCA(r.Extensions), ExtKeyUsage: asksFor(r.Extensions)})
	w.Days = days
	o := Order{Wanted: w, IssuerSlot: slot, IssuerKey: fingerprint}
	if err := o.clean(); err != nil {
		return "", err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	t, err := o.template(r.PublicKey, i.h.Now())
	if err != nil {
		return "", acts.Refuse("no certificates can be created for keys of this type")
	}
	by, err := i.issuer(ctx, actor, o, t, i.h.Now())
	if err != nil {
		return "", err
	}
	signer, err := keyforms.Signer(by.token, by.key)
	if err != nil {
		return "", err
	}
	s := Status{}
	detail := fmt.Sprintf("for a request: subject %s, %s, valid for %s, signed by key %q; SHA-256 of the public key %x", t.Subject, o.Use, acts.Plural(o.Days, "day"), by.key.Name(), sha256.Sum256(r.RawSubjectPublicKeyInfo))
	err = i.do(ctx, slot, acts.Act{Actor: actor, Name: "certificate.issue", Detail: detail, Kinds: []string{cluster.UseCA}, Key: by.named()}, func(ctx context.Context) error {
		c, err := signed(t, standard(by.chain[0]), r.PublicKey, signer)
		if err == nil {
			for _, one := range append([]*certs.Certificate{c}, by.chain...) {
				s.Chain = append(s.Chain, describe(one))
			}
			err = i.keepIssued(ctx, by, c)
		}
		return err
	})
	return s.ChainPEM(), err
}

// readRequest reads a request in PEM or DER, signed by its own key.
func readRequest(file []byte) (*x509.CertificateRequest, error) {
	text, err := identity.Text(file)
	if err == nil {
		if b, _ := pem.Decode(text); b != nil {
			if !strings.HasSuffix(b.Type, "CERTIFICATE REQUEST") {
				return nil, invalid("this is not a certificate request, but %q", b.Type)
			}
			file = b.Bytes
		}
	}
	r, err := x509.ParseCertificateRequest(file)
	if err != nil {
		return nil, invalid("this is not a certificate request in PEM or DER")
	}
	if err := r.CheckSignature(); err != nil {
		return nil, invalid("the signature of the request is not valid: create the request again")
	}
	return r, nil
}

func asksForCA(list []pkix.Extension) bool {
	var basic struct {
		CA bool `asn1:"optional"`
	}
	at := slices.IndexFunc(list, func(e pkix.Extension) bool { return e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 19}) })
	if at < 0 {
		return false
	}
	_, err := asn1.Unmarshal(list[at].Value, &basic)
	return err == nil && basic.CA
}

// asksFor finds out whether a request is for code signing or an OCSP responder; everything else is for TLS.
func asksFor(list []pkix.Extension) []x509.ExtKeyUsage {
	for _, e := range list {
		var uses []asn1.ObjectIdentifier
		if !e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 37}) {
			continue
		}
		if _, err := asn1.Unmarshal(e.Value, &uses); err != nil {
			continue
		}
		for _, u := range uses {
			switch {
			case u.Equal(asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 3}):
				return []x509.ExtKeyUsage{x509.ExtKeyUsageCodeSigning}
			case u.Equal(asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 9}):
				return []x509.ExtKeyUsage{x509.ExtKeyUsageOCSPSigning}
			}
		}
	}
	return nil
}
