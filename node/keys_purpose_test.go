package node

import (
	"math/big"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// TestOldRootKeepsPurpose gives keys a self-signed certificate of version 1, as old CAs and many servers have. It must neither
// open a CA key to signing clients, nor take another key away from them.
func TestOldRootKeepsPurpose(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 1)
	m := members[0]
	newSlot(t, members, "pki", model.Generated)
	token, err := m.Slots.Token("pki")
	if err != nil {
		t.Fatal(err)
	}

	for _, kind := range []string{model.UseCA, model.UseOther} {
		made, err := m.Issuing.Create(t.Context(), console, "pki", issuing.NewKey{Label: kind, Kind: kind})
		if err != nil {
			t.Fatal(err)
		}

		objects, err := token.Objects(t.Context(), 0, false)
		if err != nil {
			t.Fatal(err)
		}

		old := versionOne(t, token, keyforms.ByFingerprint(objects, []string{made.Fingerprint})[made.Fingerprint])
		if err := m.Issuing.Import(t.Context(), console, "pki", made.Fingerprint, old.Raw); err != nil {
			t.Fatal(err)
		}
		if err := m.Issuing.Issue(t.Context(), console, "pki", made.Fingerprint, issuing.CertifyRequest{Replaces: old.SHA256()}); err != nil {
			t.Fatal(err)
		}

		s := m.State()
		if got := s.KeyKind("pki", made.Fingerprint); got != kind || s.Keys["pki"][m.Name()].List().Get(made.Fingerprint).Certificates != 1 {
			t.Errorf("a key for %q is now for %q", kind, got)
		}
	}
}

// earlyScan lets a scan find each new key before the node has noted what it is for.
type earlyScan struct {
	openSlots
	scan func()
}

func (s earlyScan) Intend(fingerprint, kind string) {
	s.scan()
	s.openSlots.Intend(fingerprint, kind)
}

func TestPurposeAfterEarlyScan(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 1)
	m := members[0]
	newSlot(t, members, "pki", model.Generated)

	creator := issuing.New(m.host, earlyScan{openSlots{m}, func() {
		if err := m.Keys.Look(t.Context(), "pki"); err != nil {
			t.Error(err)
		}
	}})

	for _, kind := range model.KeyKinds() {
		made, err := creator.Create(t.Context(), console, "pki", issuing.NewKey{Label: kind, Kind: kind})
		if err != nil {
			t.Fatal(err)
		}

		s := m.State()
		if got := s.KeyKind("pki", made.Fingerprint); got != kind {
			t.Errorf("a key that was created for %q is for %q", kind, got)
		}
		if len(s.Certificates.Of("pki", made.Fingerprint, model.KeptPurpose)) != 1 {
			t.Errorf("the purpose %q is not recorded as chosen", kind)
		}
	}
}

func versionOne(t *testing.T, token *hsm.Token, key hsm.Key) *certs.Certificate {
	t.Helper()
	name := certs.Name{}.With(certs.CommonName, key.Label)
	c := &certs.Certificate{
		Version:   1,
		Serial:    big.NewInt(1),
		Issuer:    name,
		Subject:   name,
		NotBefore: time.Now(),
		NotAfter:  time.Now().AddDate(1, 0, 0),
		PublicKey: key.Public,
	}
	signer, err := token.Signer(key)
	if err == nil {
		c.Algorithm, err = certs.ChooseAlgorithm(key.Public, nil)
	}
	if err == nil {
		c, err = c.Sign(signer, key.Public)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}
