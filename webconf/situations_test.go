package webconf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/hsmpages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// hsmsOf is the page of all HSMs, with one of each state.
func hsmsOf(v *situation.Situation, text string) hsmpages.HSMView {
	next := func(do string) *hsms.Next { return &hsms.Next{Do: do, Text: text} }
	all := hsms.Overview{Slots: 6, Connected: 5, Open: 4, HSMs: []hsms.HSM{
		{Node: v.Node, Module: "softhsm", Manufacturer: text, Model: text, Firmware: text, Up: true, Next: next(hsms.SelfTest), Tokens: []hsms.Token{
			{Serial: "1", Label: "keyferry-admin", Admin: true, Connected: true, Open: true},
			{Serial: "2", Label: text, Slot: text, Connected: true, Next: next(hsms.EnterCode)},
			{Serial: text, Label: text, Slot: "b", Connected: true, Open: true, Task: &hsms.Task{Label: text, Key: "ab"}, Next: next(hsms.Certify)},
			{Serial: "4", Slot: "c", Next: next(hsms.Insert)}, {Serial: "5", Label: text, Connected: true, Next: next(hsms.TakeToken)}}},
		{Node: v.Node, Module: "luna", Problem: text, Next: next(hsms.CheckModule)},
		{Node: "node2", Module: text, Offline: true, Told: v.Now, Next: next(hsms.StartNode), Tokens: []hsms.Token{{Serial: "6", Slot: text}}},
	}}
	return hsmpages.NewHSMView(v, all, modulesOf(v, text), false)
}

func modulesOf(v *situation.Situation, text string) []modules.View {
	now := v.Now
	tokens := []modules.TokenView{
		{TokenInfo: hsm.TokenInfo{Serial: "1", Label: "keyferry-admin", Model: text, Initialized: true, LoggedIn: true}, Use: modules.UseAdmin},
		{TokenInfo: hsm.TokenInfo{Serial: "2", Label: text, Model: "M", Firmware: text, Initialized: true}, Use: modules.UseSlot, Slot: text, Problem: text},
		{TokenInfo: hsm.TokenInfo{Serial: text, Label: text, Initialized: true}, Use: modules.UseNone},
		{TokenInfo: hsm.TokenInfo{Initialized: true, CodeLocked: true, Label: "locked"}, Use: modules.UseNone, Problem: "it is locked"},
		{Use: modules.UseFree},
	}
	return []modules.View{
		{Name: "softhsm", Path: text, Up: true, Since: now, PID: 17,
			Info: hsm.Info{Manufacturer: text, Description: text, Version: "2.6", Cryptoki: "2.40", Profile: text}, Tokens: tokens,
			Abilities: []hsm.Ability{{Name: text, OK: true}, {Name: "Ed25519", Note: text}}, Tested: now},
		{Name: "luna", Path: "/usr/lib/luna.so", Since: now, Problem: cmp.Or(text, "it does not start")},
	}
}

func receiptOf(text string) syncpkg.Receipt {
	return syncpkg.Receipt{Package: fmt.Sprintf("%032x", 1), SHA256: fmt.Sprintf("%064x", 1), Node: "node2", Slot: text, Time: time.Now(),
		Keys: []syncpkg.KeyResult{
			{Fingerprint: fmt.Sprintf("%064x", 1), ID: "01", Label: text, Result: syncpkg.Imported, Proof: &syncpkg.Proof{Kind: syncpkg.ProofSignature, Final: true}},
			{Fingerprint: fmt.Sprintf("%064x", 2), Result: syncpkg.AlreadyThere, Proof: &syncpkg.Proof{Kind: syncpkg.ProofMAC}},
			{Fingerprint: fmt.Sprintf("%064x", 3), ID: "03", Result: syncpkg.Conflict, Error: text},
			{Fingerprint: fmt.Sprintf("%064x", 4), ID: "04", Label: text, Result: syncpkg.Failed, Error: text},
		}}
}

// TestProblems lists what goes wrong, the most urgent first, each with what to do.
func TestProblems(t *testing.T) {
	if p := pagetest.PlainSituation(3, 2, 5).Problems(); len(p) > 0 {
		t.Errorf("where all is well there are problems: %+v", p)
	}
	list := pagetest.Degraded(pagetest.PlainSituation(3, 3, 10)).Problems()
	if len(list) < 8 {
		t.Errorf("only %d problems", len(list))
	}
	for _, text := range []string{"The disk of node node3 is full.", "The cluster is being upgraded: node3 still runs an older version."} {
		if !slices.ContainsFunc(list, func(p situation.Problem) bool { return p.Text == text }) {
			t.Errorf("nobody is told: %s", text)
		}
	}
	rank := 0
	for _, p := range list {
		if p.Text == "" || p.Remedy == "" || p.Path == "" || p.Action == "" {
			t.Errorf("incomplete: %+v", p)
		}
		if slices.Index(situation.Severities, p.Severity) < rank {
			t.Errorf("an urgent problem after one that is less so: %s", p.Text)
		}
		rank = slices.Index(situation.Severities, p.Severity)
	}
	if list[0].Path != "/cluster" {
		t.Errorf("the missing quorum is not the first: %+v", list[0])
	}
	locked := pagetest.PlainSituation(1, 0, 0)
	locked.State.Accounts["bob"] = model.Account{Name: "bob", Locks: []model.Lock{{Node: "node1", Until: locked.Now.Add(time.Hour)}}}
	pagetest.BackUp(locked.State)
	if a := base.HeaderCountsOf(locked, locked.Alerts(), model.Actor{}); a.Alerts != 1 || a.Stale != nil {
		t.Errorf("with a locked account, the header has %+v", a)
	}
}

// TestSlotsOfAModuleThatIsDown are told once, as the module.
func TestSlotsOfAModuleThatIsDown(t *testing.T) {
	v := pagetest.PlainSituation(1, 2, 0)
	v.Modules["softhsm"] = modules.Health{Err: errors.New("gone")}
	for i := range v.Slots {
		v.Slots[i].State, v.Slots[i].Reason = model.Broken, "module softhsm is not running"
	}
	if list := v.Problems(); len(list) != 1 {
		t.Errorf("%d problems: %+v", len(list), list)
	}
}
