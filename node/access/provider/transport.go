package provider

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"time"

	"golang.org/x/oauth2"
)

// maxAnswer bounds each answer of the provider. A token with 200 groups has about 10 kB.
const maxAnswer = 1 << 20

// httpClient follows no redirection, which could take the client secret to another server.
func (c *Client) httpClient() *http.Client {
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &http.Client{Transport: guardedTransport{c}, CheckRedirect: stay, Timeout: Timeout}
}

func (c *Client) checkAddress(address string) error {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return errors.New("the address must be a URL that begins with https://")
	}
	return c.Allow(address)
}

// guardedTransport checks the address of each request that a library makes, and bounds the answer.
type guardedTransport struct{ client *Client }

func (t guardedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := t.client.checkAddress(r.URL.String()); err != nil {
		return nil, plainError{err}
	}
	response, err := t.client.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}

	// The token endpoint, which takes a POST, explains its refusals in the answer.
	explains := r.Method == http.MethodPost && response.StatusCode < http.StatusInternalServerError
	if response.StatusCode != http.StatusOK && !explains {
		response.Body.Close()
		return nil, plainError{fmt.Errorf("the server has answered with the status %d", response.StatusCode)}
	}

	response.Body = http.MaxBytesReader(nil, response.Body, maxAnswer)
	return response, nil
}

// A plainError quotes nothing that a server has sent.
type plainError struct{ error }

// failure returns the cause of a failed step. Errors of the libraries quote the answer, which strangers must not read on the login page.
func failure(step string, err error) error {
	if plain, is := errors.AsType[plainError](err); is {
		return fmt.Errorf("%s: %w", step, plain)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s: the server has not answered within %d seconds", step, Timeout/time.Second)
	}
	if certificate, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		return fmt.Errorf("%s: %w", step, certificate)
	}
	if network, is := errors.AsType[*net.OpError](err); is {
		return fmt.Errorf("%s: %w", step, network)
	}
	return fmt.Errorf("%s: the answer is incomplete, or is not that of an OpenID Connect provider", step)
}

// IsUntrusted reports whether a step has failed because this node does not trust the CA of the provider's server.
func IsUntrusted(err error) bool {
	_, is := errors.AsType[x509.UnknownAuthorityError](err)
	return is
}

// ForVisitors leaves out the addresses and certificates in a failure to connect, which are of no use on the login page.
func ForVisitors(err error) error {
	_, network := errors.AsType[*net.OpError](err)
	_, certificate := errors.AsType[*tls.CertificateVerificationError](err)
	if network || certificate {
		return errors.New("it cannot connect to the provider. Try again later, or ask a security officer, who finds the cause in the node's log")
	}
	return err
}

// refusesClient reports whether the token endpoint has refused the client, and not the code (RFC 6749, section 5.2).
func refusesClient(e *oauth2.RetrieveError) bool {
	return e.ErrorCode == "invalid_client" || e.ErrorCode == "unauthorized_client" || e.Response.StatusCode == http.StatusUnauthorized
}

func (c *Client) exchangeFailure(err error) error {
	refusal, is := errors.AsType[*oauth2.RetrieveError](err)
	if !is {
		return failure("asking the provider for a token", err)
	}
	if refusesClient(refusal) {
		// Some providers, such as Glewlwyd, answer in the same way for an address that is not registered.
		return fmt.Errorf("the provider does not accept the client ID or the client secret, or does not know the redirect address %s", c.Redirect)
	}
	return fmt.Errorf("the provider has refused the code of this login (%s)", errorCode(refusal.ErrorCode))
}

var errorCodePattern = regexp.MustCompile(`^[a-z_]{1,40}$`)

// errorCode returns a code of OAuth, and no other text: anybody can write a link with one.
func errorCode(code string) string {
	if !errorCodePattern.MatchString(code) {
		return "no reason given"
	}
	return code
}
