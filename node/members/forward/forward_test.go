package forward

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hpke"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/replay"
)

// fixed stands in for a replica whose state does not change.
type fixed struct {
	acts.Replica
	state *state.State
}

func (f fixed) State() *state.State    { return f.state }
func (f fixed) Status() cluster.Status { return cluster.Status{} }

// A pair is node1, which sends, and node2. The connection between them is a stand-in that tests can read and break.
type pair struct {
	from, to *Peer
	state    *state.State
	sealing  hpke.PrivateKey
	peer     string // as which node1 has connected
	hsm      error  // of node2
	refuses  bool
	console  http.HandlerFunc
	bodies   []string                  // that the console has read to their end
	wire     []byte                    // the last request
	change   func(wire []byte) []byte  // on its way
	broken   func(*http.Request) error // after node2 has answered
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newPair() *pair {
	p := &pair{peer: "node1", sealing: must(hpke.MLKEM1024P384().GenerateKey()),
		state: &state.State{Trust: map[string][]model.Edge{"node2": {{Node: "node1", Since: time.Now()}}}}}
	p.state.Cluster.ID = "c1"
	p.console = func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			p.bodies = append(p.bodies, string(body))
			Received(r).Answer = Answer{Status: http.StatusSeeOther, Redirect: r.URL.RequestURI(), Notes: []string{Received(r).Login.Account}}
		}
	}

	var console atomic.Pointer[http.Handler]
	console.Store(new(http.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.console(w, r) }))))
	identity := must(ecdsa.GenerateKey(elliptic.P521(), rand.Reader))
	deps := Deps{Client: func() *http.Client { return &http.Client{Transport: p} }, PeerOf: func(*http.Request) string { return p.peer },
		Console: &console, Refuses: func() bool { return p.refuses },
		Sealing: func() (hpke.PrivateKey, error) { return p.sealing, p.hsm }, Signer: func() (crypto.Signer, error) { return identity, p.hsm },
		IdentityKey: func(string) (*ecdsa.PublicKey, error) { return &identity.PublicKey, nil }}
	host := func(name string) *acts.Host {
		return &acts.Host{Node: name, Cluster: fixed{state: p.state}, Member: func() error { return nil }}
	}
	p.from, p.to = New(host("node1"), deps), New(host("node2"), deps)
	return p
}

func (p *pair) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r.Method == http.MethodGet {
		p.to.ServeKey(w, r)
	} else {
		wire, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		p.wire = wire
		if p.change != nil {
			wire = p.change(slices.Clone(wire))
		}
		p.to.Serve(w, httptest.NewRequest(r.Method, Path, bytes.NewReader(wire)))
	}

	if p.broken != nil {
		if err := p.broken(r); err != nil {
			return nil, err
		}
	}
	return w.Result(), nil
}

func (p *pair) send(t *testing.T, method, body string) (Answer, error) {
	a, _, err := p.from.Send(t.Context(), "node2", Request{Method: method, URI: "/slots/a%2Fb?x=1", Login: Login{Account: "anna"}}, strings.NewReader(body))
	return a, err
}

// editHead changes the head of a request on its way.
func editHead(edit func(*head)) func([]byte) []byte {
	return func(wire []byte) []byte {
		r := bytes.NewReader(wire)
		var h head
		if err := json.Unmarshal(must(readFrame(r, maxHead)), &h); err != nil {
			panic(err)
		}
		edit(&h)
		return append(frame(must(json.Marshal(h))), must(io.ReadAll(r))...)
	}
}

func TestBodyIsSealed(t *testing.T) {
	t.Parallel()
	const code = "code=correct+horse&"
	p := newPair()
	p.change = editHead(func(*head) {})
	for _, size := range []int{0, len(code), chunkSize - 1, chunkSize, chunkSize + 1, 3 * chunkSize} {
		body := strings.Repeat(code, size/len(code)+1)[:size]
		a, err := p.send(t, http.MethodPost, body)
		if err != nil || a.Redirect != "/slots/a%2Fb?x=1" || a.Notes[0] != "anna" || p.bodies[len(p.bodies)-1] != body {
			t.Errorf("%d bytes: %+v, %v", size, a, err)
		}
		if bytes.Contains(p.wire, []byte("horse")) {
			t.Errorf("%d bytes: the code can be read on the way", size)
		}
	}
}

func TestRefusedRequests(t *testing.T) {
	t.Parallel()
	edit := func(f func(*head)) func(*pair) { return func(p *pair) { p.change = editHead(f) } }
	for name, c := range map[string]struct {
		prepare func(*pair)
		reason  string
	}{
		"another account": {edit(func(h *head) { h.Login.Account = "bob" }), "cannot be decrypted"},
		"another epoch":   {edit(func(h *head) { h.Login.Epoch++ }), "cannot be decrypted"},
		"another path":    {edit(func(h *head) { h.URI = "/slots/b" }), "cannot be decrypted"},
		"another nonce":   {edit(func(h *head) { h.Stamp = replay.NewStamp() }), "cannot be decrypted"},
		"another method":  {edit(func(h *head) { h.Method = http.MethodDelete }), "not well-formed"},
		"another host":    {edit(func(h *head) { h.URI = "@node3/" }), "not well-formed"},
		"another target":  {edit(func(h *head) { h.To = "node3" }), "another node"},
		"another cluster": {edit(func(h *head) { h.Cluster = "c2" }), "another node or cluster"},
		"another sender":  {edit(func(h *head) { h.From = "node3" }), "another node"},
		"expired":         {edit(func(h *head) { h.Expires = h.Expires.Add(-time.Hour) }), "expired"},
		"valid too long":  {edit(func(h *head) { h.Expires = h.Expires.Add(time.Hour) }), "too long"},
		"no frames":       {func(p *pair) { p.change = func([]byte) []byte { return []byte("{}") } }, "not well-formed"},
		"not trusted":     {func(p *pair) { p.state.Trust = nil }, "node2 does not trust node1"},
		"turned off":      {func(p *pair) { p.refuses = true }, "configured to refuse"},
		"removed":         {func(p *pair) { p.to.h.Member = func() error { return errors.New("it was removed") } }, "removed"},
		"without its HSM": {func(p *pair) { p.hsm = errors.New("the admin token is closed") }, "admin token is closed"},
		"a key of somebody else": {func(p *pair) {
			p.to.deps.Signer = func() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P521(), rand.Reader) }
		}, "not signed by that node"},
	} {
		p := newPair()
		c.prepare(p)
		if _, err := p.send(t, http.MethodPost, "a=b"); !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.reason) || len(p.bodies) > 0 {
			t.Errorf("%s: %v, and the console has read %q", name, err, p.bodies)
		}
	}
}

func TestReplay(t *testing.T) {
	t.Parallel()
	p := newPair()
	must(p.send(t, http.MethodPost, "a=b"))
	first := p.wire
	p.change = func([]byte) []byte { return first }
	if _, err := p.send(t, http.MethodPost, "a=b"); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "received before") || len(p.bodies) != 1 {
		t.Errorf("%v, after %d requests", err, len(p.bodies))
	}
}

// TestDamagedBody: the console never reads a body to its end that is not the one that was sent.
func TestDamagedBody(t *testing.T) {
	t.Parallel()
	const last, chunk = 4 + 16, 4 + maxFrame
	for name, change := range map[string]func([]byte) []byte{
		"without its end":   func(b []byte) []byte { return b[:len(b)-last] },
		"without one chunk": func(b []byte) []byte { return slices.Delete(b, len(b)-last-chunk, len(b)-last) },
		"with another bit":  func(b []byte) []byte { b[len(b)-100] ^= 1; return b },
	} {
		p := newPair()
		p.change = change
		if a, _ := p.send(t, http.MethodPost, strings.Repeat("x", 2*chunkSize)); len(p.bodies) > 0 || a.Redirect != "" {
			t.Errorf("%s: %+v", name, a)
		}
	}
}

func TestLookingNeedsNoHSM(t *testing.T) {
	t.Parallel()
	p := newPair()
	p.hsm = errors.New("the admin token is closed")
	if a, err := p.send(t, http.MethodGet, "ignored"); err != nil || a.Redirect == "" || p.bodies[0] != "" {
		t.Errorf("%+v, %v, %q", a, err, p.bodies)
	}
	p.refuses = true
	if !acts.IsRefusal(second(p.send(t, http.MethodGet, ""))) {
		t.Error("a node that refuses requests shows a page")
	}
}

func second[T any](_ T, err error) error { return err }

// TestLostAnswer: "nothing was done" is said only where it is certain.
func TestLostAnswer(t *testing.T) {
	t.Parallel()
	breaks := func(method string) *pair {
		p := newPair()
		p.broken = func(r *http.Request) error {
			if r.Method == method {
				return io.ErrUnexpectedEOF
			}
			return nil
		}
		return p
	}

	if p := breaks(http.MethodGet); !errors.Is(second(p.send(t, http.MethodPost, "a=b")), ErrOffline) || len(p.bodies) > 0 {
		t.Error("a node that is gone before the form is sent does not count as offline")
	}

	p := breaks(http.MethodPost)
	if a, err := p.send(t, http.MethodPost, "a=b"); ResultOf("node2", a, err).Outcome != Unknown || len(p.bodies) != 1 {
		t.Errorf("a lost answer: %v", err)
	}

	tooLarge := errors.New("too large")
	if _, _, err := newPair().from.Send(t.Context(), "node2", Request{Method: http.MethodPost, URI: "/"}, iotest.ErrReader(tooLarge)); err != tooLarge {
		t.Errorf("a body that cannot be read: %v", err)
	}
}

func TestTurns(t *testing.T) {
	t.Parallel()
	p := newStarter(t, newStore(t))
	back := func(text string) Answer {
		return Answer{Status: http.StatusUnprocessableEntity, Page: &Page{Form: "f", Errors: []FieldError{{"code", text}}}}
	}

	wrong := back("Wrong.")
	unsure := back("Perhaps.")
	wrong.WrongCode = true
	wrong.Status = http.StatusServiceUnavailable
	unsure.Uncertain = true
	answers := map[string]Answer{"done": {Redirect: "/"}, "waits": {Redirect: "/", Approval: "1"}, "differ": back("They differ."), "busy": back("Busy."),
		"wrong": wrong, "unsure": unsure, "page": {Status: http.StatusOK, Page: &Page{}}, "down": {Status: http.StatusServiceUnavailable, Error: "no HSM"}}

	for _, c := range []struct{ nodes, outcomes, errors string }{
		{"done waits down page unsure off", "done waiting failed unknown unknown offline", ""},
		{"differ off differ", "refused offline refused", "They differ."},
		{"differ busy", "refused refused", "differ: They differ.|busy: Busy."},
		{"done differ", "done refused", ""},
		{"differ unsure", "refused unknown", ""},
		{"done wrong done", "done refused skipped", ""},
		{"wrong done", "refused skipped", "wrong: Wrong.|The authentication code was not tried on the other nodes, so that their tokens count no failed attempt."},
		{"unsure done", "unknown skipped", ""},
		{"down done", "failed skipped", ""},
		{"off off", "offline offline", ""},
	} {
		turn := func(_ context.Context, node string) Result {
			if node == "off" {
				return ResultOf(node, Answer{}, ErrOffline)
			}
			return ResultOf(node, answers[node], nil)
		}
		results := finish(p.Start(Plan{Nodes: strings.Fields(c.nodes), TriesCode: strings.HasSuffix(c.outcomes, "skipped"), Turn: turn}))

		var outcomes, texts []string
		for _, r := range results {
			outcomes = append(outcomes, string(r.Outcome))
		}

		_, list := Rejection(results)
		for _, e := range list {
			texts = append(texts, e.Text)
		}

		if strings.Join(outcomes, " ") != c.outcomes || strings.Join(texts, "|") != c.errors {
			t.Errorf("%s: %v, %q", c.nodes, outcomes, texts)
		}
	}
}

func TestSummary(t *testing.T) {
	for want, notes := range map[string][2]string{
		"Closed on n1 and n10. It stays so.":                      {"Closed on n1. It stays so.", "Closed on n10. It stays so."},
		"Ready on n1 and n10. n10: It waits. Admit it.":           {"Ready on n1.", "Ready on n10. It waits. Admit it."},
		"Done on n1 and n10. n1: Works on n1. n10: Fails on n10.": {"Works on n1.", "Fails on n10."},
	} {
		if got := Summary([]Result{{Node: "n1", Lines: notes[:1]}, {Node: "n10", Lines: notes[1:]}}); got != want {
			t.Errorf("%q, not %q", got, want)
		}
	}
}
