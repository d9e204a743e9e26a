package pagetest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/apps"
	"github.com/keyferry/keyferry/node/status/situation"
)

// Evil is what somebody could call a slot, a key or a node in the hope of more.
const Evil = `"><script>alert(1)</script>'&{{.}}` + "`"

// PlainSituation is a cluster of so many nodes with so many slots and keys, in which all is well.
func PlainSituation(nodes, slots, keys int) *situation.Situation {
	now := time.Now()
	v := &situation.Situation{
		Now: now, Node: "node1", AdminOpen: true, ClockLimit: node.ClockLimit, CertificateEnds: now.Add(25 * 24 * time.Hour),
		State: &state.State{Cluster: model.Info{ID: "abcdefghij0123456789", Name: "ca-prod", Created: now.Add(-400 * 24 * time.Hour)},
			Nodes: map[string]model.Node{}, Slots: map[string]model.Slot{}, Keys: map[string]map[string]model.Inventory{}, Packages: map[string]model.Package{},
			Accounts: map[string]model.Account{}, Apps: map[string]model.App{}, Approvals: map[string]model.Approval{}, Acts: map[string]model.Act{},
			Invites: map[string]model.Invite{}},
		Status:  cluster.Status{Node: "node1", Role: "leader", Leader: "node1", Quorum: true},
		Modules: map[string]modules.Health{"softhsm": {Up: true, Since: now.Add(-time.Hour)}}, Seen: map[string]acts.Seen{}, AppWaits: map[string]string{},
		AppAgain: map[string]time.Time{},
	}
	v.State.Accounts["officer"] = model.Account{Name: "officer", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}
	v.State.Backup = model.Backup{Code: model.RecoveryCode{Public: []byte{1}, Owner: model.CertificateHash(nil), Set: now, By: "account/alice"},
		Runs: map[string][]model.BackupRun{}}
	for i := range nodes {
		name := fmt.Sprintf("node%d", i+1)
		v.State.Backup.Runs[name] = []model.BackupRun{{Target: "nas", Time: now.Add(-time.Hour), Good: now.Add(-time.Hour),
			File: "keyferry-ca-prod-" + name + ".tar", Size: 1 << 20}}
		v.State.Nodes[name] = model.Node{Name: name, Serial: "0123456789abcdef", PeerAddress: name + ".example:8443", WebURL: "https://" + name + ".example:8444",
			Version: "1.0", Protocol: model.Protocol, Status: model.Connected, Joined: now.Add(-time.Hour),
			Protector: []string{model.ByFile, model.ByPassphrase, model.ByTPM, model.ByCredential, ""}[i%5]}
		v.Seen[name] = acts.Seen{Answers: true, Last: now,
			Health: acts.Health{Node: name, Version: "1.0", Time: now, Admin: true, HoldsOwner: i == 0, Findings: &acts.PeerProblems{}},
			Clock:  acts.Clock{Known: true, Ahead: 20 * time.Millisecond}}
		if i < 5 {
			v.Status.Voters = append(v.Status.Voters, name)
		} else {
			v.Status.Standbys = append(v.Status.Standbys, name)
		}
	}
	for i := range slots {
		addSlot(v, fmt.Sprintf("Slot%02d", i+1), now)
	}
	for i := range keys {
		addKey(v, fmt.Sprintf("Slot%02d", i%slots+1), fmt.Sprintf("key-%03d", i+1), now)
	}
	v.Summary = coverage.Summarize(v.Coverage)
	BackUp(v.State)
	return v
}

// BackUp has the last backup of each node contain the guards and codes of s.
func BackUp(s *state.State) {
	for name, runs := range s.Backup.Runs {
		runs[0].Opens, runs[0].Guards, runs[0].Codes = catalog.Opens(s), catalog.Guards(s), catalog.Codes(s, name)
	}
}

func addSlot(v *situation.Situation, label string, now time.Time) {
	slot := model.Slot{Label: label, Created: now, RotateEvery: 45 * (len(v.Slots) % 3), Seats: map[string]model.Seat{}}
	for name := range v.State.Nodes {
		slot.Seats[name] = model.Seat{Node: name, Module: "softhsm", Serial: "fedcba9876543210", Mode: model.Generated, State: model.Active,
			Since: now.Add(-time.Hour), By: "account/alice", MinCode: 4, MaxCode: 255}
	}
	v.State.Slots[label] = slot
	v.Slots = append(v.Slots, slots.View{Label: label, Node: v.Node, Module: "softhsm", Serial: "fedcba9876543210", Mode: model.Generated, State: model.Active,
		Since: now.Add(-time.Hour), By: "node/node1", Keys: 3, Min: 4, Max: 255,
		Tried: now.Add(-time.Hour), CodeFacts: model.CodeFacts{CodeSince: now.Add(-40 * 24 * time.Hour), Opened: now.Add(-time.Hour), OpenedBy: "node/node1"}})
}

func addKey(v *situation.Situation, slot, label string, now time.Time) {
	k := coverage.KeyCoverage{Slot: slot, Key: coverage.KeyName{ID: fmt.Sprintf("c0ffee%02x", len(v.Coverage)), Label: label, Type: "EC P-384",
		Class: "private", Fingerprint: fmt.Sprintf("%064x", len(v.Coverage)+1)},
		Nodes: map[string]coverage.Presence{}, Reasons: map[string]string{}, Lacking: map[string]time.Time{}, Since: now.Add(-48 * time.Hour), Certs: 1}
	for name := range v.State.Nodes {
		k.Nodes[name] = coverage.Present
		k.Holders = append(k.Holders, name)
	}
	slices.Sort(k.Holders)
	v.Coverage = append(v.Coverage, k)
}

// Degraded lets go wrong what can.
func Degraded(v *situation.Situation) *situation.Situation {
	v.Status.Quorum, v.Status.Leader, v.Status.Role = false, "", "follower"
	v.Modules["softhsm"] = modules.Health{Err: errors.New("its process ended"), Since: v.Now.Add(-time.Minute)}
	v.AdminOpen, v.AdminRefused = false, errors.New("wrong code")
	v.CertificateEnds = v.Now.Add(3 * 24 * time.Hour)
	v.Tasks = []issuing.Task{{Slot: "Slot01", Label: "tls", Fingerprint: "0a", Ends: v.Now.Add(-time.Hour)},
		{Slot: "Slot01", Label: "root", Fingerprint: "0b", Ends: v.Now.AddDate(0, 0, 9)}, {Slot: "Slot01", Label: "new", Fingerprint: "0c"}}
	v.Seen["node2"] = acts.Seen{Last: v.Now.Add(-5 * time.Hour), Error: "connection refused"}
	v.Seen["node3"] = acts.Seen{Answers: true, Last: v.Now,
		Health: acts.Health{Time: v.Now.Add(-3 * time.Minute), Admin: true, Modules: []string{"luna"}, DiskFull: true,
			Overdue: []acts.Overdue{{What: acts.DueKeys, Name: "Slot01", Since: v.Now.Add(-time.Minute), Why: "the module answers with CKR_DEVICE_ERROR",
				Cause: acts.CauseHSM}}, Unlisted: map[string]int{"Slot01": 3}}, Clock: acts.Clock{Known: true, Ahead: -3 * time.Minute}}
	older := v.State.Nodes["node3"]
	older.Version, older.Protocol = "0.9", 7
	v.State.Nodes["node3"] = older
	for i := range v.Slots {
		s := &v.Slots[i]
		switch i % 3 {
		case 0:
			s.Mode, s.State, s.Reason, s.By = model.Manual, model.Down, "waits for its authentication code", ""
		case 1:
			s.State, s.Reason = model.Broken, "module softhsm is not running: its process ended"
		case 2:
			s.State, s.Reason, s.Loose, s.CodeRefused = model.Down, "the token refuses the stored code", 2, true
			s.Unsupported = 3
			s.CodeRefused = true
		}
		seat := v.State.Slots[s.Label].Seats["node3"]
		seat.State, seat.Reason = model.Down, "the token refuses the stored code"
		v.State.Slots[s.Label].Seats["node3"] = seat
	}
	all := []coverage.Presence{coverage.Missing, coverage.Differs, coverage.NotExtractable, coverage.SlotDown, coverage.Unknown,
		coverage.Removed, coverage.LeftOut}
	for i := range v.Coverage {
		k := &v.Coverage[i]
		k.Nodes["node2"], k.Reasons["node2"] = all[i%len(all)], "node2 is offline; it had the key when it was last seen"
		if k.Nodes["node2"] == coverage.Missing {
			k.Ways = map[string]coverage.WayState{"node2": coverage.WayGoing}
		}
		if k.Nodes["node2"] == coverage.Differs {
			k.Others = map[string]string{"node2": v.Coverage[0].Key.Fingerprint}
		}
		k.Lacking["node2"] = v.Now.Add(-time.Duration(i) * time.Hour)
		k.Holders, k.Alone = []string{"node1"}, true
		if k.Stays = k.Nodes["node2"] == coverage.NotExtractable; k.Stays && i > len(all) {
			k.Accepted = &model.Acceptance{Slot: k.Slot, Key: k.Key.Fingerprint, Nodes: k.Holders, Time: v.Now, By: "account/alice", Reason: Evil}
		}
	}
	v.Summary = coverage.Summarize(v.Coverage)
	return v
}

// WithCustody gives a slot custodians: its tokens have the code, are to take it, and wait in every way there is.
func WithCustody(v *situation.Situation, text string) *situation.Situation {
	if len(v.Slots) == 0 {
		return v
	}
	v.State.Custodians = map[string]model.Custodian{}
	p := model.Split{ID: "s1", Generation: 2, Threshold: 2, Created: v.Now, By: "account/alice"}
	for i, name := range []string{"alice", "bob", "carl"} {
		v.State.Accounts[name] = model.Account{Name: name, FullName: text, Roles: []model.RoleGrant{{Role: model.CryptoUser}}}
		if name != "carl" {
			v.State.Custodians[name] = model.Custodian{Key: "k", Created: v.Now, Changed: v.Now}
		}
		p.Shares = append(p.Shares, model.Share{Account: name, Index: i + 1, Key: "k"})
	}
	v.State.Accounts["dora"] = model.Account{Name: "dora", Roles: []model.RoleGrant{{Role: model.CryptoUser}}}
	last := &v.Slots[len(v.Slots)-1]
	slot := v.State.Slots[last.Label]
	for name, seat := range slot.Seats {
		p.Nodes = append(p.Nodes, name)
		seat.Mode, seat.State, seat.Generation = model.Shared, model.Down, 2
		slot.Seats[name] = seat
		s := v.Seen[name]
		s.Health.Needs = []acts.ShareNeed{{Slot: last.Label, Purpose: acts.ForOpening, Have: 1, Threshold: 2, Until: v.Now.Add(10 * time.Minute)}}
		v.Seen[name] = s
	}
	slices.Sort(p.Nodes)
	slot.Custody = []model.Split{p}
	last.Mode, last.State, last.Reason = model.Shared, model.Down, "waits for its custodians"
	v.State.Slots[last.Label] = slot
	v.Needs = []acts.ShareNeed{
		{Slot: last.Label, Purpose: acts.ForOpening, Have: 0, Threshold: 2},
		{Slot: last.Label, Purpose: acts.ForReplacing, Request: "r1", Have: 1, Threshold: 2, Until: v.Now.Add(time.Minute), Detail: text, By: "account/alice"},
		{Slot: last.Label, Purpose: acts.ForSwitching, Threshold: 2},
	}
	return v
}

// WithHistory gives a cluster packages, applications, invitations and an audit trail.
func WithHistory(v *situation.Situation, count int, text string) *situation.Situation {
	for i := range count {
		id := fmt.Sprintf("%032x", i+1)
		p := model.Package{ID: id, Slot: "Slot01", Source: "node1", Receivers: []string{"node2"}, Keys: []string{"a", "b"},
			SHA256: fmt.Sprintf("%064x", i+1), Size: 8571,
			Created: v.Now.Add(-time.Duration(i) * time.Hour), Expires: v.Now.Add(time.Duration(24-i) * time.Hour), By: "account/alice",
			Receipts: map[string]model.Receipt{}}
		switch i % 3 {
		case 1:
			p.Receipts["node2"] = model.Receipt{Node: "node2", Time: v.Now, Imported: 2}
		case 2:
			p.Receipts["node2"] = model.Receipt{Node: "node2", Time: v.Now, Imported: 1, Conflicts: 1}
		}
		v.State.Packages[id] = p
		name := fmt.Sprintf("app%d", i+1)
		v.State.Apps[name] = model.App{Name: name, Slots: []string{"Slot01"}, Nodes: []string{},
			Restart: model.Restart{Kind: []string{"none", "command", "systemd", "kubernetes", "webhook"}[i%5], Target: text},
			After:   []string{text}, Delivery: []model.Delivery{{}, {Kind: model.DeliverFile, Owner: text, Group: text, Mode: model.ModeGroup, Manual: true},
				{Kind: model.DeliverStdin}}[i%3],
			Runs: map[string]model.Run{"node1": {Time: v.Now, OK: i%2 == 0, Detail: text, Reason: text, Did: text, Took: 700 * i, Try: 1 + i%4, Tries: 4}}}
		if i%3 == 1 {
			v.AppWaits[name], v.AppAgain[name] = text, v.Now.Add(time.Minute)
		} else {
			v.AppHolds = map[string]map[string]apps.Hold{name: {"node1": {Cause: text}, "node2": {Cause: text, Remedy: text}}}
		}
		v.State.Approvals[id] = model.Approval{ID: id, Hash: fmt.Sprintf("%064x", i), Kind: "node.remove", Act: "node.remove", Object: "node/" + text, Node: "node2",
			Data: []byte(`{"node":"node9"}`), Asker: model.Actor{Kind: model.ByConsole, Name: "root"}, Created: v.Now, Expires: v.Now.Add(time.Hour),
			State: model.ApprovalWaiting}
		v.State.Invites[fmt.Sprintf("%064x", i+1)] = model.Invite{Hash: fmt.Sprintf("%064x", i+1), Expires: v.Now.Add(time.Hour), By: "account/alice"}
	}
	v.Audit = audit.AuditStatus{First: 1, Last: uint64(12*count - 1), Entries: 12*count - 1, CheckedFrom: 1, CheckedTo: uint64(12*count - 3), Damage: text,
		SignError: text, Alerts: count,
		Signed: []audit.AuditSigned{{Node: "node1", Seq: 7, Time: v.Now}, {Node: "node2"}, {Node: "node3", Seq: 5, Error: text}},
		Syslog: audit.SyslogStatus{Address: text, Waiting: count, Since: v.Now, Sent: 7, Error: text, ErrorTime: v.Now}}
	actor := model.Actor{Kind: model.ByAccount, Name: "alice"}
	for i := range 4 * count {
		act := fmt.Sprintf("act%d", i)
		object := "slot/" + text
		addEntry(v, model.Entry{Actor: actor, Act: "slot.activate", Object: object, Result: model.Started, ActID: act})
		addEntry(v, model.Entry{Actor: model.Actor{Kind: model.ByNode, Name: "node2"}, Act: "something.new", Object: object, Result: model.Done, Detail: text})
		if i == 0 {
			v.State.Acts[act] = model.Act{ID: act}
			continue
		}
		addEntry(v, model.Entry{Actor: actor, Act: "slot.activate", Object: object, Result: []string{model.Done, model.Refused, model.Failed}[i%3], Detail: text,
			ActID: act, Alert: []string{"", "", model.AlertDenied, text}[i%4]})
	}
	return v
}

func addEntry(v *situation.Situation, e model.Entry) {
	e.Seq, e.Node, e.Time = uint64(len(v.State.Audit)+1), "node1", v.Now.Add(time.Duration(len(v.State.Audit))*time.Minute-10*time.Hour)
	v.State.Audit = append(v.State.Audit, e)
}

// WithHostile puts a text wherever somebody else has chosen one.
func WithHostile(v *situation.Situation, text string) *situation.Situation {
	v.State.Cluster.Name = text
	v.Tasks = []issuing.Task{{Slot: text, Label: text, Fingerprint: text, Ends: v.Now}, {Slot: text, Label: text, Fingerprint: text},
		{Slot: text, Label: text, Fingerprint: text}}
	for i := range v.Coverage {
		v.Coverage[i].Slot, v.Coverage[i].Key.Label, v.Coverage[i].Key.Type = text, text, text
		v.Coverage[i].Reasons["node1"] = text
	}
	for i := range v.Slots {
		v.Slots[i].Label, v.Slots[i].Reason, v.Slots[i].By, v.Slots[i].Serial, v.Slots[i].Module = text, text, text, text, text
	}
	slots := map[string]model.Slot{}
	for _, s := range v.State.Slots {
		s.Label = text
		for name, seat := range s.Seats {
			seat.Serial, seat.Module, seat.Reason = text, text, text
			s.Seats[name] = seat
		}
		slots[text] = s
	}
	v.State.Slots = slots
	for name, n := range v.State.Nodes {
		n.Version, n.PeerAddress = text, text
		v.State.Nodes[name] = n
		s := v.Seen[name]
		s.Error = text
		v.Seen[name] = s
	}
	for id, p := range v.State.Packages {
		p.Slot, p.By = text, text
		v.State.Packages[id] = p
	}
	v.Modules[text] = modules.Health{Err: errors.New(text)}
	return v
}
