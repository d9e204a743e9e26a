package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
)

// The steps of a key's way after which the daemon of the sender or of a receiver is killed.
var (
	sendSteps   = []string{"build: exported", "build: kept", "build: recorded"}
	importSteps = []string{"import: journal open", "import: journaled", "import: unwrapped", "import: proved", "import: receipt sent"}
)

// killedOnTheWay kills the daemons of node1 and node2 with SIGKILL at each step of a key's way from one to the other,
// and starts them again: no key is half made, lost or sent twice, and each arrives by itself. The last daemons live as
// long as all.
func killedOnTheWay(all, t *testing.T, d *testDemo) {
	var daemons [2]*daemonProcess
	for i := range daemons {
		syscall.Kill(d.Nodes[i].PID, syscall.SIGTERM)
		waitGone(t, d.Nodes[i].PID)
		daemons[i] = d.daemon(all, i)
		d.activate(t, i)
	}
	d.must(t, 2, "", "slots", "sync", d.Slots[0].Label, "--sync", "automatic")
	defer func() {
		if t.Failed() {
			t.Logf("coverage:\n%s\nthe packages:\n%s\nthe jobs of node1:\n%s\nof node2:\n%s", d.must(t, 2, "", "keys", "list", "--gaps"), d.must(t, 2, "", "sync", "list"), d.must(t, 0, "", "jobs"), d.must(t, 1, "", "jobs"))
		}
	}()
	d.settle(t, "what was missing has come", func() bool {
		for _, k := range asJSON[[]coverage.KeyCoverage](t, d, 2, "keys", "list") {
			for _, p := range k.Nodes {
				if p == coverage.Missing {
					return false
				}
			}
		}
		_, waits := d.imports(t, 2)
		return !waits
	})
	killed := func(n int, who int, step string) {
		label, id := fmt.Sprintf("crash %d", n), fmt.Sprintf("c%d01", n)
		if err := setSteps(d.conf(who), step); err != nil {
			t.Fatal(err)
		}
		before, _ := d.imports(t, 2)
		first := foreign{d, 0}
		first.makeKey(t, label, id)
		public := filepath.Join(t.TempDir(), "public.der")
		first.writePublic(t, label, public)
		if state := daemons[who].wait(); !strings.Contains(state, "killed") {
			t.Fatalf("%s: the daemon ended so: %s", step, state)
		}
		daemons[who] = d.daemon(all, who)
		d.activate(t, who)
		d.waitCoverage(t, 2, label, coverage.Present, "node1", "node2", "node3")
		foreign{d, 1}.signAndVerify(t, id, public)
		d.settle(t, step+": each has imported it", func() bool {
			keys, waits := d.imports(t, 2)
			two, three := keys["node2"]-before["node2"], keys["node3"]-before["node3"]
			if two > 1 || three > 1 {
				t.Fatalf("%s: one key was imported %d times on node2, and %d on node3", step, two, three)
			}
			return !waits && two == 1 && three == 1
		})
		if v := d.slot(t, 1); v.Loose != 0 {
			t.Errorf("%s: %d half-made objects are left", step, v.Loose)
		}
	}
	for i, step := range sendSteps {
		killed(i, 0, step)
	}
	for i, step := range importSteps {
		killed(len(sendSteps)+i, 1, step)
	}
}

// imports counts the keys that each node has imported from packages which travelled by themselves, and tells whether such
// a package waits for an answer.
func (d *testDemo) imports(t *testing.T, i int) (keys map[string]int, waits bool) {
	t.Helper()
	keys = map[string]int{}
	for _, p := range asJSON[[]coverage.PackageView](t, d, i, "sync", "list") {
		if !p.Auto {
			continue
		}
		for _, on := range p.On {
			waits = waits || on.Time.IsZero()
			keys[on.Node] += on.Imported
		}
	}
	return keys, waits
}

// A daemonProcess is a daemon that a test has started itself.
type daemonProcess struct {
	cmd  *exec.Cmd
	done chan struct{}
	log  string // the path of its output
}

func startDaemon(t testing.TB, args ...string) *daemonProcess {
	t.Helper()
	return startCommand(t, os.Args[0], args...)
}

func startCommand(t testing.TB, name string, args ...string) *daemonProcess {
	t.Helper()
	testenv.Large(t)
	log, err := os.OpenFile(filepath.Join(t.TempDir(), "daemon.log"), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	p := &daemonProcess{cmd: exec.Command(name, args...), done: make(chan struct{}), log: log.Name()}
	p.cmd.Stdout, p.cmd.Stderr = log, log
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { p.cmd.Wait(); close(p.done) }()
	t.Cleanup(func() {
		p.stop()
		showLog(t, fmt.Sprint(args), log.Name())
	})
	return p
}

// showLog shows the end of a daemon's log where a test has failed, or the race detector has found something
// in the daemon, which nobody else would see.
func showLog(t testing.TB, whose, path string) {
	b, err := os.ReadFile(path)
	if err != nil {
		t.Errorf("the log of %s: %v", whose, err)
	}
	if i := bytes.Index(b, []byte("WARNING: DATA RACE")); i >= 0 {
		t.Errorf("%s:\n%s", whose, b[i:min(len(b), i+8000)])
	}
	if t.Failed() {
		end := max(0, len(b)-4000)
		end = bytes.LastIndexByte(b[:end], '\n') + 1
		var referenced []byte // messages name only the reference of an internal error
		for line := range bytes.Lines(b[:end]) {
			if bytes.Contains(line, []byte(" reference=")) {
				referenced = append(referenced, line...)
			}
		}
		t.Logf("the end of the log of %s, after its earlier internal errors:\n%s%s", whose, referenced, b[end:])
	}
}

func (p *daemonProcess) wait() string {
	select {
	case <-p.done:
	case <-time.After(30 * time.Second):
		return "not at all"
	}
	return p.cmd.ProcessState.String()
}

func (p *daemonProcess) stop() {
	p.cmd.Process.Signal(syscall.SIGTERM)
	if p.wait() == "not at all" {
		p.cmd.Process.Kill()
		<-p.done
	}
}

func (p *daemonProcess) kill() {
	p.cmd.Process.Kill()
	<-p.done
}

func waitGone(t testing.TB, pid int) {
	t.Helper()
	await.Until(t, 30*time.Second, fmt.Sprintf("process %d ends", pid), func() bool { return syscall.Kill(pid, 0) != nil })
}

// activate opens the demo's manual slot on a node that has just started.
func (d *testDemo) activate(t testing.TB, i int) {
	t.Helper()
	var err error
	await.Within(30*time.Second, func() bool {
		_, err = d.keyferry(i, d.Slots[0].PIN+"\n", "slots", "activate", d.Slots[0].Label)
		return err == nil || !strings.Contains(err.Error(), "no daemon answers") // else it answers, and has another reason
	})
	if err != nil {
		t.Fatalf("activating %s on %s: %v", d.Slots[0].Label, d.Nodes[i].Name, err)
	}
}

func (d *testDemo) slot(t testing.TB, i int) slots.View {
	t.Helper()
	var list api.ListSlotsResponse
	if err := json.Unmarshal([]byte(d.must(t, i, "", "slots", "-o", "json")), &list); err != nil {
		t.Fatal(err)
	}
	for _, v := range list.Here {
		if v.Label == d.Slots[0].Label {
			return v
		}
	}
	t.Fatal("the slot is gone")
	return slots.View{}
}
