package webconf

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
)

// conflictPages set two keys side by side: one of them is here, or none; both were settled, or never in the way.
func conflictPages(v *situation.Situation, text string) (list []base.Page) {
	slot := "Slot01"
	for label := range v.State.Slots {
		slot = min(slot, label)
	}
	side := func(name, print, id string, nodes ...string) coverage.KeyDetails {
		d := coverage.KeyDetails{KeyCoverage: coverage.KeyCoverage{Slot: slot,
			Key: coverage.KeyName{Label: name, ID: id, Type: "EC P-256", Class: "private", Fingerprint: strings.Repeat(print, 16)}, Holders: nodes,
			Alone: len(nodes) == 1, Since: v.Now}}
		for _, n := range nodes {
			d.Copies = append(d.Copies, coverage.KeyCopy{Node: n, Held: model.Held{Label: name, ID: id, Since: v.Now}})
		}
		d.Beside = []coverage.KeyCert{{Nodes: nodes, Here: nodes[0] == v.Node, Subject: "CN=" + text, Until: v.Now},
			{Nodes: nodes, Here: nodes[0] == v.Node, Problem: text}}
		return d
	}
	here, there, wide, apart := side(text, "a1b2", "6d6733", "node1"), side(text, "c3d4", "6d6733", "node2"), side(text, "e5f6", "01", "node1",
		"node3"), side("", "0789", "02", "node2")
	apart.Beside = nil
	named := wide
	named.Copies = []coverage.KeyCopy{wide.Copies[0], {Node: "node3", Held: model.Held{Label: "old", ID: "02", Since: v.Now}}}
	open := *v
	open.Slots = []slots.View{{Label: slot, Node: v.Node, State: model.Active}}
	stands := coverage.KeyConflict{Keys: [2]coverage.KeyDetails{here, there}, Label: text, ID: "6d6733"}
	for _, f := range []*base.Form{nil, failed("rename", text), failed("remove", text)} {
		list = append(list, keypages.ConflictPageOf(&open, stands, f))
	}
	shut := open
	shut.Slots = nil
	list = append(list, keypages.ConflictPageOf(&shut, stands, nil))
	for _, k := range []coverage.KeyConflict{
		{Keys: [2]coverage.KeyDetails{side(text, "99aa", "01", "node3"), there}, Label: text}, {Keys: [2]coverage.KeyDetails{named, apart}, ID: "02"},
		{Keys: [2]coverage.KeyDetails{wide, there}, Label: text},
		{Keys: [2]coverage.KeyDetails{here, apart}}, {Keys: [2]coverage.KeyDetails{wide, here}, Label: text, Together: "node1"},
	} {
		list = append(list, keypages.ConflictPageOf(&open, k, nil))
	}
	return list
}

// conflictOf finds a key that a node holds, and the one on node2 with the same label.
func conflictOf(t testing.TB, a *appliance, label string) (mine, theirs string) {
	t.Helper()
	eventually(t, "the conflict of "+label, func() bool {
		for _, k := range a.Keys.Coverage() {
			if k.Key.Label == label && k.Holders[0] == a.Name() {
				mine, theirs = k.Key.Fingerprint, k.Others["node2"]
			}
		}
		return theirs != ""
	})
	return mine, theirs
}

// settleConflicts: two keys with the same names are found from coverage, and one gets other names, or is removed. What
// was entered wrongly changes nothing and stays in the form.
func settleConflicts(t *testing.T, nodes []*appliance, alice, vera *browser) {
	for _, a := range nodes {
		generate(t, a.application(t, "ca"), ecKey("twin"), ecKey("pair"))
	}
	generate(t, nodes[1].application(t, "ca"), ecKey("third"))
	nodes[0].sees(t, 5)
	mine, theirs := conflictOf(t, nodes[0], "twin")
	path := paths.Conflict("ca", mine, theirs)
	for _, from := range []string{"/keys?view=nodes", paths.Key("ca", mine)} {
		if r := alice.get(from); !strings.Contains(r.body, `href="`+path+`"`) {
			t.Errorf("%s does not lead to the conflict: %s", from, r.text())
		}
	}
	alice.get(path).wants(t, http.StatusOK, "Two keys with the label twin", "if you are not sure, rename one", "Rename the key on node1",
		"This is the last copy", "Open the page on node2")
	alice.get(paths.Conflict("ca", theirs, mine)).wants(t, http.StatusOK, "Rename the key on node1")
	alice.get(paths.Conflict("ca", mine, mine)).wants(t, http.StatusConflict, "Name two different keys")
	alice.get(paths.Conflict("ca", mine, "ffff")).wants(t, http.StatusNotFound)
	vera.get(path).wants(t, http.StatusOK, "A crypto officer of the slot can rename or remove one of the keys")
	vera.post(path+"/rename", "label", "x", "id", "01").wants(t, http.StatusForbidden)
	vera.post(path+"/remove", "name", "twin").wants(t, http.StatusForbidden)
	for _, c := range []struct{ label, id, says string }{
		{"twin", "01", "Enter a different label: the other key is also called twin"}, {"", "01", "Enter a different label"}, {"mine", "", "Enter a different ID"},
		{"mine", "7477696E", "Enter a different ID"},
		{"mine", "zz", "hexadecimal"}, {"third", "01", "Another key on node2 has the label"}, {"mine", "7468697264", "Another key on node2 has the ID"},
	} {
		r := alice.post(path+"/rename", "label", c.label, "id", c.id)
		r.wants(t, http.StatusUnprocessableEntity, c.says)
		if !strings.Contains(r.body, `name="id" type="text" value="`+c.id+`"`) {
			t.Errorf("%+v: what was entered is gone", c)
		}
	}
	alice.follow(alice.post(paths.Conflict("ca", theirs, mine)+"/rename", "label", "x", "id", "01")).wants(t, http.StatusOK, "Nothing was done",
		"Two keys with the label twin")
	alice.follow(alice.post(path+"/rename", "label", "twin-node1", "id", "0A")).wants(t, http.StatusOK, "The key has been renamed on node1",
		"twin-node1 and twin", "These keys do not conflict")
	alice.follow(alice.post(path+"/rename", "label", "again", "id", "0b")).wants(t, http.StatusOK, "Nothing was done")

	mine, theirs = conflictOf(t, nodes[0], "pair")
	path = paths.Conflict("ca", mine, theirs)
	alice.post(path+"/remove", "name", "Pair").wants(t, http.StatusUnprocessableEntity, "the name of the key: pair")
	asked := alice.post(path+"/remove", "name", "pair")
	asked.wants(t, http.StatusConflict, "The key pair cannot be restored")
	alice.follow(alice.acceptLoss(asked)).wants(t, http.StatusOK, "has been removed from node1", "Key pair")
	eventually(t, "the key is gone", func() bool {
		return !slices.ContainsFunc(nodes[0].Keys.Coverage(), func(k coverage.KeyCoverage) bool { return k.Key.Fingerprint == mine })
	})
}
