package webconf

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A listener reads a stream of events, as a page does.
type listener struct {
	lines chan string // closed at the end
	stop  context.CancelFunc
}

func (b *browser) listen(t *testing.T, path string) (*listener, int) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	t.Cleanup(stop)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, b.site+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Accept", "text/event-stream")
	req.Header.Set("Sec-Fetch-Site", "same-origin")
	resp, err := b.client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	if resp.StatusCode != http.StatusOK {
		resp.Body.Close()
		return nil, resp.StatusCode
	}
	if kind := resp.Header.Get("Content-Type"); kind != "text/event-stream" {
		t.Errorf("a stream of the type %q", kind)
	}
	l := &listener{make(chan string, 100), stop}
	go func() {
		defer resp.Body.Close()
		defer close(l.lines)
		for s := bufio.NewScanner(resp.Body); s.Scan(); {
			l.lines <- s.Text()
		}
	}()
	return l, http.StatusOK
}

// wants waits for a line that contains a text; "" waits for the end.
func (l *listener) wants(t *testing.T, text string) {
	t.Helper()
	limit := time.After(30 * time.Second)
	for {
		select {
		case line, more := <-l.lines:
			if !more && text == "" || more && text != "" && strings.Contains(line, text) {
				return
			}
			if !more {
				t.Fatalf("the stream ended before %q", text)
			}
		case <-limit:
			t.Fatalf("not in 30 s: %q", text)
		}
	}
}

// TestCoverageEvents: a page hears of news, and of nothing else, as long as its session lasts and there is room.
func TestCoverageEvents(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "ca", model.Manual)
	b, other := a.loggedIn(t), a.loggedIn(t)
	path := func() string {
		return fmt.Sprintf("/coverage/events?turn=%d", a.web.console.Situations.Current(a.Member).Turn)
	}
	late, _ := b.listen(t, "/coverage/events?turn=7")
	late.wants(t, `"keys":0`)
	l, _ := b.listen(t, path())
	l.wants(t, ": listening")
	token := a.application(t, "ca")
	generate(t, token, ecKey("one"))
	l.wants(t, "event: news")
	l.wants(t, `data: {"alone":0,"gaps":0,"keys":1,"unknown":0}`)
	generate(t, token, ecKey("two"))
	l.wants(t, `"keys":2`)

	var last time.Time // when the session was last used
	sessionOf := func() time.Time { return a.web.console.Sessions.Sessions(testAccount)[0].Seen }
	other.get("/")
	last = sessionOf()
	other.get(paths.KeysByNode, "Keyferry-Live", "1").wants(t, http.StatusOK)
	if now := sessionOf(); !now.Equal(last) {
		t.Error("a page that keeps itself up to date keeps its session from ending")
	}
	other.get("/")
	if now := sessionOf(); !now.After(last) {
		t.Error("a person who clicks does not keep the session")
	}

	var open []*listener
	for range base.MostSessionStreams - 2 {
		more, status := b.listen(t, path())
		if status != http.StatusOK {
			t.Fatalf("the stream after %d is refused: %d", len(open)+2, status)
		}
		open = append(open, more)
	}
	if _, status := b.listen(t, path()); status != http.StatusTooManyRequests {
		t.Errorf("one stream too many: %d", status)
	}
	if elsewhere, status := other.listen(t, path()); status != http.StatusOK {
		t.Errorf("another session: %d", status)
	} else {
		open = append(open, elsewhere)
	}
	late.stop()
	eventually(t, "there is room again", func() bool { return a.web.console.Streams.Count() == base.MostSessionStreams })

	b.post("/logout")
	l.wants(t, "event: end")
	l.wants(t, "")
	a.web.EndStreams()
	open[len(open)-1].wants(t, "")
	eventually(t, "no stream is left", func() bool { return a.web.console.Streams.Count() == 0 })
}
