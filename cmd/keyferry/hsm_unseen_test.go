package main

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

// A tokenMaker sets up a module in a directory, with a token "ca".
type tokenMaker func(t *testing.T, dir string) (hsm.Config, hsm.TokenInfo)

// likeKryoptic is a stand-in with the two deviations of Kryoptic 1.5: it refuses CKA_UNWRAP_TEMPLATE, and reports 0 as its longest PIN.
func likeKryoptic(t *testing.T, dir string) (hsm.Config, hsm.TokenInfo) {
	limits := "manufacturer Example\nmodel HSM\nrefuses C_UnwrapKey 40000212\ncode 4 0\n"
	return hsmtest.Device{Name: "unknown", Code: hsmtest.YubiHSMCode, Limits: limits}.Start(t, dir, "ca")
}

func behindP11Kit(t *testing.T, dir string) (hsm.Config, hsm.TokenInfo) {
	soft := hsmtest.SoftHSM(t, dir)
	tool := hsm.Start(soft)
	defer tool.Close()

	token, err := tool.InitToken(t.Context(), "ca", []byte(hsmtest.OfficerCode), []byte(hsmtest.YubiHSMCode))
	if err != nil {
		t.Fatal(err)
	}
	return hsmtest.P11KitProxy(t, dir, soft), token
}

func startNodeOn(t *testing.T, name string, makeToken tokenMaker) *deviceNode {
	dir := t.TempDir()
	module, token := makeToken(t, filepath.Join(dir, "device"))
	n := &deviceNode{name: name, module: module, serial: token.Serial, token: "ca", code: hsmtest.YubiHSMCode}

	n.loneNode = configured(t, dir, name, hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(c *config.File, _ int) {
		c.Modules = append(c.Modules, config.Module{Name: module.Name, Path: module.Path, Env: module.Env})
	})
	n.start()
	return n
}

// toolKeys are the keys that pkcs11-tool has created in a cluster.
type toolKeys struct {
	pairs     []toolKey
	encrypted map[string][]byte // by the ID of an AES key, on the node that created it
}

func (k *toolKeys) count() int { return len(k.pairs) + len(k.encrypted) }

// createOn adds an EC, an RSA and an AES key.
func (k *toolKeys) createOn(n *deviceNode) {
	id := func() string { return fmt.Sprintf("%04x", 0x10+k.count()) }
	k.pairs = append(k.pairs, n.generate(toolEC, id()))
	k.pairs = append(k.pairs, n.generate(toolRSA, id(), "--usage-decrypt"))

	aes := id()
	n.tool("", "--keygen", "--key-type", "AES:32", "--id", aes, "--label", "key "+aes, "--sensitive", "--extractable", "--private")
	k.encrypted[aes] = n.encrypt(aes)
}

func (k *toolKeys) workOn(n *deviceNode) {
	n.t.Helper()
	n.signs(k.pairs...)
	for id, want := range k.encrypted {
		if got := n.encrypt(id); len(got) == 0 || !bytes.Equal(got, want) {
			n.t.Errorf("key %s encrypts to %x on %s, and its original to %x", id, got, n.name, want)
		}
	}
}

func (n *deviceNode) encrypt(id string) []byte {
	n.t.Helper()
	return n.tool("one block of AES", "--encrypt", "--id", id, "-m", "AES-ECB")
}

// Keys that another program creates in SoftHSM, behind p11-kit's proxy and on a stand-in for Kryoptic reach all three, automatically and
// in files. After the loss of all nodes, the backup of each of the last two restores them on the other.
func TestMainJobWithP11KitAndUnknownModule(t *testing.T) {
	t.Parallel()
	testenv.Large(t)
	first := startDeviceNode(t, "node1", nil)
	proxied := startNodeOn(t, "node2", behindP11Kit)
	unknown := startNodeOn(t, "node3", likeKryoptic)
	nodes := []*deviceNode{first, proxied, unknown}
	formDeviceCluster(nodes...)

	if out := unknown.must("", "slots", "test", "ca"); !strings.Contains(out, "leaves out CKA_UNWRAP_TEMPLATE") {
		t.Errorf("the self-test does not say what it does without:\n%s", out)
	}

	anna := demoPerson{"anna", first.answer("temporary_password", "people", "add", "anna", "--role", "security-officer", "--role", "crypto-officer")}
	first.logIn(anna.name, anna.password).post("/account/password", url.Values{"old": {anna.password}, "new": {anna.own()}, "again": {anna.own()}})

	// Automatically.
	keys := &toolKeys{encrypted: map[string][]byte{}}
	for _, n := range nodes {
		keys.createOn(n)
		first.covered(keys.count())
	}

	// By packages that are downloaded and uploaded in WebConf.
	first.must("", "slots", "sync", "ca", "--sync", "files")
	var users []*formUser
	for _, n := range nodes {
		users = append(users, n.logIn(anna.name, anna.own()))
	}

	for _, from := range users {
		from.covered(keys.count())
		keys.createOn(from.deviceNode)
		from.until("it has seen its new keys", func() bool {
			return strings.Count(from.must("", "keys", "list", "--slot", "ca"), "key 00") == keys.count()
		})

		for _, to := range users {
			if to != from {
				from.carry(to)
			}
		}
		from.covered(keys.count())
	}

	for _, n := range nodes {
		keys.workOn(n)
	}

	// From backups that are downloaded in WebConf.
	code := first.recoveryCode()
	download := func(u *formUser) string {
		u.until("it knows the recovery code", func() bool { _, err := u.keyferry("", "backup", "create"); return err == nil })
		file := filepath.Join(t.TempDir(), "backup.tar")
		if err := os.WriteFile(file, u.post("/backups/file", nil), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}

	restores := map[string]tokenMaker{download(users[1]): likeKryoptic, download(users[2]): behindP11Kit}
	for _, n := range nodes {
		n.calm("backups_local", "key_backups_local", "code_takes_ca_keys", "token_weaker") // only node1 is in manual mode
	}

	for _, n := range nodes {
		n.daemon.kill()
	}

	for file, makeToken := range restores {
		fresh := startNodeOn(t, "node4", makeToken)
		fresh.restoreState(code+anna.own()+"\n", file, anna.name)
		fresh.createSlot()
		fresh.must(code, "backup", "restore", file, "--slot", "ca", "--yes")
		fresh.covered(keys.count())
		keys.workOn(fresh)
		fresh.daemon.stop()
	}
}
