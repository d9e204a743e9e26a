package webconf

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/overview"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// TestOverview checks what the first screen, the alerts and the nodes' markers say of a cluster of three nodes.
func TestOverview(t *testing.T) {
	const healthy = "All 4 keys are usable and backed up."
	for name, c := range map[string]struct {
		change  func(*situation.Situation)
		verdict string // with its tone
		tiles   string
		markers string
		alerts  []string // the kinds of causes and effects
	}{
		"healthy": {func(*situation.Situation) {}, "ok: " + healthy, "ok ok ok ok", "ok ok ok", nil},
		"no keys": {func(v *situation.Situation) { v.Coverage = nil }, "mute: There are no keys yet.", "ok ok mute ok", "ok ok ok", nil},
		"no backups": {func(v *situation.Situation) { v.State.Backup = model.Backup{} },
			"warn: All 4 keys are usable. There are no backups.", "ok ok ok warn", "ok ok ok", []string{"note no_backups"}},
		"backups on the nodes": {func(v *situation.Situation) {
			for _, runs := range v.State.Backup.Runs {
				runs[0].Local = true
			}
		}, "warn: All 4 keys are usable. No backup is stored on another machine.", "ok ok ok warn", "ok ok ok", []string{"note backups_local"}},
		"offline, with late backups": {func(v *situation.Situation) {
			pagetest.TakeOffline(v, "node3")
			v.State.Backup.Runs["node3"][0].Good = v.Now.Add(-5 * 24 * time.Hour)
		}, "warn: All 4 keys are usable, but not confirmed on node3. All are backed up.", "bad warn mute ok", "ok ok bad",
			[]string{"node_offline > backup_fails"}},
		"no majority": {func(v *situation.Situation) { pagetest.TakeOffline(v, "node2", "node3"); v.Status.Quorum = false },
			"bad: It is not known whether all keys are usable and backed up.", "bad warn mute mute", "bad bad bad", []string{"no_majority > node_offline node_offline"}},
		"no majority, though all answer": {func(v *situation.Situation) { v.Status.Quorum = false },
			"bad: It is not known whether all keys are usable and backed up.", "bad mute mute mute", "bad mute mute", []string{"no_majority"}},
		"after a power cut": {func(v *situation.Situation) { pagetest.CloseEverywhere(v, "Slot01", "") },
			"bad: 2 keys are usable, and 2 are in a closed slot. All are backed up.", "warn bad mute ok", "warn warn warn", []string{"slot_closed > keys_unusable"}},
		"a key in no backup, in a closed slot": {func(v *situation.Situation) {
			pagetest.CloseEverywhere(v, "Slot01", "")
			v.State.Keys["Slot01"] = map[string]model.Inventory{"node1": model.Inventory{}.WithKeys(map[string]model.Held{
				"0a": {Fingerprint: "0a", Label: "root", Extractable: true}})}
		}, "bad: 2 keys are usable, and 2 are in a closed slot. 1 key is in no backup.", "warn bad mute warn", "warn warn warn",
			[]string{"slot_closed > keys_unusable keys_not_backed_up"}},
		"a key cannot leave its HSM": {func(v *situation.Situation) {
			k := &v.Coverage[0]
			k.Nodes["node2"] = coverage.Missing
			k.Stays = true
			v.State.Keys[k.Slot] = map[string]model.Inventory{"node1": model.Inventory{}.WithKeys(map[string]model.Held{
				"0a": {Fingerprint: "0a", Obstacle: "not extractable"}})}
		}, "warn: All 4 keys are usable, but 1 is missing on node2. 1 key is in no backup.", "warn ok bad warn", "ok warn ok",
			[]string{"keys_not_copyable > keys_not_backed_up"}},
		"a root slot is deactivated": {func(v *situation.Situation) { pagetest.CloseEverywhere(v, "Slot01", "account/alice") },
			"ok: 2 keys are usable, and 2 are in a closed slot. All are backed up.", "ok mute mute ok", "ok ok ok", []string{"note slot_closed"}},
		"a node is offline, and the others have deactivated a slot": {func(v *situation.Situation) {
			pagetest.CloseSeat(v, "Slot01", "node1", model.Manual, "account/alice")
			pagetest.CloseSeat(v, "Slot01", "node2", model.Manual, "account/alice")
			pagetest.SetPresence(v, "Slot01", coverage.SlotDown, "node1", "node2")
			pagetest.TakeOffline(v, "node3")
		}, "bad: 2 of 4 keys are not usable on any node. All are backed up.", "bad warn mute ok", "ok ok bad",
			[]string{"keys_unusable", "node_offline", "note slot_closed"}},
		"a root slot is deactivated, and a node is offline": {func(v *situation.Situation) {
			pagetest.CloseEverywhere(v, "Slot01", "account/alice")
			pagetest.TakeOffline(v, "node3")
			v.Coverage[0].Holders = []string{"node3"}
		}, "warn: 2 keys are usable, but 3 are not confirmed on node3. 2 are in a closed slot. All are backed up.", "bad warn mute ok", "ok ok bad",
			[]string{"node_offline", "note slot_closed"}},
		"a node never had a slot": {func(v *situation.Situation) {
			delete(v.State.Slots["Slot01"].Seats, "node3")
			pagetest.SetPresence(v, "Slot01", coverage.SlotDown, "node3")
		}, "ok: " + healthy, "ok mute ok ok", "ok ok ok", nil},
		"keys await release": {func(v *situation.Situation) {
			k := v.Coverage[0]
			k.Nodes["node2"] = coverage.Missing
			v.Waiting = []keysync.Waiting{{Slot: k.Slot, Releases: []keysync.WaitingKey{{Key: k.Key, Nodes: []string{"node2"}}}}}
		}, "warn: All 4 keys are usable, but 1 is missing on node2. All are backed up.", "warn ok warn ok", "ok warn ok",
			[]string{"keys_await_release > keys_missing"}},
		"modules stopped here and there": {func(v *situation.Situation) {
			v.Modules["softhsm"] = modules.Health{Err: errors.New("gone")}
			pagetest.ChangeHealth(v, "node2", func(s *acts.Seen) {
				s.Health.Findings = nil
				s.Health.Modules = []string{"softhsm"}
				s.Health.Admin = false
			})
			seat := v.State.Slots["Slot01"].Seats["node2"]
			seat.State = model.Broken
			v.State.Slots["Slot01"].Seats["node2"] = seat
		}, "bad: All 4 keys are usable, but 2 are not confirmed on node2. All are backed up.", "bad warn mute ok", "bad bad ok",
			[]string{"module_down module_down > slot_broken admin_token_closed"}},
		"another node reports damage": {func(v *situation.Situation) {
			pagetest.ChangeHealth(v, "node2", func(s *acts.Seen) {
				s.Health.Findings.List = []acts.PeerProblem{{ID: "1", Kind: "audit_damaged", Node: "node2", Severity: situation.Bad, Text: "damage"}}
			})
		}, "bad: " + healthy + " Something else needs attention.", "bad ok ok ok", "ok bad ok", []string{"audit_damaged"}},
		"a node has not reported": {func(v *situation.Situation) {
			pagetest.ChangeHealth(v, "node3", func(s *acts.Seen) { s.Health.Findings = nil })
		},
			"mute: " + healthy + " The problems of node3 are not known yet.", "mute ok ok ok", "ok ok mute", nil},
		"a slot was never listed": {func(v *situation.Situation) {
			v.Coverage = slices.DeleteFunc(v.Coverage, func(k coverage.KeyCoverage) bool { return k.Slot == "Slot01" })
			delete(v.State.Keys, "Slot01")
			pagetest.CloseEverywhere(v, "Slot01", "account/alice")
		}, "mute: Both keys are usable and backed up. The keys of slot Slot01 are not known until a node has listed them.",
			"ok mute ok ok", "ok ok ok", []string{"note slot_closed"}},
		"the expiry of a certificate is not known": {func(v *situation.Situation) { v.UnknownExpiry = []situation.UnknownExpiry{{Slot: "Slot01"}} },
			"warn: " + healthy + " Something else needs attention.", "ok ok ok ok", "ok ok ok", []string{"certificate_expiry_unknown"}},
		"an older node": {func(v *situation.Situation) {
			older := v.State.Nodes["node3"]
			older.Protocol--
			v.State.Nodes["node3"] = older
		}, "warn: " + healthy + " Something else needs attention.", "warn ok ok ok", "ok ok warn", []string{"upgrade_unfinished"}},
	} {
		v := pagetest.PlainSituation(3, 2, 4)
		c.change(v)
		v.Summary = coverage.Summarize(v.Coverage)
		pagetest.BackUp(v.State)
		alerts := v.Alerts()
		o := overview.Of(v, alerts)
		var tiles, markers, grouped []string
		for _, tile := range o.Tiles {
			tiles = append(tiles, tile.Mark.Tone)
		}

		for _, node := range v.Names() {
			markers = append(markers, v.HealthMark(node).Tone)
		}

		for _, a := range alerts {
			var kinds []string
			if a.Note() {
				kinds = append(kinds, "note")
			}
			for i, p := range a.Problems() {
				if i == len(a.Causes) {
					kinds = append(kinds, ">")
				}
				kinds = append(kinds, p.Kind)
			}
			grouped = append(grouped, strings.Join(kinds, " "))
		}

		const form = "%s\n  tiles %s, markers %s, alerts %q"
		got := fmt.Sprintf(form, o.Verdict.Tone+": "+o.Verdict.Word, strings.Join(tiles, " "), strings.Join(markers, " "), grouped)
		if want := fmt.Sprintf(form, c.verdict, c.tiles, c.markers, c.alerts); got != want {
			t.Errorf("%s:\n%s\nwant %s", name, got, want)
		}
		if want := len(slices.DeleteFunc(grouped, func(s string) bool { return strings.HasPrefix(s, "note") })); base.HeaderCountsOf(v,
			alerts, model.Actor{}).Alerts != want {
			t.Errorf("%s: the header does not count %d alerts", name, want)
		}

		for _, s := range o.Slots {
			if !v.Current() && slices.Contains([]string{s.Active.Tone, s.Copies.Tone, s.BackedUp.Tone}, "ok") {
				t.Errorf("%s: %+v is green on old data", name, s)
			}
		}
	}
}

// A key that is accepted as missing on a node raises no alert, but is not complete.
func TestOverviewOfAcceptedGap(t *testing.T) {
	v := pagetest.PlainSituation(3, 1, 2)
	k := &v.Coverage[0]
	k.Nodes["node3"] = coverage.Missing
	k.Holders = []string{"node1", "node2"}
	k.Accepted = &model.Acceptance{}
	v.Summary = coverage.Summarize(v.Coverage)
	o := overview.Of(v, v.Alerts())
	if tile, copies := o.Tiles[2], o.Slots[0].Copies; tile.Text() != "2 keys: 1 complete, 1 accepted with gaps" || copies.Mark.Tone == "ok" {
		t.Errorf("%+v, %+v", tile, copies)
	}
}

// Custodians are asked only if they hold a share, and not for a slot that somebody has deactivated.
func TestWaitsForCustodians(t *testing.T) {
	v := pagetest.WithCustody(pagetest.PlainSituation(2, 1, 1), "text")
	v.Needs = []acts.ShareNeed{{Slot: "Slot01", Purpose: acts.ForOpening, Splits: []string{"s1"}, Threshold: 2}}
	pagetest.ChangeHealth(v, "node2", func(s *acts.Seen) { s.Health.Needs = v.Needs })
	for account, mine := range map[string]bool{"alice": true, "dora": false} {
		w := overview.Waits(v, model.Actor{Kind: model.ByAccount, Name: account})
		if len(w) != 1 || w[0].Mine != mine || w[0].Detail != "on node1 and node2, 0 of 2 custodians so far" {
			t.Errorf("%s: %+v", account, w)
		}
	}
	pagetest.CloseEverywhere(v, "Slot01", "account/alice")
	if w := overview.Waits(v, model.Actor{Kind: model.ByAccount, Name: "alice"}); len(w) != 0 {
		t.Errorf("for a deactivated slot: %+v", w)
	}
}

var decisionsBadge = regexp.MustCompile(`Approvals</span> <span class="badge warn">(\d+)<`)

// decisions returns the count of approvals in the header.
func (b *browser) decisions() string {
	if m := decisionsBadge.FindStringSubmatch(b.get("/").body); m != nil {
		return m[1]
	}
	return "0"
}

func TestOverviewOfARealCluster(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	alice := a.loggedIn(t)
	auditor := a.colleague(t, "otto", model.RoleGrant{Role: model.Auditor})
	links := func(b *browser, path string) bool { return strings.Contains(b.get("/").body, `href="`+path+`"`) }

	alice.get("/").wants(t, http.StatusOK, "There are no keys yet.", "Not ready for production", "2 so far")
	if !links(alice, "/cluster/invitations") || links(auditor, "/cluster/invitations") {
		t.Error("the next step is not offered to exactly those who may take it")
	}
	eventually(t, "node2 has reported", func() bool { return strings.Contains(alice.get("/").text(), "Healthy, but neither may fail") })
	acceptsRisk(t, alice, auditor)

	a.slot(t, "CA", model.Manual)
	generate(t, a.application(t, "CA"), ecKey("root"))
	a.sees(t, 1)
	alice.follow(alice.post("/backups/code/confirm", "code", shownCode.FindString(alice.post("/backups/code").body)))

	t.Run("the main tasks are one link away", func(t *testing.T) {
		for path, form := range map[string]string{paths.Slot("CA") + "/mode": "/slots/CA/mode", "/sync": "/sync/uploads", paths.Backups: "/backups/file"} {
			if !links(alice, path) || !strings.Contains(alice.get(path).body, `action="`+form) {
				t.Errorf("the overview does not lead to the form on %s", path)
			}
		}
		if text := auditor.get("/").text(); strings.Contains(text, "Change the authentication mode") || strings.Contains(text, "Download") {
			t.Errorf("an auditor is offered a task: %s", text)
		}
	})

	t.Run("a node without slots is offered all", func(t *testing.T) {
		a.slot(t, "Web", model.Generated)
		addsSlots(t, alice, a.colleague(t, "bob", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"CA"}}), nodes[1])
	})

	t.Run("alerts lead to pages", func(t *testing.T) {
		for _, p := range pagetest.WithCustody(pagetest.Degraded(pagetest.WithHistory(pagetest.PlainSituation(3, 4, 12), 5, "text")), "text").Problems() {
			if link, err := url.Parse(p.Path); err != nil || a.web.console.RouteOf(get, link.EscapedPath()).Path == "" {
				t.Errorf("%s leads to %s", p.Kind, p.Path)
			}
		}
	})

	t.Run("a problem that only another node knows", func(t *testing.T) {
		alice.follow(alice.post("/new-application", "name", "ejbca", "kind", "command", "target", "restart-broken", "nodes", "node2"))
		alice.post("/on/node2/applications/ejbca/restart")
		eventually(t, "node1 shows the failed restart", func() bool {
			return strings.Contains(alice.get(paths.Alerts).text(), "Application ejbca was not restarted on node2")
		})
		alice.get("/").wants(t, http.StatusOK, "Faulty: node2", "the program is not installed")
		if !links(alice, "/on/node2/applications/ejbca") {
			t.Error("the alert does not lead to the application on node2")
		}
	})
}
