package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/identity"
)

// A testOwner is an owner key in the hands of somebody who certifies other sites with it.
type testOwner struct {
	t   *testing.T
	key *ecdsa.PrivateKey
	poc *x509.Certificate
}

func newTestOwner(t *testing.T) testOwner {
	o := testOwner{t: t}
	o.key = o.newKey(elliptic.P521())
	o.poc = o.parse(identity.OwnerCertificate("Example", o.key, time.Now()))
	return o
}

func (o testOwner) check(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o testOwner) newKey(curve elliptic.Curve) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(curve, rand.Reader)
	o.check(err)
	return key
}

func (o testOwner) parse(der []byte, err error) *x509.Certificate {
	o.check(err)
	c, err := x509.ParseCertificate(der)
	o.check(err)
	return c
}

// serve starts a site with a chain in which nothing has constraints, and returns its address.
func (o testOwner) serve(host string) string {
	pik := o.newKey(elliptic.P521())
	der, err := identity.Request("site", "01", pik)
	o.check(err)
	request, err := identity.ParseRequest(der)
	o.check(err)

	key := o.newKey(elliptic.P256())
	pic := o.parse(identity.Certificate(request, o.poc, o.key, time.Now()))
	leaf := o.parse(identity.Leaf(&url.URL{Scheme: "keyferry", Opaque: "c/site"}, "site", []string{host}, key.Public(), pic, pik, time.Now()))

	site := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "a site") }))
	site.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{leaf.Raw, pic.Raw, o.poc.Raw}, PrivateKey: key}}}
	site.Config.ErrorLog = log.New(io.Discard, "", 0)
	site.StartTLS()
	o.t.Cleanup(site.Close)

	_, port, err := net.SplitHostPort(site.Listener.Addr().String())
	o.check(err)
	return "https://" + net.JoinHostPort(host, port)
}

// browser starts a browser that trusts one certificate, and finds every host on this machine.
func (o testOwner) browser(trusted *x509.Certificate) *tab {
	file := filepath.Join(o.t.TempDir(), "trusted.crt")
	o.check(identity.WriteCertificates(file, trusted))
	return openBrowser(o.t, file, chromedp.Flag("host-resolver-rules", "MAP * 127.0.0.1"), chromedp.Flag("no-proxy-server", true))
}

// TestBrowserRefusesOtherSites: the owner key can pose as any site to a browser that trusts the owner, but not under the authority. The
// other tests with a browser open real nodes under the authority.
func TestBrowserRefusesOtherSites(t *testing.T) {
	t.Parallel()
	o := newTestOwner(t)
	nodes := []string{"test", "node1.pki.example", "127.0.0.1"} // "test" is also a top-level domain
	authority, err := identity.Authority(o.poc, nodes)
	o.check(err)

	trustsOwner := o.browser(o.poc)
	trustsAuthority := o.browser(authority)
	for _, host := range nodes {
		trustsAuthority.visit(o.serve(host))
	}

	for _, host := range []string{"bank.example", "bank.test", "www.node1.pki.example", "127.0.0.2"} {
		site := o.serve(host)
		trustsOwner.visit(site)
		if err := chromedp.Do(trustsAuthority.ctx, chromedp.Navigate(site)); err == nil || !strings.Contains(err.Error(), "ERR_CERT_") {
			t.Errorf("%s under the authority: %v", host, err)
		}
	}
}
