package webconf

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// together has node1 and node2 see the same tokens, which alone hold all keys.
func together(v *situation.Situation) *situation.Situation {
	for i := range v.Slots {
		v.Slots[i].Same = model.ListOf("node2")
		v.Slots[i].Mode = model.Manual
	}
	for i := range v.Coverage {
		k := &v.Coverage[i]
		k.Holders = []string{"node1", "node2"}
		k.Same = [][]string{{"node1", "node2"}}
		k.Alone = true
		k.Nodes["node3"] = coverage.Missing
	}
	v.Summary = coverage.Summarize(v.Coverage)
	return v
}

// TestOneToken: the pages say that two nodes have one copy, and what a change does to the other.
func TestOneToken(t *testing.T) {
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}

	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	v := together(pagetest.PlainSituation(3, 1, 2))
	cloud := together(pagetest.PlainSituation(3, 1, 1))
	watched := cloud.State.Slots["Slot01"]
	watched.Sync.Mode = model.ByDevice
	cloud.State.Slots["Slot01"], cloud.Coverage[0].Device, cloud.Coverage[0].Hidden = watched, true, true
	conflict := conflictPages(v, "pair")[0]
	pair := conflict.Data.(keypages.ConflictView)
	pair.Same = []string{"node2"}
	pair.Mine.Holders = []string{"node1", "node2"}
	conflict.Data = pair

	escrowed := keypages.NewKeyView(v, coverage.KeyDetails{KeyCoverage: v.Coverage[0]})
	escrowed.BackedUp.Escrow = true
	for _, c := range []struct {
		page base.Page
		says []string
	}{
		{matrixOf(v), []string{"node1 and node2 see the same token: this is one copy, as far as Keyferry can tell.", "One copy on node1 and node2"}},
		{base.Page{Name: "key", Nav: "/keys", Data: keypages.NewKeyView(v, coverage.KeyDetails{KeyCoverage: v.Coverage[0]})}, []string{"If that HSM fails now"}},
		{base.Page{Name: "key", Nav: "/keys", Data: escrowed}, []string{"If that HSM fails now, the key can be recovered from escrow"}},
		{conflict, []string{"so the key is also renamed there"}},
		{slotToken(v, "Slot01", nil), []string{"node2 sees the same token</b>"}},
		{slotFormPage(v, "Slot01", "mode", nil), []string{"would be locked out by an authentication code that only node1 has"}},
		{matrixOf(cloud), []string{"node1 and node2 see the same token, and its HSM copies the keys itself."}},
		{base.Page{Name: "key", Nav: "/keys", Data: keypages.NewKeyView(cloud, coverage.KeyDetails{KeyCoverage: cloud.Coverage[0]})},
			[]string{"The HSMs copy this key themselves.", "only the HSMs know how many copies there are"}},
		{slotMain(cloud, "Slot01"), []string{"The HSMs copy keys themselves."}},
		{slotToken(cloud, "Slot01", nil), []string{"and its HSM copies the keys itself"}},
		{base.Page{
			Name: "slotsync",
			Nav:  "/slots",
			Data: keypages.NewSlotSyncView(v, keysync.SlotSync{Slot: "Slot01", Replicated: []string{"node1", "node2"}}, nil),
		},
			[]string{"node1 and node2 seem to use the same HSM", "By the HSMs themselves"}},
	} {
		c.page.Permits = func(model.Permission, string) bool { return true }
		c.page.AddClusterData(v, c.page, c.page.Nav)
		html, err := draw(views, c.page)
		if err != nil {
			t.Fatal(err)
		}

		for _, text := range c.says {
			if !strings.Contains(string(html), text) {
				t.Errorf("the page %s does not say: %s", c.page.Name, text)
			}
		}

		if strings.Contains(string(html), "Any one node can fail") {
			t.Errorf("the page %s says that no key can be lost", c.page.Name)
		}
	}

	if said := fmt.Sprint(v.AloneProblems()); !strings.Contains(said, "the token that node1 and node2 see") ||
		!strings.Contains(said, "Copy them to a node with another HSM") {
		t.Errorf("the alert is %s", said)
	}
	if list := (situation.KeyFilter{Show: situation.ShowAlone, Node: "node2"}).Of(v.Coverage); len(list) != 2 {
		t.Errorf("on the token of node2 alone: %d keys", len(list))
	}
}
