package objects

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// A client stores a certificate on node2 that has the subject of the issuer of a key on node1.
func TestNodeJudgesOrder(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	issuer := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "issuer"}}
	der, err := x509.CreateCertificate(rand.Reader, issuer, issuer, public, private)
	if err != nil {
		t.Fatal(err)
	}

	order := model.CertificateOrder{DER: der, ID: []byte("partner"), Client: program.Name, Node: "node2", Adds: true}
	ref := keyforms.Digest(der)
	here := token(t, 1)
	planted := withOrders(here, map[string]model.CertificateOrder{ref: order})

	limited := program
	limited.Keys = []string{"web"}
	for name, c := range map[string]struct {
		client      model.Client
		here, there hsm.Objects
		denied      bool
	}{
		"a key of others":                      {limited, here, hsm.Objects{}, true},
		"the certificate was copied meanwhile": {limited, planted, hsm.Objects{}, true},
		"a client that was revoked":            {model.Client{}, here, hsm.Objects{}, true},
		"a key of the client":                  {program, here, hsm.Objects{}, false},
		"a key that node2 has judged":          {model.Client{}, here, planted, false},
	} {
		s := agreed(c.here)
		s.Keys["s"]["node2"] = model.Inventory{}.WithKeys(keyforms.Held(c.there))
		s.Clients = map[string]model.Client{c.client.Name: c.client}
		listed := &tokenListing{objects: c.here, index: func() *objectIndex { return newObjectIndex(c.here) }}
		if key := node1.deniedKey(s, "s", listed, ref, order); (key != "") != c.denied {
			t.Errorf("%s: the denied key is %q", name, key)
		}
	}
}
