package restore

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/syncpkg"
)

// certifiedKey returns a key, a real certificate for it, and a placeholder.
func certifiedKey() (k syncpkg.Key, signed, placeholder []byte) {
	pair := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	public := must(x509.MarshalPKIXPublicKey(pair.Public()))
	now := time.Now().Truncate(time.Second)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "web"}, NotBefore: now, NotAfter: now.AddDate(1, 0, 0)}
	signed = must(x509.CreateCertificate(rand.Reader, template, template, pair.Public(), pair))
	placeholder = must(certs.NewPlaceholder(must(certs.Parse(signed)).Subject, public, big.NewInt(2), now)).Raw
	return syncpkg.Key{Public: public}, signed, placeholder
}

func TestRealCertificateIsRestoredBeforeAPlaceholder(t *testing.T) {
	k, signed, placeholder := certifiedKey()
	k.Certificates = []syncpkg.Certificate{{DER: placeholder}}
	if !bytes.Equal(latestCertificate(k), placeholder) {
		t.Error("a placeholder is not restored, although the key has no other certificate")
	}

	k.Certificates = append(k.Certificates, syncpkg.Certificate{DER: signed})
	if !bytes.Equal(latestCertificate(k), signed) {
		t.Error("the placeholder is restored in place of the real certificate")
	}
}

func TestPlaceholderIsNoObstacleToARestore(t *testing.T) {
	k, signed, placeholder := certifiedKey()
	another := must(certs.NewPlaceholder(must(certs.Parse(signed)).Subject, k.Public, big.NewInt(3), time.Now())).Raw
	listing := func(der []byte) hsm.Objects { return hsm.Objects{Certificates: []hsm.Certificate{{DER: der}}} }
	onNode2 := func(isPlaceholder bool) map[string]model.Inventory {
		held := model.Held{Certs: model.NewCerts([]string{entries.Digest(another)}), Summaries: model.ListOf(model.CertificateSummary{Placeholder: isPlaceholder})}
		return map[string]model.Inventory{"node2": model.Inventory{}.WithKeys(map[string]model.Held{k.Fingerprint(): held})}
	}

	for name, c := range map[string]struct {
		backup   []byte
		token    hsm.Objects
		others   map[string]model.Inventory
		restored bool
	}{
		"a placeholder here":                  {signed, listing(placeholder), nil, true},
		"a placeholder on another node":       {signed, hsm.Objects{}, onNode2(true), true},
		"a real one here":                     {signed, listing(signed), nil, false},
		"a real one on another node":          {signed, listing(placeholder), onNode2(false), false},
		"one placeholder for another":         {placeholder, listing(another), nil, false},
		"a placeholder for that of the other": {placeholder, hsm.Objects{}, onNode2(true), false},
	} {
		k.Certificates = []syncpkg.Certificate{{DER: c.backup}}
		if chain := deletedChain(c.others, "node1", k, c.token); (chain != nil) != c.restored {
			t.Errorf("%s: %d certificates are restored", name, len(chain))
		}
	}
}
