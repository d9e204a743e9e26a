package send

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/httpclient"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/notify"
)

// signatureHeader carries "sha256=" and the HMAC-SHA256 of the body in hexadecimal.
const signatureHeader = "Keyferry-Hmac"

// A format describes the requests that one kind of receiver expects.
type format struct {
	body  func(recipient string, messages []notify.Message, now time.Time) ([]byte, error)
	codes []string // answers that are safe to show

	// Limits of a chat service for one request; zero means none.
	maxMessages, maxBytes int
}

var formats = map[string]format{"json": jsonFormat, "slack": slackFormat, "teams": teamsFormat, alertmanagerFormat: {}}

// chatPause keeps the requests for one batch within the rates that Slack and Teams allow.
var chatPause = time.Second

type webhook struct {
	Target
	format format
}

func newWebhook(t Target) (*webhook, error) {
	t.Format = cmp.Or(t.Format, "json")
	f, ok := formats[t.Format]
	switch {
	case !ok:
		return nil, errors.New(`format must be "json", "slack", "teams" or "alertmanager"`)
	case (t.URL == "") == (t.URLFile == ""):
		return nil, errors.New("set either url or url_file")
	case t.TLS != "" && t.TLS != noTLS:
		return nil, errors.New(`for a webhook, tls can only be "none", which allows an http URL`)
	case t.TokenFile != "" && t.User != "":
		return nil, errors.New("set either token_file, or user and password_file")
	case t.SigningFile != "" && t.Format != "json":
		return nil, errors.New(`signing_file is for format "json" only`)
	}

	if t.URL != "" {
		if _, err := t.address(secrets{}); err != nil {
			return nil, err
		}
	}
	return &webhook{t, f}, nil
}

// address checks the URL, wherever it comes from.
func (t Target) address(s secrets) (*url.URL, error) {
	setting := "url"
	text := strings.TrimSpace(t.URL)
	if t.URLFile != "" {
		setting = "the URL in " + t.URLFile
		text = s.url
	}

	u, err := url.Parse(text)
	switch {
	case err != nil || u.Hostname() == "" || (u.Scheme != "https" && u.Scheme != "http") || strings.ContainsAny(text, ` "`):
		return nil, fmt.Errorf("%s must have the form https://host/path, without spaces or quotation marks", setting)
	case u.User != nil:
		return nil, fmt.Errorf("%s must not contain a user name or password: set user and password_file", setting)
	case u.Scheme == "https" || Loopback(u.Hostname()):
		return u, nil
	case t.TLS != noTLS:
		return nil, fmt.Errorf(`%s must begin with https://; to send without encryption, set tls = "none"`, setting)
	case t.TokenFile+t.PasswordFile != "":
		return nil, fmt.Errorf("%s must begin with https://, because a token or password is never sent to another machine without encryption", setting)
	}

	return u, nil
}

// where returns the address to display. It omits the path and the query, which hold the secret of a URL.
func (w *webhook) where() string {
	if w.URLFile != "" {
		return "URL in " + w.URLFile
	}
	u, _ := w.address(secrets{}) // checked by newWebhook
	return u.Scheme + "://" + u.Host
}

// An endpoint is a webhook whose files were read.
type endpoint struct {
	*webhook
	url     *url.URL
	secrets secrets
	client  *http.Client
}

func (w *webhook) open() (e endpoint, err error) {
	e.webhook = w
	if e.secrets, err = w.secrets(); err != nil {
		return e, err
	}
	if e.url, err = w.address(e.secrets); err != nil {
		return e, err
	}
	e.client, err = httpclient.Client(w.CAFile, identity.Authorities)
	return e, err
}

func (w *webhook) send(ctx context.Context, messages []notify.Message) error {
	e, err := w.open()
	if err != nil {
		return err
	}

	for done := 0; done < len(messages); {
		body, n, err := w.next(messages[done:])
		if err == nil {
			err = httpclient.Post(ctx, e.client, e.url.String(), w.header(e.secrets, body), body)
		}
		if err != nil {
			return w.interrupted(err, done)
		}
		if done += n; done < len(messages) {
			if retry.Sleep(ctx, chatPause) != nil {
				return w.interrupted(fmt.Errorf("there was no time left for the last %d messages", len(messages)-done), done)
			}
		}
	}

	return nil
}

// ratePause follows a 429 that names no time. The limit is for the webhook, so the next node would only exceed it further.
const ratePause = 15 * time.Second

// interrupted returns the error of a delivery that has failed after so many messages.
func (w *webhook) interrupted(err error, accepted int) error {
	stop := notify.Interrupted{Err: w.explain(err), Accepted: accepted}
	switch r, refused := errors.AsType[*httpclient.Refusal](err); {
	case !refused:
	case r.RetryAfter > 0:
		stop.Err = fmt.Errorf("%w; it asks to wait %v", stop.Err, r.RetryAfter.Round(time.Second))
		stop.Pause = r.RetryAfter
	case r.Status == http.StatusTooManyRequests:
		stop.Pause = ratePause
	}
	return stop
}

// next returns the body for as many of the first messages as fit into one request, and their number.
func (w *webhook) next(messages []notify.Message) ([]byte, int, error) {
	f := w.format
	for n := min(len(messages), cmp.Or(f.maxMessages, len(messages))); ; n-- {
		body, err := f.body(w.Name, messages[:n], time.Now())
		if err != nil || n == 1 || f.maxBytes == 0 || len(body) <= f.maxBytes {
			return body, n, err
		}
	}
}

func (w *webhook) header(s secrets, body []byte) http.Header {
	h := http.Header{}
	if s.token != "" {
		h.Set("Authorization", "Bearer "+strings.TrimPrefix(s.token, "Bearer "))
	}
	if s.password != "" {
		h.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(w.User+":"+s.password)))
	}
	if s.signing != "" {
		mac := hmac.New(sha256.New, []byte(s.signing))
		mac.Write(body)
		h.Set(signatureHeader, "sha256="+hex.EncodeToString(mac.Sum(nil)))
	}
	return h
}

// explain adds the receiver's reason to a refusal, or else a hint at the settings to check.
func (w *webhook) explain(err error) error {
	r, ok := errors.AsType[*httpclient.Refusal](err)
	if !ok {
		return err
	}
	if code := strings.TrimSpace(r.Body); slices.Contains(w.format.codes, code) {
		return fmt.Errorf("%w: %s", err, code)
	}

	switch r.Status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return fmt.Errorf("%w: check the URL, and the bearer secret or the user and password", err)
	case http.StatusBadRequest, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusGone, http.StatusUnprocessableEntity:
		return fmt.Errorf("%w: check the URL, and that the receiver expects format %q", err, w.Format)
	}
	return err
}

// encode is json.Marshal without the escapes for HTML, which would make a text up to six times as long.
func encode(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSpace(b.Bytes()), err
}

var jsonFormat = format{body: jsonBody}

// A jsonCall is described in docs/reference/notification-formats.md. Fields may be added, but not changed or removed.
type jsonCall struct {
	Version   int           `json:"version"`
	Recipient string        `json:"recipient"`
	Sent      time.Time     `json:"sent"`
	Messages  []jsonMessage `json:"messages"`
}

type jsonMessage struct {
	ID       string    `json:"id"`
	State    string    `json:"state"`
	Kind     string    `json:"kind"`
	Severity string    `json:"severity"`
	Cluster  string    `json:"cluster"`
	Node     string    `json:"node"`
	Subject  string    `json:"subject"`
	Text     string    `json:"text"`
	Remedy   string    `json:"remedy"`
	URL      string    `json:"url"`
	Began    time.Time `json:"began"`
	Ended    time.Time `json:"ended,omitzero"`
	Sender   string    `json:"sender"`
	Test     bool      `json:"test"`
}

func jsonBody(recipient string, messages []notify.Message, now time.Time) ([]byte, error) {
	call := jsonCall{Version: 1, Recipient: recipient, Sent: seconds(now)}
	for _, m := range messages {
		state := "open"
		if !m.Ended.IsZero() {
			state = "ended"
			m.Text = headline(m) // begins with "Ended", for programs that only pass on the text
			m.Remedy = ""
		}
		call.Messages = append(call.Messages, jsonMessage{ID: m.ID, State: state, Kind: m.Kind, Severity: m.Severity, Cluster: m.Cluster, Node: m.Node,
			Subject: m.Subject, Text: m.Text, Remedy: m.Remedy, URL: m.URL, Began: seconds(m.Began), Ended: seconds(m.Ended), Sender: m.Sender, Test: m.Test})
	}
	return encode(call)
}

func seconds(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }
