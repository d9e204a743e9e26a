package explore

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	softHSM      = "/usr/lib/softhsm/libsofthsm2.so"
	commandLimit = 3 * time.Minute
)

// A machine is a node with its SoftHSM.
type machine struct {
	unread map[string]bool // slots that have stayed closed since a rollback or a return, so nobody knows what their tokens have

	name, dir string
	peer      string // its address
	console   string // its URL
	ahead     bool   // its clock is wrong from its next start
	*process

	agent *process // for the client on the nodes; it keeps running while the daemon does not

	seats    map[string]*seat // by slot
	removed  map[string]*seat // tokens that have left their slot
	missed   *record          // the record when the machine stopped; it has missed all later changes
	api      *http.Client
	sessions map[string]http.CookieJar // by person

	https struct {
		owner     string // the certificate that it trusts
		transport *http.Transport
	}
	tokens struct { // the last reading of its HSM
		files [32]byte // their digest
		slots map[string]token
	}
}

// A seat is the token of a machine in a slot.
type seat struct {
	mode, serial string // as Keyferry says
	code         string // the last one that worked
	closed       bool
	wentBack     bool  // it was returned to a snapshot, and has not been open since
	failed       bool  // the HSM does not show it
	seen         token // its keys when it was last open
}

func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) open(slot string) bool {
	return m.running() && m.seats[slot] != nil && !m.seats[slot].closed
}

func (m *machine) holds(k *key) bool { return m.seats[k.slot] != nil && m.seats[k.slot].seen.has(k) }

func (m *machine) failed(slot string) bool { return m.seats[slot] != nil && m.seats[slot].failed }

func (m *machine) shared(slot string) bool {
	return m.seats[slot] != nil && m.seats[slot].mode == "shared"
}

// here returns what a node says of its own token.
func (m *machine) here(slot string) (ownToken, error) {
	var l slotList
	err := m.get("/slots", &l)
	for _, t := range l.Here {
		if t.Label == slot {
			return t, err
		}
	}
	return ownToken{}, err
}

const configuration = `name = %[1]q
data_dir = "%[2]s/data"
socket = "%[2]s/socket"
codes_dir = "%[2]s/codes"
restart_dir = ""
allowed_addresses = ["127.0.0.1", %[6]q]
[peer]
listen = %[3]q
[webconf]
listen = %[4]q
[[module]]
name = "softhsm"
path = %[5]q
env = { SOFTHSM2_CONF = "%[2]s/softhsm2.conf" }
`

const destination = `[[backup]]
name = "nas"
directory = %q
other_machine = true
`

// newMachine starts a daemon that belongs to no cluster, with an empty HSM.
func (w *world) newMachine(name string) (*machine, error) {
	dir, err := os.MkdirTemp(w.dir, name+"-")
	if err != nil {
		return nil, err
	}

	peer, err := w.freeAddress()
	if err != nil {
		return nil, err
	}

	console, err := w.freeAddress()
	if err != nil {
		return nil, err
	}

	m := &machine{name: name, dir: dir, peer: peer, console: "https://" + console, seats: map[string]*seat{}, removed: map[string]*seat{},
		sessions: map[string]http.CookieJar{}}
	m.api = &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", m.path("socket"))
		}}}

	if err := prepareSoftHSM(dir); err != nil {
		return nil, err
	}
	if err := w.configure(m); err != nil {
		return nil, err
	}

	w.note("%s: a new machine with an empty HSM", name)
	if err := w.start(m); err != nil {
		m.kill()
		return nil, err
	}
	return m, nil
}

func (w *world) configure(m *machine) error {
	text := fmt.Appendf(nil, configuration, m.name, m.dir, m.peer, strings.TrimPrefix(m.console, "https://"), softHSM, w.share())
	if !w.withoutNAS {
		text = fmt.Appendf(text, destination, w.nas)
	}
	return os.WriteFile(m.path("keyferry.toml"), text, 0o600)
}

func prepareSoftHSM(dir string) error {
	if err := os.Mkdir(filepath.Join(dir, "tokens"), 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "softhsm2.conf"), []byte("directories.tokendir = "+dir+"/tokens\nlog.level = ERROR\n"), 0o600)
}

func (w *world) freeAddress() (address string, err error) {
	for range 100 {
		w.port++
		address = fmt.Sprintf("%s:%d", w.host, w.port)
		var l net.Listener
		if l, err = net.Listen("tcp", address); err == nil {
			return address, l.Close()
		}
	}
	return "", err
}

// start starts the daemon of a machine, and waits until it answers. Its manual slots are closed then.
func (w *world) start(m *machine) error {
	daemon, err := w.daemonOf(m)
	if err != nil {
		return err
	}

	if _, err := os.Stat(m.path("codes")); err != nil { // the machine has booted
		m.agent.kill()
	}

	if m.ahead {
		w.note("%s: the clock is %s ahead", m.name, clockError)
	}
	w.note("%s$ systemctl start keyferry", m.name)
	if m.process, err = startProcess(m.path("keyferry.log"), daemon, "serve", "--config", m.path("keyferry.toml")); err != nil {
		return err
	}
	for _, s := range m.seats {
		s.closed = s.mode == "manual" || s.mode == "shared" || s.failed
	}
	return w.eventually(func() error {
		if err := m.get("/status", new(status)); err != nil {
			return w.broken(notSettled, "%s does not start: %v", m.name, err)
		}
		return nil
	})
}

// stop ends the daemon of a machine, in good order or not.
func (w *world) stop(m *machine, how string) error {
	m.missed = w.clone()
	if how == "kill" {
		w.note("%s$ systemctl kill --signal KILL keyferry", m.name)
		m.kill()
		return nil
	}
	w.note("%s$ systemctl stop keyferry", m.name)
	if !m.end(syscall.SIGTERM) {
		return w.broken(notSettled, "%s does not stop", m.name)
	}
	return nil
}

// kill kills the daemon, and waits for its HSM worker, which finishes its calls and then writes to the data directory.
func (m *machine) kill() {
	ran := m.running()
	m.process.kill()
	if !ran {
		return
	}

	lock, err := os.Open(m.path("data/module-softhsm.lock"))
	if err != nil {
		return // it has started no worker
	}
	defer lock.Close()
	for limit := time.Now().Add(commandLimit); time.Now().Before(limit); time.Sleep(10 * time.Millisecond) {
		if syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
			return
		}
	}
}

// get reads from the API on the machine's socket.
func (m *machine) get(path string, into any) error {
	r, err := m.api.Get("http://keyferry/api/v1" + path)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	if r.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: GET %s: %s", m.name, path, body)
	}
	return json.Unmarshal(body, into)
}

// A process is a daemon or an agent. It is nil before its start.
type process struct {
	cmd   *exec.Cmd
	ended chan struct{}
	told  bool // it was sent a signal to end
}

func startProcess(log, path string, args ...string) (*process, error) {
	f, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	p := &process{cmd: exec.Command(path, args...), ended: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), externalAgent)
	p.cmd.Stdout = f
	p.cmd.Stderr = f
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}

	go func() {
		p.cmd.Wait()
		close(p.ended)
	}()
	return p, nil
}

// running reports whether the process should be running.
func (p *process) running() bool { return p != nil && !p.told }

func (p *process) kill() { p.end(syscall.SIGKILL) }

// end sends a signal, and reports whether the process has ended.
func (p *process) end(signal syscall.Signal) bool {
	if p == nil {
		return true
	}
	p.told = true
	p.cmd.Process.Signal(signal)
	select {
	case <-p.ended:
		return true
	case <-time.After(commandLimit):
		return false
	}
}
