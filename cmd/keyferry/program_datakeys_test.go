package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/coverage"
)

// TestServersDataKeys unlocks LUKS files, and has Barbican's plugin protect secrets, while nodes fail.
func TestServersDataKeys(t *testing.T) {
	needServers(t)
	d, m := startWithClient(t)
	for label, options := range map[string]string{"disk": "--decrypt", "rsa": "--decrypt --type rsa-2048", "signs": "",
		"mkek": "--type aes-256-wrap", "hmac": "--type hmac-256"} {
		d.must(t, 0, "", append([]string{"keys", "create", demoCA, label, "--purpose", "other", "--no-certificate"}, strings.Fields(options)...)...)
		d.waitCoverage(t, 0, label, coverage.Present, "node1", "node2", "node3")
	}
	m.enrollDisk(t, "disk", `the right "derive"`)
	d.must(t, 0, "", "clients", "change", "server", "--rights", "decrypt,derive,wrap,hmac,create")
	await.Until(t, time.Minute, "the token offers ECDH", func() bool { return strings.Contains(m.tool(t, "--list-mechanisms"), "ECDH1-DERIVE") })
	m.enrollDisk(t, "signs", "not an EC key with CKA_DERIVE")
	m.enrollDisk(t, "disk", "")
	m.enrollDisk(t, "rsa", "")

	barbican := m.startBarbican(t)
	d.harass(t, m, func(t *testing.T, fault string) {
		m.run13(t, "python3", "-c", unlockDisk, "disk.img")
		m.run13(t, "python3", "-c", unlockDisk, "rsa.img")
		barbican(t, "read")
		if fault == killedNode {
			barbican(t, "add")
		}
	})
}

// enrollDisk replaces the passphrase of a new LUKS file by a key, or expects a refusal that leaves the passphrase.
func (m *machine) enrollDisk(t *testing.T, label, refusal string) {
	t.Helper()
	image := m.file(label + ".img")
	m.run(t, "truncate", "--size=20M", image)
	m.run13(t, "cryptsetup", "luksFormat", "-q", "--pbkdf", "pbkdf2", "--pbkdf-force-iterations", "1000", image, "message")
	out, err := m.command13("systemd-cryptenroll", "--unlock-key-file="+m.file("message"), "--wipe-slot=password",
		"--pkcs11-token-uri=pkcs11:token="+demoCA+";object="+label, image).CombinedOutput()
	t.Logf("%s: %s", label, out)
	if (err == nil) != (refusal == "") {
		t.Fatalf("enrolling the key %s: %v, want the refusal %q", label, err, refusal)
	}

	out, err = m.command(m.program, "status", "--dir", m.file("state"), "--pin-file", m.file("pin"), "--sign", label).Output()
	if (refusal == "") != (err == nil && strings.Contains(string(out), "Decrypting works")) {
		t.Errorf("the test of the key %s: %v\n%s", label, err, out)
	}

	if refusal != "" {
		m.run13(t, "cryptsetup", "open", "--test-passphrase", "--key-file", "message", image)
		if status := m.output(t, m.command(m.program, "status", "--dir", m.file("state"))); !strings.Contains(status, refusal) {
			t.Errorf("the status lacks %q:\n%s", refusal, status)
		}
	}
}

// unlockDisk types the PIN, which cryptsetup takes only from a terminal.
const unlockDisk = `
import os, pty, sys, termios, time
def shown(terminal):
    text = os.read(terminal, 1000)
    if b"PIN" in text:
        while termios.tcgetattr(terminal)[3] & termios.ECHO:
            time.sleep(0.01)
        os.write(terminal, os.environ["PIN"].encode() + b"\n")
    return text
sys.exit(pty.spawn(["timeout", "--foreground", "60", "cryptsetup", "open", "--test-passphrase", "--token-only", sys.argv[1]], shown) != 0)
`

// barbicanPlugin adds projects, and reads their secrets with the keys that it has cached and with newly unwrapped ones.
const barbicanPlugin = `
import os, sys, types
from barbican.plugin.crypto import base, p11_crypto
p11_crypto.CONF(["--config-file", "barbican.conf"])
plugin, secrets = p11_crypto.P11CryptoPlugin(), []
plugin._reinitialize_pkcs11 = None  # it would hide a failed call
for line in sys.stdin:
    if line == "add\n":
        project = plugin.bind_kek_metadata(types.SimpleNamespace(kek_label=str(len(secrets)), plugin_meta=None))
        text = os.urandom(50)
        secrets.append((project, text, plugin.encrypt(base.EncryptDTO(text), project, "")))
    for project, text, stored in secrets:
        for key in project, types.SimpleNamespace(kek_label=os.urandom(8).hex(), plugin_meta=project.plugin_meta):
            assert plugin.decrypt(base.DecryptDTO(stored.cypher_text), key, stored.kek_meta_extended, "") == text
    print("done", flush=True)
`

// startBarbican runs the plugin with the settings of the guide, and adds a project. It returns a function that sends it a command.
func (m *machine) startBarbican(t *testing.T) func(*testing.T, string) {
	const section = "[p11_crypto_plugin]"
	_, settings, _ := strings.Cut(string(noError(os.ReadFile("../../docs/guides/secret-keys.md"))), section)
	settings, _, _ = strings.Cut(strings.ReplaceAll(settings, "\n   ", "\n"), "```")
	m.write(t, "barbican.conf", strings.NewReplacer("/usr/lib/keyferry/keyferry-pkcs11.so", m.Module, "vault", demoCA, "PIN", m.PIN).Replace(section+settings))
	cmd := m.command13("python3", "-c", barbicanPlugin)
	in := noError(cmd.StdinPipe())
	out := bufio.NewScanner(noError(cmd.StdoutPipe()))
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close(); cmd.Wait() })

	send := func(t *testing.T, command string) {
		fmt.Fprintln(in, command)
		if !out.Scan() || out.Text() != "done" {
			t.Fatalf("Barbican's plugin has failed to %s", command)
		}
	}

	send(t, "add")
	return send
}
