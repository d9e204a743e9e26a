package main

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/yubihsm"
	"github.com/keyferry/keyferry/node/status/situation"
)

// ownedYubiHSM has a wrap key and an HMAC key with the ID 0010, which must survive the test.
func ownedYubiHSM(t *testing.T) *hsmtest.YubiHSM {
	y := hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{})
	y.AddOwnersKeys(t, 0x10)
	return y
}

// holdsOnly waits until the device has this number of key pairs, besides the owner's keys and the node's two transport keys.
func (n *deviceNode) holdsOnly(pairs int) {
	n.t.Helper()
	n.until("its device has no further keys", func() bool {
		count := map[yubihsm.Type]int{}
		for _, o := range n.device.Objects() {
			if o.Label != "owner" {
				count[o.Type]++
			}
		}
		return count[yubihsm.PrivateKey] == pairs+1 && count[yubihsm.WrapKey] == 1 && count[yubihsm.PublicWrapKey]+count[yubihsm.AESKey] == 0
	})
}

// alerts returns the node's problems of one kind.
func (n *deviceNode) alerts(kind string) []situation.Problem {
	n.t.Helper()
	return slices.DeleteFunc(n.problems(), func(p situation.Problem) bool { return p.Kind != kind })
}

// notesStoredCodes checks that the node names exactly these nodes for storing a code, while people enter that of the SoftHSM token.
func (n *deviceNode) notesStoredCodes(want ...string) {
	n.t.Helper()
	var named []string
	for _, p := range n.alerts("token_weaker") {
		named = append(named, p.Node)
	}

	slices.Sort(named)
	if !slices.Equal(named, want) {
		n.t.Errorf("%s reports weaker tokens on %v, not on %v", n.name, named, want)
	}
}

// notesKnownCode checks that the node says that the code can take the CA key, and offers no repair that a YubiHSM refuses.
func (n *deviceNode) notesKnownCode() {
	n.t.Helper()
	n.until("it says that the code can take the CA key", func() bool { return len(n.alerts("code_takes_ca_keys")) > 0 })
	for _, p := range n.alerts("code_takes_ca_keys") {
		if !strings.Contains(p.Remedy, "can neither keep a key domain") {
			n.t.Errorf("wrong advice on %s: %s", n.name, p.Remedy)
		}
	}
}

// Keys that another program creates on two YubiHSMs and in SoftHSM reach all three, automatically and in files. After the loss of all
// nodes, a backup restores them on a new YubiHSM.
func TestMainJobWithYubiHSMs(t *testing.T) {
	t.Parallel()
	nodes := deviceCluster(t, ownedYubiHSM(t), ownedYubiHSM(t), nil)
	first := nodes[0]
	anna := demoPerson{"anna", first.answer("temporary_password", "people", "add", "anna", "--role", "security-officer", "--role", "crypto-officer")}
	first.logIn(anna.name, anna.password).post("/account/password", url.Values{"old": {anna.password}, "new": {anna.own()}, "again": {anna.own()}})
	var keys []toolKey
	create := func(n *deviceNode) { // the device has IDs of two bytes, and its module stores longer ones in objects of their own
		id := 0x10 + len(keys)
		keys = append(keys, n.generate(toolEC, fmt.Sprintf("%04x", id)), n.generate(toolRSA, fmt.Sprintf("ca%014x", id), "--usage-decrypt"))
	}

	for _, n := range nodes {
		create(n)
	}

	first.covered(len(keys))
	first.must("", "keys", "certify", "ca", "key 0010", "--purpose", "ca", "--name", "Root")
	certificate := func(n *deviceNode) {
		n.until("it has the certificate", func() bool {
			return strings.Contains(string(n.tool("", "--list-objects", "--type", "cert")), "key 0010")
		})
	}

	var users []*formUser
	for _, n := range nodes {
		certificate(n)
		users = append(users, n.logIn(anna.name, anna.own()))
	}

	first.must("", "slots", "sync", "ca", "--sync", "files")
	for _, from := range users {
		from.covered(len(keys))
		create(from.deviceNode)
		for _, to := range users {
			if to != from {
				from.carry(to)
			}
		}
		from.covered(len(keys))
	}

	for _, n := range nodes {
		n.signs(keys...)
	}

	code := first.recoveryCode()
	file := filepath.Join(t.TempDir(), "backup.tar")
	if err := os.WriteFile(file, users[0].post("/backups/file", nil), 0o600); err != nil {
		t.Fatal(err)
	}

	first.must(code, "backup", "drill", file)
	for _, n := range nodes {
		n.calm("backups_local", "key_backups_local", "token_weaker", "code_takes_ca_keys")
		n.notesStoredCodes("node1", "node2")
		n.notesKnownCode()
		if n.device != nil {
			n.holdsOnly(len(keys))
		}
	}

	for _, n := range nodes {
		n.daemon.kill()
	}

	fresh := startDeviceNode(t, "node4", ownedYubiHSM(t))
	fresh.restoreState(code+anna.own()+"\n", file, anna.name)
	fresh.createSlot()
	fresh.must(code, "backup", "restore", file, "--slot", "ca", "--yes")
	fresh.covered(len(keys))
	fresh.signs(keys...)
	certificate(fresh)
	fresh.holdsOnly(len(keys))
	fresh.calm("restore_unfinished", "backups_local", "key_backups_local", "code_takes_ca_keys")
	fresh.notesKnownCode()
}

// cutPower kills the daemon and its workers, which would otherwise finish their writes.
func (n *deviceNode) cutPower() {
	n.daemon.cmd.Process.Signal(syscall.SIGSTOP)
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", n.daemon.cmd.Process.Pid))
	for _, thread := range threads {
		children, _ := os.ReadFile(thread)
		for child := range strings.FieldsSeq(string(children)) {
			var pid int
			fmt.Sscan(child, &pid)
			if pid > 0 {
				syscall.Kill(pid, syscall.SIGKILL)
			}
		}
	}

	n.daemon.kill()
	n.device.DropSessions()
}

// A node is killed after each write of an import. The owner has keys with the ID of the one that arrives.
func TestKilledImportOnYubiHSM(t *testing.T) {
	t.Parallel()
	nodes := deviceCluster(t, nil, ownedYubiHSM(t))
	source := nodes[0]
	n := nodes[1]
	keys := []toolKey{source.generate(toolEC, "0001")}
	n.covered(1)

	var writes atomic.Int32
	n.device.After(func(c yubihsm.Command) {
		if c.Writes() {
			writes.Add(1)
		}
	})

	keys = append(keys, source.generate(toolEC, "0010"))
	n.covered(2)
	for last := range writes.Load() {
		id := uint16(0x20 + last)
		killed := new(atomic.Bool)
		n.device.AddOwnersKeys(t, id)
		writes.Store(0)

		n.device.After(func(c yubihsm.Command) {
			if c.Writes() && writes.Add(1) == last+1 {
				n.cutPower()
				killed.Store(true)
			}
		})

		keys = append(keys, source.generate(toolEC, fmt.Sprintf("%04x", id)))
		source.until("node2 is killed", killed.Load)
		n.start()
		n.covered(len(keys))
	}

	n.signs(keys...)
	n.holdsOnly(len(keys))
	n.calm("no_backups", "token_weaker")
	n.notesStoredCodes("node2")
}

// A node names what is wrong with its device, and continues when that is over.
func TestYubiHSMComesBack(t *testing.T) {
	t.Parallel()
	nodes := deviceCluster(t, nil, ownedYubiHSM(t))
	source := nodes[0]
	n := nodes[1]
	var keys []toolKey
	create := func() { keys = append(keys, source.generate(toolEC, fmt.Sprintf("%04x", 0x10+len(keys)))) }
	create()
	n.covered(len(keys))

	n.device.DropSessions()
	create()
	n.covered(len(keys))

	for _, restart := range []bool{false, true} {
		n.device.Unplug()
		if restart {
			n.daemon.stop()
			n.start()
		}
		n.until("it misses the device", func() bool { return strings.Contains(n.must("", "status"), "waiting for its HSM") })
		create()
		n.device.Plug()
		n.covered(len(keys))
	}

	n.device.LeaveRoom(t, 1)
	create()
	n.until("it says that the device is full", func() bool { return strings.Contains(n.must("", "keys", "list", "ca", "--why"), "256 objects") })
	n.holdsOnly(len(keys) - 1)
	n.device.LeaveRoom(t, 20)
	n.covered(len(keys))
	n.signs(keys...)
	n.holdsOnly(len(keys))
	n.calm("no_backups", "token_weaker")
	n.notesStoredCodes("node2")
}

// The probe, the slot's test and the status name the cause why a YubiHSM copies no keys, and no other.
func TestYubiHSMThatCannotCopy(t *testing.T) {
	cases := map[string]struct {
		versions hsmtest.YubiHSMOptions
		code     string
	}{
		"module has version":       {hsmtest.YubiHSMOptions{OldModule: true}, hsmtest.YubiHSMCode},
		"device has firmware":      {hsmtest.YubiHSMOptions{OldFirmware: true}, hsmtest.YubiHSMCode},
		"authentication key lacks": {hsmtest.YubiHSMOptions{}, hsmtest.YubiHSMLimitedCode},
	}

	for cause, c := range cases {
		t.Run(cause, func(t *testing.T) {
			n := startDeviceNode(t, "node1", hsmtest.NewYubiHSM(t, c.versions))
			n.code = c.code
			names := func(args ...string) {
				t.Helper()
				out, err := n.keyferry(n.code+"\n", args...)
				for other := range cases {
					if strings.Contains(strings.Join(strings.Fields(out), " "), other) != (other == cause) {
						t.Errorf("%v is wrong about %q: %v\n%s", args, other, err, out)
					}
				}
			}

			probe := []string{"hsm", "probe", n.module.Path}
			for name, value := range n.module.Env {
				t.Setenv(name, value)
			}

			if c.code == hsmtest.YubiHSMCode { // versions are known without a login
				names(probe...)
			}

			names(append(probe, "--try", n.device.Serial)...)
			n.must("", "init", "--name", "pki")
			n.createSlot()
			names("slots", "test", "ca")
			names("status")
			n.must("", "keys", "create", "ca", "root", "--non-extractable")
			if _, err := n.keyferry("", "keys", "create", "ca", "rsa", "--type", "rsa-2048", "--non-extractable"); c.versions.OldModule != (err != nil) ||
				(err != nil && !strings.Contains(err.Error(), cause)) {
				t.Errorf("an RSA key: %v", err)
			}
			if left := n.device.Objects(); slices.ContainsFunc(left, func(o yubihsm.Object) bool { return o.Type == yubihsm.WrapKey }) {
				t.Errorf("a wrap key was left: %v", left)
			}
		})
	}
}

// Under a wrapping key and on old firmware, a node is killed after each write for a key with a long ID and a certificate.
func TestKilledImportUnderWrappingKeyOnYubiHSM(t *testing.T) {
	t.Parallel()
	prepare := func() *hsmtest.YubiHSM {
		y := hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{OldFirmware: true})
		y.LoadWrapKey(t, 1)
		return y
	}

	nodes := deviceCluster(t, prepare(), prepare())
	source := nodes[0]
	n := nodes[1]
	source.must("", source.chooseWrappingKey()...)
	n.says("node2 has it", "slots", "wrapping-key", "ca")

	var keys []toolKey
	for killed := true; killed; {
		source.must("", "slots", "sync", "ca", "--sync", "files")
		id := fmt.Sprintf("ca%06x", len(keys))
		before := n.device.Objects()
		keys = append(keys, source.generate(toolEC, id))
		source.says("key "+id, "keys", "list", "ca")
		source.must("", "keys", "certify", "ca", "key "+id, "--purpose", "ca", "--name", id)
		var left atomic.Int32
		var dead atomic.Bool
		left.Store(int32(len(keys)))

		n.device.After(func(c yubihsm.Command) {
			if c.Writes() && left.Add(-1) == 0 {
				n.cutPower()
				dead.Store(true)
			}
		})

		source.must("", "slots", "sync", "ca", "--sync", "automatic")
		source.until("node2 is killed, or has the key", func() bool {
			return dead.Load() || strings.Count(source.must("", "keys", "list", "ca"), "present") == 2*len(keys)
		})

		n.device.After(nil)
		if dead.Load() {
			n.start()
		}

		killed = dead.Load()
		n.covered(len(keys))
		if after := n.device.Objects(); !reflect.DeepEqual(before, after[:min(len(before), len(after))]) {
			t.Fatalf("killed after write %d, %v became %v", len(keys), before, after)
		}
	}

	n.signs(keys...)
	if listed := string(n.tool("", "--list-objects", "--type", "cert")); strings.Count(listed, "Certificate Object") != len(keys) || len(keys) < 4 {
		t.Errorf("for %d keys:\n%s", len(keys), listed)
	}
	n.calm("no_backups")
}
