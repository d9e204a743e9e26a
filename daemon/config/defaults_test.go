package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/base/store"
)

const onlyModule = "[[module]]\nname = \"hsm\"\npath = \"/usr/lib/hsm.so\"\n"

// completed returns the name, addresses and listeners of a file on a machine, or its error.
func completed(t *testing.T, m machine, dataDir, text string) string {
	t.Helper()
	c, err := decode("test", fmt.Appendf(nil, "data_dir = %q\n%s\n%s", dataDir, text, onlyModule))
	if err != nil {
		t.Fatal(err)
	}
	if err := c.complete(m); err != nil {
		return err.Error()
	}
	return strings.Join([]string{c.Name, c.Peer.Address, c.WebConf.URL, c.Peer.Listen, c.WebConf.Listen}, " ")
}

func TestDefaultsFromTheHostName(t *testing.T) {
	long := strings.Repeat("a", 62) + "-b"
	for _, c := range []struct{ hostname, hosts, text, want string }{
		{"node1", "", "", "node1 node1:7443 https://node1 :7443 :443"},
		{"HSM-01.PKI.Example.", "", "", "hsm-01 hsm-01.pki.example:7443 https://hsm-01.pki.example "},
		{"_hsm__01_", "", "", "hsm-01 _hsm__01_:7443 "},
		{"xn--mnchen-3ya", "", "", "xn--mnchen-3ya xn--mnchen-3ya:7443 "},
		{"10.0.0.5", "", "", "10-0-0-5 10.0.0.5:7443 "},
		{"node1.localdomain", "", "", "node1 node1:7443 "},

		{"node1", "127.0.0.1\tlocalhost\n127.0.1.1\tnode1.pki.example\tnode1\n", "", "node1 node1.pki.example:7443 "},
		{"node1", "127.0.1.1 node1\n", "", "node1 node1:7443 "},
		{"Node1", "10.0.0.5 NODE1 NODE1.PKI.EXAMPLE # first\r\n", "", "node1 node1.pki.example:7443 "},
		{"node1", "127.0.0.1 localhost.localdomain localhost node1.localdomain node1\n", "", "node1 node1:7443 "},
		{"node1", "#10.0.0.5 node1.old.example node1\n10.0.0.6 node1.test.example\n10.0.0.7 node10.pki.example node10\n", "", "node1 node1:7443 "},

		{"localhost", "", "", "keyferry configure --name"},
		{"localhost.localdomain", "", "", "keyferry configure --name"},
		{"(none)", "", "", "keyferry configure --name"},
		{"", "", "", "keyferry configure --name"},
		{"localhost", "", `name = "a"`, "keyferry configure --host"},
		{"Büro PC", "", "", "keyferry configure --host"},
		{long, "", "", "keyferry configure --host"},
		{long, "", `peer.address = "a.example:7443"`, long[:62] + " a.example:7443 https://a.example "},

		{"node1", "", "peer.listen = \"0.0.0.0:9443\"\nwebconf.listen = \"[::]:8443\"", "node1 node1:9443 https://node1:8443 0.0.0.0:9443 [::]:8443"},
		{"node1", "", "peer.listen = \"[2001:db8::1]:7443\"\nwebconf.listen = \"[2001:db8::1]:443\"", "node1 [2001:db8::1]:7443 https://[2001:db8::1] "},
		{"node1", "", "peer.address = \"a.example:9443\"\nwebconf.url = \"https://b.example:8443\"", "node1 a.example:9443 https://b.example:8443 :9443 :8443"},
		{"node1", "", `webconf.url = "https://proxy.example"`, "node1 node1:7443 https://proxy.example :7443 :443"},
		{"node1", "", `peer.address = "a.example"`, "peer.address must be host:port"},
		{"node1", "", `peer.listen = "7443"`, "peer.listen must be host:port"},
		{"node1", "", `log_level = "verbose"`, "log_level must be"},
	} {
		if got := completed(t, machine{c.hostname, c.hosts}, t.TempDir(), c.text); !strings.Contains(got, c.want) {
			t.Errorf("%q with %q and %q: %s, want %s", c.hostname, c.hosts, c.text, got, c.want)
		}
	}
}

func TestMemberKeepsItsName(t *testing.T) {
	dir := t.TempDir()
	if err := store.WriteMemberFile(dir, store.MemberFile{Name: "node1", PeerAddress: "node1.example:7443", WebURL: "https://pki.example"}); err != nil {
		t.Fatal(err)
	}

	for _, hostname := range []string{"renamed.example", "node1.elsewhere.example", "localhost"} {
		if got := completed(t, machine{hostname: hostname}, dir, ""); got != "node1 node1.example:7443 https://pki.example :7443 :443" {
			t.Errorf("on %s: %s", hostname, got)
		}
	}

	if got := completed(t, machine{}, dir, "peer.address = \"new.example:7443\"\nwebconf.listen = \":8443\""); !strings.HasPrefix(got,
		"node1 new.example:7443 https://pki.example:8443 ") {
		t.Errorf("the file does not count for more: %s", got)
	}
	if err := os.WriteFile(filepath.Join(dir, "member.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := completed(t, machine{hostname: "renamed"}, dir, ""); !strings.Contains(got, "member.json is damaged") {
		t.Errorf("with a damaged note: %s", got)
	}
}

func TestDefaultDirectories(t *testing.T) {
	addresses := strings.Replace(restOfConfig, "data_dir", "#data_dir", 1)
	for text, want := range map[string]string{"": "/etc/keyferry/restart.d", "restart_dir = \"\"\n": ""} {
		c, err := Read(fileWith(t, text+addresses))
		if err != nil || c.RestartDir != want || c.DataDir != "/var/lib/keyferry" {
			t.Errorf("%q: %q and %q, %v", text, c.RestartDir, c.DataDir, err)
		}
	}
}

func TestWithoutModule(t *testing.T) {
	for _, path := range []string{packagedFile, fileWith(t, ""), fileWith(t, `name = "a"`)} {
		if _, err := Read(path); !errors.Is(err, ErrNoModule) || !strings.Contains(err.Error(), "keyferry configure") {
			t.Errorf("%s: %v", path, err)
		}
	}
	if _, err := Read(filepath.Join(t.TempDir(), "none")); !errors.Is(err, os.ErrNotExist) || !strings.Contains(err.Error(), "keyferry configure") {
		t.Errorf("no file: %v", err)
	}
}

func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "keyferry.toml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestDefaultPasskeyDomain(t *testing.T) {
	for url, want := range map[string]string{
		"https://node1.pki.example:8443": "pki.example",
		"https://a.hsm.example.co.uk":    "hsm.example.co.uk",
		"https://example.co.uk":          "",
		"https://node1.lan":              "",
		"https://node1":                  "",
		"https://10.0.0.1":               "",
		"https://[::1]":                  "",
	} {
		if got := parentDomain(url); got != want {
			t.Errorf("%s: %q, want %q", url, got, want)
		}
	}
}
