package webconf

import (
	"net/http"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/recovery"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/nodepages"
)

func recoverPages(v *situation.Situation, text string) (list []base.Page) {
	full := recovery.Remains{Node: "node1", Further: "node2", Doubt: text, Sentence: text, Changed: v.Now, Acts: 1, Needs: 2, Has: 1,
		Role: model.Auditor, Agreed: []string{text},
		Nodes: []recovery.RemainsNode{{Name: "node1", Answers: true, Voter: true},
			{Name: "node2", Answers: true, More: true, Reach: cluster.Reach{Term: 2, Index: 9}}, {Name: "node3", Last: v.Now, Alone: 3, Reach: cluster.Reach{Index: 7}}}}
	for range nodepages.MostLost + 1 {
		full.Lost = append(full.Lost, recovery.LostKey{Nodes: []string{"node2", "node3"}, Slot: text, Mode: model.Manual,
			Key: model.Held{Label: text, Type: "RSA 2048"}})
	}
	for _, r := range []recovery.Remains{full, {Node: "node1", Obstacle: text}, {Node: "node1", Owner: true, Nodes: full.Nodes[:1]}} {
		for _, f := range []*base.Form{base.NewForm("force", nil), failed("force", text)} {
			list = append(list, base.Page{Name: "recover", Title: "Recover from a lost majority", Nav: "/cluster", Form: f, Data: nodepages.NewRecoverView(r, "alice")})
		}
	}
	split := &recovery.Split{Node: "node1", Side: []string{"node1"}, Others: []string{"node2", "node3"}, Common: 7, Since: v.Now, More: 1, Keys: full.Lost,
		Changes: []model.Entry{{Time: v.Now, Actor: model.Actor{Kind: model.ByAccount, Name: "alice"}, Act: "account.remove", Object: text, Detail: text}}}
	return append(list, nodepages.NewComparePage(split), nodepages.NewComparePage(&recovery.Split{Side: split.Others, Others: split.Side}),
		nodepages.NewComparePage(nil))
}

// TestLostMajority: of two nodes one is gone. The other says what that means, and is forced to go on, by a person and with
// the agreement of another.
func TestLostMajority(t *testing.T) {
	t.Parallel()
	list := newCluster(t, 2)
	a, gone := list[0], list[1]
	a.administrator(t)
	b, bob := a.loggedIn(t), a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	b.get("/cluster").wants(t, http.StatusOK, "the loss of one stops all changes")
	b.get("/cluster/recover").wants(t, http.StatusOK, "Not needed", "has its majority")
	if err := a.Approvals.SetPolicy(t.Context(), root, "node.remove", 1, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}
	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.Auditor})
	b.get("/hsm?refresh").wants(t, http.StatusOK, "module softhsm on node1", "module softhsm on node2", "Connected, active")
	gone.Node().Close()
	eventually(t, "the majority is lost", func() bool {
		r, err := a.Recovery.Remains(root.Actor)
		return err == nil && r.Obstacle == ""
	})
	const sentence = "FORCE NODE1 TO RULE WITHOUT NODE2"
	b.get("/cluster").wants(t, http.StatusOK, "Show remaining nodes")
	b.get("/hsm?refresh").wants(t, http.StatusOK, "module softhsm on node2", "Node offline", "Last reported", "Check that the node is running")
	b.get("/alerts").wants(t, http.StatusOK, "one node can be forced to continue without them")
	b.get("/cluster/recover").wants(t, http.StatusOK, "No majority", sentence, "continues alone")
	b.post("/cluster/recover", "sentence", "force node1 to rule without node2").wants(t, http.StatusUnprocessableEntity, "exactly as shown")
	b.follow(b.post("/cluster/recover/agree")).wants(t, http.StatusOK, "0 of 1") // who forces the node does not count
	b.post("/cluster/recover", "sentence", sentence).wants(t, http.StatusUnprocessableEntity, "0 of 1 people")
	carl.post("/cluster/recover/agree").wants(t, http.StatusConflict, "does not have it")
	carl.post("/cluster/recover", "sentence", sentence).wants(t, http.StatusForbidden)
	bob.follow(bob.post("/cluster/recover/agree")).wants(t, http.StatusOK, "Your agreement has been recorded")
	b.get("/cluster/recover").wants(t, http.StatusOK, "1 of 1", "bob")
	b.follow(b.post("/cluster/recover", "sentence", sentence)).wants(t, http.StatusOK, "node1 now continues alone", "node2 is left behind")
	eventually(t, "it rules", func() bool { return a.Cluster.Status().Quorum })
	if _, err := a.Invite(t.Context(), root, "node2", time.Hour); err != nil {
		t.Error(err)
	}
	b.get("/audit").wants(t, http.StatusOK, "Node forced to continue without a majority")
	b.get("/alerts").wants(t, http.StatusOK, "The checks after a forced recovery")
	b.get("/backups/checklist").wants(t, http.StatusOK, "A recovery was forced", "Accounts and roles")
	b.follow(b.post("/backups/checklist", "item", "people", "reason", "all are right")).wants(t, http.StatusOK, "The recovery is finished")
}
