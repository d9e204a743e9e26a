package webconf

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// destroyPages are the page on which a key is destroyed everywhere, before and after, and the list of such keys.
func destroyPages(v *situation.Situation, text string) (list []base.Page) {
	k := coverage.KeyCoverage{Slot: "ca", Key: coverage.KeyName{Label: text, ID: "01", Type: "EC P-256", Class: "private", Fingerprint: "ab12"},
		Holders: []string{"node1", text}, Nodes: map[string]coverage.Presence{"node1": coverage.Present}}
	for _, f := range []*base.Form{base.NewForm("destroy", nil), failed("destroy", text)} {
		list = append(list, keypages.DestroyPageOf(v, k, f))
	}
	d := model.Destruction{Slot: text, Key: model.Held{Label: text, Type: "EC P-256", Fingerprint: "ab12"}, Time: v.Now, By: "account/" + text, Reason: text,
		Nodes: map[string]model.Destroyed{"node1": {Time: v.Now}, "node2": {Problem: text}, "node3": {}}}
	ordered := keypages.DestroyPageOf(v, k, base.NewForm("destroy", nil))
	data := ordered.Data.(keypages.DestroyView)
	data.Ordered = &d
	ordered.Data = data
	list = append(list, ordered)
	for _, all := range [][]model.Destruction{{d,
		{Slot: "b", Key: model.Held{ID: "02", Type: "RSA 2048", Fingerprint: "cd34"}, Time: v.Now, By: "console/root"}}, {}} {
		list = append(list, keypages.NewDestroyedPage(v, keypages.KeyRequest{}, all))
	}
	gone := model.Vanished{Slot: text, Key: d.Key, Time: v.Now, Node: text}
	absent := restore.AbsentKey{Slot: text, Key: k.Key, Why: text, Problem: text}
	stored, destroyed := absent, absent
	stored.Vanished, stored.Stored, stored.Outdated = &gone, text, true
	stored.Backup = catalog.File{Node: text, Target: text, File: text, Created: v.Now}
	stored.Namesakes = text
	destroyed.Destruction, destroyed.Escrow, destroyed.Backup = &d, true, catalog.File{Node: "node2", File: text}
	return append(list, keypages.AbsentKeyPage(absent, nil), keypages.AbsentKeyPage(stored, failed("loss", text)), keypages.AbsentKeyPage(destroyed, nil),
		keypages.NewVanishedPage(listing.Request{}, nil, nil), keypages.NewVanishedPage(listing.Request{}, []model.Vanished{gone}, failed("losses", text)))
}

// TestDestroyKey destroys a key of a real cluster by form, and another by the API.
func TestDestroyKey(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	alice, vera := a.loggedIn(t), a.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})
	for _, n := range nodes {
		n.slot(t, "ca", model.Manual)
	}
	generate(t, a.application(t, "ca"), ecKey("ca-1"), ecKey("ca-2"))
	find := func(label string) (fp string) {
		for _, k := range a.Keys.Coverage() {
			if k.Key.Label == label {
				fp = k.Key.Fingerprint
			}
		}
		return fp
	}
	eventually(t, "node1 has listed both keys", func() bool { return find("ca-1") != "" && find("ca-2") != "" })
	one, two := find("ca-1"), find("ca-2")
	alice.get(paths.Key("ca", one)).wants(t, http.StatusOK, "Destroy key everywhere")
	alice.get(paths.Destroy("ca", one)).wants(t, http.StatusOK, "Type ca-1 to confirm")
	alice.send(paths.Destroy("ca", one), "name", "ca-1").wants(t, http.StatusConflict, "Key ca-1 will be lost for good")
	vera.get(paths.Destroy("ca", one)).wants(t, http.StatusOK, "A crypto officer of the slot can destroy this key")
	vera.post(paths.Destroy("ca", one), "name", "ca-1").wants(t, http.StatusForbidden)
	alice.get(paths.Destroy("ca", "ffff")).wants(t, http.StatusNotFound)
	for _, wrong := range []string{"", "ca-2", "CA-1"} {
		alice.post(paths.Destroy("ca", one), "name", wrong).wants(t, http.StatusUnprocessableEntity, "type its name: ca-1")
	}
	if len(a.State().Destroyed) > 0 {
		t.Fatal("a key was destroyed without its name")
	}
	alice.get(paths.DestroyedKeys).wants(t, http.StatusOK, "No keys have been destroyed everywhere")
	alice.post(paths.Destroy("ca", one), "name", "ca-1", "reason", "it was a try").wants(t, http.StatusSeeOther)
	eventually(t, "node1 has destroyed it", func() bool {
		d, _ := a.State().Destruction("ca", one)
		return d.Open() == 0 && find("ca-1") == ""
	})
	alice.get(paths.DestroyedKeys).wants(t, http.StatusOK, "ca-1", "it was a try", "Destroyed")

	c := newSocket(t, a.web)
	order := func(label string) reply {
		return c.send(post, "/slots/ca/key/ca-2/destroy", "application/json", strings.NewReader(`{"label": "`+label+`"}`))
	}
	c.refused(order("ca-1"), http.StatusConflict, "changed")
	var d model.Destruction
	if r := order("ca-2"); r.status != http.StatusOK || json.Unmarshal([]byte(r.body), &d) != nil || d.Key.Fingerprint != two {
		t.Errorf("%d %s", r.status, r.body)
	}
	eventually(t, "node1 has destroyed the other", func() bool { return find("ca-2") == "" })
	var all []model.Destruction
	if c.ask(get, "/keys/destroyed", nil, http.StatusOK, &all); len(all) != 2 || all[0].Key.Label != "ca-2" {
		t.Errorf("%+v", all)
	}
	settleConflicts(t, nodes, alice, vera)
}
