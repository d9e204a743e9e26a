package httpclient

import (
	"context"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/identity"
)

const secret = "s3cret"

// proxy is a stand-in for a company's proxy. It connects every tunnel to the address in behindProxy.
var (
	proxy       *httptest.Server
	behindProxy atomic.Value
)

// TestMain names the proxy before net/http reads the environment, which it does once.
func TestMain(m *testing.M) {
	proxy = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Host != "hooks.example.com:443" {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}

		far, err := net.Dial("tcp", behindProxy.Load().(string))
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer far.Close()

		near, _, _ := http.NewResponseController(w).Hijack()
		defer near.Close()
		io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
		go io.Copy(far, near)
		io.Copy(near, far)
	}))

	os.Setenv("HTTPS_PROXY", "http://me:"+secret+"@"+proxy.Listener.Addr().String())
	os.Setenv("NO_PROXY", "direct.example.com")
	os.Exit(m.Run())
}

func expect(t *testing.T, err error, says string) {
	t.Helper()
	if (err == nil) != (says == "") || (err != nil && (!strings.Contains(err.Error(), says) || strings.Contains(err.Error(), secret))) {
		t.Errorf("got the error %v, want %q and no secret", err, says)
	}
}

func trusting(t *testing.T, s *httptest.Server) *http.Client {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	client, err := Client(path, identity.Authorities)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func TestProxy(t *testing.T) {
	var calls atomic.Int32
	s := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
	defer s.Close()

	behindProxy.Store(s.Listener.Addr().String())
	client := trusting(t, s)
	client.Transport.(*http.Transport).DialContext = func(_ context.Context, network, address string) (net.Conn, error) {
		if address != proxy.Listener.Addr().String() { // the test stays on this machine
			return nil, &net.DNSError{Name: address, IsNotFound: true}
		}
		return net.Dial(network, address)
	}

	post := func(host string) error {
		return Post(t.Context(), client, "https://"+host+"/"+secret, http.Header{}, nil)
	}

	expect(t, post("hooks.example.com"), "")
	expect(t, post("other.example.com"), "the proxy answered 407")
	expect(t, post("direct.example.com"), "does not exist in DNS")
	if calls.Load() != 1 {
		t.Errorf("%d calls arrived", calls.Load())
	}
}

// Whatever a server does, the error says why and has nothing of the URL (prometheus/alertmanager#1822).
func TestErrorsKeepTheURL(t *testing.T) {
	raw := func(answer string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			c, _, _ := http.NewResponseController(w).Hijack()
			io.WriteString(c, answer)
			c.Close()
		}
	}

	endless := func(status int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			for err := error(nil); err == nil; {
				_, err = io.WriteString(w, strings.Repeat(secret, 1000))
			}
		}
	}

	for _, c := range []struct {
		server http.Handler
		says   string
	}{
		{endless(200), ""},
		{endless(500), "500 Internal Server Error"},
		{http.RedirectHandler("/"+secret+"/", http.StatusTemporaryRedirect), "redirects are not followed"},
		{raw("HTTP/1.1 302 Found\r\nLocation: /" + secret + "%zz\r\n\r\n"), "cannot be understood"},
		{raw("HTTP/1.1 404 No " + secret + "\r\n\r\n"), "404 Not Found"},
		{raw("POST /" + secret + "\r\n\r\n"), "cannot be understood"},
		{raw(""), "closed the connection"},
	} {
		s := httptest.NewTLSServer(c.server)
		expect(t, Post(t.Context(), trusting(t, s), s.URL+"/"+secret, http.Header{}, nil), c.says)
		s.Close()
	}

	// The context of a request ends when the client closes TLS, and the client might still read the answer that follows.
	silent := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-t.Context().Done() }))
	t.Cleanup(silent.Close)
	post := func(ctx context.Context, client *http.Client, base string) error {
		return Post(ctx, client, base+"/"+secret, http.Header{}, nil)
	}

	client := trusting(t, silent)
	system, err := Client("", nil)
	if err != nil {
		t.Fatal(err)
	}

	expect(t, post(t.Context(), system, silent.URL), "set ca_file")
	expect(t, post(t.Context(), client, strings.Replace(proxy.URL, "http:", "https:", 1)), "does not use TLS")
	expect(t, post(t.Context(), client, silent.URL+"/%zz"), "not valid")
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := post(cancelled, client, silent.URL); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}

	client.Timeout = 100 * time.Millisecond
	expect(t, post(t.Context(), client, silent.URL), "did not answer in time")
	client.Timeout = Timeout
	client.Transport.(*http.Transport).TLSClientConfig.Time = func() time.Time { return silent.Certificate().NotAfter.Add(time.Hour) }
	expect(t, post(t.Context(), client, silent.URL), "has expired")
}
