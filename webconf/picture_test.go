package webconf

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/nodepages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/picture"
)

func clusterPageOf(v *situation.Situation) base.Page {
	return nodepages.ClusterPageOf(v, listing.Request{}, func() []picture.Program { return clientpages.PicturedPrograms(v, fixedKeys{}) })
}

// closedSituation is a cluster with a slot that a person has closed, and one that waits for its code after a restart.
func closedSituation() *situation.Situation {
	v := pagetest.PlainSituation(3, 3, 6)
	pagetest.CloseEverywhere(v, "Slot01", "account/alice")
	pagetest.CloseEverywhere(v, "Slot02", "")
	return v
}

// usedCluster has three slots, of which one is closed on purpose, three programs and two destinations.
func usedCluster(nodes int) *situation.Situation {
	v := pagetest.PlainSituation(nodes, 3, 0)
	pagetest.CloseEverywhere(v, "Slot01", "account/alice")
	app := model.App{Name: "ejbca", Slots: []string{"Slot02", "Slot03"}, Restart: model.Restart{Kind: model.RestartCommand}, Runs: map[string]model.Run{}}
	app.Delivery = model.Delivery{Kind: model.DeliverFile}
	for name, runs := range v.State.Backup.Runs {
		app.Runs[name] = model.Run{Time: v.Now, OK: true}
		second := runs[0]
		second.Target = "offsite"
		v.State.Backup.Runs[name] = append(runs, second)
	}

	v.State.Apps[app.Name] = app
	v.State.Clients = map[string]model.Client{}
	for name, slot := range map[string]string{"ocsp-responder": "Slot02", "release-signing": "Slot03"} {
		v.State.Clients[name] = model.Client{Name: name, Slot: slot, Uses: model.KeyKinds(), Until: v.Now.AddDate(1, 0, 0)}
	}
	return v
}

// brokenCluster has a destination that fails on node1 and a client that has expired. With enough nodes, node2 is offline, and node3 has
// a second HSM, which is down. A single node has that HSM itself.
func brokenCluster(nodes int) *situation.Situation {
	v := usedCluster(nodes)
	v.State.Backup.Runs["node1"][1].Error = "no route to host"
	expired := v.State.Clients["release-signing"]
	expired.Until = v.Now.Add(-time.Hour)
	v.State.Clients[expired.Name] = expired
	if nodes == 1 {
		v.Slots[2].Module = "luna"
		v.Slots[2].State = model.Broken
		return v
	}

	pagetest.TakeOffline(v, "node2")
	pagetest.ChangeHealth(v, "node3", func(s *acts.Seen) { s.Health.Modules = []string{"luna"} })
	v.State.Slots["Slot03"].Seats["node3"] = model.Seat{Node: "node3", Module: "luna", Mode: model.Generated, State: model.Broken}
	return v
}

// oddCluster has names that are long, wide, or would turn the text around.
func oddCluster() *situation.Situation {
	v := usedCluster(2)
	names := []string{strings.Repeat("W", 40) + "-G2", "Issuing-CA-for-machines-2027-g2", "根证书颁发机构的密钥", "a\u202eb", pagetest.Evil}
	for _, name := range names {
		v.State.Slots[name] = model.Slot{Label: name, Seats: map[string]model.Seat{"node2": {Node: "node2", Module: name, State: model.Active}}}
		v.State.Apps[name] = model.App{Name: name, Slots: []string{name}}
	}
	return v
}

func drawCluster(t *testing.T, views *base.Views, v *situation.Situation) base.Document {
	t.Helper()
	p := clusterPageOf(v)
	p.Permits = pagetest.MayAll
	p.Account = "alice"
	p.Node = v.Node
	p.AddClusterData(v, p, p.Nav)

	d, err := views.RenderPage(p)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestPictureStates compares the boxes of the picture, as a screen reader gets them, with what is the case.
func TestPictureStates(t *testing.T) {
	t.Parallel()
	views := parsedViews(t)
	box := func(class, path, title string) string {
		return fmt.Sprintf(`<a class="%s" href="%s"><title>%s`, class, path, title)
	}

	disabled := usedCluster(2)
	disabled.State.Slots["Slot03"].Seats["node2"] = model.Seat{Node: "node2", Module: "luna", State: model.Broken}
	unreported := usedCluster(2)
	pagetest.ChangeHealth(unreported, "node2", func(s *acts.Seen) { s.Health.Modules = []string{"softhsm"} })
	crowded := usedCluster(1)
	for i := range base.ObjectRows {
		crowded.State.Apps[fmt.Sprint("app", i)] = model.App{Slots: []string{"Slot01"}}
	}

	for _, test := range []struct {
		v    *situation.Situation
		want []string
	}{
		{usedCluster(3), []string{
			box("node ok", "/cluster/nodes/node1", "This node, node1 (leader): Online"),
			box("hsm ok", "/on/node2/hsm#module-softhsm", "HSM softhsm on node2: Connected"),
			box("token mute", "/slots/Slot01", "Slot Slot01 on node2: Closed"),
			box("token ok", "/slots/Slot02", "Slot Slot02 on node2: Active"),
			box("program ok", "/applications/ejbca", "ejbca (application): Restarted. Uses Slot02 and Slot03"),
			box("destination mute", "/backups/destinations#destination-nas", "nas: Stored. Destination for the backups of node1, node2 and node3"),
		}},
		{brokenCluster(3), []string{
			box("node bad", "/cluster/nodes/node2", "Node node2: Offline"),
			box("hsm mute", "/hsm", "HSM softhsm on node2: Node offline"),
			box("token mute", "/slots/Slot02", "Slot Slot02 on node2: Unknown"),
			box("hsm bad", "/on/node3/hsm#module-luna", "HSM luna on node3: Not connected"),
			box("token bad", "/slots/Slot03", "Slot Slot03 on node3: Not working"),
			box("program warn", "/signing-clients/release-signing", "release-signing (client): Expired"),
			box("destination bad", "/backups/destinations#destination-offsite", "offsite: Failed on node1"),
		}},
		{closedSituation(), []string{box("token warn", "/slots/Slot02", "Slot Slot02 on node1: Closed")}},
		{disabled, []string{box("hsm mute", "/on/node2/hsm#module-luna", "HSM luna on node2: Unknown")}},
		{unreported, []string{box("token bad", "/slots/Slot02", "Slot Slot02 on node2: Not connected")}},
		{crowded, []string{box("program", "/applications", "53 programs. Uses Slot01, Slot02 and Slot03")}},
	} {
		html := string(drawCluster(t, views, test.v).HTML)
		for _, want := range test.want {
			if n := strings.Count(html, want); n != 2 {
				t.Errorf("%d of the two drawings have %s", n, want)
			}
		}
	}
}

func TestLargeClusterHasNoPicture(t *testing.T) {
	t.Parallel()
	views := parsedViews(t)
	for _, v := range []*situation.Situation{pagetest.PlainSituation(picture.MaxNodes+1, 1, 0), pagetest.PlainSituation(1, picture.MaxSlots+1, 0)} {
		html := string(drawCluster(t, views, v).HTML)
		if strings.Contains(html, "Picture of the cluster") || !strings.Contains(html, "<table>") {
			t.Errorf("a cluster of %d nodes and %d slots does not fall back to the table", len(v.State.Nodes), len(v.State.Slots))
		}
	}
}

// TestPictureInABrowser checks what only a browser knows: that exactly one drawing is shown, large enough, with each text in its box.
func TestPictureInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	views := parsedViews(t)
	states := []drawnState{
		{name: "new", Document: drawCluster(t, views, pagetest.PlainSituation(1, 0, 0))},
		{name: "odd", Document: drawCluster(t, views, oddCluster()), thorough: true},
	}
	for _, nodes := range []int{1, 3, 5} {
		states = append(states, drawnState{name: fmt.Sprint("healthy-", nodes), Document: drawCluster(t, views, usedCluster(nodes))},
			drawnState{name: fmt.Sprint("broken-", nodes), Document: drawCluster(t, views, brokenCluster(nodes))})
	}

	address := serveStates(t, states)
	for i, s := range states {
		c.load(address(i))
		for _, l := range slices.Concat(quickLooks, []look{{"dark", 1150, noRules}}) {
			if s.thorough {
				l.rules = allRules
			}
			c.check("picture-"+s.name, l)
			if fault := evaluate[string](c, pictureFault); fault != "" {
				t.Errorf("%s at a width of %d: %s", s.name, l.width, fault)
			}
		}
	}
}

const pictureFault = `(() => {
	const shown = [...document.querySelectorAll(".picture > svg")].filter(e => e.checkVisibility());
	if (shown.length != 1) return shown.length + " drawings are shown";
	if (shown[0].getBoundingClientRect().width < 0.75 * shown[0].viewBox.baseVal.width) return "the drawing is too small to read";
	for (const link of shown[0].querySelectorAll("a")) {
		const box = link.querySelector("rect").getBBox();
		for (const text of link.querySelectorAll("text")) {
			const t = text.getBBox();
			if (t.x < box.x || t.x + t.width > box.x + box.width) return text.textContent + " is wider than its box";
		}
	}
	return "";
})()`
