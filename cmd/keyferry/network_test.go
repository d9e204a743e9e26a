package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/pelletier/go-toml/v2"
)

// A network has a real daemon in each of its namespaces, as if each was a machine of its own.
type network struct {
	*testDemo
	name    string // of the switch; those of the nodes follow from it
	daemons [demoNodes]*daemonProcess
	disks   [demoNodes]hsmtest.Disk
	modules [demoNodes]*hsmtest.Faulty
	foreign [demoNodes]*hsmtest.Foreign
}

var networks atomic.Int32 // that this process has made: tests run beside one another

func newNetwork(t *testing.T) *network {
	t.Helper()
	testenv.Large(t)
	needRoot(t)
	n := &network{testDemo: &testDemo{dir: t.TempDir()}, name: fmt.Sprintf("keyferry%d-%d", os.Getpid(), networks.Add(1))}
	n.Slots = []demo.ReadySlot{{Label: "shared", PIN: hsmtest.Code}}
	t.Cleanup(func() {
		for i := range demoNodes + 1 {
			exec.Command("ip", "netns", "del", n.space(i-1)).Run()
		}
	})
	n.ip(t, "netns", "add", n.name)
	n.ip(t, "-n", n.name, "link", "add", "switch", "up", "type", "bridge", "forward_delay", "0")
	for i := range demoNodes {
		port, space := fmt.Sprintf("port%d", i), n.space(i)
		n.ip(t, "netns", "add", space)
		n.ip(t, "link", "add", "eth0", "netns", space, "address", mac(i), "type", "veth", "peer", "name", port, "netns", n.name)
		n.ip(t, "-n", n.name, "link", "set", port, "up", "master", "switch")
		n.ip(t, "-n", space, "address", "add", address(i)+"/24", "dev", "eth0")
		n.ip(t, "-n", space, "link", "set", "lo", "up")
		n.ip(t, "-n", space, "link", "set", "eth0", "up")
		n.start(t, i)
	}
	return n
}

func address(i int) string { return fmt.Sprintf("10.77.0.%d", i+1) }

func mac(i int) string { return fmt.Sprintf("02:00:00:00:77:%02x", i+1) }

func (n *network) space(i int) string {
	if i < 0 {
		return n.name
	}
	return fmt.Sprintf("%s-%d", n.name, i+1)
}

func (n *network) ip(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command(hsmtest.Tool(t, "ip"), args...).CombinedOutput()
	if err != nil {
		t.Fatalf("ip %v: %v\n%s", args, err, out)
	}
	return string(out)
}

// start configures a node and runs its daemon, and makes it a member with an open slot.
func (n *network) start(t *testing.T, i int) {
	t.Helper()
	name := fmt.Sprintf("node%d", i+1)
	dir := filepath.Join(n.dir, name)
	soft := hsmtest.SoftHSM(t, dir)
	module, faulty := hsmtest.NewFaulty(t, dir, soft)
	c := config.File{Name: name, DataDir: filepath.Join(dir, "data"), Socket: filepath.Join(dir, "k.sock"), Modules: []config.Module{{Name: "softhsm", Path: module.Path, Env: module.Env}}}
	c.Peer.Listen, c.WebConf.Listen = net.JoinHostPort(address(i), "8441"), net.JoinHostPort(address(i), "8440")
	c.Peer.Address, c.WebConf.URL = c.Peer.Listen, "https://"+c.WebConf.Listen
	b, err := toml.Marshal(c)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "keyferry.toml"), b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	n.Nodes = append(n.Nodes, demo.ReadyNode{Name: name, Socket: c.Socket, Module: soft.Path, Env: soft.Env})
	n.modules[i], n.disks[i] = faulty, hsmtest.NewDisk(t, c.DataDir, 256)
	t.Cleanup(func() {
		n.daemons[i].stop()
		showLog(t, name, n.log(i))
	})
	n.run(t, i)
	n.settle(t, name+" answers", func() bool { return n.answers(i) })
	if i == 0 {
		n.must(t, 0, "", "init")
	} else {
		inv := asJSON[node.Invitation](t, n.testDemo, 0, "nodes", "invite", name)
		n.must(t, i, inv.Code+"\n", "join", "--address", inv.Address, "--fingerprint", inv.Fingerprint)
	}
	n.must(t, i, hsmtest.Code+"\n", "slots", "create", "shared", "--mode", "manual")
	n.foreign[i] = hsmtest.NewForeign(t, soft, "shared", hsmtest.Code)
}

func (n *network) log(i int) string { return filepath.Join(n.dir, n.Nodes[i].Name, "keyferry.log") }

func (n *network) answers(i int) bool {
	_, err := n.keyferry(i, "", "status")
	return err == nil
}

// run starts the daemon of a node, the first one or another.
func (n *network) run(t *testing.T, i int) {
	t.Helper()
	log, err := os.OpenFile(n.log(i), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	p := &daemonProcess{cmd: exec.Command(hsmtest.Tool(t, "ip"), "netns", "exec", n.space(i), os.Args[0], "serve", "--config", n.conf(i)), done: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = log, log
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { p.cmd.Wait(); close(p.done) }()
	n.daemons[i], n.Nodes[i].PID = p, p.cmd.Process.Pid
}

// lose has the frames from one node to another go to nobody, or ends that.
func (n *network) lose(t *testing.T, from, to int, is bool) {
	t.Helper()
	whose := to
	if is {
		whose = demoNodes // no node's
	}
	n.ip(t, "-n", n.space(from), "neighbour", "replace", address(to), "lladdr", mac(whose), "dev", "eth0", "nud", "permanent")
}

// cut has two nodes lose what they send each other, or ends that. Both reach all others.
func (n *network) cut(t *testing.T, a, b int, is bool) {
	t.Helper()
	n.lose(t, a, b, is)
	n.lose(t, b, a, is)
}

// TestNetwork cuts the leader and another node off from each other: the third leads then, and the key arrives around the
// cut. Then the HSM of a node takes two seconds for each call, and no other node waits for it.
func TestNetwork(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	n.must(t, 0, "", "slots", "sync", "shared", "--sync", "automatic")
	n.foreign[0].Make([]byte("first"), "first", 1)
	n.waitCoverage(t, 2, "first", coverage.Present, "node1", "node2", "node3")

	n.cut(t, 0, 1, true)
	n.foreign[0].Make([]byte("cut"), "cut", 1)
	n.waitCoverage(t, 2, "cut", coverage.Present, "node1", "node2", "node3")
	n.cut(t, 0, 1, false)

	n.modules[2].Set(t, hsmtest.Fault{Call: "*", Do: hsmtest.Slow, Value: 2000})
	n.foreign[0].Make([]byte("slow"), "slow", 1)
	n.waitCoverage(t, 0, "slow", coverage.Present, "node1", "node2")
	n.must(t, 2, "", "status")
	if k, _ := n.coverage(t, 0, "slow"); k.Nodes["node3"] == coverage.Present {
		t.Error("the slow HSM was as quick as the others")
	}
	n.modules[2].Set(t)
	n.waitCoverage(t, 0, "slow", coverage.Present, "node1", "node2", "node3")
}
