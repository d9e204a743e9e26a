package webconf

import (
	"fmt"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

func packagePages(v *situation.Situation, text string) []base.Page {
	here := keypages.NewSyncView(v, []coverage.Staged{
		{
			SHA256: fmt.Sprintf("%064x", 1),
			Size:   1 << 20,
			Header: syncpkg.Header{
				ID:        fmt.Sprintf("%032x", 1),
				Slot:      text,
				Source:    "node2",
				Receivers: []string{"node1"},
				Keys:      3,
				Created:   v.Now,
				Expires:   v.Now.Add(time.Hour),
			},
			Kept: v.Now,
		},
		{
			SHA256: fmt.Sprintf("%064x", 99),
			Header: syncpkg.Header{
				ID:        fmt.Sprintf("%032x", 99),
				Slot:      text,
				Source:    "node2",
				Receivers: []string{"node1"},
				Keys:      3,
				Created:   v.Now,
				Expires:   v.Now.Add(time.Hour),
			},
		},
	}, listing.Request{}, false)
	plans := []*coverage.Plan{
		nil,
		{Slot: text},
		{Slot: text, Receivers: []coverage.Receiver{{Node: "node2", Lacks: 2}, {Node: "node3", Lacks: 1, Problem: text}, {Node: "node4"}},
			Keys: []coverage.PlannedKey{
				{Key: coverage.KeyName{Label: text, Type: "RSA 2048", ID: "01"}, For: []string{"node2"}},
				{Key: coverage.KeyName{ID: "02", Type: "AES"}, For: []string{"node2", "node3"}, Problem: text},
			}},
	}
	many := coverage.Plan{Slot: text, Receivers: []coverage.Receiver{{Node: "node2", Lacks: 4812}}}
	for i := range 4812 {
		many.Keys = append(many.Keys, coverage.PlannedKey{
			Key: coverage.KeyName{Label: fmt.Sprintf("tls-%04d", i), Type: "EC P-256", ID: fmt.Sprintf("%08x", i), Fingerprint: fmt.Sprintf("%064x", i)},
			For: []string{"node2"},
		})
	}

	plans = append(plans, plans[2], &many)
	offered := here
	offered.Offers = []situation.SlotCopies{
		{Slot: text, Offer: situation.Offer{From: "node1", To: []string{"node2"}, Keys: 1}},
		{Slot: "b", Offer: situation.Offer{From: "node2", To: []string{"a", "b", "c", "d", "e"}, Keys: 9}},
	}
	offered.Updates = []situation.SlotCopies{{Slot: text, Update: situation.Offer{From: "node1", To: []string{"node2"}, Keys: 1}}}
	list := []base.Page{
		keypages.SyncPageOf(offered, nil),
		keypages.SyncPageOf(here, failed("upload", text)),
		keypages.SyncPageOf(keypages.NewSyncView(v, nil, listing.Request{}, true), nil),
		keypages.NewPackagePage(keypages.NewPackageForm{Slot: text, Problem: text, Elsewhere: []string{"node2"}}, nil),
	}

	for i, plan := range plans[1:] {
		s := keypages.NewPackageForm{Slot: text, Auto: i == 0, Later: []*coverage.Plan{nil, plan, nil, &many}[i]}
		s.SetPlan(*plan, []string{"", "no such key", "", ""}[i])
		list = append(list, keypages.NewPackagePage(s, nil), keypages.NewPackagePage(s, failed("make", text)),
			keypages.NewPackagePage(s, failed("certificates", text)))
	}

	rows := coverage.Packages(v.State, nil, v.Node, v.Now, coverage.PackageFilter{})
	for i, state := range coverage.PackageStates() { // one in each state, also in those that the others are not in
		one := here.Packages.Rows[0]
		one.State = state
		one.Detail = text
		one.Auto = i%2 == 0
		rows = slices.Insert(rows, 0, one)
	}

	list = append(list, keypages.PackagesPageOf(v, coverage.PackageFilter{}, keypages.PackageList(listing.Request{}, rows)),
		keypages.PackagesPageOf(v, coverage.PackageFilter{Slot: text, State: coverage.PackageExpired}, keypages.PackageList(listing.Request{}, nil)))
	for _, row := range here.Packages.Rows[:min(3, len(here.Packages.Rows))] {
		p := keypages.PackageView{
			Node:       v.Node,
			Row:        row,
			Untold:     "/sync/receipts/a/b",
			KeyID:      "kid",
			FileName:   text,
			Inspection: &keysync.Inspection{Problem: text},
			Problem:    text,
		}
		for _, r := range row.On {
			r.Unkept = text
			p.Receipts = append(p.Receipts, keypages.VerifiedReceipt{PackageOn: r, Verified: true, Proved: 1, Total: 2},
				keypages.VerifiedReceipt{PackageOn: r, Problem: text})
		}

		closed := p
		closed.Inspection = &keysync.Inspection{Verified: true}
		closed.SlotClosed = true
		closed.Preview = &keysync.Preview{
			Keys: []keysync.PreviewKey{
				{Key: coverage.KeyName{Label: text, ID: "01"}, Action: keysync.ActionImport, Usage: text},
				{Action: keysync.ActionSkip},
				{Action: keysync.ActionConflict, Why: text},
				{Action: keysync.ActionRefuse, Why: text},
			},
			New:      1,
			There:    1,
			Conflict: 1,
			Refused:  1,
			Problem:  text,
			Clock:    text,
			Apps:     []string{text, "b"},
		}
		open := closed
		again := closed
		preview := *closed.Preview
		before := *closed.Preview
		preview.Problem = ""
		preview.Apps = nil
		before.Problem = ""
		before.New = 0
		before.Imported = v.Now
		certified := closed
		certify := before
		certify.Certificates = 1
		certify.Keys = []keysync.PreviewKey{{Key: coverage.KeyName{Label: text, ID: "01"}, Action: keysync.ActionSkip, Why: "1 certificate added to it"}}
		open.Preview = &preview
		again.Preview = &before
		certified.Preview = &certify
		all := keypages.ReceiversView{Row: row, CanImport: true}
		for _, one := range []keypages.PackageView{p, closed, open, again, certified, {Node: v.Node, Row: row}} {
			list = append(list, base.Page{Name: "package", Title: "Package", Nav: "/sync", Form: failed("import", text), Data: one})
			all.Receivers = append(all.Receivers, one.OfReceiver())
		}
		list = append(list, base.Page{Name: "receivers", Title: "Import preview", Nav: "/sync", Data: all})
	}

	r := receiptOf(text)
	brought := keypages.NewReceiptView(r, text)
	brought.Brought = "account/" + text
	brought.Unkept = text
	return append(list, base.Page{Name: "receipt", Title: "Receipt", Nav: "/sync", Data: keypages.NewReceiptView(r, text)},
		base.Page{Name: "receipt", Title: "Receipt", Nav: "/sync", Data: brought})
}

var (
	offerForm  = regexp.MustCompile(`(?s)<form class="row" method="post" action="([^"]+)">(.*?)</form>`)
	offerField = regexp.MustCompile(`<input type="hidden" name="([^"]+)" value="([^"]*)">`)
)

// TestCarryWithOneLogin copies a key from node2 to node3 and downloads a backup of node2, by the forms that node1 offers.
func TestCarryWithOneLogin(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 3)
	first := nodes[0]
	second := nodes[1]
	third := nodes[2]
	first.administrator(t)
	second.slot(t, "CA", model.Manual)
	eventually(t, "node3 knows the slot", func() bool { return len(third.State().Slots["CA"].Seats) == 1 })
	third.slot(t, "CA", model.Manual)
	generate(t, second.application(t, "CA"), ecKey("root-ca"))
	b := first.loggedIn(t)
	var page reply
	eventually(t, "node1 offers the package", func() bool {
		page = b.get("/sync")
		return strings.Contains(page.text(), "1 key from node2 for node3") && strings.Contains(page.body, `formaction="/on/node3/sync/uploads"`)
	})

	offer := offerForm.FindStringSubmatch(page.body)
	fields := []string{"download", "yes"}
	for _, field := range offerField.FindAllStringSubmatch(offer[2], -1) {
		fields = append(fields, field[1:]...)
	}

	address := b.post(offer[1], fields...).location()
	if strings.HasPrefix(address, "/on/node2/jobs/") { // on a busy machine
		job, err := second.Jobs.Await(t.Context(), path.Base(address))
		if err != nil {
			t.Fatal(err)
		}
		address = paths.On("node2", paths.Package(job.Result)+"/file")
	}

	b.get("/sync/packages").wants(t, http.StatusOK, "Pending on node3")
	if !strings.Contains(b.get("/sync/packages").body, `href="`+address+`"`) {
		t.Errorf("the list does not link to %s", address)
	}

	preview := b.upload("/on/node3/sync/uploads", "package", "x.keyferry", b.get(address).body)
	b.follow(preview).wants(t, http.StatusOK, "root-ca", "Import 1 key")
	job := b.post(preview.location() + "/import")
	eventually(t, "the receipt is shown", func() bool { return strings.Contains(b.follow(job).text(), "Show receipt") })
	eventually(t, "nothing is offered", func() bool { return !offerForm.MatchString(b.get("/sync").body) })

	first.firstBackup(t)
	if err := third.Slots.Deactivate(t.Context(), root, "CA"); err != nil {
		t.Fatal(err)
	}

	eventually(t, "the closed slot is named", func() bool {
		return strings.Contains(b.get("/backups").text(), "A new backup would lack 1 key. Closed there: CA.")
	})

	b.get("/backups").wants(t, http.StatusOK, "Download backup of node2") // the only one with the key
	if name := b.post("/on/node2/backups/file").header.Get("Content-Disposition"); !strings.Contains(name, "-node2-") {
		t.Errorf("the download is %q", name)
	}
	if page := b.get("/backups").body; strings.Count(page, `" checked>`) != 3 || !strings.Contains(page, `name="on-form" value="now"`) {
		t.Errorf("not all nodes are selected for a backup: %s", page)
	}

	b.follow(b.post("/backups", "on-form", "now", "on-page", "/backups", "on", "node2", "on", "node3")).
		wants(t, http.StatusOK, "-node2-", "-node3-", "1 key of slot CA")
	b.follow(b.post("/backups", "on-form", "now", "on-page", "/backups")).wants(t, http.StatusUnprocessableEntity, "Select at least one node")
	b.get("/on/node2/backups/drills").wants(t, http.StatusOK, "Run a drill on node2")

	auditor := first.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})
	for _, path := range []string{"/sync", "/sync?slot=CA", "/backups", "/backups/drills", "/backups/cards", "/escrow"} {
		page := auditor.get(path)
		if _, content, _ := strings.Cut(page.body, "<main"); page.status != http.StatusOK || strings.Contains(content, "<button") {
			t.Errorf("%s: status %d, or a button for somebody who may only view: %s", path, page.status, page.text())
		}
	}
}

// A slot is complete only if that is known, and a package is offered also for a node that is offline.
func TestCopiesOfASlot(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		second   coverage.Presence
		reported bool // node2 had the key when it last reported
		obstacle string
		mark     string
		offered  int
	}{
		{coverage.Present, true, "", "Complete", 0},
		{coverage.LeftOut, false, "", "Complete", 0},
		{coverage.Missing, false, "", "1 key missing", 1},
		{coverage.Removed, false, "", "1 key missing", 0},
		{coverage.NotExtractable, false, "sealed", "1 key missing", 0},
		{coverage.Incomplete, true, "", "1 key incomplete", 0},
		{coverage.Unknown, true, "", "Not confirmed", 0},
		{coverage.Unknown, false, "", "Not confirmed", 1},
		{coverage.SlotDown, false, "sealed", "Not confirmed", 0},
	} {
		v := pagetest.PlainSituation(2, 1, 1)
		k := &v.Coverage[0]
		k.Nodes = map[string]coverage.Presence{"node1": coverage.Present, "node2": c.second}

		k.Holders = []string{"node1"}
		v.State.Keys = map[string]map[string]model.Inventory{k.Slot: {}}
		for name, seat := range v.State.Slots[k.Slot].Seats {
			seat.Receiver = "statement"
			v.State.Slots[k.Slot].Seats[name] = seat
			report := model.Inventory{}
			if name == "node1" || c.reported {
				report = report.WithKey(k.Key.Fingerprint, model.Held{Fingerprint: k.Key.Fingerprint, Obstacle: c.obstacle})
			}
			v.State.Keys[k.Slot][name] = report
		}

		if s := v.Copies()[0]; s.Mark().Word != c.mark || s.Offer.Keys != c.offered {
			t.Errorf("%+v: %s, %+v", c, s.Mark().Word, s.Offer)
		}
	}
}
