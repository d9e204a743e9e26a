package outbound

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"
)

// Limits of Fetch.
const (
	downloadTimeout = 20 * time.Second // for all of it, so that a server which sends slowly holds up nothing
	maxRedirects    = 3
)

// Fetch downloads a public file of at most limit bytes. Root must have allowed its server, and each server to which that redirects.
// An error never quotes what a server has sent, because the server may be one that the person could not reach otherwise.
func (l *Local) Fetch(ctx context.Context, address string, limit int) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()

	if err := l.checkDownload(address); err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Cache-Control", "no-cache")

	client := http.Client{CheckRedirect: l.checkRedirect,
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: 64 << 10}}
	response, err := client.Do(request)
	if err != nil {
		return nil, downloadFailure(ctx, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server has answered with the status %d", response.StatusCode)
	}

	content, err := io.ReadAll(io.LimitReader(response.Body, int64(limit)+1))
	if err != nil {
		return nil, downloadFailure(ctx, err)
	}
	if len(content) > limit {
		return nil, fmt.Errorf("the file has more than %d bytes", limit)
	}
	return content, nil
}

func (l *Local) checkDownload(address string) error {
	u, err := url.Parse(address)
	switch {
	case err != nil || serverOf(address) == "":
		return errors.New("the address must be a URL that begins with http:// or https://")
	case u.User != nil:
		return errors.New("the address must not contain a user name or password, because all who see the slot can read it")
	}
	return l.Allowed().refusal(l.node, address)
}

// A redirectError says why a redirection was not followed.
type redirectError struct{ error }

func (l *Local) checkRedirect(next *http.Request, earlier []*http.Request) error {
	if len(earlier) > maxRedirects {
		return redirectError{fmt.Errorf("the server has redirected more than %d times", maxRedirects)}
	}
	if err := l.checkDownload(next.URL.String()); err != nil {
		return redirectError{fmt.Errorf("the server redirects to another address: %w", err)}
	}
	return nil
}

// downloadFailure returns the cause of a failed request. Errors of the HTTP parser quote the answer, so they are replaced.
func downloadFailure(ctx context.Context, err error) error {
	if redirect, is := errors.AsType[redirectError](err); is {
		return redirect.error
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("the server has not sent the file within %d seconds", downloadTimeout/time.Second)
	}
	if network, is := errors.AsType[*net.OpError](err); is {
		return network
	}
	if certificate, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		return certificate
	}
	return errors.New("the server's answer is incomplete, or is not HTTP")
}
