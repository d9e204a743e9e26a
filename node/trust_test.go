package node

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math/big"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/journal"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/syncpkg"
)

// issued makes a certificate of a node, or of an owner where parent is nil.
func issued(t testing.TB, name string, parent *x509.Certificate, public crypto.PublicKey, signer crypto.Signer, from, to time.Time) *x509.Certificate {
	t.Helper()
	c := &x509.Certificate{SerialNumber: big.NewInt(from.Unix()), Subject: pkix.Name{CommonName: name}, NotBefore: from, NotAfter: to,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature, BasicConstraintsValid: true, IsCA: true, MaxPathLenZero: parent != nil}
	if parent == nil {
		parent = c
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, public, signer)
	if err != nil {
		t.Fatal(err)
	}
	made, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return made
}

// issuedTo makes a certificate that names a device, for a year and as a CA or not.
func issuedTo(t testing.TB, name, serial string, parent *x509.Certificate, public crypto.PublicKey, signer crypto.Signer, ca bool) *x509.Certificate {
	t.Helper()
	c := &x509.Certificate{SerialNumber: big.NewInt(7), Subject: pkix.Name{CommonName: name, SerialNumber: serial}, NotBefore: time.Now().Add(-time.Minute),
		NotAfter: time.Now().AddDate(11, 0, 0),
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature, BasicConstraintsValid: true, IsCA: ca, MaxPathLenZero: ca}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, public, signer)
	if err != nil {
		t.Fatal(err)
	}
	made, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return made
}

func TestJudgeCertificate(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	owner, other, pik := newP521(t), newP521(t), newP521(t)
	poc := issued(t, "owner", nil, owner.Public(), owner, now.Add(-day), now.Add(5000*day))
	twin := issued(t, "owner", nil, other.Public(), other, now.Add(-day), now.Add(5000*day))
	stranger := issued(t, "stranger", nil, other.Public(), other, now.Add(-day), now.Add(5000*day))
	pic := issued(t, "node1", poc, pik.Public(), owner, now.Add(-time.Hour), now.Add(1000*day))
	for _, c := range []struct {
		what string
		cert *x509.Certificate
		now  time.Time
		want CertState
		says string
	}{
		{"good", pic, now, CertValid, ""},
		{"in its first second", pic, pic.NotBefore, CertValid, ""},
		{"a second too early", pic, pic.NotBefore.Add(-time.Second), CertNotYet, "compare the clocks"},
		{"91 days before its end", pic, pic.NotAfter.Add(-91 * day), CertValid, ""},
		{"89 days before its end", pic, pic.NotAfter.Add(-89 * day), CertExpiring, "renew it there"},
		{"in its last second", pic, pic.NotAfter, CertExpiring, ""},
		{"after its end", pic, pic.NotAfter.Add(time.Second), CertExpired, "the time here is 2028"},
		{"a day after its end", pic, pic.NotAfter.Add(day), CertExpired, `run "keyferry identity renew" on the node with the owner key`},
		{"by an owner of the same name", issued(t, "node1", twin, pik.Public(), other, now, now.Add(day)), now, CertForeign, "another owner key of the same name"},
		{"by another owner", issued(t, "node1", stranger, pik.Public(), other, now, now.Add(day)), now, CertForeign, "CN=stranger"},
		{"by itself", issued(t, "node1", nil, pik.Public(), pik, now, now.Add(day)), now, CertForeign, "was not issued by the owner"},
		{"under an owner that ended", issued(t, "node1", poc, pik.Public(), owner, now, now.Add(9000*day)), now.Add(6000 * day), CertExpired,
			"no longer valid: the owner certificate expired"},
		{"the owner", poc, now, CertValid, ""},
		{"the owner near its end", poc, poc.NotAfter.Add(-day), CertExpiring, "replace the owner"},
		{"the owner after its end", poc, poc.NotAfter.Add(day), CertExpired, "replace the owner"},
	} {
		if got, problem := judgeCertificate(c.cert, poc, c.now); got != c.want || !strings.Contains(problem, c.says) || (problem == "") != (got == CertValid) {
			t.Errorf("%s: %s, %q", c.what, got, problem)
		}
	}
}

// setTrust makes or removes an edge on the first node, waits until all nodes know it, and says how long that
// took.
func setTrust(t testing.TB, members []*Member, trusting, trusted string, trust bool) {
	t.Helper()
	began := time.Now()
	if err := members[0].Trust.Set(t.Context(), console, trusting, trusted, trust); err != nil {
		t.Fatal(err)
	}
	for _, m := range members {
		for {
			s, changed := m.Cluster.Watch()
			if s.Trusts(trusting, trusted) == trust {
				break
			}
			select {
			case <-changed:
			case <-t.Context().Done():
				t.Fatal(t.Context().Err())
			}
		}
	}
	t.Logf("the trust of %s in %s: %v; all nodes knew it after %v", trusting, trusted, trust, time.Since(began).Round(time.Millisecond))
}

// A hook is what a test does at the next step of that name on a node.
type hook struct {
	node, step string
	do         func()
}

// TestTrustDecides: what a node takes is decided by its own trust, whenever a package is looked at.
func TestTrustDecides(t *testing.T) {
	t.Parallel()
	var next atomic.Pointer[hook]
	members := newCluster(t, 3, func(c *Config) {
		name := c.Name
		c.Fault = func(step string) {
			if h := next.Load(); h != nil && h.node == name && h.step == step && next.CompareAndSwap(h, nil) {
				h.do()
			}
		}
	})
	a, b := members[0], members[1]
	newSlot(t, members, "demo", model.Generated)
	newKey(t, a, "demo", ecKey("one"))
	waitFor(t, a, "one", "node2", coverage.Missing)
	stage := func(file []byte) error {
		_, err := b.Sync.Stage(t.Context(), console.Actor, bytes.NewReader(file))
		return err
	}
	refused := func(t *testing.T, what string, err error, says string) {
		t.Helper()
		if !errors.Is(err, syncpkg.ErrUntrusted) || !acts.IsRefusal(err) || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v; want %q", what, err, says)
		}
	}
	// refusedEverywhere is for a package that was staged while it was trusted.
	refusedEverywhere := func(t *testing.T, s coverage.Staged, file []byte, says string) {
		t.Helper()
		_, err := b.Sync.Preview(t.Context(), console.Actor, s.SHA256)
		refused(t, "preview", err, says)
		_, err = b.Sync.Import(t.Context(), console, s.SHA256)
		refused(t, "import", err, says)
		refused(t, "stage", stage(file), says)
		if i, err := b.Sync.Inspect(bytes.NewReader(file)); err != nil || i.Verified || !strings.Contains(i.Problem, says) {
			t.Errorf("inspect: %+v, %v", i, err)
		}
	}
	old := ship(t, a, b, "demo", "node2")
	oldFile := bytesOf(t, b, old)
	t.Run("a removed edge", func(t *testing.T) {
		setTrust(t, members, "node2", "node1", false)
		refusedEverywhere(t, old, oldFile, "no longer trusts node node1: console/root removed the trust at")
		if _, err := a.Sync.Build(t.Context(), console, "demo", []string{"node2"}); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "does not trust node1") {
			t.Errorf("build: %v", err)
		}
		for _, k := range a.Keys.Coverage() {
			if why := k.Reasons["node2"]; k.Nodes["node2"] != coverage.Missing || !strings.Contains(why, "node2 does not trust node1") {
				t.Errorf("coverage says of %s on node2: %s, %s", k.Key.Label, k.Nodes["node2"], why)
			}
		}
	})
	t.Run("made again", func(t *testing.T) {
		setTrust(t, members, "node2", "node1", true)
		refusedEverywhere(t, old, oldFile, "Packages from before stay refused: create another one on node1")
		refused(t, "a package that says itself that it is old", stage(resealed(t, a, b, func(h *syncpkg.Header) { h.Created = h.Created.Add(-time.Minute) })),
			"before node node2 began to trust node node1 again")
	})
	t.Run("one way", func(t *testing.T) {
		setTrust(t, members, "node1", "node2", false)
		s := ship(t, a, b, "demo", "node2")
		job, err := b.Sync.Import(t.Context(), console, s.SHA256)
		if _, err := finish(t, b, job, err); err != nil {
			t.Fatal(err)
		}
		waitFor(t, a, "one", "node2", coverage.Present)
		nodetest.Eventually(t, "node1 verifies the receipt of a node that it does not trust", func() bool {
			_, _, err := a.Sync.Receipt(t.Context(), s.Header.ID, "node2")
			return err == nil
		})
		setTrust(t, members, "node1", "node2", true)
	})
	t.Run("certificates", func(t *testing.T) { wrongCertificates(t, members, stage, refused) })
	t.Run("during an import", func(t *testing.T) { stoppedImport(t, members, &next) })
	t.Run("while a package is made", func(t *testing.T) {
		setTrust(t, members, "node2", "node1", true)
		next.Store(&hook{"node1", "build: exported", func() { setTrust(t, members, "node2", "node1", false) }})
		before := len(a.State().Packages)
		job, err := a.Sync.Build(t.Context(), console, "demo", []string{"node2"})
		if _, err := finish(t, a, job, err); !acts.IsRefusal(err) ||
			!strings.Contains(err.Error(), "no package was created: node node2 no longer trusts node node1") {
			t.Errorf("the build ended with %v", err)
		}
		if n := len(a.State().Packages); n != before {
			t.Errorf("%d packages, %d before", n, before)
		}
	})
	t.Run("between two keys", func(t *testing.T) { stoppedBetweenKeys(t, members, &next) })
}

// wrongCertificates registers the identity of node1 with certificates that do not hold. Packages that it
// signs are refused by what is wrong with them, and by nothing that they say themselves.
func wrongCertificates(t *testing.T, members []*Member, stage func([]byte) error, refused func(*testing.T, string, error, string)) {
	a, b := members[0], members[1]
	good, poc, pok := a.Identity.pic, a.Identity.poc, a.Identity.pok
	other, now := newP521(t), time.Now()
	foreign := issued(t, "owner", nil, other.Public(), other, now.Add(-time.Hour), now.Add(time.Hour))
	twin := *poc
	twin.PublicKey = other.Public()
	register := func(pic *x509.Certificate) {
		t.Helper()
		nodetest.Eventually(t, "node2 knows the certificate", func() bool {
			if bytes.Equal(a.State().Nodes["node1"].Identity, pic.Raw) {
				return bytes.Equal(b.State().Nodes["node1"].Identity, pic.Raw)
			}
			_, err := a.Cluster.Apply(t.Context(), &commands.ReplaceIdentity{Identity: pic.Raw, Key: model.KeyHash(pic)}, console)
			if err != nil && !errors.Is(err, model.Uncertain) { // a slow machine may change its leader
				t.Fatal(err)
			}
			return false
		})
	}
	file := resealed(t, a, b, func(*syncpkg.Header) {})
	for _, c := range []struct {
		pic  *x509.Certificate
		says string
	}{
		{issued(t, "node1", poc, good.PublicKey, pok, now.Add(-2*time.Hour), now.Add(-time.Hour)), "the identity certificate of node1 expired at"},
		{issued(t, "node1", poc, good.PublicKey, pok, now.Add(time.Hour), now.Add(2*time.Hour)), "compare the clocks of the nodes"},
		{issued(t, "node1", foreign, good.PublicKey, other, now.Add(-time.Hour), now.Add(time.Hour)), "was not issued by the owner of this cluster"},
		{issued(t, "node1", &twin, good.PublicKey, other, now.Add(-time.Hour), now.Add(time.Hour)), "another owner key of the same name"},
	} {
		register(c.pic)
		refused(t, c.says, stage(file), c.says)
		if err := b.Trust.Set(t.Context(), console, "node3", "node1", true); !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("trust in node1: %v", err)
		}
	}
	register(good)
	if err := stage(file); err != nil {
		t.Errorf("with the right certificate: %v", err)
	}
}

// stoppedImport removes the trust while an import is under way: the journal is open, and the next batch would
// come. Nothing comes any more, and nothing is left to go on with.
func stoppedImport(t *testing.T, members []*Member, next *atomic.Pointer[hook]) {
	a, b := members[0], members[1]
	newKey(t, a, "demo", ecKey("two"))
	s := ship(t, a, b, "demo", "node2")
	next.Store(&hook{"node2", "import: journal open", func() { setTrust(t, members, "node2", "node1", false) }})
	job, err := b.Sync.Import(t.Context(), console, s.SHA256)
	done, err := finish(t, b, job, err)
	if !acts.IsRefusal(err) || !errors.Is(err, syncpkg.ErrUntrusted) || !strings.Contains(done.Error, "no longer trusts") {
		t.Fatalf("the import ended with %v: %+v", err, done)
	}
	if journal.IsOpen(b.node.store, s.Header.ID) {
		t.Error("the journal is open: the import would go on")
	}
	interrupted := journal.Head{Package: s.Header.ID, File: s.SHA256, Slot: "demo", Actor: console.Actor, Began: time.Now()}
	if _, err := journal.Open(b.node.store, interrupted); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the trail tells of the import that was stopped, and of one that was interrupted before", func() bool {
		refusals := 0
		for _, e := range b.State().Audit {
			if e.Act == "sync.import" && e.Result == model.Refused && strings.Contains(e.Detail, "no longer trusts") {
				refusals++
			}
		}
		return refusals == 2 && !journal.IsOpen(b.node.store, s.Header.ID)
	})
	if o, err := b.Sync.Here(t.Context(), "demo"); err != nil || len(o.Keys) != 2 { // its transport key, and the key of before
		t.Errorf("%d keys are there, want 2: %v", len(o.Keys), err)
	}
}

// stoppedBetweenKeys removes the trust as soon as the first key of a package is on the token: no other comes. What
// has come stays, has proved itself, and is not sent again.
func stoppedBetweenKeys(t *testing.T, members []*Member, next *atomic.Pointer[hook]) {
	a, b := members[0], members[1]
	setTrust(t, members, "node2", "node1", true)
	for _, label := range []string{"three", "four", "five"} {
		newKey(t, a, "demo", ecKey(label))
		waitFor(t, a, label, "node2", coverage.Missing)
	}
	before, err := b.Sync.Here(t.Context(), "demo")
	if err != nil {
		t.Fatal(err)
	}
	s := ship(t, a, b, "demo", "node2")
	next.Store(&hook{"node2", "import: unwrapped", func() { setTrust(t, members, "node2", "node1", false) }})
	job, err := b.Sync.Import(t.Context(), console, s.SHA256)
	if _, err := finish(t, b, job, err); !errors.Is(err, syncpkg.ErrUntrusted) || !strings.Contains(err.Error(), "no longer trusts") {
		t.Fatalf("the import ended with %v", err)
	}
	after, err := b.Sync.Here(t.Context(), "demo")
	if err != nil || len(after.Keys) != len(before.Keys)+1 || after.Loose != 0 {
		t.Errorf("%d keys and %d half-made objects are there, %d keys were before: %v", len(after.Keys), after.Loose, len(before.Keys), err)
	}
	if journal.IsOpen(b.node.store, s.Header.ID) {
		t.Error("the journal is open: the import would go on")
	}
	setTrust(t, members, "node2", "node1", true)
	nodetest.Eventually(t, "node1 knows which key has come", func() bool { return a.State().Keys["demo"]["node2"].List().Len() == len(after.Keys)-1 })
	s = ship(t, a, b, "demo", "node2")
	job, err = b.Sync.Import(t.Context(), console, s.SHA256)
	done, err := finish(t, b, job, err)
	if err != nil || done.Report.Imported != s.Header.Keys || s.Header.Keys != a.State().Keys["demo"]["node1"].List().Len()-len(after.Keys)+1 {
		t.Errorf("the rest: %+v, %v", done.Report, err)
	}
}
