package register

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/situation"
)

var now = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

const (
	slot      = "Slot01"
	otherSlot = "Slot02"
)

// A world is a cluster of one node with two slots.
type world struct {
	*testing.T
	state    *state.State
	catalogs map[string]issuing.Catalog
	serial   int64
}

func newWorld(t *testing.T) *world {
	return &world{T: t, state: statetest.New(1, 2, 0, now), catalogs: map[string]issuing.Catalog{slot: {}, otherSlot: {}}}
}

type certificate struct {
	*issuing.Brief
	x   *x509.Certificate
	key *ecdsa.PrivateKey
}

// sign returns a certificate that expires after some days. A name that ends in "CA" is that of a CA, and a nil issuer gives a root.
func (w *world) sign(issuer *certificate, name string, days int, changes ...func(*x509.Certificate)) *certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		w.Fatal(err)
	}

	w.serial++
	c := &certificate{Brief: new(issuing.Brief), key: key,
		x: &x509.Certificate{SerialNumber: big.NewInt(0xabc000 + w.serial), Subject: pkix.Name{CommonName: name},
			NotBefore: now.AddDate(-1, 0, 0), NotAfter: now.AddDate(0, 0, days), IsCA: strings.HasSuffix(name, "CA"), BasicConstraintsValid: true}}
	for _, change := range changes {
		change(c.x)
	}
	if issuer == nil {
		issuer = c
	}

	der, err := x509.CreateCertificate(rand.Reader, c.x, issuer.x, key.Public(), issuer.key)
	if err == nil {
		c.x, err = x509.ParseCertificate(der)
	}
	if err == nil {
		err = c.UnmarshalBinary(der)
	}
	if err != nil {
		w.Fatal(err)
	}
	return c
}

func hosts(names ...string) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.DNSNames = names }
}

// hold puts a key with its certificate and some issuers on a token.
func (w *world) hold(slot string, c *certificate, chain ...*certificate) {
	summary := model.CertificateSummary{SHA256: c.SHA256, Subject: c.Subject, Name: c.Name, Serial: c.Serial, Issuer: c.Issuer, CAName: c.CAName,
		From: c.From, Until: c.Ends, CA: c.CA, KeyID: c.KeyID, Authority: c.Authority}
	w.state = statetest.WithKey(w.state, slot, "node1", model.Held{Fingerprint: c.Key, Class: model.PrivateKey, Label: "key" + c.Serial, Certificates: 1,
		Certs: model.NewCerts([]string{c.SHA256}), Summaries: model.ListOf(summary)})
	for _, read := range append(chain, c) {
		w.catalogs[slot].Add(read.Brief)
	}
}

// record records that a CA has signed a certificate, which is kept whole or by its main fields.
func (w *world) record(ca, c *certificate, whole bool) {
	w.state.Issued = append(w.state.Issued, model.IssuedCertificate{Slot: slot, Key: ca.Key, Issuer: c.Issuer, Serial: c.Serial, Subject: c.Subject,
		Until: c.Ends, CA: c.CA, Time: c.From})
	if whole {
		w.keep(ca, model.KeptIssued, c)
	}
}

func (w *world) keep(key *certificate, as string, c *certificate) {
	w.state.Certificates = append(w.state.Certificates, model.CertificateRecord{Slot: slot, Key: key.Key, As: as, DER: [][]byte{c.x.Raw}, Time: c.From})
}

func (w *world) revoke(ca, c *certificate, reason int) {
	l := w.state.CRLs[ca.Key]
	l.Slot = slot
	l.Key = ca.Key
	l.Revocations = append(l.Revocations, model.Revocation{Issuer: c.Issuer, Serial: c.Serial, Reason: reason, Time: now})
	w.state.CRLs = statetest.Set(w.state.CRLs, ca.Key, l)
}

func (w *world) register() *Register {
	return Of(new(situation.Source).Complete(func() *situation.Situation {
		return &situation.Situation{Now: now, Node: "node1", State: w.state, Catalogs: w.catalogs, Seen: map[string]acts.Seen{"node1": {Answers: true}}}
	}))
}

// lists checks the selected certificates in the order of ByExpiry. Each is written as its name and the result of describe.
func (w *world) lists(f Filter, describe func(*Certificate) string, want ...string) {
	w.Helper()
	list := w.register().Select(f)
	slices.SortStableFunc(list, ByExpiry)

	var got []string
	for _, c := range list {
		got = append(got, c.Name+" "+describe(c))
	}
	if !slices.Equal(got, want) {
		w.Errorf("%+v:\ngot  %q\nwant %q", f, got, want)
	}
}

func stateOf(c *Certificate) string { return string(c.State) }
func kind(c *Certificate) string    { return string(c.Kind) }

func (w *world) hasGaps(f Filter, want ...string) {
	w.Helper()
	r := w.register()
	r.Select(f)

	var got []string
	for _, g := range r.Gaps(f) {
		got = append(got, g.Code)
	}
	if !slices.Equal(got, want) {
		w.Errorf("%+v: the gaps are %q, want %q", f, got, want)
	}
}

func TestStates(t *testing.T) {
	w := newWorld(t)
	ca := w.sign(nil, "Root CA", 7000)
	w.hold(slot, ca)
	w.keep(ca, model.KeptEarlier, w.sign(nil, "Earlier CA", 50))
	w.keep(ca, model.KeptLatest, ca)

	for name, days := range map[string]int{"old": -31, "lapsed": -1, "soon": 10, "later": 100} {
		w.record(ca, w.sign(ca, name, days), false)
	}
	w.record(ca, w.sign(ca, "future", 200, func(c *x509.Certificate) { c.NotBefore = now.AddDate(0, 0, 1) }), true)

	stolen := w.sign(ca, "stolen", 1)
	held := w.sign(ca, "held", 2)
	w.record(ca, stolen, false)
	w.record(ca, held, false)
	w.revoke(ca, stolen, 1)
	w.revoke(ca, held, model.ReasonHold)

	placeholder := w.sign(nil, "java", 9000)
	placeholder.Placeholder = true
	w.hold(otherSlot, placeholder)

	w.lists(Filter{}, stateOf, "lapsed expired", "soon expiring", "later valid", "future not-yet-valid", "Root CA valid",
		"Earlier CA replaced", "held on-hold", "stolen revoked", "old expired", "java placeholder")
	w.lists(Filter{Days: 100}, stateOf, "lapsed expired", "soon expiring", "later valid")
	w.lists(Filter{Show: ShowDue}, stateOf, "lapsed expired", "soon expiring", "old expired")
	w.lists(Filter{Show: "on-hold"}, func(c *Certificate) string { return fmt.Sprint(c.Revocable) }, "held true")
	w.lists(Filter{Show: "revoked"}, func(c *Certificate) string { return fmt.Sprint(c.Revocable) }, "stolen false")
	w.lists(Filter{Slot: otherSlot}, kind, "java key")
	w.hasGaps(Filter{})
}

func TestEachCertificateIsListedOnce(t *testing.T) {
	w := newWorld(t)
	root := w.sign(nil, "Root CA", 7000)
	sub := w.sign(root, "Sub CA", 3000)
	w.hold(slot, root)
	w.hold(otherSlot, sub, root)
	w.record(root, sub, true)
	w.record(root, w.sign(root, "mail", 90), true)

	w.lists(Filter{}, kind, "mail signed", "Sub CA key", "Root CA key")
	w.lists(Filter{Slot: slot, Show: string(Signed)}, kind, "mail signed", "Sub CA key")
}

func TestRenewalOfASignedCertificate(t *testing.T) {
	w := newWorld(t)
	ca := w.sign(nil, "Root CA", 7000)
	w.hold(slot, ca)
	stolen := w.sign(ca, "stolen", 303)
	w.revoke(ca, stolen, 1)
	for _, c := range []*certificate{
		w.sign(ca, "renewed", 1, hosts("a")), w.sign(ca, "renewed", 301, hosts("a", "b")),
		w.sign(ca, "narrowed", 2, hosts("a", "b")), w.sign(ca, "narrowed", 302, hosts("a")),
		w.sign(ca, "lapsed", -1), w.sign(ca, "lapsed", 305),
		w.sign(ca, "stolen", 3), stolen,
		w.sign(ca, "Rekeyed CA", 4), w.sign(ca, "Rekeyed CA", 304),
	} {
		w.record(ca, c, true)
	}

	// A server may still use the renewed one.
	w.lists(Filter{Days: 30}, func(c *Certificate) string { return fmt.Sprintf("%s %t %t", c.State, c.Revocable, c.HasLater) },
		"renewed expiring true true", "narrowed expiring true false", "stolen expiring true false", "Rekeyed CA expiring true false")
	w.lists(Filter{Show: string(Replaced)}, stateOf, "lapsed replaced")
}

func TestPlaceholderLeavesNoEntry(t *testing.T) {
	w := newWorld(t)
	dummy := w.sign(nil, "Dummy cert for web", 9000)
	web := w.sign(nil, "web", 90)
	w.hold(slot, web)
	w.keep(web, model.KeptEarlier, dummy)

	w.lists(Filter{}, stateOf, "web valid")
}

func TestIssuerNeedsProof(t *testing.T) {
	w := newWorld(t)
	ours := w.sign(nil, "Root CA", 7000)
	twin := w.sign(nil, "Root CA", 6000)
	w.hold(slot, ours)
	w.hold(slot, w.sign(ours, "by identifier", 101))
	w.hold(slot, w.sign(twin, "by a twin", 102))

	anonymous := *ours.x
	anonymous.SubjectKeyId = nil
	withoutID := &certificate{x: &anonymous, key: ours.key}
	recorded := w.sign(withoutID, "by record", 103)
	w.hold(slot, recorded)
	w.record(ours, recorded, false)
	w.hold(slot, w.sign(withoutID, "by name only", 104))

	w.lists(Filter{Days: 200}, func(c *Certificate) string {
		return fmt.Sprint(c.Issuer.Name, " ", c.Issuer.Key == ours.Key, c.Revocable)
	},
		"by identifier Root CA true true", "by a twin Root CA false false", "by record Root CA true true", "by name only Root CA false false")
}

func TestTree(t *testing.T) {
	w := newWorld(t)
	foreign := w.sign(nil, "Foreign CA", 7000)
	sub := w.sign(foreign, "Sub CA", 3000)
	w.hold(slot, sub, foreign)
	w.record(sub, w.sign(sub, "Remote CA", 1000), false)
	w.record(sub, w.sign(sub, "Ancient CA", -100), false)
	w.hold(slot, w.sign(w.sign(nil, "Absent CA", 7000), "Orphan CA", 1000))
	w.hold(slot, w.sign(nil, "server", 100), w.sign(nil, "Unrelated CA", 100))

	var got []string
	for _, a := range w.register().Authorities() {
		got = append(got, fmt.Sprint(a.Depth, " ", a.Name, " by ", a.Issuer.Name, " ", a.SelfSigned))
	}
	want := []string{"0 Foreign CA by Foreign CA true", "1 Sub CA by Foreign CA false", "2 Remote CA by Sub CA false", "0 Orphan CA by Absent CA false"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestSearch(t *testing.T) {
	w := newWorld(t)
	ca := w.sign(nil, "Root CA", 7000)
	w.hold(slot, ca)
	mail := w.sign(ca, "Mail, Inc.", 90, hosts("imap.example.com"))
	w.record(ca, mail, false)
	w.record(ca, w.sign(ca, "web", 91, hosts("www.example.com")), true)

	w.lists(Filter{Text: "mail"}, kind, "Mail, Inc. signed")
	w.lists(Filter{Text: "serial=00AB:C0:02"}, kind, "Mail, Inc. signed")
	w.lists(Filter{Text: "WWW.example"}, kind, "web signed")
	w.lists(Filter{Text: "imap"}, kind)
	w.hasGaps(Filter{Text: "imap"}, "names")

	w.state.Audit = []model.Entry{
		{Act: issueAct, ActID: "1", Result: model.Started, Detail: "for a request | Alternative names: DNS:imap.example.com, IP:::1 (before: DNS:pop) | Digest: 0"},
		{Act: issueAct, ActID: "1", Result: model.Done, Detail: "serial number abc002, valid from 2026-01-01T00:00:00Z until " + mail.Ends.Format(time.RFC3339)},
	}
	w.lists(Filter{Text: "imap"}, func(c *Certificate) string { return fmt.Sprint(c.Hosts) }, "Mail, Inc. [imap.example.com ::1]")
	w.hasGaps(Filter{Text: "imap"})
}

func TestGaps(t *testing.T) {
	w := newWorld(t)
	ca := w.sign(w.sign(nil, "Root CA", 7000), "Sub CA", 3000)
	w.hold(slot, ca)
	w.keep(ca, model.KeptIssued, w.sign(ca, "early", 10))
	w.hasGaps(Filter{}, "upgrade")

	w.state.Issued = make([]model.IssuedCertificate, model.MaxIssued)
	w.state.Backup.After = &model.Restored{Time: now}
	w.state.Forced = []model.Forced{{Time: now}, {Time: now.Add(time.Hour)}}
	w.state.Backup.Rollback.Time = now.Add(2 * time.Hour)
	w.hasGaps(Filter{}, "full", "restore", "recovery", "rollback")
	w.hasGaps(Filter{Slot: otherSlot})
}

func TestClosedSlot(t *testing.T) {
	w := newWorld(t)
	ca := w.sign(w.sign(nil, "Root CA", 7000), "Sub CA", 3000)
	w.hold(slot, ca)
	w.record(ca, w.sign(ca, "mail", 90), false)
	w.state.Slots[slot].Seats["node1"] = model.Seat{Node: "node1"}
	w.catalogs = nil

	w.lists(Filter{}, func(c *Certificate) string { return fmt.Sprint(c.Unchecked, c.Revocable) }, "mail false true", "Sub CA true false")
	w.hasGaps(Filter{}, "closed", "unread")
}

func TestIsolatedSlot(t *testing.T) {
	w := newWorld(t)
	ca := w.sign(nil, "Root CA", 7000)
	web := w.sign(ca, "web", 90)
	w.hold(slot, ca)
	w.hold(otherSlot, web)
	w.record(ca, web, true)
	w.record(ca, w.sign(ca, "secret", 90), true)

	isolated := w.state.Slots[slot]
	isolated.Isolated = true
	w.state.Slots[slot] = isolated
	w.state = new(views.Cache).For(w.state, model.Actor{Kind: model.ByAccount, Name: "stranger"})
	delete(w.catalogs, slot)

	w.lists(Filter{}, func(c *Certificate) string {
		return fmt.Sprintf("%+v", *c.Issuer)
	}, "web {Name:Root CA Subject:CN=Root CA Slot: Key: Label: revokes:false}")
}

func TestCommonName(t *testing.T) {
	for subject, want := range map[string]string{
		"": "", "O=a": "", "CN=a,O=b": "a", `O=x\,CN=y,CN=b\, c+UID=1`: "b, c", `CN=a\\,O=b`: `a\`, `CN=a\0a`: `a\0a`, `CN=cut\`: `cut\`,
	} {
		if got := commonName(subject); got != want {
			t.Errorf("%s has the common name %q, want %q", subject, got, want)
		}
	}
}

func TestBelowARevokedCA(t *testing.T) {
	w := newWorld(t)
	root := w.sign(nil, "Root CA", 7000)
	sub := w.sign(root, "Sub CA", 3000)
	w.hold(slot, root)
	w.hold(slot, sub)
	w.hold(otherSlot, w.sign(sub, "held", 5))
	w.record(sub, w.sign(sub, "signed", 6), false)
	w.record(root, w.sign(root, "other", 7), true)
	w.revoke(root, sub, 4)

	w.lists(Filter{}, stateOf, "held issuer-revoked", "other expiring", "Sub CA revoked", "Root CA valid", "signed issuer-revoked")
	w.lists(Filter{Days: 10}, stateOf, "other expiring")

	s := w.register().s
	var kinds []string
	for _, p := range s.Problems() {
		if strings.HasPrefix(p.Kind, "certificate_") {
			kinds = append(kinds, p.Kind)
		}
	}
	slices.Sort(kinds)
	if !slices.Equal(kinds, []string{"certificate_issuer_revoked", "certificate_revoked"}) {
		t.Errorf("the problems are %q", kinds)
	}
}
