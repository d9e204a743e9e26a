package node

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/syncpkg"
)

// giveCertificate puts a new self-signed certificate beside a key, as a program would.
func giveCertificate(t *testing.T, m *Member, slot, id string) hsm.Certificate {
	t.Helper()
	token, err := m.Slots.Token(slot)
	if err != nil {
		t.Fatal(err)
	}
	o, err := token.Objects(t.Context(), 0, false)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return string(k.ID) == id })
	if i < 0 {
		t.Fatalf("there is no key %q", id)
	}
	signer, err := token.Signer(o.Keys[i])
	if err != nil {
		t.Fatal(err)
	}
	serial, _ := rand.Int(rand.Reader, big.NewInt(1<<40))
	template := &x509.Certificate{SerialNumber: serial, Subject: pkix.Name{CommonName: id}, NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, signer.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	c := hsm.Certificate{ID: []byte(id), Label: id, DER: der}
	if err := token.StoreCertificates(t.Context(), []hsm.Certificate{c}); err != nil {
		t.Fatal(err)
	}
	return c
}

// testLaterCertificate: a certificate that came to a key after the key had travelled is added where the key is already, beside
// the one that stands there.
func testLaterCertificate(t *testing.T, a, b *Member, id string) {
	// Both nodes learn of one before the other is created, since of two at once either may count as the earlier one.
	give := func(m *Member) hsm.Certificate {
		c := giveCertificate(t, m, "demo", id)
		for _, other := range []*Member{a, b} {
			nodetest.Eventually(t, other.Name()+" knows of the certificate on "+m.Name(), func() bool {
				return slices.ContainsFunc(slices.Collect(other.State().Keys["demo"][m.Name()].List().Values()), func(h model.Held) bool {
					return h.Certs == keyforms.Certs([]hsm.Certificate{c})
				})
			})
		}
		return c
	}
	own := give(b)
	came := give(a)
	file := resealed(t, a, b, func(*syncpkg.Header) {})
	for _, first := range []bool{true, false} {
		s, err := b.Sync.Stage(t.Context(), console.Actor, bytes.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		p, err := b.Sync.Preview(t.Context(), console.Actor, s.SHA256)
		if err != nil {
			t.Fatal(err)
		}
		told := slices.ContainsFunc(p.Keys, func(k keysync.PreviewKey) bool {
			return k.Action == keysync.ActionSkip && strings.Contains(k.Why, "1 certificate added")
		})
		job, err := b.Sync.Import(t.Context(), console, s.SHA256)
		done, err := finish(t, b, job, err)
		if err != nil || done.Report.Imported != 0 || done.Report.There != len(p.Keys) {
			t.Fatalf("%+v, %v", done.Report, err)
		}
		if first && done.Report.Updated == 0 {
			t.Errorf("the report does not count the key that got a certificate: %+v", done.Report)
		}
		said := slices.ContainsFunc(done.Log, func(l acts.JobLine) bool { return strings.Contains(l.Text, "1 certificate added to it") })
		if told != (p.Certificates == 1) || told != first || said != first {
			t.Errorf("foretold %v, told %v; want both %v", told, said, first)
		}
		o, err := b.Sync.Here(t.Context(), "demo")
		if err != nil {
			t.Fatal(err)
		}
		var beside []hsm.Certificate
		for _, c := range o.Certificates {
			if string(c.ID) == id {
				beside = append(beside, c)
			}
		}
		if len(beside) != 2 || keyforms.Certs(beside) != keyforms.Certs([]hsm.Certificate{own, came}) {
			t.Errorf("%d certificates stand beside the key, want both", len(beside))
		}
	}
	nodetest.Eventually(t, "the cluster knows of both", func() bool {
		for h := range b.State().Keys["demo"][b.Name()].List().Values() {
			if h.Certificates == 2 {
				return true
			}
		}
		return false
	})
}

// testCertificatesAlone brings certificates for a key that the receiver has, and for one that it has not.
func testCertificatesAlone(t *testing.T, from, to *Member, there hsm.Key) {
	c := giveCertificate(t, from, "demo", string(there.ID))
	pk, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	absent := there
	absent.ID, absent.Label = []byte("absent"), "absent"
	if absent.Public, err = x509.MarshalPKIXPublicKey(&pk.PublicKey); err != nil {
		t.Fatal(err)
	}
	file := resealed(t, from, to, func(*syncpkg.Header) {}, func(content *syncpkg.Content) {
		var keys []syncpkg.Key
		for _, k := range []hsm.Key{there, absent} {
			p := keyforms.Packaged(k)
			p.Certificates = []syncpkg.Certificate{{Label: c.Label, DER: c.DER}}
			keys = append(keys, p)
		}
		*content = syncpkg.Certificates(keys)
	})
	s, err := to.Sync.Stage(t.Context(), console.Actor, bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	if p, err := to.Sync.Preview(t.Context(), console.Actor, s.SHA256); err != nil || p.There != 1 || p.Refused != 1 || p.New+p.Conflict != 0 {
		t.Errorf("preview: %+v, %v", p, err)
	}
	job, err := to.Sync.Import(t.Context(), console, s.SHA256)
	done, err := finish(t, to, job, err)
	if err == nil || done.Report == nil || done.Report.There != 1 || done.Report.Failed != 1 || !strings.Contains(done.Report.Keys[1].Error, "not on the token") {
		t.Fatalf("%+v, %v", done.Report, err)
	}
	o, err := to.Sync.Here(t.Context(), "demo")
	if err != nil {
		t.Fatal(err)
	}
	var beside []string
	for _, have := range o.Certificates {
		if bytes.Equal(have.DER, c.DER) {
			beside = append(beside, string(have.ID))
		}
	}
	if !slices.Equal(beside, []string{string(there.ID)}) {
		t.Errorf("the certificate stands beside %q", beside)
	}
}

// testCertificatePackage: a person makes a package with a renewed certificate, for a node that has the key. The key itself
// cannot leave its token any more.
func testCertificatePackage(t *testing.T, a, b *Member, id string) {
	token, err := a.Slots.Token("demo")
	if err != nil {
		t.Fatal(err)
	}
	o, err := token.Objects(t.Context(), 0, false)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return string(k.ID) == id })
	if _, err := token.Seal(t.Context(), o.Keys[i:i+1]); err != nil {
		t.Fatal(err)
	}
	renewed := giveCertificate(t, a, "demo", id)
	if _, err := a.Sync.Build(t.Context(), console, "demo", nil, id); !acts.IsRefusal(err) {
		t.Errorf("a package with a sealed key that the other node has: %v", err)
	}
	job, err := a.Sync.BuildCertificates(t.Context(), console, "demo", nil, id)
	built, err := finish(t, a, job, err)
	if err != nil {
		t.Fatal(err)
	}
	s, err := a.Sync.Get(built.Result)
	if err != nil {
		t.Fatal(err)
	}
	if s, err = b.Sync.Stage(t.Context(), console.Actor, bytes.NewReader(bytesOf(t, a, s))); err != nil {
		t.Fatal(err)
	}
	job, err = b.Sync.Import(t.Context(), console, s.SHA256)
	if done, err := finish(t, b, job, err); err != nil || done.Report.There != 1 {
		t.Fatalf("%+v, %v", done.Report, err)
	}
	there, err := b.Sync.Here(t.Context(), "demo")
	if err != nil || !slices.ContainsFunc(there.Certificates, func(c hsm.Certificate) bool { return bytes.Equal(c.DER, renewed.DER) && string(c.ID) == id }) {
		t.Errorf("the certificate does not stand beside the key, %v", err)
	}
	nodetest.Eventually(t, "nothing is left to send", func() bool {
		_, err := a.Sync.BuildCertificates(t.Context(), console, "demo", []string{b.Name()})
		return acts.IsRefusal(err) && strings.Contains(err.Error(), "nothing to send")
	})
}
