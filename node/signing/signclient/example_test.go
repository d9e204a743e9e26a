package signclient_test

import (
	"context"
	"crypto"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"

	"github.com/keyferry/keyferry/node/signing/signclient"
)

// A build server signs a release with the client secret that "keyferry clients create" has printed.
func Example() {
	token, err := os.ReadFile("/etc/build/keyferry-token")
	if err != nil {
		log.Fatal(err)
	}

	owner, err := os.ReadFile("/etc/build/owner.pem") // the owner certificate of the cluster
	if err != nil {
		log.Fatal(err)
	}

	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(owner) {
		log.Fatal("owner.pem has no certificate")
	}

	client := &signclient.Client{
		URL:   "https://node1.pki.example:8443",
		Token: strings.TrimSpace(string(token)),
		HTTP:  &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}},
	}

	// The result is a crypto.Signer, so x509.CreateCertificate and tls.Certificate accept it too.
	signer, err := client.Signer(context.Background(), "release 2026")
	if err != nil {
		log.Fatal(err)
	}
	digest := sha256.Sum256([]byte("the release"))
	signature, err := signer.Sign(nil, digest[:], crypto.SHA256)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%x\n", signature)
}
