package cluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// eachRelease runs a test on the files that the released program of each protocol wrote. See the README.md in their directory.
func eachRelease(t *testing.T, test func(t *testing.T, files string, released int)) {
	for released := 2; released < model.Protocol; released++ {
		name := fmt.Sprint("protocol", released)
		t.Run(name, func(t *testing.T) { test(t, filepath.Join("../testdata", name), released) })
	}
}

// openReleased unpacks an archive, and opens the cluster state in one of its directories.
func openReleased(t testing.TB, archive, within string) *Cluster {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("tar", "-xzf", archive, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c, err := Open(Config{Dir: filepath.Join(dir, within), noSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// logEntries returns the commands in the log of c, as far as they are applied.
func logEntries(t testing.TB, c *Cluster) (entries []*commands.LogEntry) {
	t.Helper()
	for i := uint64(1); i <= c.State().Index; i++ {
		var l raft.Log
		if err := c.store.GetLog(i, &l); err != nil {
			t.Fatal(err)
		}
		if l.Type != raft.LogCommand {
			continue
		}
		e, err := commands.DecodeLogEntry(l.Data)
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, e)
	}

	return entries
}

// realRequests returns the requests that have led to the recorded log of the latest release.
func realRequests(t testing.TB) (requests []Request) {
	t.Helper()
	archive := filepath.Join("../testdata", fmt.Sprint("protocol", model.Protocol-1), "log.tar.gz")
	for _, e := range logEntries(t, openReleased(t, archive, ".")) {
		requests = append(requests, Request{Kind: e.Kind, Actor: e.Meta.Actor, Data: e.Data})
	}
	if len(requests) == 0 {
		t.Fatalf("%s has no commands", archive)
	}
	return requests
}

// The log gives the same State as in the program that wrote it, to the last byte. Otherwise nodes would differ during an upgrade.
func TestReleasedLog(t *testing.T) { eachRelease(t, testReleasedLog) }

func testReleasedLog(t *testing.T, files string, released int) {
	var facts struct {
		Log struct {
			Index uint64
			Hash  string
		}
	}
	text, err := os.ReadFile(filepath.Join(files, "facts.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &facts); err != nil {
		t.Fatal(err)
	}

	c := openReleased(t, filepath.Join(files, "log.tar.gz"), ".")
	s := c.State()
	if s.Protocol() != released || s.Index != facts.Log.Index || s.Hash() != facts.Log.Hash {
		t.Errorf("protocol %d, entry %d, hash %s; want %d and %+v", s.Protocol(), s.Index, s.Hash(), released, facts.Log)
	}
	checkChain(t, s)

	names := map[string]string{}
	renamed := false
	renewed := false
	for _, e := range logEntries(t, c) {
		// The id of a request covers these bytes, and the leader encodes them again: see State.KeepsCommandBytes.
		if data, err := json.Marshal(e.Command); err != nil || !bytes.Equal(data, e.Data) {
			t.Errorf("%s is now encoded as\n%s\nand was\n%s (%v)", e.Kind, data, e.Data, err)
		}
		if need := e.ProtocolOf(); need > released {
			t.Errorf("%s now needs protocol %d", e.Kind, need)
		}
		if report, ok := e.Command.(*commands.ReportKeys); ok {
			for _, h := range report.Put {
				before, known := names[h.Fingerprint]
				renamed = renamed || (known && before != h.Label)
				names[h.Fingerprint] = h.Label
			}
		}
	}

	for _, h := range s.Keys["demo-ca"]["node1"].List().All() {
		renewed = renewed || len(h.CertsGone) > 0
	}

	hasRenewal := released > 2 // the first release could not renew certificates
	if !renamed || renewed != hasRenewal {
		t.Errorf("the log reports a rename: %v, a renewal: %v", renamed, renewed)
	}
}

// The snapshot is read without loss and written again as it was, and the log continues from it.
func TestReleasedSnapshot(t *testing.T) { eachRelease(t, testReleasedSnapshot) }

func testReleasedSnapshot(t *testing.T, files string, released int) {
	c := openReleased(t, filepath.Join(files, "node.tar.gz"), "data/cluster")
	snapshots, err := filepath.Glob(filepath.Join(c.cfg.Dir, "snapshots", "*", "state.bin"))
	if err != nil || len(snapshots) != 1 {
		t.Fatalf("snapshots: %v, %v", snapshots, err)
	}

	want, err := os.ReadFile(snapshots[0])
	if err != nil {
		t.Fatal(err)
	}

	s, err := state.ReadSnapshot(bytes.NewReader(want))
	if err != nil {
		t.Fatal(err)
	}

	var got bytes.Buffer
	if err := state.WriteSnapshot(s, &got); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got.Bytes(), want) {
		t.Errorf("the snapshot is now\n%s\nand was\n%s", &got, want)
	}

	now := c.State()
	if _, later := now.Apps["later"]; !later || now.Index <= s.Index || now.Protocol() != released {
		t.Errorf("after the snapshot at entry %d: entry %d, protocol %d, applications %v", s.Index, now.Index, now.Protocol(), sorted(now.Apps))
	}
	checkChain(t, now)
}

// The log of protocol 7 has two clients that have asked for a non-extractable key. Only the one with the right has caused an order.
func TestReleasedClientOrder(t *testing.T) {
	s := openReleased(t, "../testdata/protocol7/log.tar.gz", ".").State()
	for client, entitled := range map[string]bool{"sealer": true, "plain": false} {
		rights := fmt.Sprint(s.Clients[client].Rights)
		if strings.Contains(rights, "non-extractable") != entitled {
			t.Errorf("the client %s has the rights %s", client, rights)
		}

		asked := false
		ordered := false
		for name, unmet := range s.Unmet {
			if unmet.Client == client && slices.Contains(unmet.Attributes, "CKA_EXTRACTABLE=false") {
				asked = true
				ordered = s.Seals[name].By == "client/"+client
			}
		}

		if !asked || ordered != entitled {
			t.Errorf("the client %s has asked for a non-extractable key: %t; has caused an order: %t", client, asked, ordered)
		}
	}
}
