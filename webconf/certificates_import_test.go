package webconf

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/status/paths"
)

// TestCertificateIsReplacedAndPutBack follows keys from their requests to a wrong import, and back.
func TestCertificateIsReplacedAndPutBack(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)

	b := a.loggedIn(t)
	_, outside, _ := ed25519.GenerateKey(nil)
	requests := func(key issuing.NewKey, wanted issuing.CertificateSpec) (page string, answer func(ca bool) string) {
		made, err := a.Issuing.Create(t.Context(), nodetest.Console, "CA", key)
		if err == nil {
			_, err = a.Issuing.Request(t.Context(), nodetest.Console, "CA", made.Fingerprint, wanted)
		}
		if err != nil {
			t.Fatal(err)
		}

		page = paths.Certificate("CA", made.Fingerprint)
		b.get(paths.Key("CA", made.Fingerprint)).wants(t, http.StatusOK, "Pending certificate request", "CN="+wanted.Name)
		block, _ := pem.Decode([]byte(b.get(page + "/kept/request.csr").body))
		request, err := x509.ParseCertificateRequest(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}

		return page, func(ca bool) string {
			c := &x509.Certificate{Subject: request.Subject, NotAfter: time.Now().AddDate(1, 0, 0), NotBefore: time.Unix(1e9, 0), IsCA: ca, BasicConstraintsValid: true}
			der, err := x509.CreateCertificate(rand.Reader, c, &x509.Certificate{Subject: pkix.Name{CommonName: "Outside"}}, request.PublicKey, outside)
			if err != nil {
				t.Fatal(err)
			}
			return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
		}
	}

	server := issuing.CertificateSpec{Use: issuing.ForTLS, Name: "a.example", Hosts: []string{"a.example"}}
	page, answer := requests(issuing.NewKey{Label: "default"}, server)
	b.upload(page+"/import", "file", "a.crt", answer(false)).wants(t, http.StatusSeeOther)
	b.get(page+"/kept/request.csr").wants(t, http.StatusNotFound)

	page, answer = requests(issuing.NewKey{Label: "chosen", Kind: model.UseCA}, server)
	b.upload(page+"/import", "file", "a.crt", answer(false)).wants(t, http.StatusConflict, "the key is a CA key and becomes")

	page, answer = requests(issuing.NewKey{Label: "issuing"}, issuing.CertificateSpec{Use: issuing.ForCA, Name: "Issuing"})
	good := answer(true)
	wrong := answer(false)
	b.upload(page+"/import", "file", "a.crt", wrong).wants(t, http.StatusConflict, "the key is a CA key and becomes")
	b.upload(page+"/import", "file", "a.crt", good).wants(t, http.StatusSeeOther)
	asked := b.send(page+"/import", "text", wrong)
	asked.wants(t, http.StatusConflict, "may no longer sign certificates", "The key gets this certificate", "can be put back")
	shown := b.follow(b.confirmReview(asked))
	shown.wants(t, http.StatusOK, "The certificate was imported.", "Earlier certificates", "Put certificate back")
	b.post(page+"/import", "text", good, "confirm", "yes", "replaces", issuing.NoCertificate).
		wants(t, http.StatusUnprocessableEntity, "has changed in the meantime")

	earlier := regexp.MustCompile(`/kept/([0-9a-f]{64})\.pem`).FindStringSubmatch(shown.body)
	if saved := b.get(page + earlier[0]); saved.body != good || !strings.Contains(saved.header.Get("Content-Disposition"), "Issuing-") {
		t.Errorf("the earlier certificate: %s", saved.body)
	}
	asked = b.send(page+"/put-back", "sha256", earlier[1])
	asked.wants(t, http.StatusConflict, "becomes a CA key")
	b.follow(b.confirmReview(asked)).wants(t, http.StatusOK, "was put back")
	if now := b.get(page + "/certificate.pem").body; now != good {
		t.Errorf("the key has %s", now)
	}
}
