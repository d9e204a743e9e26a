package fsm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// What is malformed is refused before it is proposed, with a message that names it.
func TestValidate(t *testing.T) {
	long := strings.Repeat("x", 100_000)
	node := func(change func(*model.Node)) *commands.SetNode {
		n := testNode("node1")
		change(&n)
		return &commands.SetNode{Node: n}
	}
	seat := func(change func(*model.Seat)) *commands.PutSeat {
		s := testSeat("100")
		change(&s)
		return &commands.PutSeat{Slot: "payments", Seat: s}
	}
	datum := func(change func(*model.Datum)) *commands.ReportData {
		d := testDatum("1")
		change(&d)
		return &commands.ReportData{Slot: "payments", Put: map[string]model.Datum{testInvite(1): d}}
	}
	held := func(change func(*model.Held)) *commands.ReportKeys {
		h := testHeld("key-1")
		change(&h)
		return &commands.ReportKeys{Slot: "payments", Put: []model.Held{h}}
	}
	pkg := func(change func(*model.Package)) *commands.RecordPackage {
		p := testPackage("pkg-1", "node2")
		change(&p)
		return &commands.RecordPackage{Package: p}
	}
	app := func(change func(*model.App)) *commands.PutApp {
		a := model.App{Name: "ejbca", Slots: []string{"payments"}, Restart: model.Restart{Kind: model.RestartSystemd, Target: "ejbca.service"}}
		change(&a)
		return &commands.PutApp{App: a}
	}
	restart := func(kind, target string) *commands.PutApp {
		return app(func(a *model.App) { a.Restart = model.Restart{Kind: kind, Target: target} })
	}
	deliver := func(d model.Delivery) *commands.PutApp { return app(func(a *model.App) { a.Delivery = d }) }
	for name, cmd := range map[string]commands.Command{
		"cluster id":                &commands.CreateCluster{ID: "C 1", Name: "x", Owner: identityOf("owner").Raw, Node: testNode("node1")},
		"cluster without a name":    &commands.CreateCluster{ID: "c1", Owner: identityOf("owner").Raw, Node: testNode("node1")},
		"owner is no certificate":   &commands.CreateCluster{ID: "c1", Name: "x", Owner: []byte("x"), Node: testNode("node1")},
		"owner is long":             &commands.CreateCluster{ID: "c1", Name: "x", Owner: []byte(long), Node: testNode("node1")},
		"node name in capitals":     node(func(n *model.Node) { n.Name = "Node1" }),
		"node name with a hyphen":   node(func(n *model.Node) { n.Name = "-node" }),
		"node name is long":         node(func(n *model.Node) { n.Name = strings.Repeat("n", 64) }),
		"node name is a path":       node(func(n *model.Node) { n.Name = "../x" }),
		"address without a port":    node(func(n *model.Node) { n.PeerAddress = "node1" }),
		"address without a host":    node(func(n *model.Node) { n.PeerAddress = ":8441" }),
		"address with port 0":       node(func(n *model.Node) { n.PeerAddress = "node1:0" }),
		"address with a line end":   node(func(n *model.Node) { n.PeerAddress = "node\n1:80" }),
		"console over http":         node(func(n *model.Node) { n.WebURL = "http://node1" }),
		"console with a password":   node(func(n *model.Node) { n.WebURL = "https://u:p@node1" }),
		"protocol 0":                node(func(n *model.Node) { n.Protocol = 0 }),
		"identity is none":          node(func(n *model.Node) { n.Identity = []byte("x") }),
		"identity is long":          node(func(n *model.Node) { n.Identity = []byte(long) }),
		"key of another":            node(func(n *model.Node) { n.Key = testNode("node2").Key }),
		"version with an escape":    node(func(n *model.Node) { n.Version = "1\x1b[0m" }),
		"invite hash":               &commands.AddInvite{Hash: "abc", Seconds: 3600},
		"invite for no time":        &commands.AddInvite{Hash: testInvite(1)},
		"invite for a week":         &commands.AddInvite{Hash: testInvite(1), Seconds: 7 * 24 * 3600},
		"invite for a bad name":     &commands.AddInvite{Hash: testInvite(1), Node: "A", Seconds: 3600},
		"invite removed":            &commands.RemoveInvite{Hash: "x"},
		"admission":                 &commands.AdmitNode{Invite: "x", Node: testNode("node1")},
		"replaced identity":         &commands.ReplaceIdentity{Identity: []byte("x")},
		"status":                    &commands.ConnectNode{Status: "gone"},
		"status not for reports":    &commands.ConnectNode{Status: model.Initializing},
		"removed node":              &commands.RemoveNode{},
		"trust in oneself":          &commands.SetTrust{Trusting: "node1", Trusted: "node1", Trust: true},
		"trust without a name":      &commands.SetTrust{Trusting: "node1"},
		"label is empty":            &commands.RemoveSeat{Node: "node1"},
		"label is 33 bytes":         &commands.PutSeat{Slot: strings.Repeat("ä", 16) + "x", Seat: testSeat("1")},
		"label ends with a space":   &commands.PutSeat{Slot: "payments ", Seat: testSeat("1")},
		"label is no text":          &commands.PutSeat{Slot: "a\xffb", Seat: testSeat("1")},
		"label has a tab":           &commands.PutSeat{Slot: "a\tb", Seat: testSeat("1")},
		"seat without a serial":     seat(func(s *model.Seat) { s.Serial = "" }),
		"seat without a module":     seat(func(s *model.Seat) { s.Module = "" }),
		"seat mode":                 seat(func(s *model.Seat) { s.Mode = "auto" }),
		"seat state":                seat(func(s *model.Seat) { s.State = "up" }),
		"seat reason":               seat(func(s *model.Seat) { s.Reason = long }),
		"seat receiver":             seat(func(s *model.Seat) { s.Receiver = long }),
		"seat receiver for RSA":     seat(func(s *model.Seat) { s.ReceiverRSA = long }),
		"seat schemes":              &commands.ReportSeat{Slot: "payments", State: model.Active, Wrapping: model.Wrapping{Sends: "a\nb"}},
		"seat code range":           seat(func(s *model.Seat) { s.MinCode, s.MaxCode = 9, 8 }),
		"seat code below 0":         seat(func(s *model.Seat) { s.MinCode = -1 }),
		"rotation of 11 years":      &commands.SetRotation{Slot: "payments", Days: 4000},
		"sync in no way":            &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: "magic"}},
		"sync without a way":        &commands.SetSync{Slot: "payments"},
		"sync of unknown keys":      &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic, Types: []string{"DSA"}}},
		"sync of less than none":    &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic, Most: -1}},
		"sync with nodes twice":     &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node1"}}},
		"sync seals by hand":        &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByHand, Seal: true}},
		"sync of a new slot":        &commands.PutSeat{Slot: "payments", Seat: testSeat("1"), Sync: "magic"},
		"release of nothing":        &commands.ReleaseKeys{Slot: "payments", Nodes: []string{"node2"}},
		"release to nobody":         &commands.ReleaseKeys{Slot: "payments", Keys: []string{"key-1"}},
		"release of no print":       &commands.ReleaseKeys{Slot: "payments", Keys: []string{" "}, Nodes: []string{"node2"}},
		"restore on no node":        &commands.RestoreKeys{Slot: "payments", Keys: []string{"key-1"}},
		"restore of all keys":       &commands.RestoreKeys{Slot: "payments", Node: "node1", Keys: make([]string, model.MaxPackageKeys+1)},
		"refusal without a word":    &commands.RefusePackage{Package: "pkg-1", Reason: "a\nb"},
		"accepted without a reason": &commands.AcceptKey{Slot: "payments", Key: "key-1", Label: "ca-2026", Reason: " "},
		"accepted without a key":    &commands.AcceptKey{Slot: "payments", Reason: "on purpose"},
		"reported without a key":    &commands.ReportKeyAgain{Slot: "payments"},
		"order without a key":       &commands.DestroyKey{Slot: "payments", Label: "ca-2026"},
		"order with a long reason":  &commands.DestroyKey{Slot: "payments", Key: "key-1", Reason: long},
		"destroyed with a long why": &commands.ReportDestroyed{Slot: "payments", Key: "key-1", Problem: long},
		"refusal of no package":     &commands.RefusePackage{Reason: "no"},
		"rotation backwards":        &commands.SetRotation{Slot: "payments", Days: -1},
		"protector is unknown":      node(func(n *model.Node) { n.Protector = "prayer" }),
		"code from the year 1":      &commands.ReportSeat{Slot: "payments", State: model.Active, CodeFacts: model.CodeFacts{CodeSince: time.Time{}.Add(time.Hour)}},
		"opened by two lines":       &commands.ReportSeat{Slot: "payments", State: model.Active, CodeFacts: model.CodeFacts{OpenedBy: "a\nb"}},
		"reported state":            &commands.ReportSeat{Slot: "payments", State: "up"},
		"key fingerprint":           held(func(h *model.Held) { h.Fingerprint = "" }),
		"key class":                 held(func(h *model.Held) { h.Class = "public" }),
		"key type":                  held(func(h *model.Held) { h.Type = "" }),
		"key id":                    held(func(h *model.Held) { h.ID = "abc" }),
		"key id is long":            held(func(h *model.Held) { h.ID = strings.Repeat("ab", model.MaxKeyID) }),
		"key label":                 held(func(h *model.Held) { h.Label = long }),
		"key label is no text":      held(func(h *model.Held) { h.Label = "\xff" }),
		"key certificates":          held(func(h *model.Held) { h.Certificates = -1 }),
		"certificates in disorder":  held(func(h *model.Held) { h.Certs = model.Certs(strings.Repeat("b", 24) + " " + strings.Repeat("a", 24)) }),
		"certificates in capitals":  held(func(h *model.Held) { h.Certs = model.Certs(strings.Repeat("B", 24)) }),
		"digest of certificates":    held(func(h *model.Held) { h.Certs = "ce" }),
		"no digest of any":          held(func(h *model.Held) { h.Certs = "" }),
		"digest of none":            held(func(h *model.Held) { h.Certificates = 0 }),
		"too many keys":             &commands.ReportKeys{Slot: "payments", Put: make([]model.Held, model.MaxReport+1)},
		"removed key":               &commands.ReportKeys{Slot: "payments", Remove: []string{"\n"}},
		"loose objects":             &commands.ReportKeys{Slot: "payments", Loose: -1},
		"data without a name":       &commands.ReportData{Slot: "payments", Put: map[string]model.Datum{"": testDatum("1")}},
		"data of no value":          datum(func(d *model.Datum) { d.Digest = "" }),
		"data with an obstacle":     datum(func(d *model.Datum) { d.Obstacle = "it is too large" }),
		"data digest":               datum(func(d *model.Datum) { d.Digest = "ab" }),
		"data label of two lines":   datum(func(d *model.Datum) { d.Label = "a\nb" }),
		"data label is long":        datum(func(d *model.Datum) { d.Label = long }),
		"data size":                 datum(func(d *model.Datum) { d.Size = -1 }),
		"data that is gone":         &commands.ReportData{Slot: "payments", Remove: []string{"x"}},
		"too many data objects":     &commands.ReportData{Slot: "payments", Remove: slices.Repeat([]string{testInvite(1)}, model.MaxData+1)},
		"data by hand":              &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByHand, Data: true}},
		"data on approval":          &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.OnApproval, Data: true}},
		"package without receiver":  pkg(func(p *model.Package) { p.Receivers = nil }),
		"package receiver twice":    pkg(func(p *model.Package) { p.Receivers = []string{"node2", "node2"} }),
		"package without keys":      pkg(func(p *model.Package) { p.Keys = nil }),
		"package of all keys":       pkg(func(p *model.Package) { p.Keys = make([]string, model.MaxPackageKeys+1) }),
		"package key":               pkg(func(p *model.Package) { p.Keys = []string{" "} }),
		"package hash":              pkg(func(p *model.Package) { p.SHA256 = strings.Repeat("AB", 32) }),
		"package size":              pkg(func(p *model.Package) { p.Size = 0 }),
		"package expiry":            pkg(func(p *model.Package) { p.Expires = time.Time{} }),
		"package for ever":          pkg(func(p *model.Package) { p.Expires = epoch.AddDate(8000, 0, 0) }),
		"receipt count":             &commands.RecordReceipt{Package: "pkg-1", Receipt: model.Receipt{Imported: -1}},
		"brought receipt count":     &commands.BringReceipt{Package: "pkg-1", Slot: "payments", Receipt: model.Receipt{Node: "node2", Failed: -1}},
		"brought receipt of nobody": &commands.BringReceipt{Package: "pkg-1", Slot: "payments"},
		"brought receipt, no slot":  &commands.BringReceipt{Package: "pkg-1", Receipt: model.Receipt{Node: "node2"}},
		"brought statement":         &commands.BringReceipt{Package: "pkg-1", Slot: "payments", Receipt: model.Receipt{Node: "node2", Statement: long}},
		"package header hash":       pkg(func(p *model.Package) { p.Head = "x" }),
		"receipt statement":         &commands.RecordReceipt{Package: "pkg-1", Receipt: model.Receipt{Statement: long}},
		"receipt of what is lost":   &commands.RecordReceipt{Package: "pkg-1", Receipt: model.Receipt{Unkept: strings.Repeat("x", model.MaxUnkept+1)}},
		"account name":              &commands.PutAccount{Name: "Anna", Hash: testHash, New: true},
		"account role":              &commands.PutAccount{Name: "anna", Hash: testHash, Roles: []model.RoleGrant{{Role: "administrator"}}, New: true},
		"account with a password":   &commands.PutAccount{Name: "anna", Hash: "secret", New: true},
		"account role twice": &commands.PutAccount{Name: "anna",
			Roles: []model.RoleGrant{{Role: model.CryptoUser, Slots: []string{"a"}}, {Role: model.CryptoUser, Slots: []string{"b"}}}},
		"account officer of slots": &commands.PutAccount{Name: "anna", Roles: []model.RoleGrant{{Role: model.SecurityOfficer, Slots: []string{"a"}}}},
		"account auditor of slots": &commands.PutAccount{Name: "anna", Roles: []model.RoleGrant{{Role: model.Auditor, Slots: []string{"a"}}}},
		"account slot twice":       &commands.PutAccount{Name: "anna", Roles: []model.RoleGrant{{Role: model.CryptoUser, Slots: []string{"a", "a"}}}},
		"account slot":             &commands.PutAccount{Name: "anna", Roles: []model.RoleGrant{{Role: model.CryptoUser, Slots: []string{model.AnySlot}}}},
		"account full name":        &commands.PutAccount{Name: "anna", FullName: "Anna\n"},
		"account long name":        &commands.PutAccount{Name: "anna", FullName: strings.Repeat("a", model.MaxFullName+1)},
		"account hash with roles":  &commands.PutAccount{Name: "anna", Hash: testHash},
		"account made temporary":   &commands.PutAccount{Name: "anna", Temporary: true},
		"own password":             &commands.SetPassword{Hash: "secret"},
		"another's password":       &commands.ResetPassword{Name: "anna", Hash: "secret"},
		"another's name":           &commands.ResetPassword{Name: "Anna", Hash: testHash},
		"act slot":                 &commands.BeginAct{ID: "x", Act: "a", Object: "o", Slot: model.AnySlot, Permission: model.MayActivate},
		"act by everyone's right":  &commands.BeginAct{ID: "x", Act: "a", Object: "o", Permission: model.MayEndAct},
		"account with bcrypt":      &commands.PutAccount{Name: "anna", Hash: "$2a$10$abc", New: true},
		"app name":                 app(func(a *model.App) { a.Name = "EJBCA" }),
		"app slot twice":           app(func(a *model.App) { a.Slots = []string{"a", "a"} }),
		"app node":                 app(func(a *model.App) { a.Nodes = []string{"*"} }),
		"restart kind":             restart("shell", "x"),
		"restart without a target": restart(model.RestartCommand, ""),
		"restart none with one":    restart(model.RestartNone, "x"),
		"restart by a path":        restart(model.RestartCommand, "../../bin/sh"),
		"restart with arguments":   restart(model.RestartCommand, "sh -c"),
		"restart with an option":   restart(model.RestartSystemd, "--help"),
		"restart of a dot file":    restart(model.RestartCommand, ".profile"),
		"restart with a line end":  restart(model.RestartCommand, "ok\n"),
		"restart of a dotted hook": restart(model.RestartWebhook, "a.b"),
		"restart by a URL":         restart(model.RestartWebhook, "https://example.com"),
		"workload without a kind":  restart(model.RestartKubernetes, "prod:pki/ejbca"),
		"workload of a bad kind":   restart(model.RestartKubernetes, "prod:pki/secret/ejbca"),
		"workload with a path":     restart(model.RestartKubernetes, "prod:pki/deployment/../x"),
		"workload with a query":    restart(model.RestartKubernetes, "prod:pki/deployment/a?b"),
		"delivery kind":            deliver(model.Delivery{Kind: "environment"}),
		"delivery mode":            deliver(model.Delivery{Kind: model.DeliverFile, Mode: "0444"}),
		"delivery owner":           deliver(model.Delivery{Kind: model.DeliverFile, Owner: "../root"}),
		"delivery group":           deliver(model.Delivery{Kind: model.DeliverFile, Group: "a b"}),
		"delivery owner on stdin": app(func(a *model.App) {
			a.Restart, a.Delivery = model.Restart{Kind: model.RestartCommand, Target: "x"}, model.Delivery{Kind: model.DeliverStdin, Owner: "root"}
		}),
		"delivery to a unit":       deliver(model.Delivery{Kind: model.DeliverStdin}),
		"manual code undelivered":  deliver(model.Delivery{Kind: model.DeliverNone, Manual: true}),
		"mode without delivery":    deliver(model.Delivery{Mode: model.ModeOwner}),
		"after itself":             app(func(a *model.App) { a.After = []string{"ejbca"} }),
		"after one twice":          app(func(a *model.App) { a.After = []string{"b", "b"} }),
		"after a bad name":         app(func(a *model.App) { a.After = []string{"B"} }),
		"after many":               app(func(a *model.App) { a.After = make([]string, model.MaxAfter+1) }),
		"run reason":               &commands.ReportRun{App: "ejbca", Run: model.Run{Reason: long}},
		"run of a day and more":    &commands.ReportRun{App: "ejbca", Run: model.Run{Took: model.MaxRunTook + 1}},
		"run try 5 of 4":           &commands.ReportRun{App: "ejbca", Run: model.Run{Try: 5, Tries: 4}},
		"run detail":               &commands.ReportRun{App: "ejbca", Run: model.Run{Detail: long}},
		"act id":                   &commands.BeginAct{Act: "a", Object: "o", Permission: model.MayView},
		"act without an object":    &commands.BeginAct{ID: "x", Act: "a", Permission: model.MayView},
		"act by a node's right":    &commands.BeginAct{ID: "x", Act: "a", Object: "o", Permission: model.MayReport},
		"act to make a cluster":    &commands.BeginAct{ID: "x", Act: "a", Object: "o", Permission: model.MayCreateCluster},
		"act by no right":          &commands.BeginAct{ID: "x", Act: "a", Object: "o", Permission: "fly"},
		"act that ends as started": &commands.EndAct{ID: "x", Result: model.Started},
	} {
		t.Run(name, func(t *testing.T) {
			err := cmd.Validate()
			wantCode(t, err, model.Invalid)
			if len(err.Error()) > 600 {
				t.Errorf("the message has %d bytes", len(err.Error()))
			}
		})
	}
	for _, target := range []string{"restart-ejbca", "ejbca.sh", "_x"} {
		if err := restart(model.RestartCommand, target).Validate(); err != nil {
			t.Errorf("%q is refused: %v", target, err)
		}
	}
	for _, a := range []model.Actor{{Kind: "account", Name: "A"}, {Kind: "console", Name: ""}, {Kind: "node", Name: "a b"}, {Kind: "", Name: "x"},
		{Kind: "root", Name: "root"}} {
		wantCode(t, a.Validate(), model.Invalid)
	}
}

// A command that is valid in its parts may still be too large for the log.
func TestCommandSize(t *testing.T) {
	c := &commands.ReportKeys{Slot: "payments"}
	for range model.MaxReport {
		h := testHeld(strings.Repeat("f", 128))
		h.Obstacle = strings.Repeat("x", model.MaxText)
		c.Put = append(c.Put, h)
	}
	if err := c.Validate(); err != nil {
		t.Fatal(err)
	}
	_, err := commands.EncodeLogEntry(c, model.Meta{Time: epoch, Node: "node1", Actor: daemon1})
	wantCode(t, err, model.Invalid)
}

// TestFieldOf: the error says which field is to blame, whatever its text is.
func TestFieldOf(t *testing.T) {
	app := func(name string, r model.Restart) error {
		return (&commands.PutApp{App: model.App{Name: name, Restart: r}}).Validate()
	}
	for want, err := range map[string]error{
		"name":   app("no spaces", model.Restart{Kind: model.RestartNone}),
		"target": app("ca", model.Restart{Kind: model.RestartSystemd, Target: "a b"}),
		"":       app("ca", model.Restart{Kind: "magic"}),
		"days":   model.About("days", model.Errorf(model.Invalid, "too long")),
	} {
		if got := model.FieldOf(err); err == nil || got != want {
			t.Errorf("%v is about the field %q, want %q", err, got, want)
		}
		if e := model.AsError(err); model.FieldOf(e) != want || e.Message != err.Error() {
			t.Errorf("AsError: %q, field %q", e.Message, model.FieldOf(e))
		}
	}
}
