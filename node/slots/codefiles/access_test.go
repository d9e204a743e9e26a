package codefiles

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"golang.org/x/sys/unix"
)

// deliverToOthers delivers codes to another user and group, and compares what getfacl prints of the file.
func deliverToOthers(t *testing.T, wantOwner, wantGroup string) {
	c := New(filepath.Join(hsmtest.InMemory(t), "codes"), "node1", unhindered)
	for mode, want := range map[string]string{model.ModeOwner: wantOwner, model.ModeGroup: wantGroup} {
		d := model.Delivery{Kind: model.DeliverFile, Owner: "12345", Group: "54321", Mode: mode}
		if !written(t, c, "app", "s", "code", d) || written(t, c, "app", "s", "code", d) {
			t.Errorf("mode %s: the code is not written exactly once", mode)
		}
		if !written(t, c, "app", "s", "next", d) || !written(t, c, "app", "s", "code", d) {
			t.Errorf("mode %s: another code is not written", mode)
		}
		out, err := exec.Command(hsmtest.Tool(t, "getfacl"), "--numeric", c.Path("app", "s")).Output()
		_, got, _ := strings.Cut(strings.ReplaceAll(string(out), "# ", ""), "\n")
		if got = strings.Join(strings.Fields(got), " "); err != nil || got != want {
			t.Errorf("mode %s: getfacl prints %q, %v", mode, got, err)
		}
	}

	d := model.Delivery{Kind: model.DeliverFile, Owner: "12346", Group: "54321", Mode: model.ModeGroup}
	if !written(t, c, "app", "s", "code", d) {
		t.Error("the file stays with the former user")
	}
	if err := os.Remove(c.Path("app", "s")); err != nil || !written(t, c, "app", "s", "code", d) {
		t.Errorf("a removed file is not written again: %v", err)
	}
	if _, err := c.Sweep(func(string, string) bool { return false }); err != nil || len(c.written) > 0 {
		t.Errorf("%d removed files are still open, %v", len(c.written), err)
	}
}

func TestOtherUserWithoutCapabilities(t *testing.T) {
	if testenv.AsNobody(t) {
		deliverToOthers(t,
			"owner: 65534 group: 65534 user::r-- user:12345:r-- group::--- mask::r-- other::---",
			"owner: 65534 group: 65534 user::r-- user:12345:r-- group::--- group:54321:r-- mask::r-- other::---")
	}
}

// With CAP_CHOWN alone, the daemon can neither change nor open a file that it has given away.
func TestOtherUserWithChown(t *testing.T) {
	if testenv.AsNobody(t, unix.CAP_CHOWN) {
		deliverToOthers(t,
			"owner: 12345 group: 54321 user::r-- group::--- other::---",
			"owner: 12345 group: 54321 user::r-- group::r-- other::---")
	}
}

// A default list of the directory neither adds readers nor makes the file look wrong at each check.
func TestInheritedList(t *testing.T) {
	dir := hsmtest.InMemory(t)
	if out, err := exec.Command(hsmtest.Tool(t, "setfacl"), "--default", "--modify", "u:12345:r", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c := New(filepath.Join(dir, "codes"), "node1", unhindered)
	d := model.Delivery{Kind: model.DeliverFile, Mode: model.ModeGroup}
	if !written(t, c, "app", "s", "code", d) || written(t, c, "app", "s", "code", d) {
		t.Error("the code is not written exactly once")
	}
}
