package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/slots"
	"golang.org/x/sys/unix"
)

// A fleet is three daemons on SoftHSM2, as people run them, each with its worker.
type fleet struct {
	program string
	daemons []*daemon
	admin   struct{ User, Password string }
}

type daemon struct {
	name, conf, console, peer string // the last two are addresses
	api                       *http.Client
	cmd                       *exec.Cmd
	ended                     chan struct{}
}

// newFleet returns a fleet of the program that KEYFERRY_PROGRAM names, or else of this checkout.
func newFleet(b testing.TB) *fleet { return fleetOf(b, os.Getenv("KEYFERRY_PROGRAM")) }

// fleetOf has "keyferry demo" create a cluster, and takes over from it. It builds the program if none is given.
func fleetOf(b testing.TB, program string) *fleet {
	b.Helper()
	dir, err := os.MkdirTemp("", "fleet") // short: sockets are in it
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { os.RemoveAll(dir) })
	f := &fleet{program: program}
	if program == "" {
		f.program = filepath.Join(dir, "keyferry")
		if out, err := exec.Command("../../packaging/build-program", "keyferry", f.program).CombinedOutput(); err != nil {
			b.Fatalf("%v\n%s", err, out)
		}
	}
	ready := filepath.Join(dir, "ready.json")
	var said bytes.Buffer
	base := hsmtest.Ports(b, 6)
	demo := exec.Command(f.program, "demo", "--dir", dir, "--port-base", fmt.Sprint(base), "--ready", ready)
	demo.Stdout, demo.Stderr = &said, &said
	if err := demo.Start(); err != nil {
		b.Fatal(err)
	}
	done := make(chan struct{})
	go func() { demo.Wait(); close(done) }()
	var r struct {
		Nodes []struct{ Name, WebConf, Socket string }
		Admin struct{ User, Password string }
	}
	for text, err := []byte(nil), error(nil); ; time.Sleep(100 * time.Millisecond) {
		if text, err = os.ReadFile(ready); err == nil && json.Unmarshal(text, &r) == nil {
			break
		}
		select {
		case <-done:
			b.Fatalf("the demo ended: %s", said.String())
		default:
		}
	}
	demo.Process.Signal(syscall.SIGINT)
	<-done
	uncache(b, f.program)
	f.admin = r.Admin
	for i, n := range r.Nodes {
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", n.Socket)
		}
		f.daemons = append(f.daemons, &daemon{name: n.Name, conf: filepath.Join(dir, n.Name, "keyferry.toml"), console: n.WebConf, peer: fmt.Sprintf("127.0.0.1:%d", base+3+i),
			api: &http.Client{Transport: &http.Transport{DialContext: dial, MaxIdleConnsPerHost: 100}}})
	}
	b.Cleanup(func() {
		for _, d := range f.daemons {
			if d.cmd != nil {
				d.kill()
			}
		}
	})
	return f
}

// uncache has a program read from the disk again, as after a boot. One that was just written is cached in larger pieces, which adds
// 4 MiB to the memory of a node.
func uncache(b testing.TB, program string) {
	file, err := os.Open(program)
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	if err := errors.Join(file.Sync(), unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)); err != nil {
		b.Fatal(err)
	}
}

func (f *fleet) start(b testing.TB, d *daemon) {
	b.Helper()
	log, err := os.OpenFile(d.log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		b.Fatal(err)
	}
	defer log.Close()
	d.cmd = exec.Command(f.program, "serve", "--config", d.conf)
	d.cmd.Stdout, d.cmd.Stderr = log, log
	if err := d.cmd.Start(); err != nil {
		b.Fatal(err)
	}
	d.ended = make(chan struct{})
	go func(cmd *exec.Cmd, ended chan struct{}) { cmd.Wait(); close(ended) }(d.cmd, d.ended)
}

func (d *daemon) log() string { return filepath.Join(filepath.Dir(d.conf), "bench.log") }

func (d *daemon) kill() {
	d.cmd.Process.Kill()
	<-d.ended
}

// ask sends a request to the daemon's API, as the command line does.
func (d *daemon) ask(ctx context.Context, method, path string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	q, err := http.NewRequestWithContext(ctx, method, "http://keyferry/api/v1"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	q.Header.Set("Content-Type", "application/json")
	resp, err := d.api.Do(q)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode >= 300 {
		return fmt.Errorf("%s: %s %v", resp.Status, text, err)
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(text, out)
}

// createSlot gives only this daemon a token, with or without a recovery code.
func (d *daemon) createSlot(ctx context.Context, n slots.NewSlot) error {
	var preview slots.Return
	if err := d.ask(ctx, http.MethodGet, "/new-slot?label="+url.QueryEscape(n.Label), nil, &preview); err != nil {
		return err
	}

	hasDefaults := len(preview.Nodes) > 0 // an older program would refuse these fields
	return d.ask(ctx, http.MethodPost, "/slots", slots.Request{NewSlot: n, WithDomain: &n.Domain, OnlyHere: hasDefaults, NoBackup: hasDefaults}, nil)
}

// accepted writes until that is accepted, and tells how long it took and what was said before.
func (d *daemon) accepted(b testing.TB) (time.Duration, []error) {
	b.Helper()
	var errs []error
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		err := d.put(b.Context(), "bench")
		took := time.Since(began)
		if err == nil {
			return took, errs
		}
		if errs = append(errs, fmt.Errorf("%v: %w", took, err)); took > time.Minute {
			b.Fatal(errs)
		}
	}
}

type fleetStatus struct {
	Leader string `json:"leader"`
	Quorum bool   `json:"quorum"`
	Nodes  []struct {
		Answers bool `json:"answers"`
	} `json:"nodes"`
}

// settled waits until all daemons follow one leader, and answer one another. It returns the leader and the others.
func (f *fleet) settled(b testing.TB) (*daemon, []*daemon) {
	b.Helper()
	for late := time.Now().Add(time.Minute); time.Now().Before(late); time.Sleep(50 * time.Millisecond) {
		leaders, all := map[string]bool{}, true
		for _, d := range f.daemons {
			var s fleetStatus
			all = d.ask(b.Context(), http.MethodGet, "/status", nil, &s) == nil && s.Quorum && all
			for _, n := range s.Nodes {
				all = all && n.Answers
			}
			leaders[s.Leader] = true
		}
		if i := slices.IndexFunc(f.daemons, func(d *daemon) bool { return leaders[d.name] }); all && len(leaders) == 1 && i >= 0 {
			return f.daemons[i], slices.Delete(slices.Clone(f.daemons), i, i+1)
		}
	}
	b.Fatal("the daemons do not settle")
	return nil, nil
}
