package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"mime/multipart"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

var loadTime = flag.Duration("load", 30*time.Second, "how long BenchmarkLoad lasts")

// BenchmarkLoad is underLoad for as long as -load says, with 10,000 wrong logins. `make load` runs it.
func BenchmarkLoad(b *testing.B) {
	hsmtest.SoftHSMLibrary(b)
	d := startDemo(b, b.TempDir(), hsmtest.Ports(b, 2*demoNodes), "--story", "--sync", "manual")
	for range b.N {
		underLoad(b, d, *loadTime, 10_000)
	}
}

// A siege is a node with crowds and attackers at its doors, while one person goes on working.
type siege struct {
	t      testing.TB
	site   string // "host:port" of WebConf
	cookie string
	ctx    context.Context // ends with the siege
	tasks  sync.WaitGroup
	count  [5]atomic.Int64
}

// What a siege counts.
const (
	pages = iota
	pagesFailed
	uploads
	logins
	loginsHashed
)

// underLoad lets 200 browsers, 50 uploads, slow clients, half-open connections and wrong logins come to a node at once.
// Meanwhile a person gets each page, who has been here before can log in, and the node's memory has a bound.
func underLoad(t testing.TB, d *testDemo, length time.Duration, wrong int) {
	n := d.Nodes[0]
	s := &siege{t: t, site: strings.TrimPrefix(n.WebConf, "https://")}
	person := s.client("127.0.0.2")
	status, cookie := s.login(t.Context(), person, d.Admin)
	if status != http.StatusSeeOther {
		t.Fatalf("login: %d", status)
	}
	s.cookie = cookie
	rest := s.work(person, 2*time.Second)
	packet, peers := somePackage(t, d), peerAddress(t, n.WebConf)
	elections := s.elections(d)
	before, high := watchResident(t, n.PID)
	ctx, end := context.WithTimeout(t.Context(), length)
	defer end()
	s.ctx = ctx
	for i := range 200 {
		s.tasks.Go(func() { s.browse(i) })
		s.tasks.Go(func() { s.drip("GET / HTTP/1.1\r\nHost: x\r\nX-Slow: ") })
		s.tasks.Go(func() {
			s.drip("POST /login HTTP/1.1\r\nHost: x\r\nContent-Type: " + formType + "\r\nContent-Length: 60000\r\n\r\nname=")
		})
		s.tasks.Go(func() { s.halfOpen(s.site) })
		s.tasks.Go(func() { s.halfOpen(peers) })
	}
	for range 50 {
		s.tasks.Go(func() { s.upload(packet) })
	}
	for i := range 100 {
		s.tasks.Go(func() { s.guess(i, wrong/100) })
	}
	loaded := s.work(person, length-time.Second)
	began := time.Now()
	status, _ = s.login(t.Context(), s.client("127.0.0.2"), d.Admin)
	entered := time.Since(began)
	end()
	s.tasks.Wait()
	peak := high()
	t.Logf("a person's page: median %v, worst %v at rest; %v and %v under load; somebody logs in within %v; %d elections",
		middle(rest), slices.Max(rest), middle(loaded), slices.Max(loaded), entered.Round(time.Millisecond), s.elections(d)-elections)
	t.Logf("resident memory: %d MiB before, %d at most; %d pages (%d failed), %d uploads, %d wrong logins, %d of them looked at", before>>20, peak>>20,
		s.count[pages].Load(), s.count[pagesFailed].Load(), s.count[uploads].Load(), s.count[logins].Load(), s.count[loginsHashed].Load())
	if status != http.StatusSeeOther {
		t.Errorf("somebody who was here before cannot log in: %d", status)
	}
	limit := 1024 // MiB; twelve passwords looked at at once take more
	if testenv.Race {
		limit = 2048 // with the detector's shadow memory, the peak is about 1,100
	}
	if int(peak>>20) > limit {
		t.Errorf("the node took %d MiB", peak>>20)
	}
}

// peerAddress is where a node of a demo listens for the others.
func peerAddress(t testing.TB, webconf string) string {
	t.Helper()
	u, err := url.Parse(webconf)
	if err != nil {
		t.Fatal(err)
	}
	port, err := strconv.Atoi(u.Port())
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("127.0.0.1:%d", port+demoNodes)
}

// somePackage is one that node1 keeps, or a new one.
func somePackage(t testing.TB, d *testDemo) []byte {
	t.Helper()
	kept := filepath.Join(d.dir, d.Nodes[0].Name, "data", "packages", "*.keyferry")
	files, _ := filepath.Glob(kept)
	if len(files) == 0 {
		d.must(t, 0, "", "sync", "create", "--slot", d.Slots[0].Label, "--file", filepath.Join(t.TempDir(), "x"))
		files, _ = filepath.Glob(kept)
	}
	if len(files) == 0 {
		t.Fatal("node1 keeps no package")
	}
	b, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// client is a browser at an address of its own.
func (s *siege) client(address string) *http.Client {
	tr := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}).DialContext}
	s.t.Cleanup(tr.CloseIdleConnections)
	return &http.Client{Transport: tr, Timeout: time.Minute, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

func (s *siege) do(ctx context.Context, c *http.Client, method, path, kind string, body io.Reader) (*http.Response, error) {
	q, err := http.NewRequestWithContext(ctx, method, "https://"+s.site+path, body)
	if err != nil {
		return nil, err
	}
	q.Header.Set("Content-Type", kind)
	if s.cookie != "" {
		q.Header.Set("Cookie", s.cookie)
	}
	r, err := c.Do(q)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	_, err = io.Copy(io.Discard, r.Body)
	return r, err
}

const formType = "application/x-www-form-urlencoded"

func (s *siege) login(ctx context.Context, c *http.Client, who demo.ReadyAdmin) (status int, cookie string) {
	r, err := s.do(ctx, c, http.MethodPost, "/login", formType, strings.NewReader(url.Values{"name": {who.User}, "password": {who.Password}}.Encode()))
	if err != nil {
		return 0, err.Error()
	}
	cookie, _, _ = strings.Cut(r.Header.Get("Set-Cookie"), ";")
	return r.StatusCode, cookie
}

// work is a person who looks at one page after the other, and how long each takes.
func (s *siege) work(c *http.Client, length time.Duration) (took []time.Duration) {
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		began := time.Now()
		r, err := s.do(s.t.Context(), c, http.MethodGet, "/slots", "", nil)
		if err != nil || r.StatusCode != http.StatusOK {
			s.t.Errorf("a person gets no page: %v, %v", r, err)
			continue
		}
		took = append(took, time.Since(began).Round(10*time.Microsecond))
	}
	return took
}

func middle(d []time.Duration) time.Duration {
	d = slices.Sorted(slices.Values(d))
	return d[len(d)/2]
}

// browse is one of many browsers, in which somebody clicks every five seconds.
func (s *siege) browse(i int) {
	c := s.client(fmt.Sprintf("127.0.1.%d", 1+i))
	defer c.CloseIdleConnections()
	s.pause(time.Duration(i) * 25 * time.Millisecond)
	for _, page := 0, []string{"/", "/slots", "/keys?view=nodes", "/people", "/cluster", "/audit"}; s.ctx.Err() == nil; i++ {
		r, err := s.do(s.ctx, c, http.MethodGet, page[i%len(page)], "", nil)
		switch {
		case s.ctx.Err() != nil:
			return
		case err != nil || r.StatusCode != http.StatusOK:
			s.count[pagesFailed].Add(1)
		default:
			s.count[pages].Add(1)
		}
		s.pause(5 * time.Second)
	}
}

func (s *siege) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-s.ctx.Done():
	}
}

// drip opens a connection, says something and then next to nothing, again and again.
func (s *siege) drip(first string) {
	for ; s.ctx.Err() == nil; s.pause(100 * time.Millisecond) {
		c, err := (&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}).DialContext(s.ctx, "tcp", s.site)
		if err != nil {
			continue
		}
		for _, err = io.WriteString(c, first); err == nil && s.ctx.Err() == nil; _, err = io.WriteString(c, "x") {
			s.pause(time.Second)
		}
		c.Close()
	}
}

// halfOpen opens a connection and says nothing until the other side has enough of it, again and again.
func (s *siege) halfOpen(address string) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP("127.0.3.1")}} // or the other nodes would pay for it, too
	for ; s.ctx.Err() == nil; s.pause(100 * time.Millisecond) {
		c, err := d.DialContext(s.ctx, "tcp", address)
		if err != nil {
			continue
		}
		stop := context.AfterFunc(s.ctx, func() { c.Close() })
		c.Read(make([]byte, 1))
		stop()
		c.Close()
	}
}

// upload brings a package again and again, over a slow line. None may fail.
func (s *siege) upload(packet []byte) {
	c := s.client("127.0.0.4")
	defer c.CloseIdleConnections()
	var form bytes.Buffer
	w := multipart.NewWriter(&form)
	part, err := w.CreateFormFile("package", "keys.keyferry")
	if err == nil {
		_, err = part.Write(packet)
	}
	if err != nil || w.Close() != nil {
		s.t.Error(err)
		return
	}
	for first := true; first || s.ctx.Err() == nil; first = false {
		ctx, half := s.ctx, form.Len()/2
		if first { // which comes to its end however slow the machine is
			ctx = s.t.Context()
		}
		r, err := s.do(ctx, c, http.MethodPost, "/sync/uploads", w.FormDataContentType(), io.MultiReader(bytes.NewReader(form.Bytes()[:half]), after(time.Second), bytes.NewReader(form.Bytes()[half:])))
		switch {
		case err == nil && r.StatusCode == http.StatusSeeOther:
			s.count[uploads].Add(1)
		case ctx.Err() == nil:
			s.t.Errorf("an upload: %v, %v", r, err)
		}
	}
}

// after has nothing to read, and takes its time to say so.
type after time.Duration

func (a after) Read([]byte) (int, error) {
	time.Sleep(time.Duration(a))
	return 0, io.EOF
}

// guess tries passwords, each time as somebody else from somewhere else.
func (s *siege) guess(i, times int) {
	c := s.client(fmt.Sprintf("127.0.2.%d", 1+i))
	defer c.CloseIdleConnections()
	for n := 0; n < times && s.ctx.Err() == nil; n++ {
		if status, _ := s.login(s.ctx, c, demo.ReadyAdmin{User: fmt.Sprintf("user%d-%d", i, n), Password: "not the password"}); status == http.StatusUnauthorized {
			s.count[loginsHashed].Add(1)
		}
		s.count[logins].Add(1)
	}
}

// elections counts how often some node stood for election.
func (s *siege) elections(d *testDemo) (count int) {
	for _, n := range d.Nodes {
		b, err := os.ReadFile(filepath.Join(d.dir, n.Name, "keyferry.log"))
		if err != nil {
			s.t.Fatal(err)
		}
		count += bytes.Count(b, []byte("entering candidate state"))
	}
	return count
}

// watchResident returns the resident memory of a process now, and a function that ends the watch and returns the most
// that it had since.
func watchResident(t testing.TB, pid int) (before int64, high func() int64) {
	resident := func() int64 {
		var size, pages int64
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
		if err == nil {
			_, err = fmt.Sscan(string(b), &size, &pages)
		}
		if err != nil {
			t.Errorf("the node is gone: %v", err)
		}
		return pages * int64(os.Getpagesize())
	}
	before = resident()
	stop, most := make(chan struct{}), make(chan int64)
	go func() {
		high := before
		for {
			select {
			case <-time.After(20 * time.Millisecond):
				high = max(high, resident())
			case <-stop:
				most <- high
				return
			}
		}
	}()
	return before, func() int64 { close(stop); return <-most }
}
