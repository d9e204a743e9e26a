package restoreflow

import (
	"bytes"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestPlanSaysWhichKeysComeBack(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey)
	onNode2 := statetest.WithKey(lost, slot, "node2", webKey)
	sealedKey := webKey
	sealedKey.Extractable = false
	sealed := later(withKeys(lost, sealedKey))

	for _, c := range []struct {
		name  string
		files []archive
		keys  int
		gap   string
	}{
		{"one file has all", []archive{{state: withKeys(lost, webKey)}}, 2, ""},
		{"a key was only on another node", []archive{{state: onNode2}}, 1, "web: not in these files"},
		{"with the file of that node", []archive{{state: onNode2}, {state: onNode2, node: "node2"}}, 2, ""},
		{"that file needs another code", []archive{{state: onNode2, day: 1}, {state: onNode2, node: "node2", code: otherCode}}, 1,
			"web: maybe in a file that needs the recovery code with the check value " + model.CheckValue(digestOf(otherCode))},
		{"a key is not extractable", []archive{{state: sealed}}, 1, "web: not extractable, and not in these files"},
		{"with a file from before", []archive{{state: sealed, day: 1}, {state: withKeys(lost, webKey)}}, 2, ""},
		{"a key was destroyed", []archive{{state: withDestroyed(withKeys(lost, webKey), webKey)}}, 1, ""},
		{"only an earlier file has a key", []archive{{state: later(lost), day: 1}, {state: withKeys(lost, webKey)}}, 1, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t)
			for _, a := range c.files {
				m.add(a)
			}

			p := m.unlockedPlan()
			checkText(t, "gaps", p.Slots[0].Gaps, c.gap)
			if p.Slots[0].Keys != c.keys || p.Missing != len(p.Slots[0].Gaps) {
				t.Errorf("got %d keys and %d missing ones, want %d and one for each gap", p.Slots[0].Keys, p.Missing, c.keys)
			}
		})
	}
}

func TestPlanSaysWhatPeopleHaveToGive(t *testing.T) {
	t.Parallel()
	generated := lostCluster(rootKey)
	manual := withSeats(generated, func(s *model.Seat) { s.Mode = model.Manual })
	shared := withSlot(withSeats(generated, func(s *model.Seat) { s.Mode = model.Shared }), func(slot *model.Slot) {
		slot.Custody = []model.Split{{Threshold: 2, Shares: []model.Share{{Account: "ann"}, {Account: "ben"}, {Account: "dan"}}}}
	})

	domainOf := func(code string) *state.State {
		return withSlot(generated, func(slot *model.Slot) {
			slot.Domain = model.Domain{ID: "d", Sealed: model.SealedDomain{Code: digestOf(code)}}
		})
	}

	withPolicy := withSlot(generated, func(slot *model.Slot) {
		slot.Policies = map[string]model.Policy{"backup.restore": {Act: "backup.restore", Needs: 1, Role: model.CryptoOfficer, Slot: slot.Label}}
	})

	for _, c := range []struct {
		name  string
		lost  *state.State
		hsmOf string
		want  string
	}{
		{"generated", generated, "", ""},
		{"manual", manual, "", "a new authentication code"},
		{"manual, on the same HSM", manual, "node1", "its authentication code"},
		{"shared", shared, "", "2 of the custodians ann, ben and dan"},
		{"another module", withSeats(generated, func(s *model.Seat) { s.Module = "luna" }), "", "the module luna, or another one"},
		{"a security level", withSeats(generated, func(s *model.Seat) { s.Level = 3 }), "", "an HSM of security level 3"},
		{"a domain of the entered code", domainOf(recoveryCode), "", ""},
		{"a domain of another code", domainOf(otherCode), "", model.CheckValue(digestOf(otherCode))},
		{"a policy", withPolicy, "", "approvals"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t)
			m.hsmOf = c.hsmOf
			m.add(archive{state: c.lost})
			checkText(t, "needs", m.unlockedPlan().Slots[0].Needs, c.want)
		})
	}
}

func TestPlanNamesTheCryptoOfficersWhoCanLogIn(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey)
	lost.Accounts["dan"] = model.Account{Name: "dan", Disabled: true, Roles: lost.Accounts["cleo"].Roles}
	m := newMachine(t)
	m.add(archive{state: lost})

	if got := m.unlockedPlan().Officers; !slices.Equal(got, []string{"cleo"}) {
		t.Errorf("got %q, want only cleo", got)
	}
}

func TestPlanWarnsOfTypesThatTheModuleLacks(t *testing.T) {
	t.Parallel()
	module := startSoftHSM(t)
	for kind, want := range map[string]string{
		"EC P-256":  "",
		"ML-DSA-65": "Module softhsm lists no mechanism for ML-DSA-65 keys, so it will probably refuse root.",
	} {
		h := rootKey
		h.Type = kind
		m := newMachine(t)
		m.softHSM = module
		m.add(archive{state: lostCluster(h)})
		checkText(t, "warnings", m.unlockedPlan().Warnings, want)
	}
}

func TestPlanNamesFilesAsTheyWereGiven(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	added := must(m.Add(console, "stick/root.tar", bytes.NewReader(archive{state: lostCluster(rootKey)}.write(t))))
	if got := m.unlockedPlan().Files[0].Title(); got != "stick/root.tar ("+added.Name+")" {
		t.Errorf("the plan names the file %q", got)
	}
}
