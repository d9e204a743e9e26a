package webconf

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/paths"
)

// TestDeletionByPages has deletions followed in a slot. A key that a program then deletes is kept by the page and by the API, and
// deleted everywhere once others have approved.
func TestDeletionByPages(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	for _, n := range nodes {
		n.slot(t, "Zones", model.Manual)
	}

	b := a.loggedIn(t)
	console := newSocket(t, a.web)
	program := a.application(t, "Zones")
	otto := a.colleague(t, "otto", model.RoleGrant{Role: model.SecurityOfficer})
	b.follow(b.post("/policies", "act", "key.destroy", "needs", "1", "role", model.SecurityOfficer)).wants(t, http.StatusOK, "This action now needs approval")

	approved := func(r reply) {
		t.Helper()
		if !strings.HasPrefix(r.location(), "/approvals/") {
			t.Fatalf("nobody is asked to approve: %d %s", r.status, r.text())
		}
		otto.follow(otto.approves(r.location())).wants(t, http.StatusOK)
	}

	const path = "/slots/Zones/sync"
	version := versionField.FindStringSubmatch(b.get(path).body)[1]
	policy := []string{"version", version, "sync", "automatic", "type", "EC", "type", "RSA", "deletions", "follow", "delay", "2h", "step", "set"}
	asked := b.send(path, policy...)
	asked.wants(t, http.StatusConflict, "A key that a program deletes on one node will be destroyed on all", "until other people have approved it")
	approved(b.confirmReview(asked))
	if page := b.get(path); !strings.Contains(page.body, `value="2h"`) {
		t.Errorf("the form does not show the delay: %s", page.text())
	}
	var p keysync.SlotSync
	console.ask(get, path, nil, http.StatusOK, &p)
	if p.Deletions != 2*60*60 {
		t.Fatalf("the policy is %+v", p)
	}

	generate(t, program, ecKey("old"))
	eventually(t, "node1 lists the key", func() bool { return a.State().Keys["Zones"]["node1"].List().Len() == 1 })
	old := fingerprintOf(t, a, "old")
	both := func() bool {
		one := a.State().Keys["Zones"]["node1"].List().Has(old)
		two := a.State().Keys["Zones"]["node2"].List().Has(old)
		return one && two
	}

	eventually(t, "both nodes have the key", both)
	others := 0
	awaitMark := func() {
		t.Helper()
		before := markOf(t, program)
		others++
		generate(t, program, ecKey(fmt.Sprintf("other-%d", others))) // for which the token is marked again, and then for both
		eventually(t, "the token is marked", func() bool { return markOf(t, program) != before })
		if err := a.Keys.Look(t.Context(), "Zones"); err != nil { // once that has ended
			t.Fatal(err)
		}
	}

	remove := func() {
		t.Helper()
		awaitMark() // this may be the late mark for the previous deletion, which covers no further keys
		awaitMark()

		o, err := program.Objects(t.Context(), 0, true)
		if err != nil {
			t.Fatal(err)
		}

		o.Keys = slices.DeleteFunc(o.Keys, func(k hsm.Key) bool { return !bytes.Equal(k.ID, []byte("old")) })
		if _, err := program.DestroyKeys(t.Context(), o.Keys); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the other node is about to follow", func() bool { return !a.State().Keys["Zones"]["node1"].Gone[old].Due.IsZero() })
	}

	remove()
	b.get("/alerts").wants(t, http.StatusOK, "1 key in slot Zones was deleted on one node. The other nodes will delete them, too")
	b.get(paths.Key("Zones", old)).wants(t, http.StatusOK, "deleted on node1", "Keep key")
	b.get(paths.KeysByNode).wants(t, http.StatusOK, "deleted in")
	waits := b.get(paths.Waiting)
	waits.wants(t, http.StatusOK, "Deleted on one node: slot Zones", "node2 deletes it")
	seen := regexp.MustCompile(`name="seen" value="(\w+)"`).FindStringSubmatch(waits.body)[1]
	b.post("/sync/keep", "slot", "Zones").wants(t, http.StatusUnprocessableEntity, "Select at least one key")
	b.follow(b.post("/sync/keep", "slot", "Zones", "all", "yes", "seen", seen)).
		wants(t, http.StatusOK, "1 key of slot Zones stays on the other nodes and can be copied back to node1")
	eventually(t, "the key is back", both)

	remove()
	var w []keysync.Waiting
	console.ask(get, "/sync/waiting", nil, http.StatusOK, &w)
	if len(w) != 1 || len(w[0].Deletions) != 1 || w[0].Deletions[0].Deletion == nil || w[0].Deletions[0].Deletion.Node != "node1" {
		t.Errorf("waiting: %+v", w)
	}
	var d keysync.Decided
	console.ask(post, "/sync/keep", keysync.Choice{Slot: "Zones", Keys: []string{"old"}}, http.StatusOK, &d)
	if d.Keys != 1 || !slices.Equal(d.Fingerprints, []string{old}) {
		t.Errorf("kept: %+v", d)
	}
	eventually(t, "the key is back again", both)

	remove()
	approved(b.post("/sync/follow", "slot", "Zones", "key", old))
	eventually(t, "node2 has followed", func() bool { return !a.State().Keys["Zones"]["node2"].List().Has(old) })
	b.get(paths.DestroyedKeys).wants(t, http.StatusOK, "on node1 by another program")
}

// markOf is the label of Keyferry's own key on a token.
func markOf(t *testing.T, token *hsm.Token) string {
	t.Helper()
	o, err := token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range o.Keys {
		if identity.IsTransport(k.ID) {
			return k.Label
		}
	}
	return ""
}
