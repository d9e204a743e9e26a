// Package httpclient calls the servers that the configuration file names or allows.
package httpclient

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Timeout limits one exchange with a server.
const Timeout = 30 * time.Second

// ReadRoots reads a file of CA certificates.
type ReadRoots func(path string) (*x509.CertPool, error)

// TLS verifies servers by the certificates in caFile, or by those of the system if it is empty.
func TLS(caFile string, read ReadRoots) (*tls.Config, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	if caFile != "" {
		var err error
		if conf.RootCAs, err = read(caFile); err != nil {
			return nil, fmt.Errorf("ca_file: %w", err)
		}
	}
	return conf, nil
}

// Client uses the proxy of the environment. It follows no redirect, which could lead to a server that root did not name.
func Client(caFile string, read ReadRoots) (*http.Client, error) {
	conf, err := TLS(caFile, read)
	if err != nil {
		return nil, err
	}
	return &http.Client{
		Transport: &http.Transport{TLSClientConfig: conf, DisableKeepAlives: true, MaxResponseHeaderBytes: 256 << 10,
			Proxy: http.ProxyFromEnvironment, OnProxyConnectResponse: tunnelled},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       Timeout,
	}, nil
}

func tunnelled(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
	if resp.StatusCode != http.StatusOK {
		return proxyRefusal(resp.StatusCode)
	}
	return nil
}

// A proxyRefusal is the status with which a proxy declined to connect.
type proxyRefusal int

func (p proxyRefusal) Error() string {
	return "the proxy answered " + status(int(p)) + ": check HTTPS_PROXY and NO_PROXY"
}

// A Refusal is an answer other than 2xx.
type Refusal struct {
	Status int
	Body   string // its beginning; it can repeat the secrets of the request, so compare it but never show it

	RetryAfter time.Duration // how long the server asks to wait; zero if it does not
}

func (r *Refusal) Error() string {
	text := "the server answered " + status(r.Status)
	if r.Status/100 == 3 {
		text += ", and redirects are not followed: check the URL"
	}
	return text
}

// status does not use the server's own words for a code.
func status(code int) string {
	return strings.TrimSpace(fmt.Sprint(code, " ", http.StatusText(code)))
}

// Post sends JSON to a webhook. The URL of a webhook is often its password, so errors contain nothing of the
// request and no text from the server.
func Post(ctx context.Context, client *http.Client, address string, header http.Header, body []byte) error {
	_, err := PostDated(ctx, client, address, header, body)
	return err
}

// PostDated is Post, and returns the time of the answer by the server's clock.
func PostDated(ctx context.Context, client *http.Client, address string, header http.Header, body []byte) (time.Time, error) {
	resp, err := call(ctx, client, http.MethodPost, address, header, body)
	if err != nil {
		return time.Time{}, err
	}
	resp.Body.Close()
	return date(resp.Header), nil
}

// maxAnswer limits what Get reads.
const maxAnswer = 32 << 20

// Get fetches JSON. Its errors are like those of Post.
func Get[T any](ctx context.Context, client *http.Client, address string, header http.Header) (answer T, err error) {
	resp, err := call(ctx, client, http.MethodGet, address, header, nil)
	if err != nil {
		return answer, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(&answer); err != nil {
		return *new(T), Explain(err)
	}
	return answer, nil
}

// call returns an answer only if its status is 2xx.
func call(ctx context.Context, client *http.Client, method, address string, header http.Header, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return nil, errors.New("the URL is not valid")
	}

	req.Header = header.Clone()
	req.Header.Set("User-Agent", "Keyferry")
	if method == http.MethodPost {
		req.Header.Set("Content-Type", "application/json")
	}

	resp, err := client.Do(req)
	if err != nil {
		return nil, Explain(err)
	}
	if resp.StatusCode/100 == 2 {
		return resp, nil
	}
	defer resp.Body.Close()
	answer, _ := io.ReadAll(io.LimitReader(resp.Body, 256)) // the status alone is enough
	return nil, &Refusal{Status: resp.StatusCode, Body: string(answer), RetryAfter: retryAfter(resp.Header)}
}

// date returns the server's time, or this machine's if the answer does not have it.
func date(h http.Header) time.Time {
	if at, err := http.ParseTime(h.Get("Date")); err == nil {
		return at
	}
	return time.Now()
}

// retryAfter reads a number of seconds, or a date by the server's clock (RFC 9110, 10.2.3).
func retryAfter(h http.Header) time.Duration {
	value := h.Get("Retry-After")
	if at, err := http.ParseTime(value); err == nil {
		return max(0, at.Sub(date(h)))
	}
	seconds, _ := strconv.ParseUint(value, 10, 31) // zero if it is no number, and the maximum if it is too large
	return time.Duration(seconds) * time.Second
}

// Explain replaces the error of a connection with one that says what to check. It keeps only text that is known to
// be safe: net/http quotes URLs and malformed answers.
func Explain(err error) error {
	if refused, ok := errors.AsType[proxyRefusal](err); ok {
		return refused
	}

	op, _ := errors.AsType[*net.OpError](err)
	if op != nil && op.Op == "proxyconnect" {
		return fmt.Errorf("the proxy cannot be used; check HTTPS_PROXY and NO_PROXY: %w", Explain(op.Err))
	}
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return untrusted(bad)
	}

	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		if dns.IsNotFound {
			return errors.New("the host name does not exist in DNS")
		}
		return errors.New("the host name cannot be looked up: check the DNS settings of this machine")
	}

	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return fmt.Errorf("the connection failed: %w", errno)
	}

	_, plain := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return errors.New("the server did not answer in time")
	case plain, errors.Is(err, http.ErrSchemeMismatch):
		return errors.New("the server does not use TLS on this port")
	case op != nil && op.Op == "remote error": // a TLS alert, which is a number
		return fmt.Errorf("the server refused the connection: %w", op.Err)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the server closed the connection without an answer")
	}

	return errors.New("the server's answer cannot be understood: check the address and the port")
}

func untrusted(err error) error {
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return errors.New("the server's certificate is not for this host name: use a name from its subject alternative names")
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		if invalid.Reason == x509.Expired {
			return errors.New("the server's certificate has expired or is not valid yet: check it and the clock of this machine")
		}
		return errors.New("the server's certificate or that of an issuer is not valid for a TLS server")
	}
	return errors.New("the server's certificate is not trusted: add its issuer as a CA certificate, or set ca_file in the configuration file")
}
