package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/backuppages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// escrowPages are the pages about keys in escrow.
func escrowPages(v *situation.Situation, text string) (list []base.Page) {
	key := escrow.Key{
		Fingerprint: strings.Repeat("0a", 32),
		Label:       text,
		Type:        "EC P-256",
		Slot:        text,
		Since:       v.Now,
		By:          "account/" + text,
		Master:      text,
		SHA256:      strings.Repeat("0b", 32),
		Nodes:       []string{v.Node},
	}
	key.Source = v.Node
	key.Copy = coverage.EscrowCopy{State: model.EscrowVerified, Node: v.Node, Time: v.Now}
	lost := key
	waits := key
	replaced := key
	lost.Nodes = nil
	lost.Copy = coverage.EscrowCopy{State: model.EscrowFailed, Node: v.Node, Time: v.Now, Problem: text}
	waits.Copy = coverage.EscrowCopy{State: model.EscrowUnverified, Needs: text}
	replaced.Copy = lost.Copy
	replaced.Copy.Replacement = &waits.Copy
	list = append(list, backuppages.NewEscrowedPage(backuppages.EscrowedView{Key: waits, Node: v.Node}, base.NewForm("recover", nil)),
		backuppages.NewEscrowedPage(backuppages.EscrowedView{Key: replaced, Node: v.Node}, base.NewForm("recover", nil)))
	master := escrow.Master{Fingerprint: "0c", Label: text, Slot: text, Active: true, Keys: 2, Nodes: []string{v.Node}, Created: v.Now}
	idle := escrow.Master{Fingerprint: "0d", Label: "old", Slot: text}
	full := backuppages.EscrowView{
		View:     escrow.View{Default: text, Masters: []escrow.Master{master, idle}, Keys: []escrow.Key{key, lost, waits, replaced}},
		Node:     v.Node,
		Slots:    []string{text},
		Defaults: []string{text},
		Approval: text,
	}
	full.List = backuppages.EscrowList(listing.Request{}, full.Keys)
	for _, f := range []*base.Form{base.NewForm("master", nil), failed("master", text), failed("default", text)} {
		list = append(list, backuppages.NewEscrowPage(backuppages.EscrowView{Node: v.Node}, f), backuppages.NewEscrowPage(full, f))
	}

	for _, f := range []*base.Form{base.NewForm("recover", nil), failed("recover", text), failed("drop", text)} {
		list = append(list, backuppages.NewEscrowedPage(backuppages.EscrowedView{Key: key, Node: v.Node, Slots: []string{text, "b"}, Approval: text}, f),
			backuppages.NewEscrowedPage(backuppages.EscrowedView{Key: lost, Node: v.Node, Approval: text}, f),
			backuppages.NewEscrowedPage(backuppages.EscrowedView{Key: key, Node: v.Node}, f))
	}
	return list
}

// TestEscrowPages creates a key with escrow, destroys it, and recovers it, by nothing but forms and two people.
func TestEscrowPages(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	a.slot(t, "vault", model.Generated)
	sofie := a.colleague(t, "sofie", model.RoleGrant{Role: model.SecurityOfficer})
	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	vera := a.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})

	sofie.get("/escrow").wants(t, http.StatusOK, "To do: Allow key escrow in a slot", "To do: Set a policy")
	if _, err := a.Cluster.Apply(t.Context(), &commands.SetSlotSettings{Slot: "vault", Uses: []string{model.UseEscrow},
		Accounts: model.AllAccounts}, root); err != nil {
		t.Fatal(err)
	}
	carl.post("/escrow/master-keys", "slot", "vault", "label", "escrow-2026").wants(t, http.StatusForbidden)
	sofie.post("/escrow/master-keys", "slot", "CA", "label", "escrow-2026").wants(t, http.StatusUnprocessableEntity, "does not allow key escrow")
	sofie.follow(sofie.post("/escrow/master-keys", "slot", "vault", "label", "escrow-2026")).wants(t, http.StatusOK, "Used for new keys", "No key is in escrow.")
	carl.get("/slots/CA/new-key").wants(t, http.StatusOK, "Also keep this key in escrow")
	carl.follow(carl.post("/slots/CA/new-key", "label", "root-2026", "type", issuing.DefaultType, "escrow", "yes")).
		wants(t, http.StatusOK, "The key root-2026 was created on node1.")

	fp := a.fingerprint(t, "root-2026")
	carl.get("/coverage/CA/"+fp).wants(t, http.StatusOK, "In escrow", "was verified only by node1, which created it")
	carl.follow(carl.post("/slots/CA/new-key", "label", "tls", "type", issuing.DefaultType)).wants(t, http.StatusOK, "The key tls was created on node1.")
	carl.get("/coverage/CA/"+a.fingerprint(t, "tls")).wants(t, http.StatusOK, "Keep in escrow")
	carl.follow(carl.post("/coverage/CA/"+a.fingerprint(t, "tls")+"/escrow")).wants(t, http.StatusOK, "The key is in escrow.")
	if err := a.Keys.Destroy(t.Context(), root, "CA", fp, "root-2026", ""); err != nil {
		t.Fatal(err)
	}

	page := "/escrow/keys/" + fp
	eventually(t, "the page says that the key is lost", func() bool { return strings.Contains(carl.get(page).body, "No slot has it any more.") })
	vera.get(page).wants(t, http.StatusOK, "Who can use this key", "No token of a current slot is known to have this key.", "Can open the copy in escrow")
	carl.post(page+"/recover", "slot", "CA").wants(t, http.StatusUnprocessableEntity, "nobody can recover a key from escrow alone")
	if err := a.Approvals.SetPolicy(t.Context(), root, "escrow.recover", 1, model.Auditor, nil); err != nil {
		t.Fatal(err)
	}

	request := carl.post(page+"/recover", "slot", "CA").location()
	vera.get(request).wants(t, http.StatusOK, "Recover key from escrow", "root-2026")
	vera.approves(request)
	carl.get(request).wants(t, http.StatusOK, "Approved")
	job := carl.post(page+"/recover", "slot", "CA")
	if !strings.HasPrefix(job.location(), "/jobs/") {
		t.Fatalf("the approved recovery leads to %q: %s", job.location(), job.text())
	}

	eventually(t, "the page says where the key is", func() bool { return strings.Contains(carl.get(page).body, "It is in the HSMs of node1.") })
	sofie.post(page+"/remove", "name", "root").wants(t, http.StatusUnprocessableEntity, "Enter root-2026 to confirm.")
	sofie.follow(sofie.post(page+"/remove", "name", "root-2026")).wants(t, http.StatusOK, "The key root-2026 is no longer in escrow.")
}

// Where others must approve that keys leave their token or are destroyed, that holds for escrow, too.
func TestEscrowUnderPolicies(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	a.slot(t, "vault", model.Generated)
	sofie := a.colleague(t, "sofie", model.RoleGrant{Role: model.SecurityOfficer})
	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	vera := a.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})

	apply := func(cmd commands.Command) {
		t.Helper()
		if _, err := a.Cluster.Apply(t.Context(), cmd, root); err != nil {
			t.Fatal(err)
		}
	}

	kept := func(want int) {
		t.Helper()
		if got := len(a.State().Escrow.Keys); got != want {
			t.Fatalf("%d keys are in escrow, want %d", got, want)
		}
	}

	apply(&commands.SetSlotSettings{Slot: "vault", Uses: []string{model.UseEscrow}, Accounts: model.AllAccounts})
	apply(&commands.SetPolicy{Act: "sync.build", Needs: 1, Role: model.Auditor})
	apply(&commands.SetPolicy{Act: "key.destroy", Needs: 1, Role: model.Auditor})
	sofie.follow(sofie.post("/escrow/master-keys", "slot", "vault", "label", "first")).wants(t, http.StatusOK, "Used for new keys")

	create := []string{"label", "root-2026", "type", issuing.DefaultType, "escrow", "yes"}
	request := carl.post("/slots/CA/new-key", create...).location()
	vera.get(request).wants(t, http.StatusOK, "Create key with escrow", "root-2026", "first", "vault")
	kept(0)
	vera.approves(request)
	carl.follow(carl.post("/slots/CA/new-key", create...)).wants(t, http.StatusOK, "The key root-2026 was created on node1.")
	kept(1)

	// An approval is for one master escrow key.
	carl.follow(carl.post("/slots/CA/new-key", "label", "tls", "type", issuing.DefaultType)).wants(t, http.StatusOK, "The key tls was created on node1.")
	fp := a.fingerprint(t, "tls")
	take := "/coverage/CA/" + fp + "/escrow"
	vera.approves(carl.post(take).location())
	sofie.follow(sofie.post("/escrow/master-keys", "slot", "vault", "label", "second", "active", "yes")).wants(t, http.StatusOK, "second")
	request = carl.post(take).location()
	vera.get(request).wants(t, http.StatusOK, "Keep key in escrow", "tls", "second")
	kept(1)
	vera.approves(request)
	carl.follow(carl.post(take)).wants(t, http.StatusOK, "The key is in escrow.")
	carl.post(take).wants(t, http.StatusUnprocessableEntity, "a policy protects that copy")

	request = sofie.post("/escrow/keys/"+fp+"/remove", "name", "tls").location()
	vera.get(request).wants(t, http.StatusOK, "Remove key from escrow", "tls")
	kept(2)
	vera.approves(request)
	kept(1)

	// A member registers another public key under the fingerprint that approvers know.
	escrow := a.State().Escrow
	second := escrow.ActiveMaster()
	first := escrow.Keys[a.fingerprint(t, "root-2026")].Master
	apply(&commands.RemoveMaster{Key: second})
	apply(&commands.AddMaster{Key: second, Slot: "vault", Label: "second", Public: escrow.Masters[first].Public, Active: true})
	vera.approves(carl.post(take).location())
	carl.post(take).wants(t, http.StatusUnprocessableEntity, "does not match its fingerprint")
	kept(1)
}
