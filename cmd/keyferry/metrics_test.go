package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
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
