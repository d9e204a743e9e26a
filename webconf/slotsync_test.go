package webconf

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/peoplepages"
)

// waitingOf is keys of a slot that wait to be released, and some that were removed on a node.
func waitingOf(slot, mode, text string, keys int, at time.Time) keysync.Waiting {
	w := keysync.Waiting{Slot: slot, Mode: mode}
	for i := range keys {
		k := keysync.WaitingKey{Key: coverage.KeyName{ID: fmt.Sprintf("%04x", i), Label: fmt.Sprintf("%s-%d", text, i), Type: "EC P-384",
			Fingerprint: fmt.Sprintf("%064x", i)},
			Nodes: []string{"node2", "node3"}[:1+i%2], From: []string{"node1"}, Reason: text}
		w.Releases = append(w.Releases, k)
		if i%3 == 0 {
			k.From, k.Nodes, k.At = nil, []string{"node2"}, map[string]time.Time{"node2": at}
			w.Removed = append(w.Removed, k)
		}
	}
	return w
}

// deletedOf is keys of a slot that a program has deleted on node1, one of them with most keys of the token.
func deletedOf(slot, text string, at time.Time) keysync.Waiting {
	w := keysync.Waiting{Slot: slot, Mode: model.Automatic}
	for i := range 4 {
		d := &coverage.Deletion{Node: "node1", At: at.Add(-time.Minute), Due: at.Add(time.Duration(i+1) * time.Hour), On: []string{"node2", "node3"}[:1+i%2],
			Loss: i == 3, Certs: i == 2}
		w.Deletions = append(w.Deletions, keysync.WaitingKey{Key: coverage.KeyName{Label: fmt.Sprintf("%s-%d", text, i), Type: "EC P-256",
			Fingerprint: fmt.Sprintf("%064x", i)},
			Nodes: []string{"node1"}, At: map[string]time.Time{"node1": d.At}, Reason: d.String(), Deletion: d})
	}
	return w
}

// waitingFor is the situation while a key waits for a person.
func waitingFor(v *situation.Situation, d coverage.KeyDetails) *situation.Situation {
	s := *v
	k := keysync.WaitingKey{Key: d.Key, Nodes: []string{"node2", "node3"}}
	deleted := deletedOf(d.Slot, "k", v.Now).Deletions
	for i := range deleted {
		deleted[i].Key = d.Key
	}
	s.Waiting = []keysync.Waiting{{Slot: "other", Releases: []keysync.WaitingKey{k}},
		{Slot: d.Slot, Releases: []keysync.WaitingKey{k}, Removed: []keysync.WaitingKey{k}, Deletions: deleted[:1]}}
	return &s
}

// waitingPages are the keys that wait: none, few and many.
func waitingPages(v *situation.Situation, text string) []base.Page {
	var list []base.Page
	for _, l := range [][]keysync.Waiting{nil, {waitingOf(text, model.OnApproval, text, 5, v.Now), waitingOf("b", model.ByHand, text, 1, v.Now)},
		{waitingOf("c", model.Automatic, text, 300, v.Now)}, {deletedOf(text, text, v.Now)}} {
		for _, f := range []*base.Form{nil, failed("release", text)} {
			keys := peoplepages.AllWaitingKeys(l, f, func(model.Permission, string) bool { return f == nil })
			list = append(list, base.Page{Name: "approvals", Title: "Approvals", Nav: "/approvals", Form: f, Data: peoplepages.ApprovalsView{Keys: keys}})
		}
	}
	return list
}

// slotSyncPages are how keys travel, in each mode.
func slotSyncPages(v *situation.Situation, text string) []base.Page {
	var list []base.Page
	full := model.SyncPolicy{Mode: model.OnApproval, Nodes: []string{"node1", "node2"}, Types: []string{"EC", "RSA"}, Most: 10, Seal: true, Ready: 2,
		Deletions: 60, By: "account/" + text, Set: v.Now, Version: 7}
	ways := map[coverage.WayState]int{}
	for i, s := range append(keypages.WayOrder, "") {
		ways[s] = i + 1
	}
	facts := []keysync.DataObject{{Application: text, Label: text, ObjectID: "2a0304", Size: 7,
		Nodes: map[string]coverage.Presence{"node1": coverage.Present, "node2": coverage.Present}},
		{Nodes: map[string]coverage.Presence{"node1": coverage.Present, "node2": coverage.Differs, "node3": coverage.Missing, "node4": coverage.Removed,
			"node5": coverage.SlotDown}, Reasons: map[string]string{"node1": text, "node2": text}}}
	for _, p := range []keysync.SlotSync{{Slot: text, SyncPolicy: model.SyncPolicy{Mode: model.ByHand}, Objects: facts},
		{Slot: text, SyncPolicy: full, Takes: []string{"node1", "node2"}, Ways: ways, Objects: facts}} {
		entered := keypages.PolicyForm(keysync.SlotSync{SyncPolicy: full})
		entered.Name = "policy"
		for _, field := range []string{"node", "type", "most", "ready", "delay", ""} {
			entered.Fail(field, "%s", text)
		}
		for _, f := range []*base.Form{nil, entered} {
			view := keypages.NewSlotSyncView(v, p, f)
			if p.Seal {
				view.Orders = []keypages.OrderRow{{Key: "01", Name: text, Path: "/keys", Ordered: "by " + text, Progress: "it waits for " + text}}
				view.More = 7
			}
			list = append(list, base.Page{Name: "slotsync", Title: "Key synchronization of ca", Nav: "/slots", Form: f, Data: view})
		}
	}
	return list
}

// TestWaitingProblems: each page tells of keys that wait, and names the slots while they are few.
func TestWaitingProblems(t *testing.T) {
	for _, c := range []struct {
		slots, keys int
		want        string
	}{
		{0, 0, ""},
		{1, 1, "1 key in slot S0 is waiting to be released. 1 key in slot S0 was removed on a node, and is still on others."},
		{2, 3, "6 keys in slots S0 and S1 are waiting to be released. 2 keys in slots S0 and S1 were removed on a node, and are still on others."},
		{9, 2, "18 keys in 9 slots are waiting to be released. 9 keys in 9 slots were removed on a node, and are still on others."},
	} {
		v := pagetest.PlainSituation(3, 1, 1)
		for i := range c.slots {
			v.Waiting = append(v.Waiting, waitingOf(fmt.Sprintf("S%d", i), model.OnApproval, "k", c.keys, v.Now))
		}
		var texts []string
		for _, p := range v.WaitingProblems() {
			texts = append(texts, p.Text)
		}
		if got := strings.Join(texts, " "); got != c.want {
			t.Errorf("%d slots: %q", c.slots, got)
		}
	}
}

// TestDeletionProblems: each page tells of keys that others are about to delete, and warns of a token that has lost most of its keys.
func TestDeletionProblems(t *testing.T) {
	v := pagetest.PlainSituation(3, 1, 1)
	v.Waiting = []keysync.Waiting{deletedOf("Zones", "ksk", v.Now)}
	list := v.WaitingProblems()
	if len(list) != 2 || list[0].Severity != situation.Bad || list[0].Text != "A token has lost most of its keys at once: 1 key in slot Zones." ||
		list[1].Severity != situation.Info ||
		list[1].Text != "3 keys in slot Zones (in some cases only the certificates) were deleted on one node. The other nodes will delete them, too, the first in 60 min." {
		t.Errorf("%+v", list)
	}
	v.Waiting[0].Deletions[0].Deletion.Postponed = true
	if list = v.WaitingProblems(); len(list) != 3 || list[0].Severity != situation.Warn ||
		!strings.HasPrefix(list[0].Text, "1 deletion in slot Zones is postponed") || !strings.HasPrefix(list[2].Text, "2 keys") {
		t.Errorf("%+v", list)
	}
}

// apiPolicyTest looks at how keys travel, changes it, and lets a key go that waits for that.
func apiPolicyTest(t *testing.T, one, two *socket, token *hsm.Token) {
	t.Helper()
	const path = "/slots/a%2Fb%20c/sync"
	var p keysync.SlotSync
	one.ask(get, path, nil, http.StatusOK, &p)
	if p.Mode != model.ByHand || len(p.Takes) != 2 || len(p.Ways) != 0 {
		t.Errorf("policy: %+v", p)
	}
	generate(t, token, ecKey("third"))
	eventually(t, "the new key is to be carried by hand", func() bool {
		one.ask(get, "/coverage", nil, http.StatusOK, nil)
		p = keysync.SlotSync{}
		two.ask(get, path, nil, http.StatusOK, &p)
		return p.Ways[coverage.WayByHand] == 1
	})
	var f keysync.Foresight
	two.ask(put, path, map[string]any{"mode": model.Automatic, "dry_run": true}, http.StatusOK, &f)
	if len(f.Ways) != 1 || f.Ways[0].Key.Label != "third" || f.Ways[0].Node != "node2" || f.Ways[0].From != "node1" || f.Ways[0].Then != coverage.WayDue {
		t.Errorf("what would move: %+v", f)
	}
	if !slices.ContainsFunc(f.Consequences, func(c review.Consequence) bool { return strings.Contains(c.Text, "(third) will be copied") }) {
		t.Errorf("the dry run lacks the review: %+v", f.Review)
	}
	was := p.Version
	two.ask(put, path, map[string]any{"mode": model.OnApproval, "ready": 2, "version": was}, http.StatusOK, &p)
	two.ask(put, path, map[string]any{"most": 50}, http.StatusOK, &p)
	if p.Mode != model.OnApproval || p.Ready != 2 || p.Most != 50 || p.Version == was {
		t.Errorf("what is not named does not stay: %+v", p)
	}
	var waits []keysync.Waiting
	two.ask(get, "/sync/waiting?slot=a%2Fb+c", nil, http.StatusOK, &waits)
	if len(waits) != 1 || len(waits[0].Releases) != 1 || waits[0].Releases[0].Key.Label != "third" {
		t.Fatalf("waiting: %+v", waits)
	}
	var d keysync.Decided
	two.ask(post, "/sync/release", map[string]any{"slot": "a/b c", "keys": []string{"third"}, "nodes": []string{"node2"}}, http.StatusOK, &d)
	if d.Keys != 1 || len(d.Nodes) != 1 {
		t.Errorf("released: %+v", d)
	}
	eventually(t, "the released key is there", func() bool {
		p = keysync.SlotSync{}
		one.ask(get, path, nil, http.StatusOK, &p)
		return len(p.Ways) == 0
	})
	two.ask(get, "/sync/waiting", nil, http.StatusOK, &waits)
	if len(waits) != 0 {
		t.Errorf("still waiting: %+v", waits)
	}
}

var versionField = regexp.MustCompile(`name="version" value="(\d+)"`)

// TestPolicyByPages sets a policy, has others approve one, and releases a key.
func TestPolicyByPages(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	b := a.loggedIn(t)
	b.get("/new-slot").wants(t, http.StatusOK, "Automatic")
	b.follow(b.post("/new-slot", "label", "CA", "mode", "manual", "code", testCode, "again", testCode, "sync", "manual")).wants(t, http.StatusOK,
		"Keys are synchronized by package file")
	eventually(t, "node2 knows the slot", func() bool { _, ok := nodes[1].State().Slots["CA"]; return ok })
	b.get("/new-slot?label=CA").wants(t, http.StatusOK, "Key synchronization is already set for this slot on all nodes")
	nodes[1].slot(t, "CA", model.Manual)
	eventually(t, "node2 can receive", func() bool { return a.State().Slots["CA"].Seats["node2"].Receiver != "" })
	generate(t, a.application(t, "CA"), ecKey("ca"))
	eventually(t, "node2 says what it lacks", func() bool {
		p, err := a.Sync.Policy("CA")
		return err == nil && p.Ways[coverage.WayByHand] == 1
	})

	const path = "/slots/CA/sync"
	page := b.get(path)
	page.wants(t, http.StatusOK, "By package file", "Save changes")
	version := versionField.FindStringSubmatch(page.body)[1]
	with := func(step string, more ...string) []string {
		return append([]string{"version", version, "step", step, "type", "EC", "type", "RSA"}, more...)
	}
	for _, c := range []struct {
		want   string
		fields []string
	}{
		{"is not known", []string{"sync", "sometimes"}},
		{"Choose at least one node", []string{"sync", "automatic", "which", "some"}},
		{"is not a node of this cluster", []string{"sync", "automatic", "which", "some", "node", "node9"}},
		{"Enter a whole number of keys", []string{"sync", "automatic", "most", "-1"}},
		{"Enter a whole number of nodes", []string{"sync", "automatic", "ready", "two"}},
		{"could never be ready", []string{"sync", "automatic", "ready", "3"}},
		{"is not known: it must be one of RSA", []string{"sync", "automatic", "type", "DSA"}},
		{"Data objects are copied only where keys are synchronized", []string{"sync", "manual", "data", "yes"}},
		{"made non-extractable only where they are synchronized", []string{"sync", "manual", "seal", "yes"}},
		{"Deletions can be followed only where keys are synchronized", []string{"sync", "manual", "deletions", "follow", "delay", "24h"}},
		{"Enter a time such as 30s", []string{"sync", "automatic", "deletions", "follow", "delay", "soon"}},
		{"Deletions follow after 5 seconds at the earliest", []string{"sync", "automatic", "deletions", "follow", "delay", "1s"}},
	} {
		if r := b.post(path, with("set", c.fields...)...); r.status != http.StatusUnprocessableEntity || !strings.Contains(unescape(r.text()), c.want) {
			t.Errorf("%v: %d %s", c.fields, r.status, r.text())
		}
	}
	b.post(path, "version", "x", "step", "set").wants(t, http.StatusBadRequest)
	b.post("/slots/none/sync", with("set", "sync", "automatic")...).wants(t, http.StatusNotFound)
	b.post(path, with("look", "sync", "approval")...).wants(t, http.StatusOK, "Save changes")
	b.send(path, with("set", "sync", "approval", "seal", "yes")...).wants(t, http.StatusConflict,
		"1 key (ca) will become non-extractable after a verified copy on node2", "1 key (ca) will wait for release")
	if p := a.State().Slots["CA"].Sync; p.Mode != model.ByHand {
		t.Fatalf("looking has changed it: %+v", p)
	}
	b.follow(b.post(path, with("set", "sync", "approval")...)).wants(t, http.StatusOK, "has been changed on every node", "1 key awaiting a decision")
	b.post(path, with("set", "sync", "automatic")...).wants(t, http.StatusConflict, "in the meantime, so nothing was done")

	waits := b.get("/sync/waiting")
	waits.wants(t, http.StatusOK, "Awaiting release: slot CA")
	b.get("/alerts").wants(t, http.StatusOK, "1 key in slot CA is waiting to be released", "is not copied to all nodes before a release")
	b.get("/approvals").wants(t, http.StatusOK, "Waiting for you", "Release 1 key", "Release selected key")
	seen := regexp.MustCompile(`name="seen" value="(\w+)"`).FindStringSubmatch(waits.body)[1]
	b.post("/sync/release", "slot", "CA").wants(t, http.StatusUnprocessableEntity, "Select at least one key")
	b.post("/sync/release", "slot", "CA", "key", "nothing").wants(t, http.StatusUnprocessableEntity, "no key &#34;nothing&#34; waits")
	b.post("/sync/release", "slot", "CA", "all", "yes", "seen", "other").wants(t, http.StatusConflict, "The list of keys for slot CA has changed")
	b.post("/sync/restore", "slot", "CA", "key", fingerprintOf(t, a, "ca")).wants(t, http.StatusUnprocessableEntity, "was removed on a node")
	b.post("/sync/release", "slot", "none", "key", "ca").wants(t, http.StatusUnprocessableEntity, "There is no slot")
	a.slot(t, "other", model.Generated)
	other := a.colleague(t, "olga", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"other"}})
	other.get("/sync/waiting").wants(t, http.StatusOK, "A crypto officer of this slot can decide")
	if mine, theirs := b.decisions(), other.decisions(); mine != "1" || theirs != "0" {
		t.Errorf("the header counts %s for an officer of the slot, and %s for another", mine, theirs)
	}
	other.post("/sync/release", "slot", "CA", "key", "ca").wants(t, http.StatusForbidden)
	other.post(path, with("set", "sync", "automatic")...).wants(t, http.StatusForbidden)

	// The policy on the act binds the button: it asks, and what was asked for is done once somebody has approved.
	otto := a.colleague(t, "otto", model.RoleGrant{Role: model.SecurityOfficer})
	b.follow(b.post("/policies", "act", "sync.release", "needs", "1", "role", model.SecurityOfficer)).wants(t, http.StatusOK, "This action now needs approval")
	asked := b.post("/sync/release", "slot", "CA", "all", "yes", "seen", seen)
	if !strings.HasPrefix(asked.location(), "/approvals/") {
		t.Fatalf("a release that needs approval: %d %s", asked.status, asked.text())
	}
	b.follow(asked).wants(t, http.StatusOK, "1 key for node2")
	otto.follow(otto.approves(asked.location())).wants(t, http.StatusOK)
	eventually(t, "the released key is on node2", func() bool { return a.State().Keys["CA"]["node2"].List().Len() == 1 })
	eventually(t, "nothing waits", func() bool { return strings.Contains(b.get("/approvals").body, "Nothing waits for you") })
}
