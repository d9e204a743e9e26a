package webconf

import (
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/hsmpages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/nodepages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

func slotPages(v *situation.Situation, text string) []base.Page {
	list := []base.Page{
		{Name: "hsm", Title: "HSMs", Nav: "/hsm", Data: hsmsOf(v, text)},
		{Name: "hsm", Title: "HSMs", Nav: "/hsm", Data: hsmpages.NewHSMView(v, hsms.Overview{}, nil, false)},
		{
			Name:  "protection",
			Title: "Protection",
			Nav:   "/hsm",
			Data:  nodepages.NewProtectionView(v, nodekey.Sealing{Protector: model.ByFile, Where: text, Risk: text}, nodekey.SealConfig{}),
		},
		{
			Name:  "protection",
			Title: "Protection",
			Nav:   "/hsm",
			Form:  failed("protect", text),
			Data:  nodepages.NewProtectionView(v, nodekey.Sealing{Protector: model.ByTPM, Where: text, Risk: text}, nodekey.SealConfig{TPM: text, PassphraseFile: text}),
		},
	}

	nodes := base.NewNodeChoice(v, "slot", func(node string) base.NodeOffer { return slotpages.OfferNewSlot(v, "Slot01", node) })
	for _, serial := range []string{"", "0123"} {
		for _, f := range []*base.Form{base.NewForm("slot", map[string]string{"label": "Slot01"}), failed("slot", text)} {
			f.Values.Set("serial", serial)
			list = append(list, base.Page{
				Name:  "newslot",
				Title: "New slot",
				Nav:   "/slots",
				Form:  f,
				Data:  slotpages.NewSlotFormView(v, f, nodes, []string{"softhsm", "luna"}, slots.Return{}),
			})
		}
	}

	f := failed("slot", text) // a token with keys is taken into a slot that people guard elsewhere
	f.Errors = append(f.Errors, base.FieldError{Field: "replace_code", Text: text}, base.FieldError{Field: "open_alone", Text: text},
		base.FieldError{Field: "send_keys", Text: text})
	list = append(list, base.Page{
		Name:  "newslot",
		Title: "New slot",
		Nav:   "/slots",
		Form:  f,
		Data: slotpages.SlotFormView{Serial: text, Module: text, Guards: []string{"node2"},
			Shared: true, Travels: text, Stored: true, Return: slots.Return{Note: text, Sync: &model.SyncPolicy{}}},
	})

	token := slots.RemovedToken{RemovedToken: model.RemovedToken{Node: v.Node, Module: text, Serial: text, Mode: model.Manual, Level: 3}}
	all := slotpages.NewSlotsView(v, "", listing.Request{})
	all.Removed = slotpages.RemovedSlots(v, []slots.Removed{{Slot: text, Current: true},
		{
			Slot:     text,
			Tokens:   []slots.RemovedToken{token},
			Settings: model.SlotSettings{Version: 1, Uses: model.Uses(), Accounts: model.SelectedAccounts, Selected: []string{text}},
		}})
	list = append(list, slotList(v), base.Page{Name: "slots", Title: "Slots", Nav: "/slots", Data: all},
		base.Page{
			Name:  "forget",
			Title: "Forget",
			Nav:   "/slots",
			Form:  failed("forget", text),
			Data:  slotpages.ForgetView{Label: text, Removed: all.Removed},
		})

	elsewhere := *v
	elsewhere.Slots = nil
	for i, s := range v.Slots[:min(3, len(v.Slots))] {
		list = append(list, slotMain(v, s.Label), slotToken(v, s.Label, failed("mode", text)))
		for _, action := range slices.Sorted(maps.Keys(slotpages.SlotActions)) {
			list = append(list, slotFormPage(v, s.Label, action, failed(action, text)))
		}
		if i == 0 {
			list = append(list, slotMain(&elsewhere, s.Label), slotFormPage(&elsewhere, s.Label, "mode", nil))
			data := slotFormPage(v, s.Label, "remove", nil).Data.(slotpages.SlotActionView)
			data.Removals = []slots.RemovalPreview{{
				Slot:   s.Label,
				Node:   v.Node,
				Serial: text,
				Keys:   2,
				Apps:   []string{text},
				Alone:  []coverage.KeyName{{Label: text}},
				Delete: text,
			}}
			list = append(list, data.Page(nil))
		}
	}

	return append(list, custodyPages(v)...)
}

func slotList(v *situation.Situation) base.Page {
	return base.Page{Name: "slots", Title: "Slots", Nav: "/slots", Data: slotpages.NewSlotsView(v, "", listing.Request{})}
}

func slotMain(v *situation.Situation, label string) base.Page {
	data, err := slotpages.NewSlotView(v, label, listing.Request{})
	if err != nil {
		panic(err)
	}
	return base.Page{Name: "slot", Title: "Slot " + label, Nav: "/slots", Data: data}
}

func slotToken(v *situation.Situation, label string, f *base.Form) base.Page {
	facts, err := slotpages.NewSlotData(v, label)
	if err != nil {
		panic(err)
	}
	return slotpages.SlotTokenPageOf(facts, nodekey.Sealing{Where: "a key in the file " + pagetest.Evil, Risk: pagetest.Evil}, modules.SlotTest{}, f)
}

func slotFormPage(v *situation.Situation, label, action string, f *base.Form) base.Page {
	data, err := slotpages.NewSlotActionView(v, label, action, false, f)
	if err != nil {
		panic(err)
	}
	if slotpages.SlotActions[action].Offer != nil {
		data.Nodes = base.NewNodeChoice(v, action, data.Offer)
	}
	return data.Page(f)
}

func custodyPages(v *situation.Situation) []base.Page {
	var list []base.Page
	for label := range v.State.Slots {
		for _, f := range []*base.Form{
			base.NewForm("custody", nil),
			failed("custody", pagetest.Evil),
			failed("prepare", pagetest.Evil),
			failed("leave", pagetest.Evil),
		} {
			data, err := slotpages.NewCustodiansView(v, label, f)
			if err != nil {
				panic(err)
			}
			list = append(list, base.Page{Name: "custodians", Title: "Custodians", Nav: "/slots", Form: f, Data: data})
		}
		if len(list) > 12 {
			break
		}
	}

	for _, account := range []string{"alice", "nobody"} {
		for _, f := range []*base.Form{base.NewForm("open", nil), failed("open", pagetest.Evil)} {
			data := slotpages.NewActivateView(v, account)
			data.Running = map[string]string{"nobody": "job1"}[account]
			view := slotpages.NewSlotsView(v, "activation", listing.Request{})
			view.Activation = &data
			view.Uncounted = account == "nobody"
			list = append(list, base.Page{Name: "slots", Title: "Slots", Nav: "/slots", Form: f, Data: view})
		}
	}
	return list
}

// TestSlotStates: the pages claim no more than is known, and forms select only nodes on which they can act.
func TestSlotStates(t *testing.T) {
	t.Parallel()
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}

	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	change := func(v *situation.Situation, node string, f func(*model.Seat)) {
		seat := v.State.Slots["Slot01"].Seats[node]
		f(&seat)
		v.State.Slots["Slot01"].Seats[node] = seat
	}

	healthy := pagetest.PlainSituation(3, 1, 1)
	mixed := pagetest.PlainSituation(5, 1, 1)
	large := pagetest.PlainSituation(100, 1, 1)
	change(mixed, "node2", func(s *model.Seat) {
		s.Mode = model.Manual
		s.State = model.Down
	})

	change(mixed, "node5", func(s *model.Seat) { s.CodeRefused = true })
	mixed.Seen["node3"] = acts.Seen{}
	delete(mixed.State.Slots["Slot01"].Seats, "node4")
	mixed.State.Apps["ejbca"] = model.App{Name: "ejbca", Slots: []string{"Slot01"}, Nodes: []string{"node2"}}
	healthy.State.Apps["web"] = model.App{Name: "web", Slots: []string{"Slot01"}, Delivery: model.Delivery{Kind: model.DeliverFile}}
	change(large, "node99", func(s *model.Seat) { s.State = model.Broken })

	devices := pagetest.PlainSituation(2, 1, 1)
	change(devices, "node1", func(s *model.Seat) { s.Family = hsm.FamilyYubiHSM })
	automatic := devices.State.Slots["Slot01"]
	automatic.Sync.Mode = model.Automatic
	devices.State.Slots["Slot01"] = automatic

	for _, c := range []struct {
		v           *situation.Situation
		page        base.Page
		says, never []string
		selects     string
	}{
		{healthy, slotList(healthy), []string{"Active on all nodes", "Change mode"}, []string{"Activate slot"}, ""},
		{mixed, slotList(mixed), []string{
			"Active on node1 ", "Active until restart on node5", "Closed on node2", "Unknown on node3", "No token on node4", "Modes differ", "Activate slot",
		}, []string{"Active on all"}, ""},
		{large, slotList(large), []string{"Active on 99 nodes", "Not working on node99"}, nil, ""},
		{large, slotMain(large, "Slot01"), []string{"Not working", "1 to 20 of 100"}, nil, ""},
		{mixed, slotMain(mixed, "Slot01"), []string{"The node is offline", "Repair : token on node5", "Create here : on node4", "activated without people"}, nil, ""},
		{mixed, slotFormPage(mixed, "Slot01", "mode", nil), []string{"Manual on node2", "enter it to set the new code on node2 too"}, nil,
			"node1 node2 node3 node5"},
		{healthy, slotFormPage(healthy, "Slot01", "mode", nil), []string{"current mode", "switch to manual mode first",
			"no longer log in with the current authentication code"}, nil, "node1 node2 node3"},
		{devices, slotToken(devices, "Slot01", nil), []string{"old copy of the token on node1", "switch the slot to package files"}, nil, ""},
		{healthy, slotToken(healthy, "Slot01", nil), nil, []string{"old copy"}, ""},
		{mixed, slotFormPage(mixed, "Slot01", "activate", nil), nil, nil, "node2"},
		{mixed, slotFormPage(mixed, "Slot01", "rotate", nil), []string{"no longer log in with the current authentication code"}, nil, "node1"},
		{mixed, slotFormPage(mixed, "Slot01", "remove", nil), []string{"Continue"}, nil, ""},
	} {
		c.page.Permits = func(model.Permission, string) bool { return true }
		c.page.AddClusterData(c.v, c.page, c.page.Nav)
		html, err := draw(views, c.page)
		if err != nil {
			t.Fatal(err)
		}

		r := reply{status: http.StatusOK, body: string(html)}
		r.wants(t, http.StatusOK, c.says...)
		for _, text := range c.never {
			if strings.Contains(r.text(), text) {
				t.Errorf("%s says %q", c.page.Title, text)
			}
		}

		if got := strings.Join(selectedNodes(r), " "); got != c.selects {
			t.Errorf("%s selects %q, want %q", c.page.Title, got, c.selects)
		}
	}
}

var selectedNode = regexp.MustCompile(`name="on" value="(\w+)"( checked|>)`)

// selectedNodes returns the nodes that the form of a page would send.
func selectedNodes(r reply) (names []string) {
	for _, m := range selectedNode.FindAllStringSubmatch(r.body, -1) {
		if m[2] != ">" || strings.Contains(r.body, `type="hidden" `+m[0]) {
			names = append(names, m[1])
		}
	}
	return names
}

// TestSlotOnAllNodes follows a slot through the forms of one node, with the nodes that they select.
func TestSlotOnAllNodes(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	one := nodes[0]
	two := nodes[1]
	one.administrator(t)
	b := one.loggedIn(t)
	const slot = "/slots/ca"

	send := func(form, page string, fields ...string) reply {
		t.Helper()
		var on []string
		eventually(t, page+" selects both nodes", func() bool { on = selectedNodes(b.get(page)); return len(on) == 2 })
		action, _, _ := strings.Cut(page, "?")
		return b.follow(b.postLosing(action, selecting(form, page, strings.Join(on, " "), fields...)...))
	}

	const done = " node1 and node2. "
	send("slot", "/new-slot", "label", "ca", "mode", model.Generated, "sync", model.Automatic).wants(t, http.StatusOK, done)
	if _, err := one.Issuing.Create(t.Context(), root, "ca", issuing.NewKey{Label: "root"}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "node2 has the key", func() bool { return one.State().Keys["ca"]["node2"].List().Len() == 1 })

	// A current code that was typed for another choice is not tried.
	send("mode", slot+"/mode", "mode", model.Manual, "old", "left in the form", "new", testCode, "again", testCode).wants(t, http.StatusOK, done)
	b.get(slot+"/deactivate?on=node2").wants(t, http.StatusOK, "There is no current backup of the key root")
	if u := two.Backups.UnsavedOn("node1", "ca"); len(u.Keys) != 1 {
		t.Errorf("node2 finds these keys of node1 without a backup: %v", u.Keys)
	}
	send("deactivate", slot+"/deactivate").wants(t, http.StatusOK, done)
	send("activate", slot+"/activate", "code", testCode).wants(t, http.StatusOK, done)
	send("code", slot+"/code", "old", testCode, "new", "another code", "again", "another code").wants(t, http.StatusOK, done)
	send("mode", slot+"/mode", "mode", slots.Kept, "old", "another code").wants(t, http.StatusOK, done)
	b.post(slot+"/mode", "mode", model.Manual, "new", testCode, "again", "mistyped").wants(t, http.StatusUnprocessableEntity, "The two entries")
	b.get("/on/node2"+slot+"/token").wants(t, http.StatusOK, "Node node2", "Stored: people have it")

	// Another program changes the code on node2, which is repaired through node1.
	here, err := two.Slots.One("ca")
	if err != nil {
		t.Fatal(err)
	}

	cfg := two.soft
	cfg.Name = "application"
	cfg.Lock = filepath.Join(t.TempDir(), "lock")
	if err := hsmtest.Start(t, cfg).Token(here.Serial).SetCode(t.Context(), []byte("another code"), []byte(testCode)); err != nil {
		t.Fatal(err)
	}

	b.post("/on/node2"+slot+"/try").wants(t, http.StatusUnprocessableEntity)
	eventually(t, "node1 offers the repair", func() bool { return strings.Contains(b.get(slot).text(), "Repair : token on node2") })
	b.post("/on/node2"+slot+"/try", "retry", "yes").wants(t, http.StatusUnprocessableEntity, "still refuses the stored code", "Try stored code again")
	repair := func(code string) reply {
		return b.post("/on/node2"+slot+"/mode", "repair", "yes", "mode", slots.Kept, "old", code)
	}
	repair("a typing error").wants(t, http.StatusUnprocessableEntity, "is wrong", "Store code on node2")
	b.follow(repair(testCode)).wants(t, http.StatusOK, "is now stored on node2")

	const last = "Keys that no other node has: root"
	if r := b.get(slot + "/remove?on=node2"); strings.Contains(r.text(), last) || !strings.Contains(r.text(), "is not deleted from the HSM") {
		t.Errorf("removing one of two copies: %s", r.text())
	}
	both := slot + "/remove?on=node1&on=node2"
	b.get(both).wants(t, http.StatusOK, last)
	send("remove", both, "confirm", "yes").wants(t, http.StatusOK, done)
	eventually(t, "both tokens can be taken back", func() bool { return strings.Count(b.get("/slots").text(), "Take back on") == 2 })
}
