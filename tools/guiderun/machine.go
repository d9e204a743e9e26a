package guiderun

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"golang.org/x/sys/unix"
)

const domain = ".pki.example"

// hosts are the machines that a world can have. The first has the address 192.0.2.11, the next 192.0.2.12, and so on.
var hosts = []string{"node1", "node2", "node3", "node4", "node5", "node6", "root", "app", "desk", "nas", "mail", "log"}

func address(host string) string { return fmt.Sprint("192.0.2.", 11+slices.Index(hosts, host)) }

// A Machine has both packages installed, and its own files, processes, host name and address.
type Machine struct {
	Name string

	w        *World
	dir      string
	init     *exec.Cmd // nil while it is off
	terminal *Terminal
}

// install writes what a new machine has in /etc. The user keyferry is root by another name, because the namespace has only one user.
func (m *Machine) install() {
	known := "127.0.0.1 localhost\n"
	for _, host := range hosts {
		known += fmt.Sprintf("%s %s%s %[2]s\n", address(host), host, domain)
	}
	settings, err := os.ReadFile("../../packaging/keyferry.toml")
	m.w.check(err)

	m.w.check(os.MkdirAll(filepath.Join(m.dir, "etc/keyferry"), 0o755))
	for name, text := range map[string]string{
		"hosts":                  known,
		"resolv.conf":            "",
		"machine-id":             fmt.Sprintf("%.16x\n", sha256.Sum256([]byte(m.dir))),
		"passwd":                 "root:x:0:0::/root:/bin/bash\nkeyferry:x:0:0::/var/lib/keyferry:/usr/sbin/nologin\n",
		"group":                  "root:x:0:\nkeyferry:x:0:\n",
		"keyferry/keyferry.toml": string(settings),
	} {
		m.w.check(os.WriteFile(filepath.Join(m.dir, "etc", name), []byte(text), 0o644))
	}
}

// PowerOn boots the machine, with the services that are enabled.
func (m *Machine) PowerOn() {
	m.w.Helper()
	var messages strings.Builder
	m.init = exec.Command("system/boot", m.dir, programs(), m.w.shared(), m.Name+domain)
	m.init.Stderr = &messages
	m.init.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS}
	out, err := m.init.StdoutPipe()
	m.w.check(err)
	m.w.check(m.init.Start())
	if !bufio.NewScanner(out).Scan() {
		m.w.Fatalf("%s does not boot: %v\n%s", m.Name, m.init.Wait(), &messages)
	}

	m.w.check(command("ip", "link", "add", m.cable(), "up", "master", m.w.bridge, "type", "veth", "peer", "name", "eth0", "netns", m.pid()))
	shell := exec.Command("nsenter", "--target", m.pid(), "--mount", "--net", "--pid", "--uts", "--root", "--wd", "bash")
	shell.Env = []string{"PATH=" + searchPath, "HOME=/root", "USER=root", "LANG=C.UTF-8", "TZ=UTC", "TERM=dumb"}
	m.terminal = OpenTerminal(m.w.T, shell)
	m.w.Cleanup(m.PowerOff) // before the terminal closes: a machine cannot end until nsenter has collected its shell

	// The hardware address stays, so that the others reach the machine at once after a power cut.
	m.Must(fmt.Sprintf("ip link set eth0 address 02:00:00:00:00:%02x up; ip address add %s/24 dev eth0; systemctl boot",
		slices.Index(hosts, m.Name), address(m.Name)))
}

func (m *Machine) pid() string   { return strconv.Itoa(m.init.Process.Pid) }
func (m *Machine) cable() string { return "cable" + m.pid() }

// PowerOff kills all processes of the machine. Its files stay.
func (m *Machine) PowerOff() {
	if m.init == nil {
		return
	}
	m.init.Process.Kill()
	m.init.Wait()
	m.init = nil
}

// Connect plugs the network cable in, or pulls it.
func (m *Machine) Connect(plugged bool) {
	m.w.Helper()
	state := "down"
	if plugged {
		state = "up"
	}
	m.w.check(command("ip", "link", "set", m.cable(), state))
}

func (m *Machine) shell() *Terminal {
	m.w.Helper()
	if m.init == nil {
		m.w.Fatalf("%s is off", m.Name)
	}
	return m.terminal
}

// Path returns the path at which the test finds a file of the running machine.
func (m *Machine) Path(file string) string { return filepath.Join("/proc", m.pid(), "root", file) }

// Write creates or replaces a file.
func (m *Machine) Write(file, text string) {
	m.w.Helper()
	m.Must(fmt.Sprintf(`mkdir -p "$(dirname %[1]s)"; cat >%[1]s`, quote(file)), strings.TrimSuffix(text, "\n"))
}

// Try runs commands as a script, which reads the lines of input.
func (m *Machine) Try(commands string, input ...string) Result {
	m.w.Helper()
	var lines string
	for _, line := range input {
		lines += line + "\n"
	}
	r := m.shell().Script(commands, lines)
	m.w.seen += r.Output
	return r
}

// Must is Try for commands that must succeed. It returns their output.
func (m *Machine) Must(commands string, input ...string) string {
	m.w.Helper()
	return m.succeeded(commands, m.Try(commands, input...))
}

// Type is Must at the terminal, with the answers of the scenario and those that are given.
func (m *Machine) Type(commands string, answers ...Answer) string {
	m.w.Helper()
	return m.succeeded(commands, m.typed(commands, answers))
}

func (m *Machine) typed(commands string, answers []Answer) Result {
	m.w.Helper()
	r := m.shell().Type(commands, m.w.typist(answers))
	m.w.seen += r.Output
	return r
}

func (m *Machine) succeeded(commands string, r Result) string {
	m.w.Helper()
	if r.Failed {
		m.w.Fatalf("these commands fail on %s:\n%s\n%s", m.Name, commands, r.Output)
	}
	return r.Output
}

// Await repeats commands until they succeed, and their output matches the pattern.
func (m *Machine) Await(commands, pattern string) {
	m.w.Helper()
	var r Result
	if !repeat(m.w.patience(), func() bool {
		r = m.Try(commands)
		return !r.Failed && regexp.MustCompile(pattern).MatchString(r.Output)
	}) {
		m.w.Fatalf("on %s, these commands never succeed with %q:\n%s\n%s", m.Name, pattern, commands, r.Output)
	}
}

// patience is the time for work that a node does in the background. After a failure, that work may never happen.
func (w *World) patience() time.Duration {
	if w.Failed() {
		return 30 * time.Second
	}
	return 90 * time.Second
}

// repeat tries twice a second at most, because each try starts programs.
func repeat(limit time.Duration, ok func() bool) bool {
	pace := time.NewTicker(time.Second / 2)
	defer pace.Stop()
	return ok() || await.Within(limit, func() bool {
		<-pace.C
		return ok()
	})
}

// Listen opens a TCP port of the machine for a server in the test.
func (m *Machine) Listen(port int) net.Listener {
	m.w.Helper()
	return openIn(m, func() (net.Listener, error) { return net.Listen("tcp4", fmt.Sprint(":", port)) })
}

// Dial connects the test to a TCP port on the machine's loopback address.
func (m *Machine) Dial(port int) net.Conn {
	m.w.Helper()
	return openIn(m, func() (net.Conn, error) { return net.Dial("tcp4", fmt.Sprint("127.0.0.1:", port)) })
}

// openIn opens a socket in the network of the machine, until the test ends.
func openIn[Socket io.Closer](m *Machine, open func() (Socket, error)) Socket {
	m.w.Helper()
	network, err := os.Open(filepath.Join("/proc", m.pid(), "ns/net"))
	m.w.check(err)
	defer network.Close()

	var socket Socket
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so that no other goroutine gets this thread
		err := unix.Setns(int(network.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			socket, err = open()
		}
		done <- err
	}()
	m.w.check(<-done)
	m.w.Cleanup(func() { socket.Close() })
	return socket
}
