package bench

import (
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	requests "github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

const (
	featurePassword = "plum river 4711 granite"
	exportedKeys    = 3 * featureRun // the first keys of a token, which have an open export
)

// An input is what the features of a site work on.
type input struct {
	*chainedToken
	size int

	usedKeys int      // the keys that nextKey has returned, and the exported ones
	exported int      // the keys that nextExport has returned
	names    int      // the names that newName has returned
	issued   [][]byte // certificates from requests that are not revoked yet, in PEM

	recovery string
	backup   []byte
}

func newInput(b *testing.B, size int) *input {
	return &input{chainedToken: newChainedToken(b, size), size: size, usedKeys: exportedKeys}
}

// nextKey returns a key that no feature has changed yet.
func (in *input) nextKey() *certifiedKey {
	in.usedKeys++
	return in.keys[in.usedKeys-1]
}

// nextExport returns a key with an open export.
func (in *input) nextExport() *certifiedKey {
	in.exported++
	return in.keys[in.exported-1]
}

// nextIssued returns a certificate that can be revoked.
func (in *input) nextIssued() []byte {
	certificate := in.issued[0]
	in.issued = in.issued[1:]
	return certificate
}

func (in *input) newName() string {
	in.names++
	return fmt.Sprintf("new-%04d", in.names)
}

// newRequest returns a certificate request for a new key, in PEM.
func (in *input) newRequest(b *testing.B) []byte {
	host := in.newName() + ".example.com"
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: host}, DNSNames: []string{host}}, newECKey(b))
	check(b, err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})
}

// setUp creates the cluster, and gives it a history that grows with the size.
func (s *site) setUp(b *testing.B) {
	s.run(b, "init", "--name", "bench")
	s.createAdmin(b)

	s.recovery = call(b, s, api.CreateRecoveryCode, api.CreateRecoveryCodeRequest{}).Code
	call(b, s, api.ConfirmRecoveryCode, api.ConfirmRecoveryCodeRequest{Code: s.recovery})

	s.runWith(b, code+"\n", "slots", "create", featureSlot, "--serial", s.stock.serial, "--mode", "stored", "--allow", "any", "--domain=false", "--send-keys")
	s.awaitKeys(b, s.size+1)
	s.noteFingerprints(b)

	s.run(b, "keys", "crl", "enable", featureSlot, issuingKey, "--automatic=false")
	call(b, s, api.ImportCRL, api.ImportCRLRequest{KeyRef: s.ca.ref(), File: s.issuer.revocationList(b, 10*s.size)})
	for range s.size {
		s.signRequest(b)
	}

	s.createClient(b)
	for range s.size / 2 {
		s.signRecorded(b)
	}

	s.openExport(b)
	s.run(b, "description", "export", "--file", "cluster.toml")
	s.run(b, "audit", "export", "--file", "audit.jsonl")
	s.backup = fileOf(b, s, api.DownloadBackup, api.None{})
	s.write(b, "backup.tar", s.backup)
}

func (s *site) write(b *testing.B, name string, content []byte) {
	check(b, os.WriteFile(s.path(name), content, 0o600))
}

func (s *site) createAdmin(b *testing.B) {
	s.admin.User = "admin"
	s.admin.Password = featurePassword

	var created struct {
		Password string `json:"temporary_password"`
	}
	out := s.run(b, "people", "create", s.admin.User, "--role", "security-officer", "--role", "crypto-officer", "--role", "auditor", "-o", "json")
	check(b, json.Unmarshal(out, &created))

	s.runWith(b, fmt.Sprintf("%s\n%s\n%[2]s\n", created.Password, featurePassword), "people", "change-password", s.admin.User)
	s.browser = s.fleet.browser(b, s.node)
}

// awaitKeys waits until the node lists at least n keys.
func (s *site) awaitKeys(b *testing.B, n int) {
	await.Until(b, 5*time.Minute, "the node lists its keys", func() bool {
		s.whenQuiet(b)
		return len(call(b, s, api.ListKeys, api.ListKeysRequest{})) >= n
	})
}

func (s *site) noteFingerprints(b *testing.B) {
	byLabel := map[string]string{}
	for _, listed := range call(b, s, api.ListKeys, api.ListKeysRequest{}) {
		byLabel[listed.Key.Label] = listed.Key.Fingerprint
	}

	s.ca.fingerprint = byLabel[issuingKey]
	for _, k := range s.keys {
		k.fingerprint = byLabel[k.label]
	}
}

func (k *certifiedKey) ref() api.KeyRef { return api.KeyRef{Slot: featureSlot, Key: k.label} }

func (s *site) signRequest(b *testing.B) {
	signed := call(b, s, api.SignCSR, api.SignCSRRequest{KeyRef: s.ca.ref(), Request: s.newRequest(b), Use: issuing.ForTLS})
	s.issued = append(s.issued, []byte(signed.Chain))
}

// signingKey is the last key, which no feature changes. It is an EC key.
func (in *input) signingKey() *certifiedKey { return in.keys[in.size-1] }

func (s *site) createClient(b *testing.B) {
	var added requests.Added
	out := s.run(b, "clients", "create", "recorded", "--slot", featureSlot, "--key", s.signingKey().label, "--purposes-of-keys", "--record", "-o", "json")
	check(b, json.Unmarshal(out, &added))
	s.connectSigner(b, added.Token)
}

func (s *site) signRecorded(b *testing.B) {
	_, err := s.signer.Sign(nil, make([]byte, sha256.Size), crypto.SHA256)
	check(b, err)
}

func (s *site) openExport(b *testing.B) {
	recipient, err := x509.MarshalPKIXPublicKey(new(benchCluster).rsaKeys(b, 1)[0].Public())
	check(b, err)

	request := api.OpenExportRequest{Slot: featureSlot, Recipient: "other", PublicKey: recipient, Seconds: 3600}
	for _, k := range s.keys[:exportedKeys] {
		request.Keys = append(request.Keys, k.label)
	}
	call(b, s, api.OpenExport, request)
}
