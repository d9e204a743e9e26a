package bench

import (
	"bytes"
	"crypto"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/signing/signclient"
	toml "github.com/pelletier/go-toml/v2"
	"golang.org/x/sys/unix"
)

// A site is a cluster of one daemon, with the input for all features and a client for each interface.
type site struct {
	*fleet
	*input
	node *daemon
	dir  string

	socket  *api.Client
	signer  crypto.Signer // of the client whose signatures are recorded
	browser *http.Client

	ended time.Duration // the processor time of commands and daemons that have ended
}

// buildProgram returns the program that KEYFERRY_PROGRAM names, or else builds that of this checkout.
func buildProgram(b *testing.B) string {
	if program := os.Getenv("KEYFERRY_PROGRAM"); program != "" {
		return program
	}

	program := filepath.Join(b.TempDir(), "keyferry")
	if out, err := exec.Command("../../packaging/build-program", "keyferry", program).CombinedOutput(); err != nil {
		b.Fatalf("building the program: %v\n%s", err, out)
	}
	return program
}

// newSite starts a daemon, and gives it input of a size.
func newSite(b *testing.B, program string, size int) *site {
	dir, err := os.MkdirTemp("", "site") // short: the socket is in it
	check(b, err)
	b.Cleanup(func() { os.RemoveAll(dir) })

	s := &site{fleet: &fleet{program: program}, input: newInput(b, size), dir: dir}
	s.configure(b)
	s.stock.copyTo(b, s.path("tokens"))
	s.serve(b)
	b.Cleanup(s.node.kill)

	s.setUp(b)
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) configure(b *testing.B) {
	soft := hsmtest.SoftHSM(b, s.dir)
	port := hsmtest.Ports(b, 2)
	file := config.File{Name: "node1", DataDir: s.path("data"), Socket: s.path("socket"), CodesDir: s.path("codes")}
	file.Modules = []config.Module{{Name: soft.Name, Path: soft.Path, Env: soft.Env}}
	file.WebConf.Listen = fmt.Sprint("127.0.0.1:", port)
	file.WebConf.URL = "https://" + file.WebConf.Listen
	file.Peer.Listen = fmt.Sprint("127.0.0.1:", port+1)
	file.Peer.Address = file.Peer.Listen

	text, err := toml.Marshal(file)
	check(b, err)
	s.node = &daemon{name: file.Name, conf: s.path("keyferry.toml"), console: file.WebConf.URL}
	check(b, os.WriteFile(s.node.conf, text, 0o600))
}

// serve starts the daemon, and waits until it answers.
func (s *site) serve(b *testing.B) {
	s.start(b, s.node)
	s.socket = api.NewSocketClient(s.path("socket"))
	await.Until(b, time.Minute, "the node answers", func() bool {
		_, err := api.GetStatus.Call(b.Context(), s.socket, api.None{})
		return err == nil
	})
}

// stop ends the daemon as its service manager would.
func (s *site) stop(b *testing.B) {
	s.ended = s.computed(b)
	check(b, s.node.cmd.Process.Signal(unix.SIGTERM))
	<-s.node.ended
}

// computed returns the processor time of all processes of the site so far.
func (s *site) computed(b *testing.B) time.Duration {
	sum := s.ended + endedChildren(b, s.node.cmd.Process.Pid)
	for _, process := range s.node.processes(b) {
		pid, err := strconv.Atoi(process)
		check(b, err)

		var used unix.Timespec
		clock := int32(^pid<<3 | 2)                 // as clock_getcpuclockid(3) computes it
		if unix.ClockGettime(clock, &used) == nil { // otherwise it has just ended
			sum += time.Duration(used.Nano())
		}
	}
	return sum
}

// endedChildren returns the processor time of a daemon's earlier workers.
func endedChildren(b *testing.B, pid int) (sum time.Duration) {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	check(b, err)

	fields := strings.Fields(string(line[bytes.LastIndexByte(line, ')')+1:]))
	for _, field := range fields[13:15] { // proc(5): cutime, cstime
		ticks, err := strconv.Atoi(field)
		check(b, err)
		sum += time.Duration(ticks) * 10 * time.Millisecond
	}
	return sum
}

// whenQuiet waits until the site hardly computes, and returns its processor time then.
func (s *site) whenQuiet(b *testing.B) time.Duration {
	const pause = 80 * time.Millisecond
	for before := s.computed(b); ; {
		time.Sleep(pause)
		now := s.computed(b)
		if now-before < pause/50 && !s.waitsForProcessor(b) {
			return now
		}
		before = now
	}
}

// waitsForProcessor reports whether a thread of the site could run. On a busy machine, it may not have done so for a while.
func (s *site) waitsForProcessor(b *testing.B) bool {
	for _, pid := range s.node.processes(b) {
		threads, err := filepath.Glob(filepath.Join("/proc", pid, "task", "*", "stat"))
		check(b, err)

		for _, thread := range threads {
			if line, err := os.ReadFile(thread); err == nil && bytes.Contains(line, []byte(") R ")) {
				return true
			}
		}
	}
	return false
}

// run runs a command, and returns its standard output.
func (s *site) run(b *testing.B, args ...string) []byte { return s.runWith(b, "", args...) }

// runWith is run with a standard input.
func (s *site) runWith(b *testing.B, stdin string, args ...string) []byte {
	var said bytes.Buffer
	cmd := exec.Command(s.program, args...)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "KEYFERRY_SOCKET="+s.path("socket"))
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stderr = &said

	out, err := cmd.Output()
	if err != nil {
		b.Fatalf("keyferry %s: %v\n%.2000s%s", strings.Join(args, " "), err, out, said.Bytes())
	}
	s.ended += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return out
}

// call performs an operation on the socket.
func call[Q, A any](b *testing.B, s *site, op api.Op[Q, A], request Q) A {
	answer, err := op.Call(b.Context(), s.socket, request)
	if err != nil {
		b.Fatalf("%s: %v", op.Name, err)
	}
	return answer
}

// fileOf performs an operation that answers with a file, and returns its content.
func fileOf[Q any](b *testing.B, s *site, op api.Op[Q, api.File], request Q) []byte {
	file := call(b, s, op, request)
	defer file.Close()

	content, err := io.ReadAll(file)
	check(b, err)
	return content
}

// connectSigner makes a client for the HTTPS API with a client secret.
func (s *site) connectSigner(b *testing.B, secret string) {
	client := &signclient.Client{URL: s.node.console, Token: secret, HTTP: &http.Client{Transport: s.browser.Transport}}

	var err error
	s.signer, err = client.Signer(b.Context(), s.signingKey().label)
	check(b, err)
}

// get loads a page.
func (s *site) get(b *testing.B, path string) { check(b, fetch(s.browser, s.node.console+path)) }

// post sends a form, and loads the page that it leads to.
func (s *site) post(b *testing.B, path string, form url.Values) {
	resp, err := s.browser.PostForm(s.node.console+path, form)
	check(b, err)
	s.follow(b, resp)
}

// upload sends a form with a backup and its recovery code.
func (s *site) upload(b *testing.B, path string) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	check(b, form.WriteField("code", s.recovery))
	file, err := form.CreateFormFile("file", "backup.tar")
	check(b, err)
	_, err = file.Write(s.backup)
	check(b, err)
	check(b, form.Close())

	resp, err := s.browser.Post(s.node.console+path, form.FormDataContentType(), &body)
	check(b, err)
	s.follow(b, resp)
}

// follow reads the answer to a form. A form that is refused has a status of 400 or more.
func (s *site) follow(b *testing.B, resp *http.Response) {
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	check(b, err)

	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusSeeOther:
		next, _, _ := strings.Cut(resp.Header.Get("Location"), "#")
		s.get(b, next)
	default:
		_, content, _ := bytes.Cut(page, []byte("<main"))
		b.Fatalf("%s: %s\n%.3000s", resp.Request.URL.Path, resp.Status, content)
	}
}
