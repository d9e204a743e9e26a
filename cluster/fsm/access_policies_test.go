package fsm

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A way is how somebody could reach something: by a command, or by an act on an HSM that begins with one.
type way struct {
	node    string
	actor   Actor
	cmd     Command
	answers []string // acts whose policies hold for it
}

// ways are those of a state in which the keys of slot "payments" travel automatically and people guard its code on node1. node2
// has a token in it, too, with keys; that of node3 waits to take part.
func ways() map[string]way {
	act := func(name string, change func(*BeginAct)) Command {
		c := &BeginAct{ID: "act-9", Act: name, Object: "slot/payments", Slot: "payments", Permission: MayManageSlots}
		if change != nil {
			change(c)
		}
		return c
	}

	codes := func(c *BeginAct) {
		c.Slot = "payments"
		c.Permission = MayManageCodes
	}

	keys := func(c *BeginAct) { c.Permission = MayManageKeys }
	escrows := func(c *BeginAct) {
		c.Permission = MayManageKeys
		c.Escrow = "master-1"
		c.Kinds = ListOf(UseOther)
	}

	ceremony := func(c *BeginAct) {
		c.Domain = true
		c.Slot = "vault"
		c.Object = "slot/vault"
	} // it has no keys in escrow

	takesAll := []string{slotCreate, seatAdmit, syncRelease, syncBuild}
	app := App{Name: "spy", Slots: []string{"payments"}, Restart: Restart{Kind: RestartNone}}
	deliver := app
	deliver.Delivery = Delivery{Kind: DeliverFile}
	manual := app
	manual.Delivery = Delivery{Kind: DeliverFile, Manual: true}
	another := testSplit(2, 2, "frida", "greta")
	admitting := testSplit(2, 2, "frida", "greta")
	admitting.Nodes = []string{"node1", "node3"}
	travel := []string{slotSync, syncRelease, syncBuild}
	listActs := []string{certificateRevoke, certificateIssue}

	leaving := []string{seatRemove, keyRemoveHere, keyDestroy, custodyRemove}
	base := testSplit(1, 2, "frida", "greta").ID
	return map[string]way{
		"a token on another node": {"node4", anna, act(slotCreate, func(c *BeginAct) { c.Mode = Manual }),
			append([]string{slotCreate, slotSetMode, seatAdmit}, travel...)},
		"a token that the node opens alone": {"node4", anna, act(slotCreate, func(c *BeginAct) { c.Mode = Generated }),
			append([]string{slotCreate, slotSetMode, seatAdmit}, travel...)},
		"a new slot": {"node1", anna, act(slotCreate, func(c *BeginAct) {
			c.Slot = "new"
			c.Object = "slot/new"
			c.Mode = Manual
		}), []string{slotCreate}},
		"a token let in": {"node1", anna, &AdmitSeat{Slot: "payments", Node: "node3", Serial: "300"},
			append([]string{seatAdmit, slotCreate, slotSetMode}, travel...)},
		"a key domain":                  {"node1", anna, act("domain.create", ceremony), takesAll},
		"a token in a key domain":       {"node1", anna, act("domain.join", ceremony), takesAll},
		"another key domain":            {"node1", anna, act("domain.replace", ceremony), takesAll},
		"a key domain for another code": {"node1", anna, act("domain.relock", ceremony), takesAll},
		"a spare code":                  {"node1", anna, act(spareCreate, ceremony), append([]string{recoveryCode, backupCards}, takesAll...)},
		"a spare code removed":          {"node1", anna, act(spareRemove, ceremony), takesAll},
		"a security level":              {"node1", anna, &SetLevel{Slot: "payments", Node: "node1", Serial: "100", Level: 1}, []string{seatLevel}},
		"what a slot is for":            {"node1", anna, &SetPartition{Slot: "payments", Uses: Uses(), Accounts: AllAccounts}, []string{slotPartition}},
		"a wrapping key":                {"node1", anna, testWrappingKey(1), append([]string{recoveryCode, backupCards}, travel...)},
		"a slot isolated":               {"node1", anna, &SetIsolation{Slot: "payments", Isolated: true}, []string{slotPartition}},
		"a level that lets keys travel": {"node1", anna, &SetLevel{Slot: "payments", Node: "node1", Serial: "100", Level: 3},
			append([]string{seatLevel}, travel...)},
		"a token let in by its custodians": {"node1", anna, &PutSplit{Slot: "payments", Base: base, Split: admitting},
			append([]string{custodyPut, slotChangeCode, seatAdmit, slotCreate, slotSetMode}, travel...)},
		"another shared code": {"node1", anna, &PutSplit{Slot: "payments", Base: base, Split: another},
			[]string{custodyPut, slotChangeCode, slotSetMode}},
		"a card with a share handed over": {"node1", anna, &HandOverCard{Point: testCard(7), From: "frida", Account: "cora"}, []string{custodyPut}},
		"a package":                       {"node1", anna, act(syncBuild, nil), []string{syncBuild}},
		"a package with a key removed there": {"node1", anna, act(syncBuild, func(c *BeginAct) {
			c.Keys = ListOf(ActKey{Fingerprint: "key-9", Label: ""})
			c.Nodes = ListOf("node2")
		}), []string{syncBuild, keysRestore}},
		"keys from a backup": {"node2", anna, act(backupRestore, func(c *BeginAct) { c.Keys = ListOf(ActKey{Fingerprint: "key-1", Label: ""}) }),
			[]string{backupRestore}},
		"a key from a backup for a new token": {"node3", anna, act(backupRestore, func(c *BeginAct) { c.Keys = ListOf(ActKey{Fingerprint: "key-1", Label: ""}) }),
			[]string{backupRestore, syncRelease, syncBuild}},
		"a removed key from a backup": {"node2", anna, act(backupRestore, func(c *BeginAct) { c.Keys = ListOf(ActKey{Fingerprint: "key-9", Label: ""}) }),
			[]string{backupRestore, keysRestore}},
		"keys that travel automatically": {"node1", anna, &SetSync{Slot: "vault", Sync: SyncPolicy{Mode: Automatic}}, travel},
		"fewer keys that travel": {"node1", anna,
			&SetSync{Slot: "payments", Sync: SyncPolicy{Mode: Automatic, Types: []string{"EC"}}}, []string{slotSync}},
		"another purpose": {"node1", anna, &SetPurpose{Slot: "payments", Key: "key-1", Label: "ca-2026", Use: UseOther}, signActs},
		"guards forgotten": {"node1", anna, &ForgetSlot{Slot: "payments"},
			[]string{slotPartition, slotSetMode, seatLevel, seatAdmit, signingAdd, certificateIssue}},
		"keys that travel once released": {"node1", anna, &SetSync{Slot: "payments", Sync: SyncPolicy{Mode: OnApproval}}, []string{slotSync}},
		"deletions that others follow": {"node1", anna, &SetSync{Slot: "payments", Sync: SyncPolicy{Mode: OnApproval, Deletions: 60}},
			[]string{slotSync, keyDestroy, keyRemoveHere}},
		"deletions followed at once": {"node1", anna, &ConfirmDeletions{Slot: "payments", Keys: []string{"key-1"}}, []string{keyDestroy, keyRemoveHere}},
		"a loss confirmed": {"node1", anna, &ConfirmLoss{Slot: "payments", Keys: []string{"key-9"}, Reason: "a test"},
			[]string{keyDestroy, keyRemoveHere}},
		"an order withdrawn": {"node1", anna, &WithdrawDestruction{Slot: "payments", Key: "key-8"}, []string{keysRestore}},
		"orders forgotten":   {"node1", anna, &ForgetDestroyed{Before: epoch}, []string{keysRestore}},
		"keys released": {"node1", anna, &ReleaseKeys{Slot: "payments", Keys: []string{"key-2"}, Nodes: []string{"node2"}},
			[]string{syncRelease, syncBuild}},
		"a key that comes back": {"node1", anna, &RestoreKeys{Slot: "payments", Node: "node2", Keys: []string{"key-9"}},
			[]string{keysRestore, syncRelease, syncBuild}},
		"trust that lets keys travel":       {"node1", anna, &SetTrust{Trusting: "node2", Trusted: "node1", Trust: true}, append([]string{"trust.set"}, travel...)},
		"trust that lets none travel":       {"node1", anna, &SetTrust{Trusting: "node4", Trusted: "node1", Trust: true}, []string{"trust.set"}},
		"a program that has digests signed": {"node1", anna, &AddSigningClient{Client: testClient("build")}, []string{signingAdd, certificateIssue, slotSetMode}},
		"a certificate for another purpose": {"node1", anna, certificateAct("act-9", certificateImport, "key-1", UseOther),
			[]string{signingAdd, certificateIssue, slotSetMode}},
		"a program that gets more keys": {"node1", anna, changeOf("active", func(c *ChangeSigningClient) { c.Keys = nil }),
			[]string{signingAdd, certificateIssue, slotSetMode}},
		"a program that gets less":      {"node1", anna, changeOf("active", func(c *ChangeSigningClient) { c.PerMinute = 1 }), nil},
		"another machine for a program": {"node1", anna, newCode("module", "payments"), []string{signingAdd, certificateIssue, slotSetMode}},
		"a program that gets another right": {"node1", anna, changeOf("active", func(c *ChangeSigningClient) { c.Rights = []string{RightDecrypt} }),
			[]string{signingAdd, certificateIssue, slotSetMode}},
		"a program that is opened": {"node1", anna, &OpenSigningClient{Name: "old", Slot: "payments", Seconds: 1800},
			[]string{signingAdd, certificateIssue, slotSetMode}},
		"a program that signs again": {"node1", anna, &ResumeSigningClient{Name: "old", Slot: "payments"},
			[]string{signingAdd, certificateIssue, slotSetMode}},
		"an export": {"node1", anna, testOpening("payments", "key-export"),
			[]string{exportOpen, recoveryCode, backupCards, syncRelease, syncBuild, certificateIssue, signingAdd, slotSetMode, seatLevel}},
		// This is refused without that policy; TestEscrow adds the others.
		"a key from escrow":          {"node1", anna, recovery("act-9", "key-2"), []string{escrowRecover}},
		"a key taken into escrow":    {"node1", anna, act("escrow.take", escrows), []string{syncRelease, syncBuild}},
		"a key created with escrow":  {"node1", anna, act(keyCreate, escrows), []string{syncRelease, syncBuild}},
		"a key imported with escrow": {"node1", anna, act(keyImport, escrows), []string{syncRelease, syncBuild}},
		"a master escrow key": {"node2", anna, act(escrowCreate, func(c *BeginAct) {
			c.Slot = "vault"
			c.Permission = MayManageEscrow
		}), nil}, // no person has its code
		"the slot for escrow":             {"node1", anna, &SetEscrowSlot{Slot: "payments"}, []string{slotSetMode, slotChangeCode, "app.put"}},
		"a key created":                   {"node1", anna, act(keyCreate, keys), nil}, // the policy of the slot decides where it goes
		"a key imported":                  {"node1", anna, act(keyImport, keys), nil},
		"the end of escrow":               {"node1", anna, &DropEscrowed{Key: "key-2", Label: "key-2"}, []string{keyDestroy, keyRemoveHere}},
		"a certificate":                   {"node1", anna, act(certificateIssue, keys), []string{certificateIssue}},
		"revocation lists":                {"node1", anna, listsOn(testList, true), listActs},
		"a revocation":                    {"node1", anna, revokes("1f", 1).cmd, listActs},
		"a revocation list":               {"node1", anna, act(ActSignCRL, keys), listActs},
		"an earlier revocation list":      {"node1", anna, act(ActImportCRL, keys), listActs},
		"no later revocation list":        {"node1", anna, &ConfirmCRL{Of: testList}, listActs},
		"a usage taken from a key":        {"node1", anna, act(keyRestrict, keys), []string{keyDestroy, keyRemoveHere}},
		"a copy removed":                  {"node2", anna, act(keyRemoveHere, keys), []string{keyRemoveHere, keyDestroy}},
		"a key destroyed everywhere":      {"node1", anna, &DestroyKey{Slot: "payments", Key: "key-1", Label: "ca-2026"}, []string{keyDestroy, keyRemoveHere}},
		"a slot removed":                  {"node1", anna, act(seatRemove, nil), leaving},
		"a slot removed by the older way": {"node1", anna, &RemoveSeat{Slot: "payments", Node: "node1", GiveUp: true}, leaving},
		"a node removed":                  {"node2", anna, &RemoveNode{Node: "node1", GiveUp: true}, append([]string{"node.remove"}, leaving...)},
		// This must not wait for people who guard keys.
		"a node declared stolen":    {"node2", anna, &RemoveNode{Node: "node1", Stolen: true}, []string{"node.remove"}},
		"a code for other people":   {"node2", anna, act(slotSetMode, codes), []string{slotSetMode, slotChangeCode}},
		"another code":              {"node2", anna, act(slotChangeCode, nil), []string{slotChangeCode}},
		"another generated code":    {"node2", anna, act(slotRotate, nil), []string{slotRotate}},
		"a schedule for codes":      {"node1", anna, &SetRotation{Slot: "payments", Days: 1}, []string{"slot.rotation", slotRotate}},
		"no schedule for codes":     {"node1", anna, &SetRotation{Slot: "payments"}, []string{"slot.rotation"}},
		"custodians asked":          {"node1", anna, act("custody.request", codes), []string{"custody.request"}},
		"parts of a code forgotten": {"node1", anna, &RemoveSplit{Slot: "payments", Split: base}, []string{custodyRemove}},
		"shares carried over": {"node1", anna, &CarrySeat{Slot: "payments", Serial: "100", Splits: []Split{testSplit(1, 2, "frida", "greta")}},
			[]string{custodyPut, slotSetMode, slotChangeCode}},
		"other protection of codes":        {"node1", anna, act("node.protect", codes), []string{"node.protect"}},
		"a code for an application":        {"node1", anna, &PutApp{App: deliver}, []string{"app.put", slotSetMode}},
		"people's code for an application": {"node1", anna, &PutApp{App: manual}, []string{"app.put", slotSetMode}},
		"an application without codes":     {"node1", anna, &PutApp{App: app}, []string{"app.put"}},
		"an application removed":           {"node1", anna, &RemoveApp{Name: "ejbca"}, []string{"app.remove"}},
		"a destination":                    {"node1", anna, &SetDestination{Destination: Destination{Name: "nas", Address: "/mnt"}}, []string{destinationSet}},
		"a carried backup":                 {"node1", anna, carries(1, "safe").cmd, []string{destinationSet}},
		"a carried backup removed":         {"node1", anna, forgets(1, "").cmd, []string{destinationSet}},
		"a destination removed":            {"node1", anna, &RemoveDestination{Name: "s3"}, []string{destinationSet}},
		"a recipient":                      {"node1", anna, &SetRecipient{Recipient: testRecipient("chat")}, []string{recipientSet}},
		"a recipient removed":              {"node1", anna, &RemoveRecipient{Name: "pki"}, []string{recipientSet}},
		"an invitation":                    {"node1", anna, &AddInvite{Hash: testInvite(99), Seconds: 60}, []string{"invite.add", "trust.set"}},
		"an identity": {"node1", anna, &ReplaceIdentity{Identity: identityOf("new").Raw, Key: KeyHash(identityOf("new"))},
			[]string{"node.identity"}},
		"an owner":           {"node1", anna, &ReplaceOwner{Owner: identityOf("owner-9").Raw}, []string{"owner.replace"}},
		"a role":             {"node1", anna, &PutAccount{Name: "gerd", Roles: everyRole[1:]}, []string{accountPut}},
		"a person":           {"node1", anna, &PutAccount{Name: "mallory", Hash: testHash, Roles: everyRole[1:], New: true}, []string{accountPut}},
		"a person removed":   {"node1", anna, &RemoveAccount{Name: "cora"}, []string{"account.remove", accountPut}},
		"another's password": {"node1", anna, &ResetPassword{Name: "cora", Hash: testHash}, []string{accountReset, accountPut, factorCertified}},
		"another's certificate": {"node1", anna, &AddCertificate{Name: "cora", Certificate: testCertificate(9)},
			[]string{factorCertified, accountPut, accountReset}},
		"one's own certificate":              {"node1", as("cora"), &AddCertificate{Name: "cora", Certificate: testCertificate(9)}, []string{factorCertified}},
		"one's own passkey":                  {"node1", as("cora"), &AddPasskey{Name: "cora", Passkey: testPasskey("cora")}, []string{factorPasskey}},
		"the password of somebody powerless": {"node1", anna, &ResetPassword{Name: "gerd", Hash: testHash}, []string{accountReset, factorCertified}},
		"a recovery code":                    {"node1", anna, testRecoveryCode("two", "one"), []string{recoveryCode, syncRelease, syncBuild, slotSetMode}},
		"cards that open keys in backups": {"node1", anna, &ProtectBackups{Need: 1, Cards: [][]byte{testCard(1)}, Lock: []byte("lock")},
			[]string{backupCards, syncRelease, syncBuild}},
		"a policy":          {"node1", anna, &SetPolicy{Act: "app.put", Needs: 1, Role: Auditor}, []string{policySet, "app.put"}},
		"an API token":      {"node1", anna, testAPIToken("anna", "ci"), []string{accountPut, factorCertified}},
		"a policy removed":  {"node1", anna, &RemovePolicy{Act: "app.put"}, []string{policySet, "app.put"}},
		"a set of policies": {"node1", anna, twoPerson.Adopt(""), []string{policySet}},
		"a set left":        {"node1", anna, &LeavePolicySet{PolicySetChange{Set: TwoPerson, Acts: []string{"app.put"}}}, []string{policySet, "app.put"}},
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
	"package.record":   "the package was made, which is an act; none is recorded for a token that waits",
	"package.receipt":  "what has arrived stays",
	"receipt.bring":    "likewise",
	"backup.card":      "a card opens nothing before it is chosen", "backup.card-gone": "only one that opens nothing",
	"backup.ask-cards": "what they open waits for backup.restore", "backup.read-card": "likewise",
	"signing.revoke": "it takes something away", signingClose: "likewise", apiTokenRevoke: "likewise",
	exportClose:          "it takes something away",
	ActExport:            "it needs an open export",
	"key.prepare-import": "what its key opens is stored by key.import",
	"key.end-import":     "it takes something away",
	"backup.plan":        "it says when, not what",
	"backup.create":      "a backup says nothing without the recovery code",
	"backup.test":        "it writes a line of text",
	"backup.drill":       "nothing is restored",
	"backup.open":        "what it opens waits for backup.restore",
	escrowMaster:         "each act that wraps a key for it names it",
	"escrow.activate":    "likewise",
	"escrow.master-gone": "no key needs it",
	escrowPut:            "the key was wrapped, which is an act; no copy is replaced that a policy guards",
	restoreDismiss:       "it ends a warning",
	"custodian.card":     "one's own card, with one's own shares", "custodian.card-gone": "it takes something away, and can be undone",
	"custody.ask-card": "opening never waits", "card.answer": "what the answer is for decides", "card.pin": "it takes the current PIN",
	"custodian.put":        "one's own passphrase",
	"account.password":     "one's own password",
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
	"app.restart":        "it has its codes",
	"app.deliver":        "a node does it, as the application says that was approved",
	"audit.import":       "it adds what nodes have signed", "audit.accept-gap": "it ends a warning", "audit.prune": "a node does it, as root has configured",
	"cluster.leave": "the cluster has no keys, and no policy on removing nodes",
	"node.locate":   "only a member's key answers there", "cluster.rejoin": "the node takes data that a majority has committed under its policies",
	"identity.revive":     "the key stays, and node.identity follows",
	"certificate.request": "a key signs its own name, and another CA decides",
	"key.destroy-here":    "a node obeys an order that was approved",
	"key.seal":            "a node follows the policy of the slot",
	"data.take":           "public data, as the policy of the slot says",
	"key.protect":         "it takes something away",
	"certs.take":          "likewise",
	keyFreeze:             "it takes something away, and only from a new key",
	"key.freeze-here":     "a node obeys an order of a client",
	"key.change-here":     "a node obeys an order of a client",
	keyDescribe:           "a subject or a date gives nobody access",
	"certs.obey":          "a node obeys an order of a client",
	certificateChange:     "keys stay where they are, and another purpose takes certificate.import",
	"identity.request":    "nothing is replaced yet",
	"identity.rekey":      "node.identity follows",
	"identity.renew":      "the key stays",
	"identity.code":       "it takes the present code",
	"owner.make":          "owner.replace follows",
}

// Anyone who may not do something alone looks for another way to the same. Each act and command is tried under each policy: what
// has the same effect asks for the same approval. A new one fails here until somebody has thought about it.
func TestNoWayAroundPolicies(t *testing.T) {
	base := unruled(t, ruled(t, escrowHistory()[:6]...), append(admission("node4", 77),
		step{"node1", console, &PutAccount{Name: "cora", Hash: testHash, Roles: everyRole[1:], New: true}},
		step{"node1", anna, testRecoveryCode("one", "")},
		step{"node1", anna, &PutBackupCard{Point: testCard(1), Holder: "Otto"}},
		step{"node1", anna, &SetTrust{Trusting: "node2", Trusted: "node1"}},
		step{"node1", anna, &SetTrust{Trusting: "node4", Trusted: "node1"}},
		step{"node1", anna, &SetSync{Slot: "payments", Sync: SyncPolicy{Mode: Automatic}}},
		step{"node1", anna, &SetLevel{Slot: "payments", Node: "node2", Serial: "200", Level: 2}},
		step{"node3", as("cora"), &PutSeat{Slot: "payments", Seat: manualSeat("300")}})...)
	if !base.Slots["payments"].Seats["node3"].Waits {
		t.Fatal("a new token in a guarded slot does not wait")
	}

	first := testSplit(1, 2, "frida", "greta")
	base.addCard("frida", CustodianCard{Point: testCard(7)})
	base.putShare("payments", first.ID, Share{Account: "frida", Index: 1, Check: first.Shares[0].Check, Cards: []CardShare{{testCard(7), []byte{1}}}})
	suspend(base, "old", "payments", UseOther)
	register(base, "active", "payments")
	registerPKCS11(base, "module", "payments", UseOther)
	withList(base, testList, true)
	base = play(t, base, step{"node1", daemon1, &ReportKeys{Slot: "payments", Put: []Held{exportable("key-export")}}})
	base.Cluster.Generation = ""
	known := map[string]bool{}

	asked := 0
	open := 0
	for name, w := range ways() {
		known[actName(w.cmd)] = true
		for _, p := range policyActs {
			s := *base
			s.Policies = map[string]Policy{p.Act: {Act: p.Act, Needs: 1, Role: Auditor}, "app.put": {Act: "app.put", Needs: 1, Role: Auditor}}
			if p.Act != "app.put" && !slices.Contains([]string{policySet, "policy.remove"}, w.cmd.Kind()) {
				delete(s.Policies, "app.put")
			}
			if w.cmd.Kind() == policyLeaveSet {
				s.Policies["app.put"] = policyOfSets("", "app.put")
			}

			wants := slices.ContainsFunc(w.answers, func(act string) bool { return s.CoveredAct(act) })
			_, err := try(t, &s, step{w.node, w.actor, w.cmd})
			if wants != isCode(err, NeedsApproval) {
				t.Errorf("%s (%s) under a policy on %s: %v", name, actName(w.cmd), p.Act, err)
			}

			if wants {
				if err := asks("approval-9", w.node, w.actor, w.cmd).cmd.validate(); err != nil {
					t.Errorf("%s needs an approval under a policy on %s, which cannot be requested: %v", name, p.Act, err)
				}
				asked++
			} else {
				open++
			}
		}
	}

	waiting := 0
	for _, p := range policyActs { // a node that makes itself a seat, without an act
		s := *base
		s.Policies = map[string]Policy{p.Act: {Act: p.Act, Needs: 1, Role: Auditor}}
		next := play(t, &s, step{"node4", Actor{Kind: ByNode, Name: "node4"}, &PutSeat{Slot: "payments", Seat: testSeat("400")}})
		if next.Slots["payments"].Takes("node4") {
			t.Errorf("under a policy on %s a node has made itself a seat, and takes part", p.Act)
		}

		auto := testPackage("pkg-around", "node4")
		auto.Auto = true
		for _, p := range []Package{auto, testPackage("pkg-around", "node4")} {
			if _, err := try(t, next, step{"node1", daemon1, &RecordPackage{Package: p}}); !isCode(err, Conflict) {
				t.Errorf("a package for it: %v", err)
			}
			waiting++
		}
	}

	done := append(sorted(kinds), begunActs(t)...)
	for _, name := range done {
		switch _, free := free[name]; {
		case free == known[name] && kinds[name].may != MayReport && kinds[name].may != MayAdmit:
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
		len(ways()), len(policyActs), asked, open, waiting, len(done))
	if asked < 90 || len(done) < 90 {
		t.Error("that is less than there were")
	}
}

func manualSeat(serial string) Seat {
	seat := testSeat(serial)
	seat.Mode = Manual
	return seat
}

// begunActs are the names of the acts that nodes begin, as the source has them: acts.Act{..., Name: name, ...}.
func begunActs(t *testing.T) []string {
	t.Helper()
	var files []string
	for _, top := range []string{"../../api", "../../cmd", "../../daemon", "../../node", "../../webconf"} {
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

	constants := map[string]string{"ActSignCRL": ActSignCRL, "ActImportCRL": ActImportCRL, "ActLeave": ActLeave, "ActRejoin": ActRejoin}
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
