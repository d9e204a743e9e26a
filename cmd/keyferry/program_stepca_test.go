package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestStepCA has step-ca issue certificates with a key of the cluster, while nodes fail.
func TestStepCA(t *testing.T) {
	program := os.Getenv("KEYFERRY_STEP_CA")
	if program == "" {
		t.Skip("compiling step-ca takes minutes: run make test-step-ca")
	}

	d, m := startWithClient(t)
	m.tool(t, "--keypairgen", "--key-type", "EC:prime256v1", "--label", "step", "--id", "20")
	m.run(t, "sh", "-ec", `
env -u OPENSSL_CONF openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=Root -addext basicConstraints=critical,CA:true -keyout root.key -out root.pem
openssl req -new -engine pkcs11 -keyform engine -key "pkcs11:object=step;type=private?pin-source=file:pin" -subj /CN=Intermediate -addext basicConstraints=critical,CA:true -out request.pem
env -u OPENSSL_CONF openssl x509 -req -in request.pem -copy_extensions copy -CA root.pem -CAkey root.key -out intermediate.pem`)
	roots := x509.NewCertPool()
	if root, err := os.ReadFile(m.file("root.pem")); !roots.AppendCertsFromPEM(root) {
		t.Fatal(err)
	}

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	provisioner, err := json.Marshal(jose.JSONWebKey{Key: key.Public(), KeyID: "test", Algorithm: string(jose.ES256)})
	if err != nil {
		t.Fatal(err)
	}

	address := fmt.Sprint("127.0.0.1:", hsmtest.Ports(t, 1))
	m.write(t, "ca.json", fmt.Sprintf(`{%s "root": %q, "crt": %q, "address": %q, "dnsNames": ["127.0.0.1"],
"authority": {"provisioners": [{"type": "JWK", "name": "test", "key": %s}]}}`, m.block(t, `"kms":`), m.file("root.pem"), m.file("intermediate.pem"), address, provisioner))
	startCommand(t, "env", "KEYFERRY_CLIENT_SOCKET="+m.Env["KEYFERRY_CLIENT_SOCKET"], "STEPPATH="+m.dir, program, m.file("ca.json"))
	awaitListener(t, "tcp", address)

	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	d.harass(t, m, func(t *testing.T, fault string) {
		for range 10 {
			if err := stepIssues(client, "https://"+address+"/1.0/sign", key, roots); err != nil {
				t.Fatalf("%s: %v", fault, err)
			}
		}
	})
}

// stepIssues requests a certificate with a token of the provisioner's key, and verifies it.
func stepIssues(client *http.Client, url string, key *ecdsa.PrivateKey, roots *x509.CertPool) error {
	const name = "host.example"
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: "test"}}, nil)
	if err != nil {
		return err
	}

	token, err := jwt.Signed(signer).Claims(jwt.Claims{ID: rand.Text(), Issuer: "test", Subject: name, Audience: jwt.Audience{url},
		Expiry: jwt.NewNumericDate(time.Now().Add(time.Minute))}).Serialize()
	if err != nil {
		return err
	}

	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}}, key)
	if err != nil {
		return err
	}

	body := fmt.Appendf(nil, `{"ott": %q, "csr": %q}`, token, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: request}))
	resp, err := client.Post(url, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	var issued struct{ Crt, CA string }
	if body, err = io.ReadAll(resp.Body); err != nil || json.Unmarshal(body, &issued) != nil || issued.Crt == "" {
		return fmt.Errorf("%s: %s (%v)", resp.Status, body, err)
	}

	block, _ := pem.Decode([]byte(issued.Crt))
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return err
	}

	options := x509.VerifyOptions{DNSName: name, Roots: roots, Intermediates: x509.NewCertPool()}
	options.Intermediates.AppendCertsFromPEM([]byte(issued.CA))
	_, err = certificate.Verify(options)
	return err
}
