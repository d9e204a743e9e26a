package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
)

const ownerCode = "velvet harbor quince\n"

// saveRequests runs "gen-csr --file", and returns the file and its fingerprint, in groups as WebConf shows it.
func (n *loneNode) saveRequests(flags ...string) (file, fingerprint string) {
	n.t.Helper()
	file = filepath.Join(n.t.TempDir(), "requests.pem")
	out := n.must("", append([]string{"identity", "gen-csr", "--file", file}, flags...)...)
	return file, regexp.MustCompile(`[0-9a-f]{4}( [0-9a-f]{4}){15}`).FindString(out)
}

// ownerIs waits until the node has an owner, and has recorded that no node has its key.
func (n *loneNode) ownerIs(answer identity.Answer) {
	n.t.Helper()
	n.wait("the owner of the answer", func() bool {
		var l struct{ Devices []identity.View }
		out, err := n.keyferry("", "identity", "list", "-o", "json")
		if err != nil || json.Unmarshal([]byte(out), &l) != nil {
			return false
		}
		for _, d := range l.Devices {
			if d.POK || d.POC.Fingerprint != identity.Fingerprint(answer.Owner) || d.PIC.Fingerprint != identity.Fingerprint(answer.For(d.Name)) {
				return false
			}
		}
		return len(l.Devices) > 0
	})
}

// joinsWith lets a new node join with the answer of an offline owner key.
func (n *loneNode) joinsWith(member *loneNode, answer string) {
	n.t.Helper()
	n.must(answerOf[node.Invitation](member, "nodes", "invite").Text()+"\n", "join", "--identity", answer)
}

// signs answers requests, and returns the file and what the command has printed.
func (s *station) signs(requests string, flags ...string) (file, out string) {
	s.t.Helper()
	time.Sleep(time.Second) // certificates count in seconds, and only a later one is a renewal
	file = filepath.Join(s.t.TempDir(), "answer.pem")
	return file, s.must(ownerCode, append([]string{"sign", "--requests", requests, "--file", file, "--yes"}, flags...)...)
}

func answerIn(t *testing.T, file string) identity.Answer {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := identity.DecodeAnswer(content)
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

// TestOwnerGoesOffline moves the owner key of a running cluster to a machine without a daemon while a node is down, and then renews, adds
// a node, replaces a key, and replaces that owner.
func TestOwnerGoesOffline(t *testing.T) {
	one := emptyNode(t, "node1")
	one.must("", "init", "--name", "pki")
	two, three := one.admits("node2"), one.admits("node3")
	code := one.recoveryCode()
	offline := newStation(t)

	_, before := three.saveRequests()
	three.daemon.stop()
	requests, fingerprint := two.saveRequests()
	if fingerprint != before || fingerprint == "" {
		t.Errorf("the nodes show the fingerprints %q and %q", before, fingerprint)
	}

	unwritten := filepath.Join(t.TempDir(), "answer.pem")
	offline.refuses("--yes", ownerCode, "sign", "--requests", requests, "--file", unwritten)
	offline.refuses("easy to guess", "12345678\n", "sign", "--requests", requests, "--file", unwritten, "--yes")
	lost, _ := offline.signs(requests)
	first, out := offline.signs(requests)
	if !answerIn(t, lost).Owner.Equal(answerIn(t, first).Owner) || !strings.Contains(out, fingerprint) {
		t.Errorf("the second run has another owner or fingerprint:\n%s", out)
	}
	offline.refuses("is wrong", "another code\n", "sign", "--requests", requests, "--file", unwritten, "--yes")
	offline.refuses("a certificate request is needed", "", "sign", "--requests", first, "--file", unwritten)
	if _, err := os.Stat(unwritten); err == nil {
		t.Error("a command that was refused has written an answer")
	}

	two.refuses("not the answer", "", "identity", "store-identity", requests)
	two.refuses("--yes", "", "identity", "store-identity", first)
	two.refuses("not installed on node3", "", "identity", "store-identity", first, "--yes")
	three.start()
	one.wait("node3 gets its certificate", func() bool { _, err := one.keyferry("", "identity", "store-identity", first); return err == nil })
	for _, n := range []*loneNode{one, two, three} {
		n.ownerIs(answerIn(t, first))
	}
	if answerOf[backups.View](one, "backup").Code.Confirmed {
		t.Error("the recovery code counts for the new owner before it was entered")
	}
	one.must(code, "backup", "code", "--again")
	two.refuses("this file is old", "", "identity", "store-identity", lost)

	renewAll(t, offline, one, two, three)
	one.refuses("this file is old", "", "identity", "store-identity", first)

	four := emptyNode(t, "node4")
	own, _ := four.saveRequests()
	later, _ := offline.signs(own)
	one.refuses("keyferry join --identity", "", "identity", "store-identity", later)
	four.refuses("each cluster needs its own", "", "init", "--identity", later)
	four.refuses("no certificate for node4", "", "init", "--identity", first)
	requests, _ = one.saveRequests()
	incomplete, _ := offline.signs(requests, "--new-owner")
	four.joinsWith(one, later)
	one.refuses("no certificate for the current key of node4", "", "identity", "store-identity", incomplete, "--yes")

	requests, _ = one.saveRequests()
	next, _ := offline.signs(requests, "--new-owner")
	four.wait("the next owner", func() bool {
		_, err := four.keyferry("", "identity", "store-identity", next, "--yes")
		return err == nil
	})
	one.ownerIs(answerIn(t, next))
	one.refuses("an owner that has been replaced", "", "identity", "store-identity", first, "--yes")

	own, _ = two.saveRequests("--new-key")
	newKey, _ := offline.signs(own)
	two.refuses("renew --new-key", "", "identity", "store-identity", newKey)
	two.must("", "identity", "renew", "--new-key", "--identity", newKey, "--yes")
}

// renewAll renews three certificates with one file. The last node refuses requests through others, so it takes the file only itself.
func renewAll(t *testing.T, offline *station, one, two, three *loneNode) {
	three.change(func(c *config.File) { c.WebConf.RefuseForwarded = true })
	three.must("", "reload")

	requests, _ := one.saveRequests()
	renewed, _ := offline.signs(requests)
	if out := two.refuses("not installed on node3.", "", "identity", "store-identity", renewed); !strings.Contains(out, "install the file there") {
		t.Errorf("node3 does not say what to do:\n%s", out)
	}
	three.must("", "identity", "store-identity", renewed)
	one.ownerIs(answerIn(t, renewed))
}

// TestOwnerOnOfflineMachine keeps the owner keys of two new clusters on an offline machine that has a cluster of its own.
func TestOwnerOnOfflineMachine(t *testing.T) {
	root := emptyNode(t, "root")
	root.must("", "init", "--name", "root")
	one, two, other := emptyNode(t, "node1"), emptyNode(t, "node2"), emptyNode(t, "other")
	first, fingerprint := one.saveRequests()
	second, _ := two.saveRequests()
	file := filepath.Join(t.TempDir(), "answer.pem")
	sign := func(requests string, flags ...string) []string {
		return append([]string{"identity", "sign", "--requests", requests, "--file", file, "--yes"}, flags...)
	}

	root.refuses("not an offline machine", ownerCode, sign(first, "--cluster", "pki")...)
	root.must("", "cluster", "settings", "--offline", "--yes")
	own, _ := root.saveRequests()
	root.refuses("this machine itself", ownerCode, sign(own)...)
	root.refuses("admin token of this machine", ownerCode, sign(first, "--token", identity.AdminLabel)...)
	root.refuses("name that with --cluster", ownerCode, sign(first)...)
	root.refuses("two requests", ownerCode, sign(first+","+first)...)

	if out := root.must(ownerCode, sign(first+","+second, "--cluster", "pki")...); !strings.Contains(out, fingerprint) {
		t.Errorf("the fingerprint of node1 is not shown:\n%s", out)
	}
	pki := answerIn(t, file)
	one.must("", "init", "--name", "pki", "--identity", file)
	two.joinsWith(one, file)
	two.ownerIs(pki)
	root.refuses("is wrong", "another code\n", sign(first)...) // the token has not stayed open

	third, _ := other.saveRequests()
	root.must("another long code\n", sign(third, "--cluster", "test")...)
	if answerIn(t, file).Owner.Equal(pki.Owner) {
		t.Error("two clusters have one owner")
	}
	other.must("", "init", "--identity", file)
	one.refuses("for another cluster", "", "identity", "store-identity", file, "--yes")
	root.refuses("several clusters", ownerCode, sign(second)...)

	time.Sleep(time.Second) // only a later certificate is a renewal
	requests, _ := two.saveRequests()
	root.must(ownerCode, sign(requests)...)
	two.must("", "identity", "store-identity", file)
	one.ownerIs(identity.Answer{Owner: pki.Owner, Nodes: answerIn(t, file).Nodes})

	if out := root.must("", "audit", "list", "--action", "identity.sign"); !strings.Contains(out, strings.ReplaceAll(fingerprint, " ", "")) {
		t.Errorf("the audit log lacks the fingerprint:\n%s", out)
	}
}
