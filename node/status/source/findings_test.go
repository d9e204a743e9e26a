package source

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/apps"
	"github.com/keyferry/keyferry/node/status/situation"
)

// canary is the label of every key, and is in the text of every error.
const canary = "CANARY"

// twoNodes is a cluster whose nodes both have a key in the open slot ca, as node1 sees it.
func twoNodes() *situation.Situation {
	now := time.Now()
	s := &state.State{
		Nodes: map[string]model.Node{},
		Slots: map[string]model.Slot{"ca": {Label: "ca", Seats: map[string]model.Seat{}}},
		Keys:  map[string]map[string]model.Inventory{"ca": {}},
	}
	v := &situation.Situation{Now: now, Node: "node1", State: s, Status: cluster.Status{Quorum: true}, AdminOpen: true, Seen: map[string]acts.Seen{},
		Modules: map[string]modules.Health{"hsm": {Up: true}}, Slots: []slots.View{{Label: "ca", Module: "hsm", Mode: model.Manual, State: model.Active}}}
	for _, name := range []string{"node1", "node2"} {
		s.Nodes[name] = model.Node{Name: name, Protocol: model.Protocol, Status: model.Connected, WebURL: "https://" + name}
		s.Slots["ca"].Seats[name] = model.Seat{Node: name, Serial: name, Mode: model.Manual, State: model.Active}
		s.Keys["ca"][name] = model.Inventory{Reported: now}.WithKeys(map[string]model.Held{"ab": {Fingerprint: "ab", Label: canary, Extractable: true}})
		v.Seen[name] = acts.Seen{Answers: true}
	}
	return v
}

func compareKeys(v *situation.Situation) *situation.Situation {
	v.Coverage = coverage.Of(v.State, func(name string) acts.Seen { return v.Seen[name] }, v.Now)
	v.Summary = coverage.Summarize(v.Coverage)
	return v
}

type change func(*situation.Situation)

func seat(state model.SeatState) change {
	return func(v *situation.Situation) {
		v.State.Slots["ca"].Seats["node2"] = model.Seat{Node: "node2", Serial: "node2", Mode: model.Manual, State: state, Reason: canary}
	}
}

func offline(v *situation.Situation)    { v.Seen["node2"] = acts.Seen{Error: canary} }
func noMajority(v *situation.Situation) { v.Status.Quorum = false }
func closedHere(v *situation.Situation) { v.Slots[0].State = model.Down }
func lacksKey(v *situation.Situation) {
	v.State.Keys["ca"]["node2"] = v.State.Keys["ca"]["node2"].WithKeys(nil)
}
func adminShut(v *situation.Situation) { v.AdminOpen = false }
func diskFull(v *situation.Situation) {
	v.Seen["node2"] = acts.Seen{Answers: true, Health: acts.Health{DiskFull: true}}
}
func moduleDown(v *situation.Situation) { v.Modules["hsm"] = modules.Health{Err: errors.New(canary)} }
func expires(v *situation.Situation) {
	v.Tasks = []issuing.Task{{Slot: "ca", Label: canary, Fingerprint: "ab", Ends: v.Now.Add(time.Hour)}, {Slot: "ca", Label: canary, Fingerprint: "cd"}}
}
func expiryUnknown(v *situation.Situation) {
	v.UnknownExpiry = []situation.UnknownExpiry{{Slot: "ca", Label: canary, Fingerprint: "ab"}, {Slot: "ca", Label: canary, Fingerprint: "ef", Unreadable: true}}
}
func request(v *situation.Situation) {
	v.State.Approvals = map[string]model.Approval{"r1": {ID: "r1", Act: "key.destroy", Object: "key/" + canary, Detail: canary, Asker: model.Actor{Name: "alice"},
		State: model.ApprovalWaiting, Expires: v.Now.Add(time.Hour)}}
}

func after(changes ...change) *situation.Situation {
	v := twoNodes()
	for _, c := range changes {
		c(v)
	}
	return compareKeys(v)
}

func find(t *testing.T, v *situation.Situation, kind string) notify.Problem {
	t.Helper()
	found := observe(v, true, nil).Found
	i := slices.IndexFunc(found, func(f notify.Problem) bool { return f.Kind == kind })
	if i < 0 {
		t.Fatalf("no %s in %+v", kind, found)
	}
	return found[i]
}

// A recipient of urgent problems learns of a key that no node can use. Only one that may get labels learns its name.
func TestUnusableKeyIsUrgent(t *testing.T) {
	onlyOnNode2 := func(v *situation.Situation) { v.State.Keys["ca"]["node1"] = v.State.Keys["ca"]["node1"].WithKeys(nil) }
	f := find(t, after(onlyOnNode2, offline), "keys_unusable")
	if f.Severity != situation.Bad || f.Wording.Text != "No node can use some keys of slot ca." || !strings.Contains(f.Labeled.Text, canary) {
		t.Errorf("%+v", f)
	}

	open := []model.Notice{{ID: f.ID, Kind: f.Kind, Subject: f.Subject}}
	if s := observe(after(onlyOnNode2, seat(model.Down)), true, open); len(s.Over) > 0 {
		t.Errorf("it ends while the slot is still closed: %+v", s)
	}
	if s := observe(after(onlyOnNode2), true, open); len(s.Over) != 1 {
		t.Errorf("it does not end: %+v", s)
	}
}

// Each problem leaves the status page in the hidden situation, and is over only in the healthy one.
func TestHiddenIsNotOver(t *testing.T) {
	for _, c := range []struct {
		kind   string
		begins change
		hidden []change
	}{
		{"slot_closed", seat(model.Down), []change{seat(model.Down), offline}},
		{"slot_closed", seat(model.Down), []change{seat(model.Broken)}},
		{"slot_closed", seat(model.Down), []change{noMajority}},
		{"slot_broken", seat(model.Broken), []change{seat(model.Down)}},
		{"disk_full", diskFull, []change{offline}},
		{"keys_missing", lacksKey, []change{lacksKey, offline}},
		{"keys_missing", lacksKey, []change{lacksKey, seat(model.Down)}},
		{"admin_token_closed", adminShut, []change{adminShut, moduleDown}},
		{"certificate_expires", expires, []change{expiryUnknown}},
		{"module_down", moduleDown, []change{func(v *situation.Situation) { v.Removed = v.Now }}},
		{"module_down", moduleDown, []change{func(v *situation.Situation) { v.Node = "node2" }}},
		{notify.KindApproval, request, []change{noMajority}},
	} {
		f := find(t, after(c.begins), c.kind)
		open := []model.Notice{{ID: f.ID, Kind: f.Kind, Node: f.Node, Subject: f.Subject}}
		if s := observe(after(c.hidden...), true, open); len(s.Over) > 0 || slices.ContainsFunc(s.Found, func(g notify.Problem) bool { return g.ID == f.ID }) {
			t.Errorf("%s is not hidden: %+v", c.kind, s)
		}
		if s := observe(after(), true, open); len(s.Over) != 1 {
			t.Errorf("%s does not end: %+v", c.kind, s)
		}
	}
}

// A node that is offline with all keys does not keep a gap open that another node has closed.
func TestGapEndsBesideAnOfflineNode(t *testing.T) {
	f := find(t, after(lacksKey), "keys_missing")
	if s := observe(after(offline), true, []model.Notice{{ID: f.ID, Kind: f.Kind}}); len(s.Over) != 1 {
		t.Errorf("%+v", s)
	}
}

// Only the leader reports an expiry. But a notice that an earlier version has stored names a witness, which is still asked about its end.
func TestExpiryWithAWitness(t *testing.T) {
	found := find(t, after(expires), "certificate_expires")
	if found.Witness != "" {
		t.Errorf("a new notice has a witness: %+v", found)
	}

	open := []model.Notice{{ID: found.ID, Kind: found.Kind, Subject: found.Subject, Witness: "node1"}}
	same := func(f notify.Problem) bool { return f.ID == found.ID }
	if s := observe(after(expires), false, open); len(s.Over) > 0 || slices.ContainsFunc(s.Found, same) {
		t.Errorf("a follower reports %+v", s)
	}
	if s := observe(after(), false, open); len(s.Over) != 1 {
		t.Errorf("it does not end: %+v", s)
	}
}

func TestIDIsTheSameEverywhere(t *testing.T) {
	alone := find(t, after(seat(model.Down)), "slot_closed")
	onItsNode := find(t, after(closedHere, func(v *situation.Situation) {
		v.Now = v.Now.Add(time.Hour)
		v.Node = "node2"
	}), "slot_closed")

	var both []string
	for _, f := range observe(after(seat(model.Down), closedHere), true, nil).Found {
		if f.Kind == "slot_closed" {
			both = append(both, f.ID)
		}
	}

	if alone.ID != onItsNode.ID || len(both) != 2 || both[1] != alone.ID || both[0] == alone.ID {
		t.Errorf("%s, on its node %s, with another closed slot %v", alone.ID, onItsNode.ID, both)
	}
}

// All but Labeled may reach any recipient, and partly the replicated state.
func TestLabelsAreOnlyInLabeled(t *testing.T) {
	others := func(v *situation.Situation) {
		s := v.State
		key := keysync.WaitingKey{Key: coverage.KeyName{Label: canary, ID: canary}, Reason: canary, Deletion: &coverage.Deletion{}}
		lost := key
		postponed := key
		lost.Deletion, postponed.Deletion = &coverage.Deletion{Loss: true}, &coverage.Deletion{Postponed: true}
		v.Waiting = []keysync.Waiting{{
			Slot:      "ca",
			Releases:  []keysync.WaitingKey{key},
			Removed:   []keysync.WaitingKey{key},
			Deletions: []keysync.WaitingKey{key, lost, postponed},
		}}
		v.Audit.Damage = canary
		v.Audit.Alerts = 1
		v.Audit.Syslog.Error = canary
		v.Swappable = canary
		v.AdminRefused = errors.New(canary)
		v.Reloaded.Error = canary
		v.Slots[0].Unnoticed = canary
		v.Slots[0].Loose = 1
		v.Slots[0].CodeRefused = true
		v.Limits = []modules.KeyLimit{{Slot: "ca", Why: canary, Remedy: canary}}
		v.AppHolds = map[string]map[string]apps.Hold{"ejbca": {"node1": {Cause: canary, Remedy: canary}}}
		v.Seen["node1"] = acts.Seen{
			Answers: true,
			Health:  acts.Health{Overdue: []acts.Overdue{{What: acts.DueKeys, Name: "ca", Why: canary}}, Unlisted: map[string]int{"ca": 1}},
		}
		v.Failing = []model.NoticeRecipient{{Name: "ops", Failures: 4}}
		s.Apps = map[string]model.App{"ejbca": {Runs: map[string]model.Run{"node1": {Detail: canary}}, Restart: model.Restart{Kind: "unit"}}}
		s.Escrow = model.Escrow{Masters: map[string]model.MasterKey{"m": {Slot: "ca", Label: canary}},
			Keys: map[string]model.Escrowed{"ab": {Label: canary, Master: "m", Checks: map[string]model.EscrowCheck{"node2": {Problem: canary}}}}}
		s.Backup.Code = model.RecoveryCode{Public: []byte{1}, Owner: model.CertificateHash(nil), Set: v.Now}
		s.Backup.Runs = map[string][]model.BackupRun{"node1": {{Target: "nas", Error: canary}}}
	}

	kinds := map[string]bool{}
	labeled := map[string]bool{}
	for _, v := range []*situation.Situation{after(lacksKey, expires, expiryUnknown, request, moduleDown, others),
		after(seat(model.Broken), closedHere, noMajority), after(offline)} {
		for _, f := range observe(v, true, nil).Found {
			kinds[f.Kind] = true
			if strings.Contains(f.Labeled.Text+f.Labeled.Remedy, canary) {
				labeled[f.Kind] = true
			}
			f.Labeled = describe(model.Notice{Kind: f.Kind, Node: f.Node, Subject: f.Subject, Ended: v.Now}, v.State, "https://node1", v.Now)
			if all, _ := json.Marshal(f); strings.Contains(string(all), canary) || !strings.HasPrefix(f.Wording.URL, "https://node") {
				t.Errorf("%s", all)
			}
		}
	}

	t.Logf("%d kinds, %d with the canary", len(kinds), len(labeled))
	if len(kinds) < 30 || len(labeled) < 18 {
		t.Errorf("too few problems were tried: %v", labeled)
	}
}

func TestNoMessageSaysThisNode(t *testing.T) {
	relative := regexp.MustCompile(`(?i)\b(here|this (node|console|side|one|machine))\b`)
	for _, c := range []struct {
		kind, says string
		change     change
	}{
		{"no_majority", "node1 cannot reach a majority", noMajority},
		{"node_offline", "node2 has been offline since node1 started", offline},
		{"admin_token_closed", "imported on node1.", adminShut},
		{"admin_token_closed", "remove node1 from the cluster", func(v *situation.Situation) { v.AdminRefused = errors.New("refused") }},
		{"tls_certificate_expires", "connections from node1", func(v *situation.Situation) { v.CertificateEnds = v.Now.Add(time.Hour) }},
		{"node_removed", "WebConf on node1 shows", func(v *situation.Situation) { v.Removed = v.Now }},
		{"two_clusters", "To keep the one with node1, remove node2 on node1.", func(v *situation.Situation) { v.Apart = &node.LeftBehind{Node: "node2"} }},
		{"audit_damaged", "node1 reports: An entry is missing", func(v *situation.Situation) { v.Audit.Damage = "an entry is missing" }},
		{"slot_broken", "on node2: the token is missing", func(v *situation.Situation) {
			v.State.Slots["ca"].Seats["node2"] = model.Seat{Node: "node2", State: model.Broken, Reason: "the token is missing"}
		}},
	} {
		f := find(t, after(c.change), c.kind)
		if all := strings.Join([]string{f.Wording.Text, f.Wording.Remedy, f.Labeled.Text, f.Labeled.Remedy}, " "); relative.MatchString(all) ||
			!strings.Contains(all, c.says) {
			t.Errorf("%s should say %q: %s", c.kind, c.says, all)
		}
	}
}

func TestAnEndHasNoRemedy(t *testing.T) {
	v := after()
	if w := describe(model.Notice{Kind: "slot_closed", Node: "node2", Subject: "ca", Ended: v.Now}, v.State, "", v.Now); w.Remedy != "" {
		t.Errorf("%+v", w)
	}
}

func TestAnEndByARestoreSaysSo(t *testing.T) {
	restored := time.Unix(1000, 0)
	state := &state.State{}
	state.Backup.After = &model.Restored{Time: restored}
	for ended, want := range map[time.Time]bool{restored: true, restored.Add(time.Minute): false} {
		w := describe(model.Notice{Kind: "slot_closed", Node: "node2", Subject: "ca", Ended: ended}, state, "", ended)
		if strings.Contains(w.Text, "restored from a backup") != want {
			t.Errorf("ended at %s: %s", ended, w.Text)
		}
	}
}

func TestWordsOfARequest(t *testing.T) {
	v := after(request)
	a := v.State.Approvals["r1"]
	a.Slot = "ca"
	v.State.Approvals["r1"] = a
	if got := find(t, v, notify.KindApproval).Wording.Text; got != "alice asks for approval: Destroy key on every node (slot ca)." {
		t.Error(got)
	}

	a.Act = "node.remove"
	a.Object = "node/node2"
	a.Slot = ""
	end := model.Notice{Kind: notify.KindApproval, Subject: "r1", Ended: v.Now}
	for state, want := range map[model.ApprovalState]string{
		model.ApprovalUsed: "was approved", model.ApprovalFailed: "was approved, but could not be carried out",
		model.ApprovalRejected: "was rejected", model.ApprovalWithdrawn: "was withdrawn", model.ApprovalWaiting: "has expired",
	} {
		a.State = state
		v.State.Approvals["r1"] = a
		if got := describe(end, v.State, "", a.Expires).Text; got != "The request of alice "+want+": Remove node (node node2)." {
			t.Errorf("%s: %s", state, got)
		}
	}

	if got := describe(end, after().State, "", v.Now).Text; got != "Request r1 no longer waits for approval." {
		t.Errorf("a forgotten request: %s", got)
	}
}

// Just after its start, a node confirms the end of a request that its state has, and no other.
func TestEndsAfterAStart(t *testing.T) {
	v := after(request)
	v.Now = v.State.Approvals["r1"].Expires
	open := []model.Notice{{ID: "known", Kind: notify.KindApproval, Subject: "r1"}, {ID: "newer", Kind: notify.KindApproval, Subject: "r2"},
		{ID: "module", Kind: "module_down", Node: "node1", Subject: "r1"}}
	if over := observe(v, true, knownRequests(v.State, open)).Over; !slices.Equal(over, []string{"known"}) {
		t.Errorf("over: %v", over)
	}
}

func TestRoles(t *testing.T) {
	member := &state.State{Nodes: map[string]model.Node{"b": {Status: model.Connected}}}
	for name, c := range map[string]struct {
		state  *state.State
		leader string
		want   notify.Role
	}{
		"leads":       {member, "b", notify.Leader},
		"follows":     {member, "c", notify.Follower},
		"no majority": {member, "", notify.Alone},
		"joins":       {&state.State{}, "", notify.Follower},
	} {
		if got := role(c.state, cluster.Status{Node: "b", Leader: c.leader, Quorum: c.leader != ""}); got != c.want {
			t.Errorf("%s: role %d, want %d", name, got, c.want)
		}
	}
}
