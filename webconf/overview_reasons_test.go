package webconf

import (
	"html"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/outboundform"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// withoutSlot takes a slot from some nodes other than node1.
func withoutSlot(v *situation.Situation, slot string, nodes ...string) {
	for _, name := range nodes {
		delete(v.State.Slots[slot].Seats, name)
	}
	pagetest.SetPresence(v, slot, coverage.SlotDown, nodes...)
}

// onlyOnNode1 leaves the first key in a slot that no other node has.
func onlyOnNode1(v *situation.Situation) {
	k := &v.Coverage[0]
	withoutSlot(v, k.Slot, "node2", "node3")
	k.Holders = []string{"node1"}
	k.Alone = true
}

// backUpKey puts a key of node1 into a stored backup.
func backUpKey(v *situation.Situation, k coverage.KeyCoverage) {
	fp := k.Key.Fingerprint
	held := map[string]model.Held{fp: {Fingerprint: fp, Label: k.Key.Label, Extractable: true}}
	v.State.Keys[k.Slot] = map[string]model.Inventory{"node1": model.Inventory{}.WithKeys(held)}
	file := model.StoredBackup{Target: "nas", File: "backup.tar", Opens: catalog.Opens(v.State), Keys: catalog.KeysOf([]string{fp}, held)}
	v.State.Backup.Keys = map[string]model.BackedUp{"node1 " + k.Slot: {Files: []model.StoredBackup{file}}}
}

// TestPagesGiveReasons: a color or a figure comes with its cause, and with advice that fits.
func TestPagesGiveReasons(t *testing.T) {
	t.Parallel()
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}

	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	type sit = *situation.Situation
	node2 := func(v sit) base.Page { return nodePageOf(v, "node2", hsms.Report{}, false) }
	front := func(v sit) base.Page {
		return base.Page{Name: "overview", Nav: "/", Data: alertpages.NewOverviewView(v, v.Alerts())}
	}

	alerts := func(v sit) base.Page {
		return base.Page{Name: "alerts", Nav: paths.Alerts, Data: alertpages.NewAlertsView(v, v.Alerts())}
	}

	slots := func(v sit) base.Page {
		return base.Page{Name: "slots", Nav: "/slots", Data: slotpages.NewSlotsView(v, "", listing.Request{})}
	}

	sync := func(v sit) base.Page {
		return keypages.SyncPageOf(keypages.NewSyncView(v, nil, listing.Request{}, false), nil)
	}

	forwardedSync := func(v sit) base.Page {
		v.Node = "node2"
		p := keypages.SyncPageOf(keypages.NewSyncView(v, nil, listing.Request{}, true), nil)
		p.Node = "node2"
		p.Via = "node1"
		return p
	}

	lacksKey := func(v sit) {
		k := &v.Coverage[0]
		k.Nodes["node2"] = coverage.Missing
		k.Holders = []string{"node1", "node3"}
		seat := v.State.Slots[k.Slot].Seats["node2"]
		seat.Receiver = "statement"
		v.State.Slots[k.Slot].Seats["node2"] = seat
	}

	key := func(v sit) base.Page {
		k := v.Coverage[0]
		copies := []coverage.KeyCopy{{Node: "node1", Held: model.Held{Label: k.Key.Label, ID: k.Key.ID}}, {Node: "node2", Held: model.Held{Label: "old"}}}
		return base.Page{
			Name: "key",
			Nav:  "/keys",
			Data: keypages.NewKeyView(v, coverage.KeyDetails{KeyCoverage: k, Copies: copies, Unlike: coverage.Differences(copies)}),
		}
	}

	renamed := func(age time.Duration, way coverage.WayState) func(sit) {
		return func(v sit) {
			k := &v.Coverage[0]
			k.Nodes["node2"] = coverage.Incomplete
			k.Ways = map[string]coverage.WayState{"node2": way}
			k.Lacking = map[string]time.Time{"node2": v.Now.Add(-age)}
		}
	}

	created := func(age time.Duration) func(sit) {
		return func(v sit) {
			renamed(age, coverage.WayDue)(v)
			k := &v.Coverage[0]
			k.Nodes["node2"] = coverage.Missing
			k.Nodes["node3"] = coverage.LeftOut
			k.Holders = []string{"node1"}
			k.Alone = true
		}
	}

	client := func(v sit) base.Page {
		until := v.Now.AddDate(1, 0, 0)
		seen := model.Contact{Seen: v.Now}
		return clientpages.ClientPageOf(clientpages.NewClientView(v, model.Client{Name: "ejbca", Slot: "Slot01", PKCS11: true, Until: until,
			Machine:  model.Machine{Name: "ca1", Enrolled: v.Now, Certificate: model.MachineCertificate{Hash: strings.Repeat("0a", 32), Until: until}},
			Contacts: map[string]model.Contact{"node1": seen, "node2": seen, "node3": seen}}, fixedKeys{}))
	}

	application := func(delivery string) func(sit) base.Page {
		return func(v sit) base.Page {
			a := model.App{Name: "web", Slots: []string{"Slot01"}, Delivery: model.Delivery{Kind: delivery},
				Runs: map[string]model.Run{"node1": {Time: v.Now, OK: true, Reason: "asked for by account/admin"}}}
			return clientpages.ApplicationPageOf(v, a, nil, nil)
		}
	}

	for name, c := range map[string]struct {
		change      func(sit)
		page        func(sit) base.Page
		want, never []string
	}{
		"a node lacks a key": {lacksKey, node2, []string{"needs attention", "The key key-001 of slot Slot01 is missing on node2.", `href="/coverage/Slot01/`}, nil},
		"a node has incomplete keys": {func(v sit) { pagetest.SetPresence(v, "Slot01", coverage.Incomplete, "node2") }, node2,
			[]string{"2 keys are incomplete on node2.", `href="/keys?view=nodes&node=node2&show=gaps"`}, nil},
		"a key was just renamed": {renamed(time.Second, coverage.WayDue), key,
			[]string{"3 of 3", "Present on node1, node2 and node3.", "node2 still has its earlier name."}, []string{"differ between nodes", "Incomplete"}},
		"overview after a rename": {renamed(time.Second, coverage.WayGoing), front,
			[]string{"1 being updated", "A change is being copied", "All healthy"}, []string{"incomplete", "On all their nodes"}},
		"a new key is being copied": {created(time.Second), front, []string{"verdict mute", "being copied"}, []string{"missing", "one copy", "Show alert"}},
		"a new key does not arrive": {created(time.Hour), front, []string{"verdict bad", "1 missing", "Show alert"}, nil},
		"a restart has closed slots in two modes": {func(v sit) {
			pagetest.CloseEverywhere(v, "Slot01", "")
			pagetest.CloseSeat(v, "Slot02", "node2", model.Shared, "")
		}, front,
			[]string{`<a href="/slots?open=activation">Activate</a>`}, []string{"Show details"}},
		"no address is allowed": {func(sit) {}, func(sit) base.Page {
			return base.Page{Name: "outboundkinds", Nav: paths.Destinations, Data: outboundform.KindsView{}}
		},
			[]string{"/mnt/nas"}, []string{"mail."}},
		"a rename does not arrive":  {renamed(time.Hour, coverage.WayDue), key, []string{"2 of 3", "Incomplete: node2", "differ between nodes"}, nil},
		"a rename cannot be copied": {renamed(time.Second, coverage.WayBlocked), alerts, []string{"key-001 is incomplete on node2"}, nil},
		"a client in contact":       {func(sit) {}, client, []string{"In contact"}, []string{"banner warn"}},
		"a client of an offline node": {func(v sit) { pagetest.TakeOffline(v, "node3") }, client,
			[]string{"Misses a node", "offline: node3"}, []string{"In contact"}},
		"a client of a closed slot": {func(v sit) { pagetest.CloseEverywhere(v, "Slot01", "") }, client,
			[]string{"Slot not active", "cannot use its keys"}, nil},
		"a client of a partly closed slot": {func(v sit) {
			pagetest.CloseSeat(v, "Slot01", "node2", model.Manual, "")
		}, client, []string{"Slot closed on node2"}, nil},
		"an application without a code": {func(sit) {}, application(model.DeliverNone),
			[]string{"gets no authentication code for slot Slot01", "requested by admin"}, nil},
		"an application with a code": {func(sit) {}, application(model.DeliverFile), nil, []string{"gets no"}},
		"a recipient exists": {func(v sit) { v.State.Notices.Recipients = []model.NoticeRecipient{{Name: "ops"}} }, alerts,
			[]string{"who is notified of new ones"}, []string{"To hear of new ones"}},
		"an offline and a faulty node": {func(v sit) {
			pagetest.TakeOffline(v, "node3")
			web := model.App{Name: "web", Restart: model.Restart{Kind: model.RestartCommand}, Runs: map[string]model.Run{"node1": {}}}
			v.State.Apps = map[string]model.App{"web": web}
		}, front, []string{"Faulty: node1. Offline: node3"}, nil},
		"a node without a majority": {func(v sit) { pagetest.TakeOffline(v, "node2", "node3"); v.Status.Quorum = false }, front,
			[]string{"No majority: node1"}, []string{"Faulty"}},
		"another node lacks keys": {func(v sit) { pagetest.SetPresence(v, "", coverage.Missing, "node3") }, node2, nil, []string{"needs attention", "missing"}},
		"a closed slot and an offline node": {func(v sit) { pagetest.CloseEverywhere(v, "Slot01", "account/alice"); pagetest.TakeOffline(v, "node3") }, front,
			[]string{"2 keys are usable, but not confirmed on node3.", "1 closed on purpose; "}, nil},
		"copies with an offline node": {func(v sit) { pagetest.CloseEverywhere(v, "Slot01", "account/alice"); pagetest.TakeOffline(v, "node3") }, front,
			[]string{`2 of 3<span class="vh">, some copies cannot be checked now`, "Last seen: "}, nil},
		"keys of an unknown slot": {func(sit) {}, func(v sit) base.Page {
			return keypages.NewKeysPage(v, keypages.KeyRequest{Filter: situation.KeyFilter{Slot: "nope"}})
		}, []string{"There is no such slot"}, []string{"No key matches"}},
		"an older node": {func(v sit) {
			n := v.State.Nodes["node2"]
			n.Protocol--
			v.State.Nodes["node2"] = n
		}, node2, []string{"node2 still runs an older version"}, nil},
		"missing and unconfirmed keys": {func(v sit) { pagetest.TakeOffline(v, "node3"); withoutSlot(v, "Slot02", "node3"); lacksKey(v) }, front,
			[]string{"All 4 keys are usable, but 1 is missing on node2 and 1 is not confirmed on node3.", "4 <small>keys</small>",
				"2 complete, 1 missing on node2, 1 not confirmed on node3"}, nil},
		"backups without codes and accounts": {func(v sit) {
			for _, runs := range v.State.Backup.Runs {
				runs[0].Codes = "old"
				runs[0].Guards = "old"
			}
		}, front, []string{"Not backed up: current authentication codes and latest changes to accounts"}, []string{"Incomplete"}},
		"a node is away": {func(v sit) { pagetest.TakeOffline(v, "node3") }, front,
			[]string{"4 <small>keys</small>", "Not confirmed on node3"}, []string{"of 4 complete"}},
		"a node is away, and a key is missing": {func(v sit) { pagetest.TakeOffline(v, "node3"); lacksKey(v) }, front,
			[]string{"4 <small>keys</small>", "1 missing on node2, 3 not confirmed on node3"}, []string{"of 4 complete"}},
		"coverage, with a node away": {func(v sit) { pagetest.TakeOffline(v, "node3") },
			func(v sit) base.Page { return keypages.NewKeysPage(v, keypages.KeyRequest{ByNode: true}) },
			[]string{"4 keys not confirmed on node3."}, []string{"on every node"}},
		"all slots are closed": {func(v sit) { pagetest.CloseEverywhere(v, "Slot01", ""); pagetest.CloseEverywhere(v, "Slot02", "") }, front,
			[]string{"4 <small>keys</small>", "In a closed slot"}, []string{"of 4 complete"}},
		"a node without slots": {func(v sit) { withoutSlot(v, "Slot01", "node3"); withoutSlot(v, "Slot02", "node3") }, front,
			[]string{"No slots: node3", "None on node3", `href="/on/node3/add-slots"`}, []string{"All healthy", "On all their nodes"}},
		"a slot on one node": {onlyOnNode1, front,
			[]string{
				"1 not created on every node",
				"not on node2 and node3",
				`href="/new-slot?label=Slot01&on=node2&on=node3"`,
				`"toned mute" title="Active on the nodes that have it"`,
			}, nil},
		"different modes": {func(v sit) { v.Slots[0].Mode = model.Manual }, front,
			[]string{"1 with different modes", "Differs by node"}, []string{"On all nodes"}},
		"slots, with one on one node":   {onlyOnNode1, slots, []string{"No token"}, []string{"not confirmed"}},
		"slots, with an offline node":   {func(v sit) { pagetest.TakeOffline(v, "node3") }, slots, []string{"Not confirmed on node3"}, nil},
		"sync, with a slot on one node": {onlyOnNode1, sync, []string{"Slot not on node2 and node3"}, []string{"Not known"}},
		"one copy and no backup":        {onlyOnNode1, alerts, []string{"Create the slot on a second node and copy it there, or include it in a backup"}, nil},
		"one copy and a backup": {func(v sit) { onlyOnNode1(v); backUpKey(v, v.Coverage[0]) }, alerts,
			[]string{"Create the slot on a second node and copy it there."}, []string{"include it"}},
		"a package of another node": {lacksKey, forwardedSync, []string{`href="/on/node1/sync"`, "Download package on node1"}, []string{`action="/on/`}},
		"several certificates expire": {func(v sit) {
			v.Tasks = []issuing.Task{
				{Slot: "Slot01", Label: "tls", Fingerprint: "0a", Ends: v.Now.AddDate(0, 0, 3)},
				{Slot: "Slot01", Label: "root", Fingerprint: "0b", Ends: v.Now.AddDate(0, 0, 9)},
			}
		}, alerts, []string{"2 certificates expire", "Renew each on its page"}, []string{"reject it"}},
	} {
		v := pagetest.PlainSituation(3, 2, 4)
		c.change(v)
		v.Summary = coverage.Summarize(v.Coverage)
		p := c.page(v)
		p.Permits = func(model.Permission, string) bool { return true }
		drawn, err := draw(views, p)
		if err != nil {
			t.Fatal(name, err)
		}

		body := html.UnescapeString(string(drawn))
		for _, text := range slices.Concat(c.want, c.never) {
			if has := strings.Contains(body, text); has != slices.Contains(c.want, text) {
				t.Errorf("%s: the page has %q: %v", name, text, has)
			}
		}
	}
}
