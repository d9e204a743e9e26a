package api

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api/authn"
)

// A Remote is a node that is reached over HTTPS.
type Remote struct {
	URL     string         // of its WebConf
	Token   string         // an API token
	RootCAs *x509.CertPool // nil for those of the system
	OnStale func()         // if not nil, called for each response of a node that cannot reach the leader
}

// connectTimeout limits the connection and the TLS handshake. Operations have no limit here, because some take minutes.
const connectTimeout = 15 * time.Second

// NewRemoteClient returns a client that uses the proxy of the environment and follows no redirect.
func NewRemoteClient(r Remote) (*Client, error) {
	origin, err := parseOrigin(r.URL)
	if err != nil {
		return nil, err
	}

	transport := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
		TLSClientConfig:     &tls.Config{RootCAs: r.RootCAs, MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout: connectTimeout,
		IdleConnTimeout:     30 * time.Second,
		ForceAttemptHTTP2:   true,
		HTTP2:               &http.HTTP2Config{SendPingTimeout: 30 * time.Second}, // notices a node that has died
	}
	noRedirects := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Client{
		base: origin + Prefix, token: r.Token, onStale: r.OnStale, http: &http.Client{Transport: transport, CheckRedirect: noRedirects},
		explain: func(err error) error { return explainRemote(origin, err) },
	}, nil
}

// At returns a client like c for another node of its cluster. c must be from NewRemoteClient.
func (c *Client) At(webURL string) (*Client, error) {
	origin, err := parseOrigin(webURL)
	if err != nil {
		return nil, err
	}

	other := *c
	other.base = origin + Prefix
	other.explain = func(err error) error { return explainRemote(origin, err) }
	return &other, nil
}

// IsRemote reports whether c calls a node over HTTPS.
func (c *Client) IsRemote() bool { return c.token != "" }

// parseOrigin accepts a host, or the URL of WebConf or of its API. Its errors do not quote the
// text, which may contain a password.
func parseOrigin(text string) (string, error) {
	if text = strings.TrimSpace(text); !strings.Contains(text, "://") {
		text = "https://" + text
	}

	u, err := url.Parse(text)
	switch {
	case authn.Redact(text) != text: // it must not be sent to DNS
		return "", errors.New("the node's URL contains a token: check which setting has which value")
	case err != nil || u.Hostname() == "":
		return "", errors.New("the node's URL is not valid: write it as https://node1.example.com")
	case u.Scheme != "https":
		return "", errors.New("the node's URL must start with https://")
	case u.User != nil:
		return "", errors.New("the node's URL must not contain a user or password: the API takes a token")
	case strings.TrimSuffix(strings.TrimRight(u.Path, "/"), Prefix) != "" || u.RawQuery != "":
		return "", fmt.Errorf("the node's URL must not name a page: use https://%s", u.Host)
	}

	return "https://" + u.Host, nil
}

func explainRemote(origin string, err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("the certificate of %s is not from a trusted CA: "+
			"give --ca-file the cluster's owner.pem, or the certificate of the CA that has issued that of WebConf", origin)
	}
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("the certificate of %s cannot be used: %w", origin, bad.Err)
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return fmt.Errorf("%s does not speak HTTPS: check that this is the port of WebConf", origin)
	}

	if op, ok := errors.AsType[*net.OpError](err); ok && (op.Op == "dial" || op.Op == "proxyconnect") {
		return fmt.Errorf("%s cannot be reached: %w. Check the URL, and that the node is running and not sealed", origin, err)
	}
	return fmt.Errorf("the connection to %s has failed: %w. Check whether a change was made before you repeat it", origin, err)
}
