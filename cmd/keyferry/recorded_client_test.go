package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// An exchange is one request of the scenario, with its response.
type exchange struct {
	Step          string // unique for its method and route
	Method        string
	Route         string // pattern below /api/v1, such as /slots/:label/sync; empty if there is no such route
	URL           string // path and query, beginning with /api/v1
	RequestHeader http.Header
	RequestBody   []byte

	Status int
	Header http.Header
	Body   []byte
}

func (e exchange) name() string {
	if e.Route == "" {
		return fmt.Sprintf("%s %s: %s", e.Method, strings.TrimPrefix(e.URL, "/api/v1"), e.Step)
	}
	return fmt.Sprintf("%s %s: %s", e.Method, e.Route, e.Step)
}

// get returns the field of the JSON response at a path such as "nodes.0.name", or "" if there is none.
func (e exchange) get(path string) string {
	value := json.RawMessage(e.Body)
	for name := range strings.SplitSeq(path, ".") {
		var object map[string]json.RawMessage
		var array []json.RawMessage
		if json.Unmarshal(value, &object) == nil {
			value = object[name]
		} else if i, err := strconv.Atoi(name); err == nil && json.Unmarshal(value, &array) == nil && i < len(array) {
			value = array[i]
		} else {
			return ""
		}
	}

	var text string
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	return string(value)
}

// A scenarioNode is a daemon of the scenario, and a client that speaks plain HTTP to it.
type scenarioNode struct {
	*scenario
	lone   *loneNode
	tools  certificateAuthority // other programs that use its tokens
	origin string
	client *http.Client
	header http.Header // of each request
}

func (s *scenario) newNode(name string, change func(*config.File)) *scenarioNode {
	dir := s.t.TempDir()
	soft := hsmtest.SoftHSM(s.t, filepath.Join(dir, "softhsm"))
	n := &scenarioNode{scenario: s, tools: certificateAuthority{s.t, soft}, origin: "http://keyferry", header: http.Header{}}
	n.lone = configured(s.t, dir, name, soft, func(c *config.File, _ int) { change(c) })
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", n.lone.socket)
	}
	n.client = &http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{DialContext: dial}}
	n.start()
	return n
}

func (n *scenarioNode) start() {
	n.t.Helper()
	if n.program == "" {
		n.lone.daemon = startDaemon(n.t, "serve", "--config", n.lone.conf)
	} else {
		n.lone.daemon = startCommand(n.t, n.program, "serve", "--config", n.lone.conf)
	}
	await.Until(n.t, time.Minute, "the daemon answers", func() bool {
		resp, err := n.client.Get(n.origin + "/api/v1/status")
		return err == nil && resp.Body.Close() == nil
	})
}

func (n *scenarioNode) stop() {
	n.client.CloseIdleConnections()
	n.lone.daemon.stop()
}

func (n *scenarioNode) consoleURL() string { return "https://" + n.lone.console() }

// overHTTPS returns a client for the port of the console.
func (n *scenarioNode) overHTTPS() *scenarioNode {
	remote := *n
	remote.origin = n.consoleURL()
	remote.client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	n.t.Cleanup(remote.client.CloseIdleConnections)
	return &remote
}

// with returns a client that also sends a header.
func (n *scenarioNode) with(name, value string) *scenarioNode {
	other := *n
	other.header = n.header.Clone()
	other.header.Set(name, value)
	return &other
}

// route returns the pattern that serves a request. As in the router, a fixed segment wins over a parameter.
func (s *scenario) route(method, target string) (best string) {
	path, _, _ := strings.Cut(target, "?")
	for _, route := range s.routes {
		pattern, ok := strings.CutPrefix(route, method+" ")
		if ok && slices.EqualFunc(strings.Split(pattern, "/"), strings.Split(path, "/"),
			func(p, segment string) bool { return p == segment || strings.HasPrefix(p, ":") }) &&
			(best == "" || strings.Count(pattern, ":") < strings.Count(best, ":")) {
			best = pattern
		}
	}
	return best
}

// prepare returns an exchange without a response. request is a method and a path below /api/v1, such as "GET /slots".
func (n *scenarioNode) prepare(step, request, body string) exchange {
	method, target, _ := strings.Cut(request, " ")
	e := exchange{Step: step, Method: method, Route: n.route(method, target), URL: "/api/v1" + target, RequestHeader: n.header.Clone(), RequestBody: []byte(body)}
	if body != "" && e.RequestHeader.Get("Content-Type") == "" {
		e.RequestHeader.Set("Content-Type", "application/json")
	}
	return e
}

func (n *scenarioNode) roundTrip(e exchange) exchange {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), e.Method, n.origin+e.URL, bytes.NewReader(e.RequestBody))
	if err != nil {
		n.t.Fatal(err)
	}

	req.Header = e.RequestHeader
	resp, err := n.client.Do(req)
	if err != nil {
		n.t.Fatalf("%s: %v", e.name(), err)
	}
	defer resp.Body.Close()

	e.Status = resp.StatusCode
	e.Header = resp.Header
	if e.Body, err = io.ReadAll(resp.Body); err != nil {
		n.t.Fatalf("%s: %v", e.name(), err)
	}
	return e
}

// step sends a request, compares the response with the recording, and keeps the exchange. All steps of the API go through here.
func (n *scenarioNode) step(name, request, body string) exchange {
	n.t.Helper()
	e := n.prepare(name, request, body)
	n.check(e.name(), e.Method == http.MethodGet, func() ([]string, []byte) {
		e = n.roundTrip(e)
		return e.facts(), e.Body
	})
	n.exchanges = append(n.exchanges, e)
	return e
}

// ok is a step that must succeed. The first JSON body for each route is sent in malformed variants before.
func (n *scenarioNode) ok(name, request, body string, args ...any) exchange {
	n.t.Helper()
	if len(args) > 0 {
		body = fmt.Sprintf(body, args...)
	}
	body = n.withUpgradeSteps(request, body)
	if strings.HasPrefix(body, "{") {
		n.probe(request, body)
	}
	time.Sleep(n.pause)
	e := n.step(name, request, body)
	if e.Status >= http.StatusBadRequest {
		n.t.Errorf("%s: %d %s", e.name(), e.Status, e.Body)
	}
	return e
}

// loses is ok for a request that loses a key. It first gets the ID of the loss from a refusal, which is no step.
func (n *scenarioNode) loses(name, request, body string) exchange {
	n.t.Helper()
	refusal := n.roundTrip(n.prepare(name, request, body))
	return n.ok(name, request+"?accept_loss="+refusal.get("error.loss"), body)
}

// approved is ok for a request that has come to need approval since the recorded release. It is then no step.
func (n *scenarioNode) approved(name, request, body string, approvers []*approver) {
	n.t.Helper()
	if n.program != "" {
		n.ok(name, request, body)
		return
	}

	n.probe(request, body)
	id := n.roundTrip(n.prepare(name, request, body)).get("error.approval")
	for _, a := range approvers {
		a.approve(id)
	}
	n.until("/approvals/"+id, "state", "used")
}

// fails is a step that must be refused.
func (n *scenarioNode) fails(name, request, body string, args ...any) exchange {
	n.t.Helper()
	if len(args) > 0 {
		body = fmt.Sprintf(body, args...)
	}
	body = n.withUpgradeSteps(request, body)
	e := n.step(name, request, body)
	if e.Status < http.StatusBadRequest {
		n.t.Errorf("%s: not refused: %d %s", e.name(), e.Status, e.Body)
	}
	return e
}

// withUpgradeSteps adds the fields with which a request gets what the recorded release has done by default.
func (n *scenarioNode) withUpgradeSteps(request, body string) string {
	fields, isObject := strings.CutSuffix(body, "}")
	if n.program != "" || !isObject {
		return body
	}

	switch request {
	case "POST /slots":
		if !strings.Contains(fields, `"domain"`) {
			fields += `,"domain":false`
		}
		fields += `,"no_backup":true,"only_here":true`
	case "POST /slots/archive/mode":
		fields += `,"domain":false`
	case "POST /signing-clients":
		if !strings.Contains(fields, `"keys"`) {
			fields += `,"all_keys":true`
		}
	case "PUT /signing-clients/mail":
		if strings.Contains(fields, `"keys":[]`) {
			fields += `,"all_keys":true`
		}
	}
	return fields + "}"
}

var firstField = regexp.MustCompile(`^\{"\w+":`)

func (n *scenarioNode) probe(request, body string) {
	n.t.Helper()
	e := n.prepare("", request, body)
	if n.probed[e.name()] {
		return
	}
	n.probed[e.name()] = true
	n.fails("unknown field", request, `{"unknown":true}`)
	n.with("Content-Type", "text/plain").fails("wrong Content-Type", request, body)
	if field := firstField.FindString(body); field != "" {
		n.fails("wrong type", request, field+`[[]]}`)
	}
}

var routeParameter = regexp.MustCompile(`:\w+`)

// sweep sends a step to each route of the socket that keep accepts, with the name "missing" for each parameter.
func (n *scenarioNode) sweep(name, body string, keep func(method, pattern string) bool) {
	n.t.Helper()
	for _, route := range n.routes {
		method, pattern, _ := strings.Cut(route, " ")
		if strings.HasPrefix(pattern+"/", "/sign/") || pattern == "/decrypt" || !keep(method, pattern) {
			continue
		}
		request := routeParameter.ReplaceAllString(route, "missing")
		if method == http.MethodPost || method == http.MethodPut {
			n.step(name, request, body)
		} else {
			n.step(name, request, "")
		}
	}
}

// form is a step that must succeed, with a multipart body of names and values.
func (n *scenarioNode) form(name, request string, fields ...string) exchange {
	n.t.Helper()
	var body strings.Builder
	w := multipart.NewWriter(&body)
	for field := range slices.Chunk(fields, 2) {
		create := w.CreateFormField
		if field[0] == "file" {
			create = func(name string) (io.Writer, error) { return w.CreateFormFile(name, "backup.tar") }
		}
		part, err := create(field[0])
		if err != nil {
			n.t.Fatal(err)
		}
		io.WriteString(part, field[1])
	}

	w.Close()
	return n.with("Content-Type", w.FormDataContentType()).ok(name, request, body.String())
}

// until waits until a field in the answer to a GET matches a regular expression. It is not a step.
func (n *scenarioNode) until(target, field, pattern string) (e exchange) {
	n.t.Helper()
	want := regexp.MustCompile("^(" + pattern + ")$")
	if !await.Within(2*time.Minute, func() bool {
		e = n.roundTrip(n.prepare("wait", "GET "+target, ""))
		return want.MatchString(e.get(field))
	}) {
		n.t.Fatalf("GET %s: %s never matched %s: %d %.3000s", target, field, pattern, e.Status, e.Body)
	}
	return e
}

// finish waits for a job, and reads it in a step.
func (n *scenarioNode) finish(name, id string) exchange {
	n.t.Helper()
	if e := n.until("/jobs/"+id, "state", "done|failed|"); e.get("state") != "done" {
		n.t.Fatalf("%s: %d %s", name, e.Status, e.Body)
	}
	return n.ok(name, "GET /jobs/"+id+"?wait=5", "")
}

// command is a step that runs the command line with "-o json". Words such as $ID stand for args, which vary.
func (n *scenarioNode) command(line string, args ...string) {
	n.t.Helper()
	words := append(strings.Fields(line), "-o", "json")
	for i, word := range words {
		if strings.HasPrefix(word, "$") {
			words[i], args = args[0], args[1:]
		}
	}

	n.check("keyferry "+line, true, func() ([]string, []byte) {
		var out []byte
		var err error
		if n.program == "" {
			var text string
			text, err = n.lone.keyferry("", words...)
			out = []byte(text)
		} else {
			out, err = exec.CommandContext(n.t.Context(), n.program, append(words, "--socket", n.lone.socket)...).Output()
		}
		if err != nil {
			return append([]string{"fails"}, jsonFacts(out)...), fmt.Appendf(nil, "%v: %s", err, out)
		}
		return append([]string{"succeeds"}, jsonFacts(out)...), out
	})
}
