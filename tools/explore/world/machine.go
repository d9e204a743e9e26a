package world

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
	SoftHSM      = "/usr/lib/softhsm/libsofthsm2.so"
	CommandLimit = 3 * time.Minute
)

// A Machine is a node with its SoftHSM.
type Machine struct {
	Unread map[string]bool // slots that have stayed closed since a rollback or a return, so nobody knows what their tokens have

	Name, Dir string
	Peer      string // its address
	console   string // its URL
	Ahead     bool   // its clock is wrong from its next start
	*Process

	Agent *Process // for the client on the nodes; it keeps running while the daemon does not
	tpm   *Process // nil if the machine has none

	Seats    map[string]*Seat // by slot
	Removed  map[string]*Seat // tokens that have left their slot
	Missed   *Record          // the record when the machine stopped; it has missed all later changes
	api      *http.Client
	sessions map[string]http.CookieJar // by person

	https struct {
		owner     string // the certificate that it trusts
		transport *http.Transport
	}
	tokens struct { // the last reading of its HSM
		files [32]byte // their digest
		slots map[string]Token
	}
}

// A Seat is the token of a machine in a slot.
type Seat struct {
	Mode, Serial string // as Keyferry says
	Code         string // the last one that worked
	Closed       bool
	WentBack     bool  // it was returned to a snapshot, and has not been open since
	Failed       bool  // the HSM does not show it
	Seen         Token // its keys when it was last open
}

func (m *Machine) Path(name string) string { return filepath.Join(m.Dir, name) }

func (m *Machine) Open(slot string) bool {
	return m.Running() && m.Seats[slot] != nil && !m.Seats[slot].Closed
}

func (m *Machine) Holds(k *Key) bool { return m.Seats[k.Slot] != nil && m.Seats[k.Slot].Seen.Has(k) }

func (m *Machine) Failed(slot string) bool { return m.Seats[slot] != nil && m.Seats[slot].Failed }

func (m *Machine) Shared(slot string) bool {
	return m.Seats[slot] != nil && m.Seats[slot].Mode == "shared"
}

// Here returns what a node says of its own token.
func (m *Machine) Here(slot string) (OwnToken, error) {
	var l SlotList
	err := m.Get("/slots", &l)
	for _, t := range l.Here {
		if t.Label == slot {
			return t, err
		}
	}
	return OwnToken{}, err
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

// NewMachine starts a daemon that belongs to no cluster, with an empty HSM.
func (w *World) NewMachine(name string) (*Machine, error) {
	dir, err := os.MkdirTemp(w.Dir, name+"-")
	if err != nil {
		return nil, err
	}

	peer, err := w.FreeAddress()
	if err != nil {
		return nil, err
	}

	console, err := w.FreeAddress()
	if err != nil {
		return nil, err
	}

	m := &Machine{Name: name, Dir: dir, Peer: peer, console: "https://" + console, Seats: map[string]*Seat{}, Removed: map[string]*Seat{},
		sessions: map[string]http.CookieJar{}}
	m.api = &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", m.Path("socket"))
		}}}

	if err := PrepareSoftHSM(dir); err != nil {
		return nil, err
	}
	if err := w.Configure(m); err != nil {
		return nil, err
	}

	w.Note("%s: a new machine with an empty HSM", name)
	if err := w.Start(m); err != nil {
		m.Kill()
		return nil, err
	}
	return m, nil
}

func (w *World) Configure(m *Machine) error {
	text := fmt.Appendf(nil, configuration, m.Name, m.Dir, m.Peer, strings.TrimPrefix(m.console, "https://"), SoftHSM, w.Share())
	if !w.WithoutNAS {
		text = fmt.Appendf(text, destination, w.NAS)
	}
	if m.tpm != nil {
		text = fmt.Appendf(text, sealTable, m.Path(tpmSocket))
	}
	return os.WriteFile(m.Path("keyferry.toml"), text, 0o600)
}

func PrepareSoftHSM(dir string) error {
	if err := os.Mkdir(filepath.Join(dir, "tokens"), 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "softhsm2.conf"), []byte("directories.tokendir = "+dir+"/tokens\nlog.level = ERROR\n"), 0o600)
}

func (w *World) FreeAddress() (address string, err error) {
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

// Start starts the daemon of a machine, and waits until it answers. Its manual slots are closed then.
func (w *World) Start(m *Machine) error {
	daemon, err := w.daemonOf(m)
	if err != nil {
		return err
	}

	if err := w.fitTPM(m); err != nil {
		return err
	}
	if _, err := os.Stat(m.Path("codes")); err != nil { // the machine has booted
		m.Agent.Kill()
	}

	if m.Ahead {
		w.Note("%s: the clock is %s ahead", m.Name, clockError)
	}
	w.Note("%s$ systemctl start keyferry", m.Name)
	if m.Process, err = startProcess(m.Path("keyferry.log"), daemon, "serve", "--config", m.Path("keyferry.toml")); err != nil {
		return err
	}
	for _, s := range m.Seats {
		s.Closed = s.Mode == "manual" || s.Mode == "shared" || s.Failed
	}
	return w.Eventually(func() error {
		if err := m.Get("/status", new(Status)); err != nil {
			return w.Broken(NotSettled, "%s does not start: %v", m.Name, err)
		}
		return nil
	})
}

// Stop ends the daemon of a machine, in good order or not.
func (w *World) Stop(m *Machine, how string) error {
	m.Missed = w.Clone()
	if how == "kill" {
		w.Note("%s$ systemctl kill --signal KILL keyferry", m.Name)
		m.Kill()
		return nil
	}
	w.Note("%s$ systemctl stop keyferry", m.Name)
	if !m.end(syscall.SIGTERM) {
		return w.Broken(NotSettled, "%s does not stop", m.Name)
	}
	return nil
}

// Kill kills the daemon, and waits for its HSM worker, which finishes its calls and then writes to the data directory.
func (m *Machine) Kill() {
	ran := m.Running()
	m.Process.Kill()
	if !ran {
		return
	}

	lock, err := os.Open(m.Path("data/module-softhsm.lock"))
	if err != nil {
		return // it has started no worker
	}
	defer lock.Close()
	for limit := time.Now().Add(CommandLimit); time.Now().Before(limit); time.Sleep(10 * time.Millisecond) {
		if syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
			return
		}
	}
}

// Get reads from the API on the machine's socket.
func (m *Machine) Get(path string, into any) error {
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
		return fmt.Errorf("%s: GET %s: %s", m.Name, path, body)
	}
	return json.Unmarshal(body, into)
}

// A Process is a daemon or an agent. It is nil before its start.
type Process struct {
	Cmd   *exec.Cmd
	ended chan struct{}
	told  bool // it was sent a signal to end
}

func startProcess(log, path string, args ...string) (*Process, error) {
	f, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	p := &Process{Cmd: exec.Command(path, args...), ended: make(chan struct{})}
	p.Cmd.Env = append(os.Environ(), externalAgent)
	p.Cmd.Stdout = f
	p.Cmd.Stderr = f
	p.Cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.Cmd.Start(); err != nil {
		return nil, err
	}

	go func() {
		p.Cmd.Wait()
		close(p.ended)
	}()
	return p, nil
}

// Running reports whether the process should be running.
func (p *Process) Running() bool { return p != nil && !p.told }

func (p *Process) Kill() { p.end(syscall.SIGKILL) }

// end sends a signal, and reports whether the process has ended.
func (p *Process) end(signal syscall.Signal) bool {
	if p == nil {
		return true
	}
	p.told = true
	p.Cmd.Process.Signal(signal)
	select {
	case <-p.ended:
		return true
	case <-time.After(CommandLimit):
		return false
	}
}
