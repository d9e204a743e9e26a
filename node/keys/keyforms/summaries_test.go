package keyforms

import (
	"crypto/ed25519"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

func TestSummaries(t *testing.T) {
	own, signer, _ := ed25519.GenerateKey(nil)
	other, _, _ := ed25519.GenerateKey(nil)
	public, _ := x509.MarshalPKIXPublicKey(own)

	key := hsm.Key{Class: hsm.PrivateKey, ID: []byte{1}, Public: public}
	o := hsm.Objects{Keys: []hsm.Key{key}, Certificates: []hsm.Certificate{{ID: key.ID, DER: []byte("damaged")}}}
	for year, public := range map[int]ed25519.PublicKey{2030: own, 2040: own, 2050: other} {
		c := &x509.Certificate{SerialNumber: big.NewInt(0xbeef), Subject: pkix.Name{CommonName: "Root"}, NotAfter: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)}
		der, err := x509.CreateCertificate(nil, c, c, public, signer)
		if err != nil {
			t.Fatal(err)
		}
		o.Certificates = append(o.Certificates, hsm.Certificate{ID: key.ID, DER: der})
	}

	h := Held(o)[Fingerprint(key)]
	list := h.Summaries.Items()
	if len(list) != 4 || list[0].Until.Year() != 2040 || list[0].Subject != "CN=Root" || list[0].Serial != "beef" || list[0].Foreign ||
		list[1].Until.Year() != 2030 || !list[2].Unreadable || !list[3].Foreign {
		t.Errorf("%+v", list)
	}
	if got := h.SignatureAlgorithms; got != model.ListOf("Ed25519", "Ed25519", "", "Ed25519") {
		t.Errorf("the signature algorithms are %q", got.Items())
	}
}
