package certcmd

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/pki/certs"
)

func TestSavedRequestIsReported(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: "www"}}, key)
	if err != nil {
		t.Fatal(err)
	}

	file := filepath.Join(t.TempDir(), "www.csr")
	wrote := "Wrote the request for CN=www to " + file + "."
	for _, want := range []string{wrote + "\n", wrote + " It replaces the earlier file.\n"} {
		var notes strings.Builder
		err := saveRequest(&base.App{Err: &notes}, file, certs.RequestPEM(der))
		if err != nil || notes.String() != want {
			t.Errorf("%v, %q; want %q", err, &notes, want)
		}
	}
}

func TestVanishedCertificateIsNotCreatedAgain(t *testing.T) {
	var out strings.Builder
	noCertificateRows(issuing.Status{Vanished: true, Waits: true}, func(cells ...any) { fmt.Fprintln(&out, cells...) })
	if !strings.Contains(out.String(), "backup restore") || strings.Contains(out.String(), "keys certify") {
		t.Error(out.String())
	}
}
