package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net"
	"net/http"
	"net/url"
	"os"
	"reflect"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/internal/unixsock"
)

// A Client calls operations on one node. It is safe for concurrent use.
type Client struct {
	base    string // URL, up to and including Prefix
	token   string // empty on the socket
	http    *http.Client
	onStale func()            // may be nil
	explain func(error) error // adds a remedy to the error if the node cannot be reached
	err     error             // returned by every call

	loss     string // see Accepting
	askLoss  func(*Error) error
	reviewer Reviewer
	reviewed string   // the digest of the review that the user has confirmed
	alsoOn   []string // the further nodes of that review, or of a dry run

	collect Collector // may be nil
}

// NewSocketClient returns a client for the daemon at a Unix socket.
func NewSocketClient(path string) *Client {
	transport := &http.Transport{
		DialContext:         func(ctx context.Context, _, _ string) (net.Conn, error) { return unixsock.Dial(ctx, path) },
		MaxIdleConnsPerHost: 1,
		IdleConnTimeout:     30 * time.Second,
	}

	explain := func(err error) error {
		switch {
		case errors.Is(err, os.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
			return fmt.Errorf("no daemon answers on %s: start it with \"systemctl start keyferry\" or \"keyferry serve\", or name another socket with --socket", path)
		case errors.Is(err, os.ErrPermission):
			return fmt.Errorf("permission denied for the daemon's socket %s: run this as root or as a member of the socket's group", path)
		case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
			return fmt.Errorf("the daemon on %s closed the connection without an answer, so check whether your change was made: %w", path, err)
		}
		return fmt.Errorf("the daemon on %s: %w", path, err)
	}

	return &Client{base: "http://keyferry" + Prefix, http: &http.Client{Transport: transport}, explain: explain}
}

// FailingClient returns a client whose calls all return err.
func FailingClient(err error) *Client { return &Client{err: err} }

// Check returns the error that a call of o is certain to get, so that the user is not asked for a code in vain.
func (c *Client) Check(o *Operation) error {
	if c.token != "" && o.Reach == SocketOnly {
		return &Error{Code: NotOnNetwork, Message: "an API token cannot do this: use WebConf, or run the command on the node, without --url and KEYFERRY_URL"}
	}
	return c.err
}

// Call performs the operation. If the node refuses, the error is an *Error.
func (o Op[Q, A]) Call(ctx context.Context, c *Client, q Q) (a A, err error) {
	err = c.callReviewed(ctx, o.Operation, q, &a)
	return a, err
}

// call is not generic, so that it is compiled once. The response a is a pointer.
func (c *Client) call(ctx context.Context, o *Operation, q, a any) error {
	if err := c.Check(o); err != nil {
		return err
	}

	target, err := o.Target(q)
	if err != nil {
		return err
	}

	if c.collects(o) {
		return c.callInJob(ctx, target, q, a)
	}

	body, mediaType, done, err := o.encode(q)
	if err != nil {
		return err
	}
	defer done()

	resp, err := c.send(ctx, o.Method, target, mediaType, body)
	if err != nil {
		return err
	}

	if file, ok := a.(*File); ok {
		_, disposition, _ := mime.ParseMediaType(resp.Header.Get("Content-Disposition")) // a file needs no name
		*file = File{Name: disposition["filename"], ReadCloser: resp.Body}
		return nil
	}
	defer resp.Body.Close()

	if resp.StatusCode == http.StatusNoContent {
		return nil
	}
	if err := json.NewDecoder(resp.Body).Decode(a); err != nil {
		return fmt.Errorf("the node's response cannot be read: %w", err)
	}
	return nil
}

// encode returns the body of a request. The caller calls done once the response has arrived.
func (o *Operation) encode(request any) (body io.Reader, mediaType string, done func(), err error) {
	switch o.Consumes {
	case "":
		return nil, "", func() {}, nil
	case JSON:
		b, err := json.Marshal(request)
		return bytes.NewReader(b), JSON, func() { clear(b) }, err // it may contain codes
	case Multipart:
		r, w := io.Pipe()
		parts := multipart.NewWriter(w)
		go func() { w.CloseWithError(request.(form).writeForm(parts)) }()
		return r, parts.FormDataContentType(), func() { r.Close() }, nil
	}

	file, _ := reflect.ValueOf(request).FieldByIndex(o.upload).Interface().(io.Reader)
	return file, o.Consumes, func() {}, nil
}

type onceKey struct{}

// RequestOnce returns a context whose calls have OnceHeader.
func RequestOnce(ctx context.Context) context.Context { return context.WithValue(ctx, onceKey{}, true) }

// send returns the response if it reports success. The caller closes its body.
func (c *Client) send(ctx context.Context, method, target, mediaType string, body io.Reader) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.base+target, body)
	if err != nil {
		return nil, err
	}

	c.addConsent(req.URL)
	if body != nil {
		req.Header.Set("Content-Type", mediaType)
	}
	if ctx.Value(onceKey{}) != nil {
		req.Header.Set(OnceHeader, "true")
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}

	resp, err := c.http.Do(req)
	if err != nil {
		return nil, c.explain(err)
	}

	// Over the network, any server can answer 200. Only a node that has accepted the token sends its index.
	if resp.StatusCode < 300 && (c.token == "" || resp.Header.Get(IndexHeader) != "") {
		if c.onStale != nil && resp.Header.Get(StaleHeader) != "" {
			c.onStale()
		}
		return resp, nil
	}
	defer resp.Body.Close()

	var refusal ErrorResponse
	if err := json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&refusal); err != nil || refusal.Error.Code == "" {
		return nil, c.unexpected(resp.StatusCode)
	}
	return nil, &refusal.Error
}

// addConsent adds what the user has agreed to, to the query of a call.
func (c *Client) addConsent(u *url.URL) {
	if c.loss == "" && c.reviewed == "" && len(c.alsoOn) == 0 {
		return
	}

	query := u.Query()
	query[LossParam] = []string{c.loss}
	query[ReviewedParam] = []string{c.reviewed}
	query[AlsoOnParam] = c.alsoOn
	u.RawQuery = query.Encode()
}

// unexpected explains a response that is not from the API.
func (c *Client) unexpected(status int) error {
	text := fmt.Sprint(status, " ", http.StatusText(status))
	switch {
	case c.token == "":
		return fmt.Errorf("unexpected answer from the daemon: %s", text)
	case status >= http.StatusInternalServerError || status == http.StatusRequestEntityTooLarge:
		return fmt.Errorf("a proxy at %s has answered %s: check the proxy and the node, and whether a change was made before you repeat it", c.base, text)
	}
	return fmt.Errorf("%s is not the API of Keyferry (%s): check the URL", c.base, text)
}
