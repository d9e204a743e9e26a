package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/softhsm"
	"github.com/keyferry/keyferry/node/status/situation"
)

// ownSoftHSM is not the usual name of the library, so that these daemons do not share the self-test of the others.
const ownSoftHSM = "softhsm.so"

var lineToAdd = regexp.MustCompile(`add the line "(.+)" to softhsm2.conf`)

// A stand-in for SoftHSM 2.7 replaces the library under a key domain. With the settings that Keyferry writes, nothing changes.
// With earlier settings, the token takes no private keys until the line from the alert is added.
func TestDomainAfterUpgradeOfSoftHSM(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, dir)
	library := filepath.Join(dir, ownSoftHSM)
	conf := soft.Env["SOFTHSM2_CONF"]
	soft.Env["CONCATENATING_MODULE"] = soft.Path
	if err := os.Symlink(soft.Path, library); err != nil {
		t.Fatal(err)
	}

	soft.Path = library
	n := configured(t, dir, "node1", soft, func(*config.File, int) {})
	startWith := func(settings string) {
		if err := os.WriteFile(conf, []byte(settings), 0o600); err != nil {
			t.Fatal(err)
		}
		n.start()
	}

	current := softhsm.Settings(dir + "/tokens")
	earlier := "directories.tokendir = " + dir + "/tokens\n"

	startWith(current)
	n.must("", "init", "--name", "pki")
	code := n.recoveryCode()
	n.must("", "slots", "create", "ca", "--domain")
	n.backsUpNewKey("before", code)
	n.daemon.stop()

	installConcatenating(t, library)
	startWith(current)
	n.backsUpNewKey("unnoticed", code)
	n.daemon.stop()

	startWith(earlier)
	var advice []string
	n.wait("an alert gives the line to add", func() bool {
		for _, p := range answerOf[struct{ Problems []situation.Problem }](n, "status").Problems {
			if p.Kind == "outside_domain" {
				advice = lineToAdd.FindStringSubmatch(p.Text)
			}
		}
		return advice != nil
	})

	for _, flags := range [][]string{nil, {"--non-extractable"}} {
		_, err := n.keyferry("", append([]string{"keys", "create", "ca", "refused"}, flags...)...)
		if err == nil || !strings.Contains(err.Error(), advice[1]) {
			t.Errorf("a new private key outside the domain, with the flags %v: %v", flags, err)
		}
	}

	n.must("", "keys", "create", "ca", "secret", "--type", "aes-256") // no domain protects those
	n.daemon.stop()

	startWith(earlier + advice[1] + "\n")
	n.backsUpNewKey("after", code)
}

// A slot is not created for a key domain that the self-test rules out. The line from the message and a restart are enough to get it.
func TestDomainIsRefusedBeforeItsSlot(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, dir)
	soft.Env["CONCATENATING_MODULE"] = soft.Path
	soft.Path = filepath.Join(dir, ownSoftHSM)
	installConcatenating(t, soft.Path)
	n := configured(t, dir, "node1", soft, func(*config.File, int) {})
	startWith := func(line string) {
		if err := os.WriteFile(soft.Env["SOFTHSM2_CONF"], []byte("directories.tokendir = "+dir+"/tokens\n"+line+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		n.start()
	}

	startWith("")
	n.must("", "init", "--name", "pki")
	code := n.recoveryCode()
	n.must("", "slots", "create", "plain")

	_, err := n.keyferry("", "slots", "create", "ca", "--domain")
	if err == nil || !strings.Contains(err.Error(), "was not created") || !lineToAdd.MatchString(err.Error()) {
		t.Fatalf("the refusal: %v", err)
	}
	if out := n.must("", "slots", "list", "-o", "json"); strings.Contains(out, `"ca"`) {
		t.Errorf("the slot exists: %s", out)
	}
	n.daemon.stop()

	startWith(lineToAdd.FindStringSubmatch(err.Error())[1])
	n.wait("the node has opened its tokens", func() bool { return n.slot("plain").State == model.Active })
	n.must("", "slots", "create", "ca", "--domain")
	n.backsUpNewKey("root", code)
}

// The self-test needs a token, so the first slot of a module is removed again if it cannot have its domain.
func TestFirstSlotOfAModuleDoesNotStayWithoutItsDomain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	otherDir := t.TempDir()
	other := hsmtest.SoftHSM(t, otherDir)
	other.Env["CONCATENATING_MODULE"] = other.Path
	other.Path = filepath.Join(otherDir, ownSoftHSM)
	installConcatenating(t, other.Path)
	if err := os.WriteFile(other.Env["SOFTHSM2_CONF"], []byte("directories.tokendir = "+otherDir+"/tokens\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, dir), func(f *config.File, _ int) {
		f.Modules = append(f.Modules, config.Module{Name: "other", Path: other.Path, Env: other.Env})
	})
	n.start()
	n.must("", "init", "--name", "pki")
	n.recoveryCode()

	_, err := n.keyferry("", "slots", "create", "ca", "--domain", "--module", "other")
	if err == nil || !strings.Contains(err.Error(), "was not created") || !lineToAdd.MatchString(err.Error()) {
		t.Fatalf("the refusal: %v", err)
	}
	if out := n.must("", "slots", "list", "-o", "json"); strings.Contains(out, `"ca"`) {
		t.Errorf("the slot exists: %s", out)
	}
	n.must("", "slots", "create", "ca", "--module", "other")
}

// installConcatenating replaces a library with the stand-in.
func installConcatenating(t *testing.T, library string) {
	t.Helper()
	if err := os.RemoveAll(library); err != nil {
		t.Fatal(err)
	}
	gcc := exec.Command(hsmtest.Tool(t, "gcc"), "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, "testdata/concatenating.c", "-ldl")
	if out, err := gcc.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// backsUpNewKey creates a key in the domain of the slot "ca", and requires a backup that restores it.
func (n *loneNode) backsUpNewKey(label, code string) {
	n.t.Helper()
	n.wait("the token is in the domain", func() bool {
		domain := exchange{Body: []byte(n.must("", "domains", "show", "ca", "-o", "json"))}
		return domain.get("tokens.0.joined") == "true" && n.slot("ca").State == model.Active
	})
	n.must("", "keys", "create", "ca", label, "--no-certificate")

	file := filepath.Join(n.t.TempDir(), "backup.tar")
	n.must("", "backup", "create", "--file", file)
	if out := n.finds("keys only", code, "backup", "drill", file); !regexp.MustCompile(label + `.*verified`).MatchString(out) {
		n.t.Errorf("the backup does not restore the key %q:\n%s", label, out)
	}
}
