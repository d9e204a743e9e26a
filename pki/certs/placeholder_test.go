package certs

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"testing"
	"time"
)

func TestPlaceholdersAreRecognized(t *testing.T) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	const ofEJBCA = "Dummy certificate created by a CESeCore application"
	for name, c := range map[string]struct {
		template x509.Certificate
		want     bool
	}{
		"EJBCA":         {x509.Certificate{Subject: pkix.Name{CommonName: ofEJBCA}}, true},
		"old EJBCA":     {x509.Certificate{Subject: pkix.Name{CommonName: "some guy", Locality: []string{"around"}, Country: []string{"US"}}}, true},
		"SignServer":    {x509.Certificate{Subject: pkix.Name{CommonName: "Dummy cert for key1"}}, true},
		"keytool":       {x509.Certificate{Subject: pkix.Name{CommonName: "Release"}}, false},
		"signed":        {x509.Certificate{Subject: pkix.Name{CommonName: "key", OrganizationalUnit: []string{"Placeholder"}}}, false},
		"CA":            {x509.Certificate{Subject: pkix.Name{CommonName: ofEJBCA}, IsCA: true, BasicConstraintsValid: true}, false},
		"with its host": {x509.Certificate{Subject: pkix.Name{CommonName: ofEJBCA}, DNSNames: []string{"example.com"}}, false},
	} {
		c.template.SerialNumber = big.NewInt(1)
		der, err := x509.CreateCertificate(rand.Reader, &c.template, &c.template, public, private)
		if err != nil || IsPlaceholder(&x509.Certificate{Raw: der}) != c.want {
			t.Errorf("%s: want %t; %v", name, c.want, err)
		}
	}

	info, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	own, err := NewPlaceholder(Name{}.With(CommonName, "key"), info, big.NewInt(1), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if read, err := x509.ParseCertificate(own.Raw); err != nil || !IsPlaceholder(read) || read.IsCA || !public.Equal(read.PublicKey) {
		t.Errorf("Keyferry's own: %+v, %v", read, err)
	}
}
