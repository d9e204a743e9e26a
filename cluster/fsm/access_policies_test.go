package fsm

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A way is how somebody could reach something: by a command, or by an act on an HSM that begins with one.
type way struct {
	node    string
	actor   model.Actor
	cmd     commands.Command
	answers []string // acts whose policies hold for it
}

// ways are those of a state in which the keys of slot "payments" travel automatically and people guard its code on node1. node2
// has a token in it, too, with keys; that of node3 waits to take part.
func ways() map[string]way {
	act := func(name string, change func(*commands.BeginAct)) commands.Command {
		c := &commands.BeginAct{ID: "act-9", Act: name, Object: "slot/payments", Slot: "payments", Permission: model.MayManageSlots}
		if change != nil {
			change(c)
		}
		return c
	}

	codes := func(c *commands.BeginAct) {
		c.Slot = "payments"
		c.Permission = model.MayManageCodes
	}

	keys := func(c *commands.BeginAct) { c.Permission = model.MayManageKeys }
	escrows := func(c *commands.BeginAct) {
		c.Permission = model.MayManageKeys
		c.Escrow = "master-1"
		c.Kinds = model.ListOf(model.UseOther)
	}

	ceremony := func(c *commands.BeginAct) {
		c.Domain = true
		c.Slot = "vault"
		c.Object = "slot/vault"
	} // it has no keys in escrow

	takesAll := []string{model.ActSlotCreate, model.ActSeatAdmit, model.ActSyncRelease, model.ActSyncBuild}
	app := model.App{Name: "spy", Slots: []string{"payments"}, Restart: model.Restart{Kind: model.RestartNone}}
	deliver := app
	deliver.Delivery = model.Delivery{Kind: model.DeliverFile}
	manual := app
	manual.Delivery = model.Delivery{Kind: model.DeliverFile, Manual: true}
	another := testSplit(2, 2, "frida", "greta")
	admitting := testSplit(2, 2, "frida", "greta")
	admitting.Nodes = []string{"node1", "node3"}
	travel := []string{model.ActSlotSync, model.ActSyncRelease, model.ActSyncBuild}
	listActs := []string{model.ActCertificateRevoke, model.ActCertificateIssue}

	leaving := []string{model.ActSeatRemove, model.ActKeyRemoveHere, model.ActKeyDestroy, model.ActCustodyRemove}
	base := testSplit(1, 2, "frida", "greta").ID
	return map[string]way{
		"a token on another node": {"node4", anna, act(model.ActSlotCreate, func(c *commands.BeginAct) { c.Mode = model.Manual }),
			append([]string{model.ActSlotCreate, model.ActSlotSetMode, model.ActSeatAdmit}, travel...)},
		"a token that the node opens alone": {"node4", anna, act(model.ActSlotCreate, func(c *commands.BeginAct) { c.Mode = model.Generated }),
			append([]string{model.ActSlotCreate, model.ActSlotSetMode, model.ActSeatAdmit}, travel...)},
		"a new slot": {"node1", anna, act(model.ActSlotCreate, func(c *commands.BeginAct) {
			c.Slot = "new"
			c.Object = "slot/new"
			c.Mode = model.Manual
		}), []string{model.ActSlotCreate}},
		"a token let in": {"node1", anna, &commands.AdmitSeat{Slot: "payments", Node: "node3", Serial: "300"},
			append([]string{model.ActSeatAdmit, model.ActSlotCreate, model.ActSlotSetMode}, travel...)},
		"a key domain":                  {"node1", anna, act("domain.create", ceremony), takesAll},
		"a token in a key domain":       {"node1", anna, act("domain.join", ceremony), takesAll},
		"another key domain":            {"node1", anna, act("domain.replace", ceremony), takesAll},
		"a key domain for another code": {"node1", anna, act("domain.relock", ceremony), takesAll},
		"a spare code":                  {"node1", anna, act(spareCreate, ceremony), append([]string{model.ActRecoveryCode, model.ActBackupCards}, takesAll...)},
		"a spare code removed":          {"node1", anna, act(spareRemove, ceremony), takesAll},
		"a security level":              {"node1", anna, &commands.SetLevel{Slot: "payments", Node: "node1", Serial: "100", Level: 1}, []string{model.ActSeatLevel}},
		"what a slot is for": {"node1", anna, &commands.SetSlotSettings{Slot: "payments", Uses: model.Uses(), Accounts: model.AllAccounts},
			[]string{model.ActSlotSettings}},
		"a wrapping key":  {"node1", anna, testWrappingKey(1), append([]string{model.ActRecoveryCode, model.ActBackupCards}, travel...)},
		"a slot isolated": {"node1", anna, &commands.SetIsolation{Slot: "payments", Isolated: true}, []string{model.ActSlotSettings}},
		"a level that lets keys travel": {"node1", anna, &commands.SetLevel{Slot: "payments", Node: "node1", Serial: "100", Level: 3},
			append([]string{model.ActSeatLevel}, travel...)},
		"a token let in by its custodians": {"node1", anna, &commands.PutSplit{Slot: "payments", Base: base, Split: admitting},
			append([]string{model.ActCustodyPut, model.ActSlotChangeCode, model.ActSeatAdmit, model.ActSlotCreate, model.ActSlotSetMode}, travel...)},
		"another shared code": {"node1", anna, &commands.PutSplit{Slot: "payments", Base: base, Split: another},
			[]string{model.ActCustodyPut, model.ActSlotChangeCode, model.ActSlotSetMode}},
		"a card with a share handed over": {"node1", anna, &commands.HandOverCard{Point: testCard(7), From: "frida", Account: "cora"}, []string{model.ActCustodyPut}},
		"a package":                       {"node1", anna, act(model.ActSyncBuild, nil), []string{model.ActSyncBuild}},
		"a package with a key removed there": {"node1", anna, act(model.ActSyncBuild, func(c *commands.BeginAct) {
			c.Keys = model.ListOf(model.ActKey{Fingerprint: "key-9", Label: ""})
			c.Nodes = model.ListOf("node2")
		}), []string{model.ActSyncBuild, model.ActKeysRestore}},
		"keys from a backup": {"node2", anna, act(model.ActBackupRestore, func(c *commands.BeginAct) {
			c.Keys = model.ListOf(model.ActKey{Fingerprint: "key-1", Label: ""})
		}),
			[]string{model.ActBackupRestore}},
		"a key from a backup for a new token": {"node3", anna, act(model.ActBackupRestore, func(c *commands.BeginAct) {
			c.Keys = model.ListOf(model.ActKey{Fingerprint: "key-1", Label: ""})
		}),
			[]string{model.ActBackupRestore, model.ActSyncRelease, model.ActSyncBuild}},
		"a removed key from a backup": {"node2", anna, act(model.ActBackupRestore, func(c *commands.BeginAct) {
			c.Keys = model.ListOf(model.ActKey{Fingerprint: "key-9", Label: ""})
		}),
			[]string{model.ActBackupRestore, model.ActKeysRestore}},
		"keys that travel automatically": {"node1", anna, &commands.SetSync{Slot: "vault", Sync: model.SyncPolicy{Mode: model.Automatic}}, travel},
		"fewer keys that travel": {"node1", anna,
			&commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic, Types: []string{"EC"}}}, []string{model.ActSlotSync}},
		"another purpose": {"node1", anna, &commands.SetPurpose{Slot: "payments", Key: "key-1", Label: "ca-2026", Use: model.UseOther}, state.SignActs},
		"guards forgotten": {"node1", anna, &commands.ForgetSlot{Slot: "payments"},
			[]string{model.ActSlotSettings, model.ActSlotSetMode, model.ActSeatLevel, model.ActSeatAdmit, model.ActSigningAdd, model.ActCertificateIssue}},
		"keys that travel once released": {"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.OnApproval}},
			[]string{model.ActSlotSync}},
		"deletions that others follow": {"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.OnApproval, Deletions: 60}},
			[]string{model.ActSlotSync, model.ActKeyDestroy, model.ActKeyRemoveHere}},
		"deletions followed at once": {"node1", anna, &commands.ConfirmDeletions{Slot: "payments", Keys: []string{"key-1"}},
			[]string{model.ActKeyDestroy, model.ActKeyRemoveHere}},
		"a loss confirmed": {"node1", anna, &commands.ConfirmLoss{Slot: "payments", Keys: []string{"key-9"}, Reason: "a test"},
			[]string{model.ActKeyDestroy, model.ActKeyRemoveHere}},
		"an order withdrawn": {"node1", anna, &commands.WithdrawDestruction{Slot: "payments", Key: "key-8"}, []string{model.ActKeysRestore}},
		"orders forgotten":   {"node1", anna, &commands.ForgetDestroyed{Before: epoch}, []string{model.ActKeysRestore}},
		"keys released": {"node1", anna, &commands.ReleaseKeys{Slot: "payments", Keys: []string{"key-2"}, Nodes: []string{"node2"}},
			[]string{model.ActSyncRelease, model.ActSyncBuild}},
		"a key that comes back": {"node1", anna, &commands.RestoreKeys{Slot: "payments", Node: "node2", Keys: []string{"key-9"}},
			[]string{model.ActKeysRestore, model.ActSyncRelease, model.ActSyncBuild}},
		"trust that lets keys travel": {"node1", anna, &commands.SetTrust{Trusting: "node2", Trusted: "node1", Trust: true},
			append([]string{"trust.set"}, travel...)},
		"trust that lets none travel": {"node1", anna, &commands.SetTrust{Trusting: "node4", Trusted: "node1", Trust: true}, []string{"trust.set"}},
		"a program that has digests signed": {"node1", anna, &commands.AddClient{Client: testClient("build")},
			[]string{model.ActSigningAdd, model.ActCertificateIssue, model.ActSlotSetMode}},
		"a certificate for another purpose": {"node1", anna, certificateAct("act-9", commands.ActCertificateImport, "key-1", model.UseOther),
			[]string{model.ActSigningAdd, model.ActCertificateIssue, model.ActSlotSetMode}},
		"a program that gets more keys": {"node1", anna, changeOf("active", func(c *commands.ChangeClient) { c.Keys = nil }),
			[]string{model.ActSigningAdd, model.ActCertificateIssue, model.ActSlotSetMode}},
		"a program that gets less": {"node1", anna, changeOf("active", func(c *commands.ChangeClient) { c.PerMinute = 1 }), nil},
		"another machine for a program": {"node1", anna, newCode("module", "payments"),
			[]string{model.ActSigningAdd, model.ActCertificateIssue, model.ActSlotSetMode}},
		"a program that gets another right": {"node1", anna, changeOf("active", func(c *commands.ChangeClient) { c.Rights = []string{model.RightDecrypt} }),
			[]string{model.ActSigningAdd, model.ActCertificateIssue, model.ActSlotSetMode}},
		"a program that is opened": {"node1", anna, &commands.OpenClient{Name: "old", Slot: "payments", Seconds: 1800},
			[]string{model.ActSigningAdd, model.ActCertificateIssue, model.ActSlotSetMode}},
		"a program that signs again": {"node1", anna, &commands.ReopenClient{Name: "old", Slot: "payments"},
			[]string{model.ActSigningAdd, model.ActCertificateIssue, model.ActSlotSetMode}},
		"an export": {"node1", anna, testOpening("payments", "key-export"),
			[]string{model.ActExportOpen, model.ActRecoveryCode, model.ActBackupCards, model.ActSyncRelease, model.ActSyncBuild, model.ActCertificateIssue,
				model.ActSigningAdd, model.ActSlotSetMode, model.ActSeatLevel}},
		// This is refused without that policy; TestEscrow adds the others.
		"a key from escrow":          {"node1", anna, recovery("act-9", "key-2"), []string{model.ActEscrowRecover}},
		"a key taken into escrow":    {"node1", anna, act("escrow.take", escrows), []string{model.ActSyncRelease, model.ActSyncBuild}},
		"a key created with escrow":  {"node1", anna, act(commands.ActKeyCreate, escrows), []string{model.ActSyncRelease, model.ActSyncBuild}},
		"a key imported with escrow": {"node1", anna, act(commands.ActKeyImport, escrows), []string{model.ActSyncRelease, model.ActSyncBuild}},
		"a master escrow key": {"node2", anna, act(commands.ActEscrowCreate, func(c *commands.BeginAct) {
			c.Slot = "vault"
			c.Permission = model.MayManageEscrow
		}), nil}, // no person has its code
		"the slot for escrow": {"node1", anna, &commands.SetEscrowSlot{Slot: "payments"},
			[]string{model.ActSlotSetMode, model.ActSlotChangeCode, "app.put"}},
		"a key created":  {"node1", anna, act(commands.ActKeyCreate, keys), nil}, // the policy of the slot decides where it goes
		"a key imported": {"node1", anna, act(commands.ActKeyImport, keys), nil},
		"the end of escrow": {"node1", anna, &commands.DropEscrowed{Key: "key-2", Label: "key-2"},
			[]string{model.ActKeyDestroy, model.ActKeyRemoveHere}},
		"a certificate":              {"node1", anna, act(model.ActCertificateIssue, keys), []string{model.ActCertificateIssue}},
		"revocation lists":           {"node1", anna, listsOn(testList, true), listActs},
		"a watched list":             {"node1", anna, watches(1), []string{model.ActCertificateRevoke}},
		"the end of watching":        {"node1", anna, &commands.UnwatchCRL{Slot: "payments", Issuer: "root"}, []string{model.ActCertificateRevoke}},
		"a revocation":               {"node1", anna, revokes("1f", 1).cmd, listActs},
		"a revocation list":          {"node1", anna, act(model.ActSignCRL, keys), listActs},
		"an earlier revocation list": {"node1", anna, act(model.ActImportCRL, keys), listActs},
		"no later revocation list":   {"node1", anna, &commands.ConfirmCRL{Of: testList}, listActs},
		"a usage taken from a key":   {"node1", anna, act(model.ActKeyRestrict, keys), []string{model.ActKeyDestroy, model.ActKeyRemoveHere}},
		"a copy removed":             {"node2", anna, act(model.ActKeyRemoveHere, keys), []string{model.ActKeyRemoveHere, model.ActKeyDestroy}},
		"a key destroyed everywhere": {"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "key-1", Label: "ca-2026"},
			[]string{model.ActKeyDestroy, model.ActKeyRemoveHere}},
		"a slot removed":                  {"node1", anna, act(model.ActSeatRemove, nil), leaving},
		"a slot removed by the older way": {"node1", anna, &commands.RemoveSeat{Slot: "payments", Node: "node1", GiveUp: true}, leaving},
		"a node removed":                  {"node2", anna, &commands.RemoveNode{Node: "node1", GiveUp: true}, append([]string{"node.remove"}, leaving...)},
		// This must not wait for people who guard keys.
		"a node declared stolen":    {"node2", anna, &commands.RemoveNode{Node: "node1", Stolen: true}, []string{"node.remove"}},
		"a code for other people":   {"node2", anna, act(model.ActSlotSetMode, codes), []string{model.ActSlotSetMode, model.ActSlotChangeCode}},
		"another code":              {"node2", anna, act(model.ActSlotChangeCode, nil), []string{model.ActSlotChangeCode}},
		"another generated code":    {"node2", anna, act(model.ActSlotRotate, nil), []string{model.ActSlotRotate}},
		"a schedule for codes":      {"node1", anna, &commands.SetRotation{Slot: "payments", Days: 1}, []string{"slot.rotation", model.ActSlotRotate}},
		"no schedule for codes":     {"node1", anna, &commands.SetRotation{Slot: "payments"}, []string{"slot.rotation"}},
		"custodians asked":          {"node1", anna, act("custody.request", codes), []string{"custody.request"}},
		"parts of a code forgotten": {"node1", anna, &commands.RemoveSplit{Slot: "payments", Split: base}, []string{model.ActCustodyRemove}},
		"shares carried over": {"node1", anna, &commands.CarrySeat{Slot: "payments", Serial: "100", Splits: []model.Split{testSplit(1, 2, "frida", "greta")}},
			[]string{model.ActCustodyPut, model.ActSlotSetMode, model.ActSlotChangeCode}},
		"other protection of codes":        {"node1", anna, act("node.protect", codes), []string{"node.protect"}},
		"a code for an application":        {"node1", anna, &commands.PutApp{App: deliver}, []string{"app.put", model.ActSlotSetMode}},
		"people's code for an application": {"node1", anna, &commands.PutApp{App: manual}, []string{"app.put", model.ActSlotSetMode}},
		"an application without codes":     {"node1", anna, &commands.PutApp{App: app}, []string{"app.put"}},
		"an application removed":           {"node1", anna, &commands.RemoveApp{Name: "ejbca"}, []string{"app.remove"}},
		"a destination": {"node1", anna, &commands.SetDestination{Destination: model.Destination{Name: "nas", Address: "/mnt"}},
			[]string{model.ActDestinationSet}},
		"a carried backup":             {"node1", anna, carries(1, "safe").cmd, []string{model.ActDestinationSet}},
		"a carried backup removed":     {"node1", anna, forgets(1, "").cmd, []string{model.ActDestinationSet}},
		"a destination removed":        {"node1", anna, &commands.RemoveDestination{Name: "s3"}, []string{model.ActDestinationSet}},
		"a recipient":                  {"node1", anna, &commands.SetRecipient{Recipient: testRecipient("chat")}, []string{model.ActRecipientSet}},
		"an identity provider":         {"node1", anna, testProvider(testIssuer), []string{model.ActAccountPut, model.ActAccountReset}},
		"an identity provider removed": {"node1", anna, &commands.RemoveProvider{}, []string{model.ActAccountPut, model.ActAccountReset}},
		"a recipient removed":          {"node1", anna, &commands.RemoveRecipient{Name: "pki"}, []string{model.ActRecipientSet}},
		"an invitation":                {"node1", anna, &commands.AddInvite{Hash: testInvite(99), Seconds: 60}, []string{"invite.add", "trust.set"}},
		"an identity": {"node1", anna, &commands.ReplaceIdentity{Identity: identityOf("new").Raw, Key: model.KeyHash(identityOf("new"))},
			[]string{"node.identity"}},
		"an owner":         {"node1", anna, &commands.ReplaceOwner{Owner: identityOf("owner-9").Raw}, []string{"owner.replace"}},
		"a role":           {"node1", anna, &commands.PutAccount{Name: "gerd", Roles: everyRole[1:]}, []string{model.ActAccountPut}},
		"a person":         {"node1", anna, &commands.PutAccount{Name: "mallory", Hash: testHash, Roles: everyRole[1:], New: true}, []string{model.ActAccountPut}},
		"a person removed": {"node1", anna, &commands.RemoveAccount{Name: "cora"}, []string{"account.remove", model.ActAccountPut}},
		"another's password": {"node1", anna, &commands.ResetPassword{Name: "cora", Hash: testHash},
			[]string{model.ActAccountReset, model.ActAccountPut, model.ActFactorCertified}},
		"another's certificate": {"node1", anna, &commands.AddCertificate{Name: "cora", Certificate: testCertificate(9)},
			[]string{model.ActFactorCertified, model.ActAccountPut, model.ActAccountReset}},
		"one's own certificate": {"node1", as("cora"), &commands.AddCertificate{Name: "cora", Certificate: testCertificate(9)},
			[]string{model.ActFactorCertified}},
		"one's own passkey": {"node1", as("cora"), &commands.AddPasskey{Name: "cora", Passkey: testPasskey("cora")},
			[]string{model.ActFactorPasskey}},
		"the password of somebody powerless": {"node1", anna, &commands.ResetPassword{Name: "gerd", Hash: testHash},
			[]string{model.ActAccountReset, model.ActFactorCertified}},
		"a recovery code": {"node1", anna, testRecoveryCode("two", "one"),
			[]string{model.ActRecoveryCode, model.ActSyncRelease, model.ActSyncBuild, model.ActSlotSetMode}},
		"cards that open keys in backups": {"node1", anna, &commands.ProtectBackups{Need: 1, Cards: [][]byte{testCard(1)}, Lock: []byte("lock")},
			[]string{model.ActBackupCards, model.ActSyncRelease, model.ActSyncBuild}},
		"a policy":          {"node1", anna, &commands.SetPolicy{Act: "app.put", Needs: 1, Role: model.Auditor}, []string{model.ActPolicySet, "app.put"}},
		"an API token":      {"node1", anna, testAPIToken("anna", "ci"), []string{model.ActAccountPut, model.ActFactorCertified}},
		"a policy removed":  {"node1", anna, &commands.RemovePolicy{Act: "app.put"}, []string{model.ActPolicySet, "app.put"}},
		"a set of policies": {"node1", anna, commands.AdoptSet(twoPerson, ""), []string{model.ActPolicySet}},
		"a risk accepted":   {"node1", anna, acceptsRisk("a"), []string{model.ActPolicySet}},
		"a set left": {"node1", anna, &commands.LeavePolicySet{PolicySetChange: model.PolicySetChange{Set: model.TwoPerson, Acts: []string{"app.put"}}},
			[]string{model.ActPolicySet, "app.put"}},
	}
}

// free are the commands and acts that no policy is about, and why nobody gets around one by them.
var free = map[string]string{
	"cluster.create": "there are no policies yet", "cluster.force": "it counts the votes that node.remove asks for", "invite.remove": "nobody comes in by it",
	"node.vote": "it says who votes in Raft, not which people", "stolen.settle": "it ticks a list off",
	"lease.take":       "settings touch nothing that policies are about",
	"lease.take-over":  "likewise",
	"lease.extend":     "likewise",
	"lease.release":    "likewise",
	"settings.set":     "likewise",
	"keys.keep":        "nothing is deleted, and what comes back answers to keys.restore",
	"key.accept":       "it ends a warning",
	"key.report-again": "it brings a warning back",
	"risk.withdraw":    "it brings a warning back",
	"package.record":   "the package was made, which is an act; none is recorded for a token that waits",
	"package.receipt":  "what has arrived stays",
	"receipt.bring":    "likewise",
	"backup.card":      "a card opens nothing before it is chosen", "backup.card-gone": "only one that opens nothing",
	"backup.ask-cards": "what they open waits for backup.restore", "backup.read-card": "likewise",
	"signing.revoke": "it takes something away", model.ActSigningClose: "likewise", commands.ActAPITokenRevoke: "likewise",
	model.ActExportClose:       "it takes something away",
	model.ActExport:            "it needs an open export",
	"key.prepare-import":       "what its key opens is stored by key.import",
	"key.end-import":           "it takes something away",
	"backup.plan":              "it says when, not what",
	"backup.create":            "a backup says nothing without the recovery code",
	"backup.test":              "it writes a line of text",
	"backup.drill":             "nothing is restored",
	"backup.open":              "what it opens waits for backup.restore",
	model.ActEscrowMaster:      "each act that wraps a key for it names it",
	"escrow.activate":          "likewise",
	"escrow.master-gone":       "no key needs it",
	model.ActEscrowPut:         "the key was wrapped, which is an act; no copy is replaced that a policy guards",
	commands.ActRestoreDismiss: "it ends a warning",
	"custodian.card":           "one's own card, with one's own shares", "custodian.card-gone": "it takes something away, and can be undone",
	"custody.ask-card": "opening never waits", "card.answer": "what the answer is for decides", "card.pin": "it takes the current PIN",
	"custodian.put":        "one's own passphrase",
	"account.password":     "one's own password",
	"account.key":          "it takes the password",
	"account.bind":         "it takes the link, which the policies on accounts have covered",
	"account.unlock":       "it takes the password",
	"account.end-sessions": "whoever has the password comes back",
	"factor.totp":          "only the owner adds it", "factor.remove": "the password stays",
	"approval.request":  "it asks for the others",
	"approval.approve":  "it is what policies ask for",
	"approval.reject":   "it lets nothing pass",
	"approval.withdraw": "it lets nothing pass",
	"seat.put":          "a node tells what is so; a token that nobody has decided about waits",
	"act.end":           "it ends what was allowed",
	"act.begin":         "its act is in this table",

	"slot.activate":      "opening never waits",
	"node.unseal":        "likewise: it takes the passphrase",
	"slot.deactivate":    "it can be opened again",
	"slot.share":         "custodians do it, as the split says that was approved",
	"slot.prepare":       "it takes the present code",
	"slot.try-code":      "nothing changes",
	"key.try-management": "nothing changes",
	"slot.test":          "nothing changes",
	"node.configure":     "root has changed the file",
	"notification.test":  "nothing changes",
	"module.reload":      "nothing changes",
	"module.register":    "root has installed it; slots on it answer to slot.create",
	"module.change":      "slots open as before",
	"module.remove":      "no slot uses it",
	"key.rename":         "keys stay where they are",
	"sync.import":        "it takes what others have sent",
	"session.end":        "whoever has the password comes back",
	"audit.export":       "it looks",
	"ceremony.attend":    "it records names",
	"app.restart":        "it has its codes",
	"app.deliver":        "a node does it, as the application says that was approved",
	"audit.import":       "it adds what nodes have signed", "audit.accept-gap": "it ends a warning", "audit.prune": "a node does it, as root has configured",
	"cluster.leave": "the cluster has no keys, and no policy on removing nodes",
	"node.locate":   "only a member's key answers there", "cluster.rejoin": "the node takes data that a majority has committed under its policies",
	"identity.revive":          "the key stays, and node.identity follows",
	"certificate.request":      "a key signs its own name, and another CA decides",
	"key.destroy-here":         "a node obeys an order that was approved",
	"key.seal":                 "a node follows the policy of the slot",
	"data.take":                "public data, as the policy of the slot says",
	"key.protect":              "it takes something away",
	"certs.take":               "likewise",
	model.ActKeyFreeze:         "it takes something away, and only from a new key",
	"key.freeze-here":          "a node obeys an order of a client",
	"key.change-here":          "a node obeys an order of a client",
	model.ActKeyDescribe:       "a subject or a date gives nobody access",
	"certs.obey":               "a node obeys an order of a client",
	model.ActCertificateChange: "keys stay where they are, and another purpose takes certificate.import",
	"identity.request":         "nothing is replaced yet",
	"identity.rekey":           "node.identity follows",
	"identity.renew":           "the key stays",
	"identity.sign":            "it takes the code of a token that is in no slot",
	"identity.code":            "it takes the present code",
	"owner.make":               "owner.replace follows",
}

// Anyone who may not do something alone looks for another way to the same. Each act and command is tried under each policy: what
// has the same effect asks for the same approval. A new one fails here until somebody has thought about it.
func TestNoWayAroundPolicies(t *testing.T) {
	base := unruled(t, ruled(t, escrowHistory()[:6]...), append(admission("node4", 77),
		step{"node1", console, &commands.PutAccount{Name: "cora", Hash: testHash, Roles: everyRole[1:], New: true}},
		step{"node1", anna, testRecoveryCode("one", "")},
		step{"node1", anna, &commands.PutBackupCard{Point: testCard(1), Holder: "Otto"}},
		step{"node1", anna, &commands.SetTrust{Trusting: "node2", Trusted: "node1"}},
		step{"node1", anna, &commands.SetTrust{Trusting: "node4", Trusted: "node1"}},
		step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic}}},
		step{"node1", anna, &commands.SetLevel{Slot: "payments", Node: "node2", Serial: "200", Level: 2}},
		step{"node3", as("cora"), &commands.PutSeat{Slot: "payments", Seat: manualSeat("300")}})...)
	if !base.Slots["payments"].Seats["node3"].Waits {
		t.Fatal("a new token in a guarded slot does not wait")
	}

	first := testSplit(1, 2, "frida", "greta")
	addCard(base, "frida", model.CustodianCard{Point: testCard(7)})
	putShare(base, "payments", first.ID, model.Share{Account: "frida", Index: 1, Check: first.Shares[0].Check,
		Cards: []model.CardShare{{Point: testCard(7), Sealed: []byte{1}}}})
	suspend(base, "old", "payments", model.UseOther)
	register(base, "active", "payments")
	registerPKCS11(base, "module", "payments", model.UseOther)
	withList(base, testList, true)
	base = play(t, base, step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{exportable("key-export")}}})
	base.Cluster.Generation = ""
	known := map[string]bool{}

	asked := 0
	open := 0
	for name, w := range ways() {
		known[commands.ActName(w.cmd)] = true
		for _, p := range model.PolicyActTable {
			s := *base
			s.Policies = map[string]model.Policy{p.Act: {Act: p.Act, Needs: 1, Role: model.Auditor}, "app.put": {Act: "app.put", Needs: 1, Role: model.Auditor}}
			if p.Act != "app.put" && !slices.Contains([]string{model.ActPolicySet, "policy.remove"}, w.cmd.Kind()) {
				delete(s.Policies, "app.put")
			}
			if w.cmd.Kind() == commands.ActPolicyLeaveSet {
				s.Policies["app.put"] = model.PolicyOfSets("", "app.put")
			}

			wants := slices.ContainsFunc(w.answers, func(act string) bool { return s.CoveredAct(act) })
			_, err := try(t, &s, step{w.node, w.actor, w.cmd})
			waits := isCode(err, model.NeedsApproval)
			if len(rules.WithSecondOfficer(nil, &s, rules.Of(w.cmd), w.actor)) > 0 { // it waits in any case, so look for the policy among the reasons
				reasons := policiesOn(&s, w.cmd, model.Meta{Time: s.LastTime(), Node: w.node, Actor: w.actor})
				waits = waits && slices.ContainsFunc(reasons, func(p model.Policy) bool { return p == s.Policies[p.Act] })
			}
			if wants != waits {
				t.Errorf("%s (%s) under a policy on %s: %v", name, commands.ActName(w.cmd), p.Act, err)
			}

			if wants {
				if err := asks("approval-9", w.node, w.actor, w.cmd).cmd.Validate(); err != nil {
					t.Errorf("%s needs an approval under a policy on %s, which cannot be requested: %v", name, p.Act, err)
				}
				asked++
			} else {
				open++
			}
		}
	}

	waiting := 0
	for _, p := range model.PolicyActTable { // a node that makes itself a seat, without an act
		s := *base
		s.Policies = map[string]model.Policy{p.Act: {Act: p.Act, Needs: 1, Role: model.Auditor}}
		next := play(t, &s, step{"node4", model.Actor{Kind: model.ByNode, Name: "node4"}, &commands.PutSeat{Slot: "payments", Seat: testSeat("400")}})
		if next.Slots["payments"].Takes("node4") {
			t.Errorf("under a policy on %s a node has made itself a seat, and takes part", p.Act)
		}

		auto := testPackage("pkg-around", "node4")
		auto.Auto = true
		for _, p := range []model.Package{auto, testPackage("pkg-around", "node4")} {
			if _, err := try(t, next, step{"node1", daemon1, &commands.RecordPackage{Package: p}}); !isCode(err, model.Conflict) {
				t.Errorf("a package for it: %v", err)
			}
			waiting++
		}
	}

	done := append(cow.SortedKeys(commands.Kinds), begunActs(t)...)
	for _, name := range done {
		switch _, free := free[name]; {
		case free == known[name] && commands.Kinds[name].May != model.MayReport && commands.Kinds[name].May != model.MayAdmit:
			t.Errorf("%s is in the table %v and free %v: say which policies it answers to, or why no way leads around one by it", name, known[name], free)
		}
	}

	for name := range free {
		if !slices.Contains(done, name) {
			t.Errorf("nothing does %s", name)
		}
	}

	t.Logf("%d ways under %d policies: %d ask for approval, %d are about something else; "+
		"%d packages for tokens that wait were refused; %d commands and acts are known",
		len(ways()), len(model.PolicyActTable), asked, open, waiting, len(done))
	if asked < 90 || len(done) < 90 {
		t.Error("that is less than there were")
	}
}

func manualSeat(serial string) model.Seat {
	seat := testSeat(serial)
	seat.Mode = model.Manual
	return seat
}

// begunActs are the names of the acts that nodes begin, as the source has them: acts.Act{..., Name: name, ...}.
func begunActs(t *testing.T) []string {
	t.Helper()
	var files []string
	for _, top := range []string{"../../api", "../../cluster", "../../cmd", "../../daemon", "../../node", "../../webconf"} {
		if err := filepath.WalkDir(top, func(path string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(path, ".go") {
				files = append(files, path)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}

	var source strings.Builder
	for _, f := range files {
		if b, err := os.ReadFile(f); err != nil {
			t.Fatal(err)
		} else if !strings.HasSuffix(f, "_test.go") {
			source.Write(b)
		}
	}

	constants := map[string]string{"ActSignCRL": model.ActSignCRL, "ActImportCRL": model.ActImportCRL, "ActLeave": model.ActLeave, "ActRejoin": model.ActRejoin}
	for _, m := range regexp.MustCompile(`(?m)^\s*(?:const )?(\w+)\s*=\s*("[a-z.-]+")`).FindAllStringSubmatch(source.String(), -1) {
		constants[m[1]] = m[2]
	}

	var names []string
	literals := regexp.MustCompile(`\bacts\.Act\{(?:[^{}]|\{[^{}]*\})*?\bName:\s*(?:\w+\.)?("[a-z.-]+"|\w+)`).FindAllStringSubmatch(source.String(), -1)
	for _, m := range literals {
		name := strings.Trim(m[1], `"`)
		if m[1] == name {
			name = strings.Trim(constants[m[1]], `"`)
		}
		if name == "" {
			t.Errorf("the name of an act is neither a text nor a constant: %s", m[0])
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}

	if all := strings.Count(source.String(), "acts.Act{") - strings.Count(source.String(), "acts.Act{}"); len(literals) < all {
		t.Errorf("%d of %d acts were found", len(literals), all)
	}
	return names
}
