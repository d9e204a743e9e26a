package bench

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf"
	"golang.org/x/sys/unix"
)

// BenchmarkConsole measures the memory of an idle node, and the pages of a cluster with many keys.
func BenchmarkConsole(b *testing.B) {
	t := newTable("Console",
		"`make bench-console`. Memory: three daemons with a worker each, after 30 idle seconds, "+
			"the last 20 of which count for processor time; the six processes share the program's code. "+
			"Pages: five nodes in one process with a worker each, SoftHSM2, a slot with 5,000 P-256 key pairs and their certificates; no backups. "+
			"A page is timed from the request to its last byte, without TLS. Before each request \"after a change\", "+
			"another program changes a key's label, the node reports that, "+
			"and a further scan of the token ends: during a scan, the page of a key waits for it. "+
			"Computing time is that of the request's thread.")

	for _, part := range []struct {
		name string
		run  func(*testing.B, *table)
	}{{"Memory", idleMemory}, {"Pages", largePages}} {
		if !b.Run(part.name, func(b *testing.B) {
			part.run(b, t)
			b.ReportMetric(0, "ns/op") // means nothing here
		}) {
			b.Log(t)
			return // a table with gaps replaces none
		}
	}

	t.save(b)
}

func idleMemory(b *testing.B, t *table) {
	f := newFleet(b)
	for _, d := range f.daemons {
		f.start(b, d)
	}

	f.idle(b, t)
	d := f.daemons[1]
	browser := f.browser(b, d)
	for _, page := range []string{"/", "/keys?view=nodes", "/slots", "/backups"} {
		if err := fetch(browser, d.console+page); err != nil {
			b.Fatal(err)
		}
	}

	time.Sleep(5 * time.Second)
	own, worker := d.memory(b)
	t.add("the same 5 seconds after a login and four pages", fmt.Sprintf("%.0f + %.0f MiB", own, worker), "", "")
}

const largeSlot = "large"

func largePages(b *testing.B, t *table) {
	const keys = 5000
	c := newLargeCluster(b, 5, keys)
	m := c.nodes[0]
	began := time.Now()
	list := m.Keys.Coverage()
	catalog.Of(m.State())
	t.add("comparing all keys and backups without a cache", ms(time.Since(began)), "", "")
	pages := []struct {
		name, path, shows string

		*visitor       // with caches of its own, so that each page is the first after a change
		changed, again []cost
	}{
		{path: "/", shows: largeSlot}, {path: "/keys", shows: "key 0001"}, {path: "/keys?view=nodes", shows: largeSlot}, {path: "/certificates", shows: "key 0"},
		{path: "/search?q=key+012", shows: "key 0123"}, {name: "of a key", path: paths.Key(largeSlot, list[1].Key.Fingerprint), shows: "key 0001"},
		{path: "/slots", shows: largeSlot}, {path: "/backups", shows: "ackups"},
	}
	createAccount(b, m)

	for i := range pages {
		p := &pages[i]
		p.visitor = newVisitor(b, m)
		p.get(b, p.path, p.shows)
	}

	other := c.token(b, 0, largeSlot)
	for _, k := range list[keys-3:] {
		if err := other.Relabel([]byte(k.Key.Label), "renamed "+k.Key.Label); err != nil {
			b.Fatal(err)
		}

		awaitState(b, m, func(s *state.State) bool {
			return s.Keys[largeSlot][m.Name()].List().Get(k.Key.Fingerprint).Label != k.Key.Label
		})

		if err := m.Keys.Look(b.Context(), largeSlot); err != nil {
			b.Fatal(err)
		}

		for i := range pages {
			p := &pages[i]
			p.changed = append(p.changed, p.get(b, p.path, p.shows))
			p.again = append(p.again, p.get(b, p.path, p.shows))
		}
	}

	for _, p := range pages {
		changed := median(p.changed)
		t.add("page "+cmp.Or(p.name, p.path)+", median of 3",
			fmt.Sprintf("after a change %s (computing %s), again %s", ms(changed.elapsed), ms(changed.computed), ms(median(p.again).elapsed)),
			"aim 100 ms", fmt.Sprintf("%.2f", changed.elapsed.Seconds()/0.1))
	}
}

// newLargeCluster returns nodes that all hold the same keys. Each starts with a copy of one token, because
// importing the keys would take minutes.
func newLargeCluster(b *testing.B, nodes, keys int) *benchCluster {
	tokens, serial := certifiedToken(b, keys)
	c := newClusterWith(b, nodes, tokens)
	create := func(m *node.Member) error {
		return m.Slots.Create(b.Context(), console, slots.NewSlot{Label: largeSlot, Mode: model.Manual, Code: []byte(code), Serial: serial})
	}

	if err := create(c.nodes[0]); err != nil {
		b.Fatal(err)
	}

	var others sync.WaitGroup
	errs := make([]error, nodes)
	for i, m := range c.nodes[1:] {
		others.Go(func() { errs[i] = create(m) })
	}

	others.Wait()
	if err := errors.Join(errs...); err != nil {
		b.Fatal(err)
	}

	m := c.nodes[0]
	awaitState(b, m, func(s *state.State) bool {
		return !slices.ContainsFunc(c.nodes, func(m *node.Member) bool {
			held := s.Keys[largeSlot][m.Name()]
			return held.List().Len() < keys || held.Reported.IsZero()
		})
	})
	return c
}

// certifiedToken creates a token with key pairs and their certificates. It returns its directory and serial number.
func certifiedToken(b *testing.B, keys int) (tokens, serial string) {
	dir := b.TempDir()
	soft := hsmtest.SoftHSM(b, dir)
	module := hsmtest.Start(b, soft)
	info, err := module.InitToken(b.Context(), largeSlot, []byte(code), []byte(code))
	if err != nil {
		b.Fatal(err)
	}

	bare, err := OpenBare(soft.Path, soft.Env["SOFTHSM2_CONF"], dir)
	if err != nil {
		b.Fatal(err)
	}

	token := (&benchCluster{bare: []*Bare{bare}}).token(b, 0, largeSlot)
	issuer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		b.Fatal(err)
	}

	for i := range keys {
		label := fmt.Sprintf("key %04d", i)
		err := token.FillCertified([]byte(label), label, func(point []byte) (*x509.Certificate, error) {
			public, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), point)
			if err != nil {
				return nil, err
			}
			c := &x509.Certificate{Subject: pkix.Name{CommonName: label}, NotBefore: time.Now(), NotAfter: time.Now().AddDate(1, 0, i%365)}
			der, err := x509.CreateCertificate(rand.Reader, c, &x509.Certificate{Subject: pkix.Name{CommonName: "CA"}}, public, issuer)
			if err != nil {
				return nil, err
			}
			return x509.ParseCertificate(der)
		})
		if err != nil {
			b.Fatal(err)
		}
	}

	return filepath.Join(dir, "tokens"), info.Serial
}

func awaitState(b *testing.B, m *node.Member, reached func(*state.State) bool) {
	b.Helper()
	for late := time.After(10 * time.Minute); ; {
		s, changed := m.Cluster.Watch()
		if reached(s) {
			return
		}
		select {
		case <-changed:
		case <-late:
			b.Fatal("the nodes do not report their keys")
		}
	}
}

// A visitor calls the console of a node directly, with a session.
type visitor struct {
	console http.Handler
	url     string
	cookies []*http.Cookie
}

const account, password = "alice", "a password for benchmarks"

func createAccount(b *testing.B, m *node.Member) {
	first, err := m.Accounts.NewFirstCode()
	if err != nil {
		b.Fatal(err)
	}
	if err := m.Accounts.CreateFirst(b.Context(), first, account, password); err != nil {
		b.Fatal(err)
	}
}

func newVisitor(b *testing.B, m *node.Member) *visitor {
	web, err := webconf.New(webconf.Config{Node: m.Node()})
	if err != nil {
		b.Fatal(err)
	}

	v := &visitor{console: web.Handler(), url: m.Node().WebURL()}
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodPost, v.url+"/login", strings.NewReader(url.Values{"name": {account}, "password": {password}}.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	v.console.ServeHTTP(w, r)
	if w.Code != http.StatusSeeOther {
		b.Fatalf("logging in: %d %s", w.Code, w.Body)
	}
	v.cookies = w.Result().Cookies()
	return v
}

func (v *visitor) get(b *testing.B, path, shows string) cost {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, v.url+path, nil)
	for _, c := range v.cookies {
		r.AddCookie(c)
	}

	began := time.Now()
	before := threadTime(b)
	v.console.ServeHTTP(w, r)
	took := cost{time.Since(began), threadTime(b) - before}
	if w.Code != http.StatusOK || !bytes.Contains(w.Body.Bytes(), []byte(shows)) {
		b.Errorf("%s answers with %d, or does not show %q", path, w.Code, shows)
	}
	return took
}

func threadTime(b *testing.B) time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
		b.Fatal(err)
	}
	return time.Duration(t.Nano())
}
