package systemd

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// TestParseUnit reads an excerpt of what systemd 252 printed for the packaged unit with a drop-in.
func TestParseUnit(t *testing.T) {
	text, err := os.ReadFile("testdata/show-252.txt")
	if err != nil {
		t.Fatal(err)
	}

	u := parseUnit(string(text))
	want := &Unit{User: "keyferry", Group: "keyferry", Groups: []string{"softhsm", "44"}, Capabilities: []string{"CAP_NET_BIND_SERVICE", "CAP_IPC_LOCK"},
		Env: []string{"A=1", "B=two words", `C=say "$x" \ y`}, EnvFiles: true, LocksMemory: true,
		Directories: []string{"/var/lib/keyferry", "/run/keyferry"}, Hidden: []string{"/home", "/root", "/run/user"},
		ReadOnly: []string{"/usr", "/boot", "/efi", "/etc"}, Writable: []string{"/etc/keyferry/backups", "/usr/local/a b"}}
	if !reflect.DeepEqual(u, want) {
		t.Errorf("got  %+v\nwant %+v", u, want)
	}
	if !u.Hides("/home/a") || u.Hides("/homes") || !u.Protects("/etc/keyferry") || u.Protects("/etc/keyferry/backups/") ||
		!u.Provides("/run/keyferry/codes") || u.Provides("/var/lib/keyferry-softhsm") {
		t.Error("a path is on the wrong side of a directory")
	}

	strict := parseUnit(strings.Replace(string(text), "ProtectSystem=full", "ProtectSystem=strict", 1))
	if !strict.Protects("/srv/backups") || strict.Protects("/var/lib/keyferry") || strict.Protects("/dev/tpmrm0") {
		t.Errorf("strict: %+v", strict)
	}
	if u := parseUnit("LoadState=not-found\n"); u != nil {
		t.Errorf("without a unit: %+v", u)
	}
}

func TestAccountOfUnit(t *testing.T) {
	a, err := (&Unit{User: "nobody", Group: "root", Groups: []string{"4321"}}).account()
	if err != nil || a.UID == 0 || a.GID != 0 || !slices.Contains(a.Groups, 4321) {
		t.Errorf("%+v, %v", a, err)
	}
	for _, u := range []Unit{{User: "keyferry-none"}, {User: "nobody", Groups: []string{"keyferry-none"}}} {
		if _, err := u.account(); err == nil || !strings.Contains(err.Error(), "keyferry-none") {
			t.Errorf("%+v: %v", u, err)
		}
	}
}
