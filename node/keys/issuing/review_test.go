package issuing

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestCertificateGetsTheNameThatWasGiven(t *testing.T) {
	t.Parallel()
	i, _ := newIssuing(t)
	key := i.made(t, NewKey{Label: "web"})
	for given, want := range map[string]string{"web": "CN=web", "": "CN=localhost"} {
		p, err := i.Preview(t.Context(), nodetest.Console, "CA", key,
			CertifyRequest{CertificateSpec: CertificateSpec{Use: ForTLS, Name: given, Hosts: []string{"localhost"}}})
		if err != nil || p.Subject != want {
			t.Errorf("%q gives %q: %v", given, p.Subject, err)
		}
	}
}

func TestKeyThatCannotDerive(t *testing.T) {
	t.Parallel()
	i, _ := newIssuing(t)
	for n, warns := range map[NewKey]bool{
		{Label: "a", Type: "ec-p521", Decrypt: true}: true,
		{Label: "b", Type: "ec-p521"}:                false,
		{Label: "c", Type: "ec-p256", Decrypt: true}: false,
	} {
		if made, err := i.Create(t.Context(), nodetest.Console, "CA", n); err != nil || strings.Contains(made.Limit, "cannot derive") != warns {
			t.Errorf("%+v: %q, %v", n, made.Limit, err)
		}
	}
}

func TestConfirmedImportRemovesAFalseIssuer(t *testing.T) {
	t.Parallel()
	m := newImporter(t)
	root := newCA(t, "Root", nil)
	if s := m.imports(m.signedBy(root, nil), root.cert); s.Problem != "" {
		t.Fatal(s.Problem)
	}

	token, err := m.slots.Token("CA")
	if err == nil {
		err = token.StoreCertificates(t.Context(), []hsm.Certificate{{ID: []byte("x"), Label: "x", DER: newCA(t, "Root", nil).cert.Raw}})
	}
	if err != nil {
		t.Fatal(err)
	}

	const says = "another certificate with the name of the issuer CN=Root"
	renewed := pemOf(m.signedBy(root, nil))
	err = m.Import(t.Context(), nodetest.Console, "CA", m.key, renewed)
	if s := m.status(t, m.key); err != nil || !s.FalseIssuer || !strings.Contains(s.Problem, says) {
		t.Errorf("a script that has not confirmed: %v, %q", err, s.Problem)
	}

	caller, review := nodetest.Consenting(nodetest.Console)
	err = m.Import(t.Context(), caller, "CA", m.key, renewed)
	s := m.status(t, m.key)
	if shown := fmt.Sprint(review.Take()); err != nil || !strings.Contains(shown, says) || s.Problem != "" || len(s.Chain) != 2 {
		t.Errorf("%v, %q; the review has %s", err, s.Problem, shown)
	}
}

// An earlier root of the same name stays if it is above another key, even through a CA whose key is elsewhere.
func TestIssuerOfAnotherKeyStays(t *testing.T) {
	t.Parallel()
	m := newImporter(t)
	oldRoot := newCA(t, "Root", nil)
	between := newCA(t, "Between", oldRoot)
	m.imports(m.signedBy(between, nil), between.cert, oldRoot.cert)

	other := importer{m.Issuing, t, m.made(t, NewKey{Label: "other"})}
	newRoot := newCA(t, "Root", nil)
	err := m.ImportWith(t.Context(), nodetest.Console, "CA", other.key, pemOf(other.signedBy(newRoot, nil), newRoot.cert), Consent{Confirm: true})
	if s := m.status(t, m.key); err != nil || len(s.Chain) != 3 || s.Problem != "" {
		t.Errorf("%v: %+v", err, s)
	}
}
