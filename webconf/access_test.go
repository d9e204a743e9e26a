package webconf

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// TestWhoCanUse reads the answer on pages and in the API, and what a request that no policy asks for would add.
func TestWhoCanUse(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	sofie := a.colleague(t, "sofie", model.RoleGrant{Role: model.SecurityOfficer})
	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	vera := a.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})
	api := newSocket(t, a.web)
	carl.follow(carl.post("/slots/CA/new-key", "label", "root", "type", issuing.DefaultType)).wants(t, http.StatusOK, "The key root was created")
	fp := a.fingerprint(t, "root")
	vera.get("/coverage/CA/"+fp).wants(t, http.StatusOK, "Who can use this key", "As crypto officer: alice and carl", "Root on node1", "What Keyferry cannot know")
	vera.get("/slots/CA").wants(t, http.StatusOK, "Who can use the keys of this slot", "As security officer: alice and sofie")

	for _, path := range []string{"/slots/CA/key/root/access", "/slots/CA/access"} {
		var answer explain.Answer
		api.ask(http.MethodGet, path, nil, http.StatusOK, &answer)
		if !slices.ContainsFunc(answer.Grants, func(g access.Grant) bool { return g.Way == access.Role && g.Name == "carl" }) || !answer.Enforced {
			t.Errorf("%s: %+v", path, answer)
		}
	}

	// The record with which a restore begins stands in for a whole one.
	a.slot(t, "test", model.Generated)
	a.colleague(t, "tess", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"test"}})
	restore := acts.Act{Permission: model.MaySynchronize, Name: "backup.restore", Object: "slot/test", Key: model.ActKey{Fingerprint: fp, Label: "root"}}
	_, err := a.Cluster.Apply(t.Context(), restore.Begin(model.NewID()), callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "carl"}))
	if httperr.Approval(err) == "" {
		t.Fatalf("a crypto officer restores a key where others work with it: %v", err)
	}
	request := "/approvals/" + httperr.Approval(err)
	sofie.get("/approvals").wants(t, http.StatusOK, "Keys from slot CA", "Widens access. As crypto officer: tess", "Waiting: 0 of 1")
	sofie.get(request).wants(t, http.StatusOK,
		"Keys come from", "Keys from slot CA, in slot test", "even without a policy: security officers decide which people work with keys")

	// A policy for another role comes on top, and both count.
	if err := a.Approvals.SetPolicy(t.Context(), root, "backup.restore", 1, model.Auditor, nil); err != nil {
		t.Fatal(err)
	}
	vera.follow(vera.approves(request)).wants(t, http.StatusOK,
		"Waiting: 1 of 2", "1 approval by the role Auditor, under the policy on “Restore keys from a backup”.")
	var v approvals.View
	api.ask(http.MethodGet, request, nil, http.StatusOK, &v)
	if len(v.Requires) != 2 || v.Requires[0].Has != 1 || !v.Requires[1].Officer || !slices.Equal(v.From, []string{"CA"}) ||
		v.Access == nil || v.Access.Changes[0].Name != "tess" {
		t.Errorf("the request in the API: %+v", v)
	}
	sofie.follow(sofie.approves(request)).wants(t, http.StatusOK, "This request is approved.", "2 of 2 so far")
	carl.follow(carl.post(request+"/withdraw")).wants(t, http.StatusOK, "2 given")

	// The key stays on the token when its slot is removed.
	if r := carl.postLosing("/slots/CA/remove", "confirm", "on"); r.status != http.StatusSeeOther {
		t.Fatalf("remove: %d %s", r.status, r.text())
	}

	var answer explain.Answer
	api.ask(http.MethodGet, "/slots/CA/key/root/access", nil, http.StatusOK, &answer)
	if answer.Key != fp || !slices.ContainsFunc(answer.Sections, func(s explain.Section) bool {
		return s.Title == "Removed tokens" && strings.Contains(s.Lines[0].Who, "node1")
	}) {
		t.Errorf("after the removal: %+v", answer)
	}

	api.ask(http.MethodGet, "/slots/CA/access", nil, http.StatusOK, &answer)
	if !answer.OnRemovedTokens() {
		t.Errorf("the removed slot: %+v", answer)
	}
	api.ask(http.MethodGet, "/slots/none/access", nil, http.StatusNotFound, nil)
	api.ask(http.MethodGet, "/slots/CA/key/none/access", nil, http.StatusNotFound, nil)
}

// TestWhatStaysBehind reads what pages say about codes, copies, tokens and requests that outlast a change.
func TestWhatStaysBehind(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	apply := func(cmd commands.Command) {
		t.Helper()
		_, err := a.Cluster.Apply(t.Context(), cmd, root)
		must(err)
	}

	alice := a.loggedIn(t)
	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	api := newSocket(t, a.web)
	a.colleague(t, "sofie", model.RoleGrant{Role: model.SecurityOfficer})
	a.slot(t, "CA", model.Manual)
	a.slot(t, "vault", model.Generated)
	a.slot(t, "spare", model.Generated)
	apply(&commands.SetSlotSettings{Slot: "vault", Uses: model.Uses(), Accounts: model.AllAccounts})
	_, err := a.Escrow.CreateMaster(t.Context(), root, escrow.NewMaster{Slot: "vault", Label: "master"})
	must(err)
	key, err := a.Issuing.Create(t.Context(), root, "CA", issuing.NewKey{Label: "root", Kind: model.UseCA, Escrow: true})
	must(err)
	eventually(t, "the key is listed", func() bool { return a.State().Keys["CA"]["node1"].List().Get(key.Fingerprint).Use == model.UseCA })
	apply(&commands.SetSlotSettings{Slot: "CA", Uses: []string{model.UseNewCA}, Accounts: model.SelectedAccounts, Selected: []string{"carl"}})

	apply(&commands.PutApp{App: model.App{Name: "ejbca", Slots: []string{"CA"}, Nodes: []string{}, Restart: model.Restart{Kind: model.RestartNone}}})
	alice.follow(alice.post("/applications/ejbca/remove", "name", "ejbca")).wants(t, http.StatusOK, "Application ejbca has been removed.")

	left, err := nodetest.RemoveSlot(t.Context(), a.Slots, root, "CA")
	must(err)
	page := "/escrow/keys/" + key.Fingerprint
	carl.get(page).wants(t, http.StatusOK, "Removed tokens may still have it.")
	carl.get("/slots/CA/forget").wants(t, http.StatusForbidden, "forget its removed tokens")
	alice.send("/slots/CA/forget", "name", "CA").wants(t, http.StatusConflict, "Escrow still has the key root.")

	// The slot of a request is removed. The record with which a restore begins stands in for a whole one.
	a.slot(t, "gone", model.Manual)
	apply(&commands.SetSlotSettings{Slot: "gone", Uses: model.Uses(), Accounts: model.AllAccounts})
	requestRestore := func(slot string) (page string) {
		restore := acts.Act{Permission: model.MaySynchronize, Name: "backup.restore", Object: "slot/" + slot,
			Key: model.ActKey{Fingerprint: key.Fingerprint, Label: "root"}}
		_, err := a.Cluster.Apply(t.Context(), restore.Begin(model.NewID()), callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "carl"}))
		if httperr.Approval(err) == "" {
			t.Fatalf("got %v, want a request", err)
		}
		return "/approvals/" + httperr.Approval(err)
	}

	first := requestRestore("gone")
	_, err = nodetest.RemoveSlot(t.Context(), a.Slots, root, "gone")
	must(err)
	carl.get(first).wants(t, http.StatusOK, "Withdrawn", "slot is gone")

	// A request is approved, and then somebody else would gain access by it.
	must(a.Approvals.SetPolicy(t.Context(), root, "escrow.recover", 1, model.SecurityOfficer, nil))
	request := carl.post(page+"/recover", "slot", "spare").location()
	alice.get(request).wants(t, http.StatusOK, "Slot spare takes over the purposes and accounts", "to be put into slot spare")
	alice.approves(request)
	apply(&commands.PutApp{
		App: model.App{
			Name:     "reader",
			Slots:    []string{"spare"},
			Nodes:    []string{},
			Restart:  model.Restart{Kind: model.RestartNone},
			Delivery: model.Delivery{Kind: model.DeliverFile},
		},
	})

	for name, b := range map[string]*browser{"alice": alice, "carl": carl} {
		r := b.get(request)
		r.wants(t, http.StatusOK, "This request is outdated.")
		if strings.Contains(r.body, "Approve request") || strings.Contains(r.body, "ready to run") ||
			strings.Contains(r.body, "Reject request") != (name == "alice") {
			t.Errorf("%s is offered: %s", name, r.text())
		}
		if n := approvals.WaitFor(a.State(), model.Actor{Kind: model.ByAccount, Name: name}, time.Now()); n > 0 {
			t.Errorf("%d requests wait for %s", n, name)
		}
	}

	alice.get("/approvals").wants(t, http.StatusOK, "Cannot be approved", "Outdated")
	var v approvals.View
	api.ask(http.MethodGet, request, nil, http.StatusOK, &v)
	if !v.Outdated || v.Stalled == "" || v.Ready() {
		t.Errorf("in the API: %+v", v)
	}

	waiting := requestRestore("vault")
	alice.approves(carl.post(page+"/recover", "slot", "spare").location())
	carl.follow(carl.post(page+"/recover", "slot", "spare")).wants(t, http.StatusOK, "Slot spare takes over the purposes and accounts", "Accounts: carl.")

	must(a.Slots.Create(t.Context(), root, slots.NewSlot{Label: "moved", Serial: left.Serial, Mode: model.Manual, Code: []byte(testCode)}))
	if r := alice.get("/slots"); !strings.Contains(r.body, `now in slot <a href="/slots/moved">`) || strings.Contains(r.text(), "Take back on node1 : slot CA") {
		t.Errorf("a token that is in another slot: %s", r.text())
	}
	eventually(t, "a request names the slots that have got its key since", func() bool {
		return strings.Contains(carl.get(waiting).body, "slots <b>CA, moved and spare</b>")
	})

	must(a.Approvals.SetPolicy(t.Context(), root, "slot.partition", 1, model.SecurityOfficer, nil))
	request = alice.post("/slots/CA/forget", "name", "CA").location()
	alice.get(request).wants(t, http.StatusOK, "Given up: the purposes and accounts", "Escrow still has the key root.")
}
