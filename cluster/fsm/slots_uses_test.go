package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/internal/testenv"
)

// slotRules say for each act and command about a slot what it takes, besides a role. The first word of a line is the rule.
const slotRules = `
	creates   key.create key.purpose
	brings    key.import
	works     certificate.issue certificate.request certificate.import sync.build sync.import sync.release package.record keys.restore backup.restore signing.add signing.change signing.resume signing.open signing.code
	accounts  key.rename certificate.change key.try-management key.remove-here key.destroy key.accept key.report-again keys.keep deletions.confirm keys.confirm-loss destruction.withdraw slot.sync slot.create seat.remove slot.change-code receipt.bring backup.open backup.ask-cards backup.read-card module.reload slot.test signing.revoke signing.close escrow.put escrow.take
	accounts  domain.create domain.join domain.replace domain.relock domain.spare domain.remove-spare
	works     crl.set crl.sign key.export
	accounts  certificate.revoke crl.import crl.confirm crl.watch crl.unwatch
	accounts  key.prepare-import key.end-import
	escrows   escrow.create escrow.master

	decides   slot.partition slot.isolate slot.wrapping-key policy.set policy.remove seat.admit seat.level slot.set-mode custody.request slot.rotation export.open export.close
	decides   policy.adopt-set policy.leave-set
	recovers  escrow.recover
	opens     ceremony.attend custody.ask-card slot.activate slot.deactivate slot.share slot.prepare slot.rotate slot.try-code
	follows   key.destroy-here key.seal key.protect key.freeze key.freeze-here key.describe key.restrict key.change-here data.take certs.take certs.obey seat.put
	elsewhere card.answer card.pin approval.request act.begin backup.create backup.test backup.drill identity.rekey identity.request identity.renew identity.code module.change module.register module.remove owner.make node.configure node.protect notification.test node.unseal app.deliver app.restart audit.export session.end
	elsewhere audit.import audit.accept-gap audit.prune node.locate cluster.rejoin cluster.leave identity.revive identity.sign
`

// What comes back from escrow takes uses as from a backup ("recovers"; escrow_test.go tries that). Those who decide about codes can also
// say which accounts use a slot ("decides"), opening a slot is for the programs that use it ("opens"), nodes follow what people have
// decided ("follows"), and the rest is about no keys of one slot.
func ruleOf() map[string]string {
	rules := map[string]string{}
	for line := range strings.Lines(slotRules) {
		if words := strings.Fields(line); len(words) > 0 {
			for _, act := range words[1:] {
				rules[act] = words[0]
			}
		}
	}
	return rules
}

// Each act about a slot is known to obey what people have decided about it, or why it does not. A new one fails here until somebody has
// thought about it.
func TestEachActHasSlotRule(t *testing.T) {
	r := ruleOf()
	var all []string
	for _, name := range cow.SortedKeys(commands.Kinds) {
		if cmd, _ := withMarkers(commands.Kinds[name].Make()); rules.SlotOf(cmd) != "" {
			all = append(all, name)
		}
	}

	for _, name := range append(all, begunActs(t)...) {
		if r[name] == "" {
			t.Errorf("say in slotRules which uses and accounts of a slot %s takes", name)
		}
	}

	for act, e := range rules.ActEffects {
		if e.Uses != nil && !slices.Contains([]string{"creates", "brings", "works"}, r[act]) {
			t.Errorf("%s takes uses, and is not known to", act)
		}
	}
}

// copies are the ways in which keys get to a token of another level.
var copies = []string{"package.record", "package.record from a backup"}

// slotOps are all acts and commands of people that obey what is decided about a slot, each about one key of a kind.
func slotOps(kind string) map[string]commands.Command {
	by := map[string]model.Permission{
		"slot.create":      model.MayManageSlots,
		"seat.remove":      model.MayManageSlots,
		"slot.change-code": model.MayManageSlots,
		"module.reload":    model.MayManageSlots,
		"slot.test":        model.MayManageSlots,
		"escrow.create":    model.MayManageEscrow,
		"sync.build":       model.MaySynchronize,
		"sync.import":      model.MaySynchronize,
		"backup.restore":   model.MaySynchronize,
		"backup.open":      model.MaySynchronize,
	}
	ops := map[string]commands.Command{}
	for act, rule := range ruleOf() {
		if _, command := commands.Kinds[act]; command || !slices.Contains([]string{"creates", "brings", "works", "accounts", "escrows"}, rule) {
			continue
		}

		c := &commands.BeginAct{ID: "act-1", Act: act, Object: "slot/rootca", Slot: "rootca", Permission: model.MayManageKeys, Kinds: model.ListOf(kind)}
		if p, other := by[act]; other {
			c.Permission = p
		}
		if strings.HasPrefix(act, "domain.") {
			c.Permission = model.MayManageSlots
			c.Domain = true
		}
		if strings.HasPrefix(act, "certificate.") {
			c.Keys = model.ListOf(model.ActKey{Fingerprint: "key-" + kind, Label: ""})
		}
		ops[act] = c
	}

	carried := rootPackage(false)
	carried.Keys = []string{"key-" + kind}
	restored := carried
	restored.Receivers = []string{"node3"}
	restored.Backup = &model.FromBackup{ID: "backup-1", Node: "node1", Made: epoch}
	ops["package.record"] = &commands.RecordPackage{Package: carried}
	ops["package.record from a backup"] = &commands.RecordPackage{Package: restored}
	ops["sync.release"] = &commands.ReleaseKeys{Slot: "rootca", Keys: []string{"key-" + kind}, Nodes: []string{"node3"}}
	ops["keys.restore"] = &commands.RestoreKeys{Slot: "rootca", Node: "node2", Keys: []string{"key-" + kind}}
	ops["key.destroy"] = &commands.DestroyKey{Slot: "rootca", Key: "key-" + kind, Label: "ca-2026"}
	ops["slot.sync"] = &commands.SetSync{Slot: "rootca", Sync: model.SyncPolicy{Mode: model.Automatic}}
	ops["seat.remove, the older way"] = &commands.RemoveSeat{Slot: "rootca", Node: "node1"}
	ops["signing.add"] = &commands.AddClient{
		Client: model.Client{Name: "shop", Slot: "rootca", Uses: []string{kind}, Token: testInvite(1), Until: epoch.AddDate(0, 1, 0), PerMinute: 1},
	}
	ops["signing.change"] = &commands.ChangeClient{Name: "active", Slot: "rootca", Uses: []string{kind}, Until: epoch.AddDate(0, 1, 0), PerMinute: 1}
	ops["signing.resume"] = &commands.ReopenClient{Name: "old-" + kind, Slot: "rootca"}
	ops["signing.open"] = &commands.OpenClient{Name: "old-" + kind, Slot: "rootca"}
	ops[model.ActExport] = exporting("rootca", "key-"+kind)
	ops[model.ActExport].(*commands.BeginAct).Kinds = model.ListOf(kind)
	ops["signing.close"] = &commands.CloseClient{Name: "active", Slot: "rootca"}
	ops["signing.code"] = newCode("module-"+kind, "rootca")
	ops["signing.revoke"] = &commands.RevokeClient{Name: "shop", Slot: "rootca"}
	ops["escrow.master"] = &commands.AddMaster{Key: "key-" + kind, Slot: "rootca", Label: "master", Public: masterPoint}
	escrowed := testEscrowed("key-"+kind, "key-ca")
	escrowed.Escrowed.Slot = "rootca"
	ops["escrow.put"] = escrowed
	other := map[string]string{model.UseCA: model.UseOther, model.UseOCSP: model.UseCA, model.UseOther: model.UseOCSP}[kind]
	ops["key.purpose"] = &commands.SetPurpose{Slot: "rootca", Key: "key-" + other, Label: "ca-2026", Use: kind}
	list := model.CRLRef{Slot: "rootca", Key: "key-" + kind}
	ops["certificate.revoke"] = &commands.RevokeCertificate{Of: list, Entry: model.Revocation{Serial: "1f"}}
	ops["crl.watch"] = &commands.WatchCRL{Slot: "rootca", Issuer: watches(1).Issuer}
	ops["crl.unwatch"] = &commands.UnwatchCRL{Slot: "rootca", Issuer: "root"}
	ops["crl.confirm"] = &commands.ConfirmCRL{Of: list}
	if kind == model.UseCA {
		ops["crl.set"] = listsOn(list, true)
	}

	ops["key.accept"] = &commands.AcceptKey{Slot: "rootca", Key: "key-" + kind, Label: "ca-2026"}
	ops["key.report-again"] = &commands.ReportKeyAgain{Slot: "rootca", Key: "key-" + kind}
	ops["keys.keep"] = &commands.KeepKeys{Slot: "rootca", Keys: []string{"key-" + kind}}
	ops["deletions.confirm"] = &commands.ConfirmDeletions{Slot: "rootca", Keys: []string{"key-" + kind}}
	ops["keys.confirm-loss"] = &commands.ConfirmLoss{Slot: "rootca", Keys: []string{"key-" + kind}, Reason: "a test"}
	ops["destruction.withdraw"] = &commands.WithdrawDestruction{Slot: "rootca", Key: "key-" + kind}
	ops["receipt.bring"] = &commands.BringReceipt{Package: "none", Slot: "rootca", Receipt: model.Receipt{Node: "node2", Imported: 1}}
	return ops
}

// idle are operations for which there is nothing to do, so that they fail for that reason where they are allowed.
var idle = []string{
	"key.accept", "key.report-again", "keys.keep", "deletions.confirm", "keys.confirm-loss", "destruction.withdraw",
	"receipt.bring", "signing.revoke", "escrow.put",
}

// Each operation, on a key of each kind, in a slot that is for one use, for none or for all, with tokens of each level, for each account:
// what is not allowed is refused where it is applied, and everything else is done.
func TestSlotsAreObeyed(t *testing.T) {
	testenv.Extended(t)
	rules := ruleOf()
	var keys []model.Held
	for _, kind := range model.KeyKinds() {
		k := testHeld("key-" + kind)
		k.Use = kind
		k.Obstacle = ""
		if kind == model.UseOther {
			k.Use = ""
		}
		keys = append(keys, k)
	}

	base := play(t, guardedSlot(t, model.Generated), person("dora", everyRole...), step{"node1", console, &commands.PutAccount{Name: "carl", Roles: everyRole}},
		step{"node2", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat("200")}}, step{"node3", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat("300")}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "rootca", Put: keys, Complete: true}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "rootca", Put: keys, Complete: true}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "rootca", Remove: []string{"key-ca", "key-ocsp", "key-other"}, Complete: true}})

	for _, kind := range model.KeyKinds() {
		suspend(base, "old-"+kind, "rootca", kind)
		registerPKCS11(base, "module-"+kind, "rootca", kind)
		withList(base, model.CRLRef{Slot: "rootca", Key: "key-" + kind}, true)
	}

	register(base, "active", "rootca")
	openExport(base, "rootca", "key-ca", "key-ocsp", "key-other")
	allowed := [][]string{{}, model.Uses()}
	for _, use := range model.Uses() {
		allowed = append(allowed, []string{use})
	}

	tried := 0
	refused := 0
	for from := range 4 {
		for to := range 4 {
			levels := play(t, base, step{"node1", anna, &commands.SetLevel{Slot: "rootca", Node: "node1", Serial: "100", Level: from}},
				step{"node1", anna, &commands.SetLevel{Slot: "rootca", Node: "node3", Serial: "300", Level: to}})
			for _, uses := range allowed {
				for _, accounts := range []string{model.AllAccounts, model.SelectedAccounts, model.NoAccounts} {
					p := &commands.SetSlotSettings{Slot: "rootca", Uses: uses, Accounts: accounts}
					if accounts == model.SelectedAccounts {
						p.Selected = []string{"carl"}
					}

					s := play(t, levels, step{"node1", anna, p})
					for _, kind := range model.KeyKinds() {
						for name, cmd := range slotOps(kind) {
							if from != to && !slices.Contains(copies, name) { // nothing goes to another token
								continue
							}

							for _, who := range []model.Actor{as("carl"), as("dora"), console} {
								act, _, _ := strings.Cut(name, ",")
								act, _, _ = strings.Cut(act, " ")
								want := ""
								switch {
								case who.Kind == model.ByAccount && (accounts == model.NoAccounts || (accounts == model.SelectedAccounts && who.Name != "carl")):
									want = "slot-of-others"
								case rules[act] == "creates" && !slices.Contains(uses, "new-"+kind), rules[act] == "brings" && !slices.Contains(uses, kind),
									rules[act] == "works" && !slices.Contains(uses, "new-"+kind) && !slices.Contains(uses, kind):
									want = "slot-not-for"
								case rules[act] == "escrows" && !slices.Contains(uses, model.UseEscrow):
									want = "slot-not-for"
								case slices.Contains(copies, name) && from > 1 && to == 0:
									want = "level-missing"
								case slices.Contains(copies, name) && from > 1 && to < from:
									want = "level-lower"
								}

								node := "node1"
								if strings.HasSuffix(name, "from a backup") {
									node = "node3"
								}

								_, err := Next(s, s.Index+1, &commands.LogEntry{Kind: cmd.Kind(), Meta: model.Meta{Time: epoch, Node: node, Actor: who}, Command: cmd})
								got := ""
								tried++
								if err != nil && model.LossID(err) == "" { // a loss is checked after the rules of the slot
									refused++
									got = model.AsError(err).Reason
								}
								if want == "" && slices.Contains(idle, act) && got != "slot-of-others" && got != "slot-not-for" {
									continue
								}
								if got != want {
									t.Fatalf("%s of a key for %s by %s, in a slot for %v and %s accounts, from level %d to %d: %q (%v), want %q",
										name, kind, who, uses, accounts, from, to, got, err, want)
								}
							}
						}
					}
				}
			}
		}
	}

	t.Logf("%d operations, %d of them refused", tried, refused)
}

// What has the effect of another act takes what that one takes, and what was allowed when it was asked for may not be any more.
func TestSlotsAreObeyedAnotherWay(t *testing.T) {
	base := play(t, guardedSlot(t, model.Generated), person("vera", model.RoleGrant{Role: model.Auditor}),
		step{"node3", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat("300")}},
		step{"node1", anna, &commands.PutSeat{Slot: "tls", Seat: testSeat("101")}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "tls",
			Put: []model.Held{{Fingerprint: "key-tls", Class: model.PrivateKey, Type: "EC P-256"}}, Complete: true}})
	limit := func(s *state.State, slot string, uses ...string) *state.State {
		return play(t, s, step{"node1", anna, &commands.SetSlotSettings{Slot: slot, Uses: uses, Accounts: model.AllAccounts}})
	}

	act := func(c commands.BeginAct) *commands.BeginAct {
		c.ID = "act-1"
		c.Object = "slot/tls"
		c.Slot = "tls"
		c.Permission = model.MayManageKeys
		return &c
	}

	refused := func(what string, s *state.State, cmd commands.Command, want string) {
		t.Helper()
		if _, err := try(t, s, step{"node1", as("carl"), cmd}); (err != nil) != (want != "") || (err != nil && !strings.HasPrefix(reasonOf(err), want)) {
			t.Errorf("%s: %v, want %q", what, err, want)
		}
	}

	ca := act(commands.BeginAct{Act: model.ActCertificateIssue, Kinds: model.ListOf(model.UseCA),
		Keys: model.ListOf(model.ActKey{Fingerprint: "key-tls", Label: ""})})
	refused("a CA certificate for another key, where CA keys are not created", limit(base, "tls", model.UseCA, model.UseOther, model.UseNewOther), ca,
		"slot-not-for tls new CA keys")
	refused("one where they are", limit(base, "tls", model.UseNewCA), ca, "")
	signed := act(commands.BeginAct{Act: model.ActCertificateIssue, Kinds: model.ListOf(model.UseOther), Keys: ca.Keys, Signer: "rootca"})
	refused("a certificate by the CA of a slot without CA keys", limit(base, "rootca", model.UseOther), signed, "slot-not-for rootca CA keys")
	refused("one by a CA that others use", play(t, base,
		step{"node1", anna, &commands.SetSlotSettings{Slot: "rootca", Uses: model.Uses(), Accounts: model.NoAccounts}}), signed,
		"slot-of-others carl rootca")
	foreign := act(commands.BeginAct{Act: model.ActBackupRestore, Kinds: model.ListOf(model.UseCA), Brings: true})
	refused("keys from the backup of another cluster", limit(base, "tls", model.UseNewCA), foreign, "slot-not-for tls existing CA keys")
	refused("an act that does not say what its keys are for", limit(base, "tls", model.UseNewCA, model.UseNewOCSP),
		act(commands.BeginAct{Act: commands.ActKeyCreate}),
		"slot-not-for tls new keys for other purposes")

	// A key waits for approval, and then the slot is for others.
	release := &commands.ReleaseKeys{Slot: "rootca", Keys: []string{"key-1"}, Nodes: []string{"node3"}}
	s := play(t, base, step{"node1", anna, &commands.SetPolicy{Act: model.ActSyncRelease, Needs: 1, Role: model.Auditor}},
		asks("approval-1", "node1", as("carl"), release))
	s = play(t, limit(s, "rootca", model.UseOther), approves("vera", "approval-1", "node1", as("carl"), release))
	if a := s.Approvals["approval-1"]; a.State != model.ApprovalFailed || a.Reason != "slot-not-for" {
		t.Errorf("what was approved ended as %s: %s", a.State, a.Result)
	}

	// A node makes itself a seat in a slot that only some use, or one of the others does.
	s = play(t, base, step{"node1", anna, &commands.SetSlotSettings{Slot: "rootca", Uses: model.Uses(), Accounts: model.SelectedAccounts,
		Selected: []string{"anna"}}})
	for name, c := range map[string]struct {
		by    model.Actor
		waits bool
	}{"the node": {daemon2, true}, "anna": {anna, false}, "root": {console, false}, "carl": {as("carl"), true}} {
		if next := play(t, s, step{"node2", c.by, &commands.PutSeat{Slot: "rootca", Seat: testSeat("200")}}); next.Slots["rootca"].Takes("node2") == c.waits {
			t.Errorf("a token by %s takes part: %v", name, !c.waits)
		}
	}
}
