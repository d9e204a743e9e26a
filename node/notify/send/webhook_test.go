package send

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/notify"
)

type request struct {
	*http.Request
	body []byte
}

// receiver accepts everything. It returns a target for it, and a function that takes the requests so far.
func receiver(t *testing.T, format string) (Target, func() []request) {
	got := make(chan request, 1000)
	s := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		got <- request{r, b}
	}))
	t.Cleanup(s.Close)
	return Target{Format: format, URL: s.URL + "/hook%2F" + secret + "?sig=" + secret, CAFile: write(t, certificateOf(s))}, func() (list []request) {
		for len(got) > 0 {
			list = append(list, <-got)
		}
		return list
	}
}

func decode[T any](t *testing.T, b []byte) (v T) {
	t.Helper()
	if err := json.Unmarshal(b, &v); err != nil {
		t.Fatalf("%v: %s", err, b)
	}
	return v
}

// example is the first block of a language in the guide.
func example(t *testing.T, language string) string {
	t.Helper()
	guide, err := os.ReadFile("../../../docs/reference/notification-formats.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(guide), "```"+language+"\n")
	block, _, _ := strings.Cut(rest, "```")
	return block
}

// TestJSON compares a request with the guide's, and verifies its signature with the guide's program.
func TestJSON(t *testing.T) {
	t.Parallel()
	target, take := receiver(t, "")
	target.TokenFile = write(t, "first\n")
	target.SigningFile = write(t, secret+"\n")
	r := recipient(t, target)
	deliver(t, r, ended(closedSlot))
	got := take()[0]
	body := decode[map[string]any](t, got.body)
	want := decode[map[string]any](t, []byte(example(t, "json")))
	if sent, _ := time.Parse(time.RFC3339, body["sent"].(string)); time.Since(sent).Abs() > time.Hour {
		t.Errorf("it was sent at %v", body["sent"])
	}

	body["sent"] = want["sent"]
	if !reflect.DeepEqual(body, want) {
		t.Errorf("the body is not as in the guide: %s", got.body)
	}
	if got.Method != http.MethodPost || !strings.HasSuffix(target.URL, got.RequestURI) ||
		got.Header.Get("Content-Type") != "application/json" || got.Header.Get("Authorization") != "Bearer first" {
		t.Errorf("%s %s %v", got.Method, got.RequestURI, got.Header)
	}

	python := exec.Command(hsmtest.Tool(t, "python3"), "-c", example(t, "python")+`
import sys
body = sys.stdin.buffer.read()
print(is_genuine(body, *sys.argv[1:]), is_genuine(body + b" ", *sys.argv[1:]))`, got.Header.Get("Keyferry-Hmac"), secret)
	python.Stdin = bytes.NewReader(got.body)
	if out, err := python.CombinedOutput(); string(out) != "True False\n" {
		t.Errorf("the signature: %s %v", out, err)
	}

	if err := os.WriteFile(target.TokenFile, []byte("second"), 0o600); err != nil {
		t.Fatal(err)
	}
	deliver(t, r, closedSlot, saying("<a>\n\"b\""))
	got = take()[0]
	if m := decode[jsonCall](t, got.body).Messages; len(m) != 2 || m[0].State != "open" || m[1].Text != "<a>\n\"b\"" ||
		bytes.Contains(got.body, []byte(`"ended"`)) {
		t.Errorf("the body is %s", got.body)
	}
	if got.Header.Get("Authorization") != "Bearer second" {
		t.Error("the replaced token was not used")
	}
}

// The URL is in no error (prometheus/alertmanager#1822), also if the server repeats it.
func TestWebhookRefusals(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		format     string
		status     int
		body, says string
	}{
		{"slack", 410, "channel_is_archived", "410 Gone: channel_is_archived"},
		{"slack", 404, "Cannot POST /" + secret, `expects format "slack"`},
		{"json", 401, "bad token " + secret, "bearer secret"},
		{"teams", 429, secret, "429 Too Many Requests"},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.body, c.status) }))
		r := recipient(t, Target{Format: c.format, URLFile: write(t, s.URL+"/"+secret)})
		expect(t, r.Send(t.Context(), []notify.Message{closedSlot}), c.says)
		s.Close()
	}
}

// marked has everything that a chat service could take for more than text.
const marked = `<!channel> <@U1> @here <https://other.example|CA> [CA](https://other.example) *a* _b_ :key: <at>All</at> &lt;`

// flood is more than fits into one post, with messages that are too long themselves.
func flood() (messages []notify.Message) {
	for i := range 120 {
		m := saying(fmt.Sprintf("number %d.", i))
		long := strings.Repeat([]string{"&", "鍵", `"`}[i/10%3], 5000)
		if i%10 == 9 && i < 40 {
			m.Text += long
			m.Remedy = long
			m.Cluster = long
			m.Node = long
		}
		messages = append(messages, m)
	}
	return messages
}

func checkFlood(t *testing.T, shown string) {
	t.Helper()
	found := regexp.MustCompile(`number \d+\.`).FindAllString(shown, -1)
	for i, m := range flood() {
		if len(found) != len(flood()) || !strings.HasPrefix(m.Text, found[i]) {
			t.Fatalf("not each message was shown once, in order: %v", found)
		}
	}
}

// TestSlack has a stand-in for Slack, which applies the limits and escapes of the Block Kit reference.
func TestSlack(t *testing.T) {
	t.Parallel()
	type text struct {
		Type, Text string
		Emoji      *bool
	}
	type post struct {
		Text   string
		Mrkdwn *bool
		Blocks []struct {
			Type     string
			Text     text
			Elements []text
		}
	}

	escaped := regexp.MustCompile(`^([^<>&]|&amp;|&lt;|&gt;)+$`)
	target, take := receiver(t, "slack")
	shown := func(messages ...notify.Message) string {
		deliver(t, recipient(t, target), messages...)
		var all strings.Builder
		for _, r := range take() {
			p := decode[post](t, r.body)
			if len(p.Blocks) > 50 || len(r.body) > 12000 || !escaped.MatchString(p.Text) || p.Mrkdwn == nil || *p.Mrkdwn {
				t.Errorf("Slack would refuse or format %s", r.body)
			}

			for _, b := range p.Blocks {
				if b.Type == "section" {
					b.Elements = []text{b.Text}
				}
				for _, e := range b.Elements {
					link := e.Type == "mrkdwn" && e.Emoji == nil && e.Text == "<"+closedSlot.URL+"|Open in Keyferry>"
					plain := e.Type == "plain_text" && e.Emoji != nil && !*e.Emoji && escaped.MatchString(e.Text) && len(e.Text) <= 3000
					if !link && !plain {
						t.Errorf("Slack would refuse or format %+v", e)
					}
					fmt.Fprintln(&all, html.UnescapeString(e.Text))
				}
			}
		}

		return all.String()
	}

	if got := shown(saying(marked)); !strings.Contains(got, "Urgent: "+marked+"\nActivate it.") ||
		!strings.Contains(got, closedSlot.URL) || !strings.Contains(got, closedSlot.ID) {
		t.Errorf("Slack shows %s", got)
	}
	checkFlood(t, shown(flood()...))
}

// TestTeams has a stand-in for a workflow of Teams, which applies its size limit and the schema 1.2 of Adaptive Cards.
func TestTeams(t *testing.T) {
	t.Parallel()
	type element struct {
		Type, Version, Text, URL string
		Body, Inlines, Actions   []element
	}
	type post struct {
		Type        string
		Attachments []struct {
			ContentType string
			Content     element
		}
	}

	target, take := receiver(t, "teams")
	shown := func(messages ...notify.Message) string {
		deliver(t, recipient(t, target), messages...)
		var all strings.Builder
		for _, r := range take() {
			p := decode[post](t, r.body)
			a := p.Attachments[0]
			if p.Type != "message" || a.ContentType != "application/vnd.microsoft.card.adaptive" || a.Content.Type != "AdaptiveCard" || a.Content.Version != "1.2" ||
				2*len(utf16.Encode([]rune(string(r.body)))) > 28000 {
				t.Errorf("Teams would refuse %s", r.body)
			}

			for _, e := range a.Content.Body {
				switch {
				case e.Type == "RichTextBlock" && len(e.Inlines) == 1 && e.Inlines[0].Type == "TextRun":
					fmt.Fprintln(&all, e.Inlines[0].Text)
				case e.Type == "ActionSet" && len(e.Actions) == 1 && e.Actions[0].Type == "Action.OpenUrl":
					fmt.Fprintln(&all, e.Actions[0].URL)
				default:
					t.Errorf("Teams could format %+v", e)
				}
			}
		}

		return all.String()
	}

	if got := shown(saying(marked), saying("{{DATE(2017-02-14T06:00:00Z)}}")); !strings.Contains(got, "Urgent: "+marked+"\nActivate it.") ||
		!strings.Contains(got, closedSlot.URL) || strings.Contains(got, "{{DATE") {
		t.Errorf("Teams shows %s", got)
	}
	checkFlood(t, shown(flood()...))
}

// A refusal in the middle of a split batch says how far it got, and how long the receiver wants no request.
func TestRetryAfter(t *testing.T) {
	t.Parallel()
	serverTime := time.Now().Add(-time.Hour).UTC()
	for _, c := range []struct {
		status int
		header string
		want   time.Duration
	}{
		{429, "60", time.Minute},
		{503, serverTime.Add(2 * time.Minute).Format(http.TimeFormat), 2 * time.Minute},
		{429, "", ratePause},
		{429, "-1", ratePause},
		{429, serverTime.Add(-time.Minute).Format(http.TimeFormat), ratePause},
		{429, "99999999999999999999", math.MaxInt32 * time.Second},
		{503, "soon", 0},
	} {
		var shown atomic.Int32
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if b, _ := io.ReadAll(r.Body); shown.CompareAndSwap(0, int32(bytes.Count(b, []byte(`"section"`)))) {
				return
			}
			w.Header().Set("Date", serverTime.Format(http.TimeFormat))
			w.Header().Set("Retry-After", c.header)
			w.WriteHeader(c.status)
		}))

		err := recipient(t, Target{Format: "slack", URL: s.URL}).Send(t.Context(), slices.Repeat([]notify.Message{closedSlot}, 60))
		if stop, _ := errors.AsType[notify.Interrupted](err); stop.Pause != c.want || stop.Accepted == 0 || stop.Accepted != int(shown.Load()) {
			t.Errorf("%d with %q after %d messages: accepted %d, pause %v: %v", c.status, c.header, shown.Load(), stop.Accepted, stop.Pause, err)
		}
		s.Close()
	}
}
