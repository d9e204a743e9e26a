package issuing

import (
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

// An importer brings certificates of another CA to a key.
type importer struct {
	*Issuing
	t   *testing.T
	key string
}

func newImporter(t *testing.T) importer {
	i, _ := newIssuing(t)
	return importer{i, t, i.made(t, NewKey{Label: "key"})}
}

// signedBy returns a CA certificate for the key, with some changes.
func (m importer) signedBy(ca *otherCA, change func(*x509.Certificate)) *x509.Certificate {
	m.t.Helper()
	h, err := m.find(m.t.Context(), "CA", m.key)
	if err != nil {
		m.t.Fatal(err)
	}

	public, err := x509.ParsePKIXPublicKey(h.key.Public)
	if err != nil {
		m.t.Fatal(err)
	}

	c := &x509.Certificate{
		SerialNumber:          identity.SerialNumber(),
		Subject:               pkix.Name{CommonName: "Issuing"},
		SubjectKeyId:          []byte{1},
		NotBefore:             ca.cert.NotBefore,
		NotAfter:              time.Now().AddDate(1, 0, 0),
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLen:            2,
	}
	if change != nil {
		change(c)
	}
	return ca.sign(m.t, c, public)
}

func (m importer) try(consent Consent, list ...*x509.Certificate) error {
	return m.ImportWith(m.t.Context(), nodetest.Console, "CA", m.key, pemOf(list...), consent)
}

func (m importer) imports(list ...*x509.Certificate) Status {
	m.t.Helper()
	if err := m.try(Consent{}, list...); err != nil {
		m.t.Fatal(err)
	}
	return m.status(m.t, m.key)
}

func lastYear(c *x509.Certificate) {
	c.NotBefore = time.Now().AddDate(-2, 0, 0)
	c.NotAfter = time.Now().AddDate(-1, 0, 0)
}

func TestImportAsksForConfirmation(t *testing.T) {
	t.Parallel()
	m := newImporter(t)
	root := newCA(t, "Root", nil)
	if s := m.imports(m.signedBy(root, lastYear), root.cert); !s.Chain[0].Expired || len(s.Chain) != 2 {
		t.Errorf("an expired certificate: %+v", s)
	}

	good := m.imports(m.signedBy(root, nil)).Chain[0]
	for says, change := range map[string]func(*x509.Certificate){
		"becomes a key for other purposes": func(c *x509.Certificate) {
			c.IsCA = false
			c.MaxPathLen = 0
		},
		"the subject changes":             func(c *x509.Certificate) { c.Subject.CommonName = "Another" },
		"the key identifier changes":      func(c *x509.Certificate) { c.SubjectKeyId = []byte{2} },
		"the path length is reduced to 1": func(c *x509.Certificate) { c.MaxPathLen = 1 },
		"the name constraints change":     func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"example.com"} },
		"may no longer sign certificates": func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageCRLSign },
		"replaces one that is valid":      lastYear,
	} {
		c := m.signedBy(root, change)
		if u, ok := errors.AsType[*Unconfirmed](m.try(Consent{}, c)); !ok || !strings.Contains(u.Error(), says) || u.Before.SHA256 != good.SHA256 {
			t.Errorf("%s: %v", says, u)
		}
		if err := m.try(Consent{Confirm: true, Replaces: NoCertificate}, c); !errors.Is(err, model.Changed) {
			t.Errorf("%s, confirmed for another certificate: %v", says, err)
		}
	}

	impostor := newCA(t, "Issuing", nil)
	if err := m.try(Consent{Confirm: true}, m.signedBy(impostor, nil)); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "not signed by its own key") {
		t.Errorf("a certificate that only claims to be self-signed: %v", err)
	}

	server := m.signedBy(root, func(c *x509.Certificate) {
		c.IsCA = false
		c.MaxPathLen = 0
	})

	if err := m.try(Consent{Confirm: true, Replaces: good.SHA256}, server); err != nil {
		t.Fatal(err)
	}
	if s := m.status(t, m.key); s.Chain[0].CA || len(s.Earlier) != 2 || s.Earlier[0].SHA256 != good.SHA256 ||
		s.Earlier[0].ChainPEM != good.PEM+string(pemOf(root.cert)) || !s.Earlier[1].Expired {
		t.Fatalf("after the import: %+v", s)
	}
	if _, asks := errors.AsType[*Unconfirmed](m.PutBack(t.Context(), nodetest.Console, "CA", m.key, good.SHA256[:8], Consent{})); !asks {
		t.Error("putting back changes the purpose without confirmation")
	}
	if err := m.PutBack(t.Context(), nodetest.Console, "CA", m.key, good.SHA256[:8], Consent{Confirm: true}); err != nil {
		t.Fatal(err)
	}

	if s := m.status(t, m.key); s.Chain[0].SHA256 != good.SHA256 || len(s.Earlier) != 2 || s.Earlier[0].CA {
		t.Errorf("after it was put back: %+v", s)
	}
}

func TestIssuerAlone(t *testing.T) {
	t.Parallel()
	m := newImporter(t)
	root := newCA(t, "Root", nil)
	middle := newCA(t, "Middle", root)

	again := func(ca *otherCA, years int) *x509.Certificate {
		c := *ca.cert
		c.SerialNumber = identity.SerialNumber()
		c.NotBefore = time.Now().AddDate(-2, 0, 0)
		c.NotAfter = time.Now().AddDate(years, 0, 0)
		return root.sign(t, &c, &ca.key.PublicKey)
	}

	own := m.signedBy(middle, nil)
	if s := m.imports(own, again(middle, -1), root.cert); !strings.Contains(s.Problem, "CN=Middle expired") || s.ChainPEM() != string(pemOf(own)) {
		t.Errorf("under an expired issuer: %+v", s)
	}

	renewed := again(middle, 3)
	newRoot := again(root, 9)
	m.imports(renewed)
	if s := m.imports(newRoot); s.ChainPEM() != string(pemOf(own, renewed, newRoot)) || s.Problem != "" || len(s.Earlier) > 0 {
		t.Errorf("with renewed issuers: %+v", s)
	}

	for says, c := range map[string]*x509.Certificate{
		"already in the chain": renewed,
		"the chain keeps":      again(middle, 2),
		"the chain is broken":  newCA(t, "Middle", root).cert,
	} {
		if err := m.try(Consent{}, c); !acts.IsRefusal(err) || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", says, err)
		}
	}
}

// A recordless cluster has no leader when a certificate is to be recorded.
type recordless struct{ acts.Replica }

func (a recordless) Apply(ctx context.Context, cmd commands.Command, caller callers.Caller) (uint64, error) {
	if _, keeps := cmd.(*commands.KeepCertificate); keeps {
		return 0, model.NoLeader
	}
	return a.Replica.Apply(ctx, cmd, caller)
}

// Earlier versions kept records on the node. They are shown, and move to the cluster with the next one.
func TestLocalRecords(t *testing.T) {
	t.Parallel()
	m := newImporter(t)
	root := newCA(t, "Root", nil)
	current := m.h.Cluster
	m.imports(m.signedBy(root, nil))

	first := m.signedBy(root, nil)
	stored := model.CertificateRecords{{Slot: "CA", Key: m.key, As: model.KeptEarlier, DER: [][]byte{first.Raw}}}
	if err := m.h.Store.Put(store.Certificates, "CA/"+m.key, stored); err != nil {
		t.Fatal(err)
	}
	if s := m.status(t, m.key); len(s.Earlier) != 1 || !s.Earlier[0].Local {
		t.Fatalf("earlier: %+v", s.Earlier)
	}

	m.h.Cluster = recordless{current}
	before := m.status(t, m.key).Chain[0].SHA256
	if err := m.try(Consent{}, m.signedBy(root, nil)); !errors.Is(err, model.NoLeader) || m.status(t, m.key).Chain[0].SHA256 != before {
		t.Errorf("a certificate was replaced without a record: %v", err)
	}
	m.h.Cluster = current
	if s := m.imports(m.signedBy(root, nil)); len(s.Earlier) != 2 || s.Earlier[1].Local || s.Earlier[1].SHA256 != keyforms.Digest(first.Raw) {
		t.Errorf("after the next record: %+v", s.Earlier)
	}
}

// A key that is restored from a backup has the certificate of that time.
func TestRenewedCertificateOutlivesItsToken(t *testing.T) {
	t.Parallel()
	m := newImporter(t)
	root := newCA(t, "Root", nil)
	old := m.signedBy(root, nil)
	m.imports(old, root.cert)
	renewed := m.signedBy(root, func(c *x509.Certificate) { c.NotAfter = c.NotAfter.Add(time.Hour) })
	if s := m.imports(renewed); len(s.Earlier) != 1 {
		t.Errorf("the history has the current certificate: %+v", s.Earlier)
	}

	h, err := m.find(t.Context(), "CA", m.key)
	if err == nil {
		err = adapt(t.Context(), h.token, hsm.Adaptation{Key: h.key, Beside: [][]byte{renewed.Raw}, Replaced: [][]byte{renewed.Raw},
			Like: hsm.Incoming{Key: h.key, Certificates: []hsm.Certificate{{ID: h.key.ID, Label: "key", DER: old.Raw}}}})
	}
	if err != nil {
		t.Fatal(err)
	}
	if s := m.status(t, m.key); len(s.Earlier) != 1 || s.Earlier[0].SHA256 != keyforms.SHA256(renewed.Raw) {
		t.Errorf("the history lacks the renewed certificate: %+v", s.Earlier)
	}
}

// A key that was never renewed has no history, but its issuer has a record of its certificate.
func TestVanishedCertificateComesFromItsIssuer(t *testing.T) {
	t.Parallel()
	i, _ := newIssuing(t)
	root := i.made(t, NewKey{Label: "root"})
	i.certified(t, root, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Root"}})
	web := i.made(t, NewKey{Label: "web", Kind: model.UseOther})
	mail := i.made(t, NewKey{Label: "mail", Kind: model.UseOther})
	for _, key := range []string{web, mail} {
		i.certified(t, key, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForTLS, Hosts: []string{"example.com"}}, IssuerKey: root})
	}

	before := i.status(t, web)
	if len(before.Earlier) > 0 {
		t.Errorf("before it has vanished: %+v", before.Earlier)
	}

	held := model.Held{Fingerprint: web, Summaries: model.ListOf(model.CertificateSummary{SHA256: before.Chain[0].SHA256})}
	s := &state.State{
		Certificates: i.h.State().Certificates,
		Uncertified:  map[string]model.Vanished{web + " CA": {Slot: "CA", Key: held}},
		Keys:         map[string]map[string]model.Inventory{"CA": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{web: {Fingerprint: web}})}},
	}

	earlier := i.withIssuersCopy(nil, s, "CA", web)
	if len(earlier) != 1 || earlier[0].ChainPEM != before.ChainPEM() {
		t.Fatalf("after it has vanished: %+v", earlier)
	}
	if again := i.withIssuersCopy(earlier, s, "CA", web); len(again) != 1 {
		t.Errorf("it is listed %d times", len(again))
	}
}

func TestPutBackAndIssuedCertificates(t *testing.T) {
	t.Parallel()
	i, _ := newIssuing(t)
	root := i.made(t, NewKey{Label: "root"})
	i.certified(t, root, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Root", Days: 100}})
	i.certified(t, root, CertifyRequest{CertificateSpec: CertificateSpec{Days: 1000}})
	sub := i.made(t, NewKey{Label: "sub"})
	i.certified(t, sub, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Sub", Days: 500, Terms: withCRL}, IssuerKey: root})
	s := i.status(t, root)

	err := i.PutBack(t.Context(), nodetest.Console, "CA", root, s.Issued[0].SHA256, Consent{})
	if !errors.Is(err, model.NotFound) || !strings.Contains(err.Error(), "was issued by this key") {
		t.Errorf("putting back an issued certificate: %v", err)
	}

	caller, review := nodetest.Consenting(nodetest.Console)
	err = i.PutBack(t.Context(), caller, "CA", root, s.Earlier[0].SHA256, Consent{})
	shown := fmt.Sprint(review.Take())
	if err != nil || !strings.Contains(shown, "but that of CN=Sub") {
		t.Errorf("%v; the review has %s", err, shown)
	}
}
