package main

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// TestKeysWithDefaultSettings has programs create keys through the module, with no option about extraction. One more key
// is asked to be non-extractable.
func TestKeysWithDefaultSettings(t *testing.T) {
	t.Parallel()
	testenv.Large(t)
	hsmtest.SoftHSMLibrary(t)
	module, program := buildClient(t)
	d := startDemo(t, t.TempDir(), hsmtest.Ports(t, demo.PortCount))
	d.prepareBackups(t)

	const code = "tq7-vexil-93-orchard-b2\n"
	for _, c := range []struct {
		slot   string
		flags  string
		client string
		sealed bool
	}{
		{"servers", "--for servers", "--purpose other --rights sign,certificates,create", false},
		{"online", "--for online-ca", "--purpose ca --rights sign,certificates,create", false},
		{"root", "--for root-ca", "--purpose ca --rights sign,certificates,create-single", false}, // a person releases each copy
		{"known", "--for servers --mode manual", "--purpose other --rights sign,certificates,create", true},
	} {
		t.Run(c.slot, func(t *testing.T) {
			d.must(t, 0, code, append([]string{"slots", "create", c.slot, "--node", "all"}, strings.Fields(c.flags)...)...)
			added := d.must(t, 0, "", append([]string{"clients", "create", c.slot, "--slot", c.slot, "--all-keys", "--pkcs11"}, strings.Fields(c.client)...)...)
			m := enrolledMachine(t, module, program, added)

			keys := m.createWithDefaults(t, c.slot)
			id := m.createNonExtractable(t)
			if c.slot == "root" {
				d.must(t, 0, "", "sync", "release", c.slot, "--all", "--yes")
			}
			d.awaitCopiesAndBackup(t, c.slot, keys+1)

			want := "Non-extractable for people and programs"
			if c.sealed {
				want = "Non-extractable yes"
			}
			await.Until(t, time.Minute, "keys show says: "+want, func() bool {
				shown := strings.ReplaceAll(d.must(t, 0, "", "keys", "show", c.slot, id), ":", "")
				return strings.Contains(strings.Join(strings.Fields(shown), " "), want)
			})

			listed := m.tool(t, "--list-objects", "--type", "privkey", "--id", id)
			if !regexp.MustCompile(`ID: +` + id + `\n.*\n +Access: +sensitive\n`).MatchString(listed) {
				t.Errorf("the program sees:\n%s", listed)
			}
		})
	}

	_, err := d.keyferry(0, code, "slots", "mode", "servers", "manual", "--yes")
	if err == nil || !strings.Contains(err.Error(), "created as non-extractable") {
		t.Errorf("disclosing the code that protects the keys: %v", err)
	}
}

// prepareBackups creates the recovery code, and gives each node a destination that counts as another machine.
func (d *testDemo) prepareBackups(t *testing.T) {
	t.Helper()
	in, typed := io.Pipe()
	if err := newApp(in, &paper{typed: typed}, io.Discard).run(t.Context(), []string{"--socket", d.Nodes[0].Socket, "backup", "code"}); err != nil {
		t.Fatal(err)
	}

	destination := fmt.Sprintf("\n[[backup]]\nname = 'nas'\nother_machine = true\ndirectory = '%s'\n", otherFileSystem(t, d.dir))
	for i := range d.Nodes {
		settings := append(noError(os.ReadFile(d.conf(i))), destination...)
		if err := os.WriteFile(d.conf(i), settings, 0o600); err != nil {
			t.Fatal(err)
		}
		d.must(t, i, "", "reload")
	}
}

// createWithDefaults creates an EC and an RSA key with each of three programs, and returns the number of keys.
func (m *machine) createWithDefaults(t *testing.T, token string) int {
	t.Helper()
	m.tool(t, "--keypairgen", "--key-type", "EC:prime256v1", "--label", "tool-ec", "--id", "01")
	m.tool(t, "--keypairgen", "--key-type", "RSA:2048", "--label", "tool-rsa", "--id", "02")

	m.createWithKeytool(t, "keyferry.cfg", "-alias java-ec -keyalg EC -groupname secp256r1")
	m.createWithKeytool(t, "keyferry.cfg", "-alias java-rsa -keyalg RSA -keysize 2048")

	m.write(t, "noise", strings.Repeat("certutil asks for noise", 8))
	m.run(t, "certutil", "-N", "-d", "sql:.", "--empty-password")
	m.run(t, "modutil", "-dbdir", "sql:.", "-add", "keyferry", "-libfile", m.Module, "-force")
	for _, kind := range []string{"-k ec -q nistp256", "-k rsa -g 2048"} {
		m.run(t, "certutil", strings.Fields("-G -d sql:. -f pin -z noise -h "+token+" "+kind)...)
	}
	return 6
}

// createNonExtractable creates a key pair with CKA_EXTRACTABLE=false, and returns its ID.
func (m *machine) createNonExtractable(t *testing.T) string {
	t.Helper()
	m.write(t, "guarded.cfg", m.block(t, "library =")+"attributes(*, CKO_PRIVATE_KEY, *) = { CKA_EXTRACTABLE = false }\n")
	m.createWithKeytool(t, "guarded.cfg", "-alias guarded -keyalg EC -groupname secp256r1")
	return hex.EncodeToString([]byte("guarded"))
}

func (m *machine) createWithKeytool(t *testing.T, settings, key string) {
	t.Helper()
	const store = "-providername SunPKCS11-Keyferry -keystore NONE -storetype PKCS11 -storepass:env PIN -addprovider SunPKCS11 -providerarg "
	m.run(t, "keytool", strings.Fields("-genkeypair -dname CN=Java "+key+" "+store+settings)...)
}

// awaitCopiesAndBackup waits until a slot has a number of keys, each on all nodes and in a backup on another machine.
func (d *testDemo) awaitCopiesAndBackup(t *testing.T, slot string, keys int) {
	t.Helper()
	await.Until(t, time.Minute, "all nodes have the keys", func() bool {
		var list []coverage.KeyCoverage
		if err := json.Unmarshal([]byte(d.must(t, 0, "", "keys", "list", slot, "-o", "json")), &list); err != nil {
			t.Fatal(err)
		}
		return len(list) == keys && !slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return len(k.Holders) < len(d.Nodes) })
	})

	d.must(t, 0, "", "backup", "create", "--node", "all")
	await.Until(t, time.Minute, "a backup has the keys", func() bool {
		var list []catalog.Key
		if err := json.Unmarshal([]byte(d.must(t, 0, "", "backup", "coverage", slot, "-o", "json")), &list); err != nil {
			t.Fatal(err)
		}
		return len(list) == keys && !slices.ContainsFunc(list, func(k catalog.Key) bool { return k.Status != catalog.Good })
	})
}
