package node

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

// testDataTravels has another program write data objects, change them and delete them, on nodes whose keys travel.
func testDataTravels(t *testing.T, members []*Member, label string) {
	travellers(t, members[0], label, model.SyncPolicy{Mode: model.Automatic, Data: true})
	write := func(m *Member, name, value string, more ...string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "value")
		if err := os.WriteFile(file, []byte(value), 0o600); err != nil {
			t.Fatal(err)
		}
		dataTool(t, m, label, append([]string{"--write-object", file, "--application-label", "shop", "--label", name}, more...)...)
	}
	reads := func(m *Member, name string) string {
		return dataTool(t, m, label, "--read-object", "--application-label", "shop", "--label", name)
	}
	places := func(name string) string {
		p, err := members[2].Sync.Policy(label)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range p.Objects {
			if d.Label == name {
				return fmt.Sprintf("%s, %s, %s", d.Nodes["node1"], d.Nodes["node2"], d.Nodes["node3"])
			}
		}
		return "nowhere"
	}
	becomes := func(name, want string) {
		t.Helper()
		if !await.Within(time.Minute, func() bool { return places(name) == want }) {
			p, err := members[2].Sync.Policy(label)
			t.Fatalf("%s is %s, want %s. All objects: %+v, %v", name, places(name), want, p.Objects, err)
		}
	}
	write(members[0], "large", strings.Repeat("v", hsm.MaxData+1))
	write(members[0], "tax", "20 %", "--application-id", "1.2.3.4")
	becomes("tax", "present, present, present")
	for _, m := range members {
		if got := reads(m, "tax"); got != "20 %" {
			t.Errorf("on %s another program reads %q", m.Name(), got)
		}
	}
	becomes("large", "present, missing, missing")

	remove := []string{"--delete-object", "--application-label", "shop", "--label", "tax"}
	dataTool(t, members[0], label, remove...)
	becomes("tax", "removed, present, present")
	write(members[0], "tax", "21 %", "--application-id", "1.2.3.4")
	becomes("tax", "differs, differs, differs")
	dataTool(t, members[1], label, remove...)
	nodetest.Eventually(t, "the new value comes where the old one was deleted", func() bool {
		for _, d := range members[0].State().Keys[label]["node2"].Data {
			if d.Digest == keyforms.Digest([]byte("21 %")) {
				return true
			}
		}
		return false
	})
	dataTool(t, members[2], label, remove...)
	becomes("tax", "present, present, present")
	for _, m := range members {
		if got := reads(m, "tax"); got != "21 %" {
			t.Errorf("on %s another program reads %q", m.Name(), got)
		}
	}
	if sent, err := askForData(t, members[1], label); err != nil || len(sent) != 1 {
		t.Errorf("node1 sends %d data objects, %v", len(sent), err)
	}
	travellers(t, members[0], label, model.SyncPolicy{Mode: model.Automatic})
	if sent, err := askForData(t, members[1], label); err == nil {
		t.Errorf("node1 sends %d data objects against the policy", len(sent))
	}
}

// dataTool is another program that works with the data objects of a node's token. It needs no code for public ones.
func dataTool(t *testing.T, m *Member, label string, args ...string) string {
	t.Helper()
	module := m.node.cfg.Modules[0]
	cmd := exec.CommandContext(t.Context(), hsmtest.Tool(t, "pkcs11-tool"),
		append([]string{"--module", module.Path, "--token-label", label, "--type", "data"}, args...)...)
	cmd.Env = os.Environ()
	for k, v := range module.Env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("pkcs11-tool %v on %s: %v\n%s%s", args, m.Name(), err, &said, out)
	}
	return string(out)
}

// askForData asks node1 for its data objects, as another node does.
func askForData(t *testing.T, m *Member, label string) (sent []hsm.Data, err error) {
	t.Helper()
	err = m.Peers.Get(t.Context(), "node1", "/node/v1/data/"+label, func(r io.Reader) error {
		for d := json.NewDecoder(r); d.More(); {
			var one hsm.Data
			if err := d.Decode(&one); err != nil {
				return err
			}
			sent = append(sent, one)
		}
		return nil
	})
	return sent, err
}
