package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/internal/config"
)

const metricsToken = "a token that nobody guesses"

// metrics asks the daemon as a Prometheus on another machine does: by TLS, with the owner of the cluster as authority.
func (n *loneNode) metrics(owner, token string, wants ...string) {
	n.t.Helper()
	c := &tls.Config{InsecureSkipVerify: owner == ""}
	if owner != "" {
		b, err := os.ReadFile(owner)
		if c.RootCAs = x509.NewCertPool(); err != nil || !c.RootCAs.AppendCertsFromPEM(b) {
			n.t.Fatalf("%s: %v", b, err)
		}
	}
	client := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{TLSClientConfig: c}}
	defer client.CloseIdleConnections()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, fmt.Sprintf("https://127.0.0.1:%d/metrics", n.base+2), nil)
	if err != nil {
		n.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := client.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	for _, want := range wants {
		if err != nil || !strings.Contains(string(b), want) {
			n.t.Errorf("no %q in %s %.2000s, %v", want, resp.Status, b, err)
		}
	}
}

// TestMetricsToken: nobody gets in without the token as it is now, nor where it cannot be read or is too short.
func TestMetricsToken(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	c := config.Metrics{Listen: "127.0.0.1:1", TokenFile: file}
	h := guardMetrics(c, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), slog.New(slog.DiscardHandler))
	for _, step := range []struct {
		token, shown string
		status       int
	}{
		{"", "Bearer ", http.StatusUnauthorized}, {"short", "Bearer short", http.StatusUnauthorized}, {metricsToken, "", http.StatusUnauthorized}, {metricsToken, metricsToken, http.StatusUnauthorized},
		{metricsToken, "Bearer " + metricsToken + "x", http.StatusUnauthorized}, {metricsToken, "Bearer " + metricsToken, http.StatusOK}, {metricsToken + " 2", "Bearer " + metricsToken, http.StatusUnauthorized},
	} {
		if step.token != "" {
			if err := os.WriteFile(file, []byte(step.token+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		r, w := httptest.NewRequest(http.MethodGet, "/metrics", nil), httptest.NewRecorder()
		r.Header.Set("Authorization", step.shown)
		if h.ServeHTTP(w, r); w.Code != step.status {
			t.Errorf("%+v: %d", step, w.Code)
		}
	}
}
