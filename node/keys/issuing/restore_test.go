package issuing

import (
	"crypto/x509"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/nodetest"
)

func TestCertificateFromAnotherClustersBackup(t *testing.T) {
	t.Parallel()
	m := newImporter(t)
	m.certified(t, m.key, CertifyRequest{Placeholder: true})
	root := newCA(t, "Root", nil)
	own := m.signedBy(root, func(*x509.Certificate) {})
	restore := func(issuer *otherCA) error {
		return m.RestoreCertificate(t.Context(), nodetest.Console, "CA", m.key, [][]byte{own.Raw, issuer.cert.Raw}, true)
	}

	if err := restore(newCA(t, "Root", nil)); err == nil || !strings.Contains(err.Error(), "the chain is broken") {
		t.Errorf("with a false issuer: %v", err)
	}
	if err := restore(root); err != nil {
		t.Fatal(err)
	}
	if s := m.status(t, m.key); !s.HasRealCertificate() || len(s.Chain) != 2 {
		t.Errorf("the placeholder is not replaced: %+v", s)
	}
}
