//go:build !race

package fsm_test

import (
	"cmp"
	"strings"
	"time"

	. "github.com/keyferry/keyferry/cluster/fsm"
)

// Moves that change no key, token or code in the search's own record. They are here in case they change what the cluster allows
// afterwards. Anything that does have such an effect needs a generator of its own.

var otherMoves = []generator{
	{"send", 0, func(w *world, add adder) {
		for _, cmd := range otherCommands(w) {
			add(cmd.Kind(), sends(cmd))
		}
	}},
	{"begin", 0, func(w *world, add adder) {
		for _, group := range otherActs {
			for name := range strings.FieldsSeq(group.names) {
				add(name, func(t *turn) bool {
					return t.act(t.members()[0], BeginAct{Act: name, Slot: ca, Permission: group.may, Kinds: ListOf(UseOther)}, func() {})
				})
			}
		}
	}},
}

var otherActs = []struct {
	may   Permission
	names string
}{
	{MayManageKeys, "key.create key.import key.try-management"}, // of other keys: nobody has the guarded ones in a file
	{MayManageKeys, "key.freeze key.describe key.restrict"},     // they change no name
	{MayManageKeys, "key.prepare-import key.end-import"},        // an import key only lets keys in
	{MayManageKeys, "certificate.change"},                       // it changes no purpose
	{MayManageKeys, "crl.sign crl.import"},                      // a list gives nobody a signature of their choice
	{MayManageSlots, "module.register module.change module.remove module.reload slot.test"},
	{MayManageSlots, "domain.create domain.join domain.replace domain.relock"}, // the search lets each token's code take its keys anyway
	{MayManageSlots, "domain.spare domain.remove-spare"},                       // likewise
	{MayActivate, "slot.activate slot.deactivate slot.prepare node.unseal"},    // the search takes every slot to be open
	{MayTendCodes, "slot.try-code"},
	{MayManageCodes, "custody.request node.protect"},
	{MaySynchronize, "key.destroy-here key.seal key.protect key.freeze-here key.change-here data.take certs.take certs.obey"},
	{MayRestartApps, "app.restart app.deliver"},
	{MayMakeBackups, "backup.create backup.test audit.prune"}, // settle creates backups
	{MayDrill, "backup.drill backup.ask-cards backup.read-card"},
	{MayManageNodes, "identity.request identity.rekey identity.renew identity.code owner.make node.configure notification.test"},
	{MayManageNodes, "identity.revive node.locate audit.import audit.accept-gap"},
	{MayManageNodes, "cluster.rejoin"}, // it needs two histories, and the search has one
	{MayManageNodes, "cluster.leave"},  // only a cluster without keys ends that way
	{MayExportAudit, "audit.export"},
	{MayKeepAccount, "session.end card.answer card.pin custody.ask-card"},
}

func otherCommands(w *world) []Command {
	me := w.logins[0]
	key := []string{prints[root]}
	identity := fixedIdentity("next")
	list := CRLRef{Slot: ca, Key: prints[root]}
	totp := SampleTOTP()
	totp.Name = me
	split, _ := w.s.Slots[ca].Newest()
	return []Command{
		&CreateCluster{ID: "c2", Name: "Other", Owner: identity.Raw, Node: fixedNode("node1")},
		&RemoveInvite{Hash: strings.Repeat("0", 64)},
		&ReplaceIdentity{Identity: identity.Raw, Key: KeyHash(identity)},
		&ReplaceOwner{Owner: fixedIdentity("next owner").Raw},
		&SetVote{Node: nodes[node2]},
		&SettleStolen{Record: fixedNode(nodes[node2]).Key, Key: prints[root] + " " + ca},
		&TakeLease{ID: "lease"},
		&TakeOverLease{ID: "lease-2", From: "lease", Holder: account(me)},
		&ExtendLease{ID: "lease"},
		&ReleaseLease{ID: "lease"},
		&SetSettings{Lease: "lease", ClockLimit: 60, SessionIdle: 30, PackageLife: 48},
		&SetRotation{Slot: ca, Days: 1},
		&AcceptKey{Slot: ca, Key: prints[root], Label: "root", Reason: "on purpose"},
		&ReportKeyAgain{Slot: ca, Key: prints[root]},
		&SetCRL{Of: list, Settings: CRLSettings{On: true, Days: 1, Automatic: true}, Issuer: "name", PublicKey: []byte{1}},
		&RevokeCertificate{Of: list, Entry: Revocation{Serial: "1f"}},
		&ConfirmCRL{Of: list},
		&KeepKeys{Slot: ca, Keys: key},
		&ConfirmDeletions{Slot: ca, Keys: key},
		&ConfirmLoss{Slot: ca, Keys: key, Reason: "not needed"},
		&WithdrawDestruction{Slot: ca, Key: prints[root]},
		&ForgetDestroyed{Before: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)},
		&BringReceipt{Package: "package", Slot: ca, Receipt: Receipt{Node: nodes[node2], Imported: 1}},
		&RemoveSplit{Slot: ca, Split: cmp.Or(split.ID, "none")},
		&CarrySeat{Slot: ca, Serial: "none"}, // no page or operation sends it, only the daemon
		&RemoveApp{Name: "app"},
		&ResumeSigningClient{Name: "tls", Slot: ca},
		&SetBackupPlan{Every: 12},
		&SetDestination{Destination: Destination{Name: "nas", Address: "/mnt/nas"}}, // backups say nothing without the recovery code
		&RemoveDestination{Name: "nas"},
		&CarryBackup{SHA256: strings.Repeat("ab", 32), Name: "root.tar", Place: "safe"},
		&ForgetCarried{SHA256: strings.Repeat("ab", 32), Name: "root.tar"},
		&SetRecipient{Recipient: Recipient{Name: "chat", Kind: "slack", Address: "https://chat.example.com", Severity: "warn"}},
		&RemoveRecipient{Name: "chat"},
		&PutBackupCard{Point: SampleCard(1), Holder: me},
		&RemoveBackupCard{Point: SampleCard(1)},
		&ProtectBackups{Need: 1, Cards: [][]byte{SampleCard(1)}, Lock: []byte("lock")}, // cards open nothing without the recovery code
		&AddCustodianCard{Account: me, Point: SampleCard(2)},
		&RemoveCustodianCard{Account: me, Point: SampleCard(2)},
		&HandOverCard{Point: SampleCard(2), Account: me}, // the shares of others stay on cards that the coalition does not have
		&DismissItem{Item: "slots", Reason: "not needed"},
		&ActivateMaster{Key: prints[master]},
		&Reject{ID: "request"},
		&Withdraw{ID: "request"},
		&UnlockAccount{Name: "anna"},
		&EndSessions{Name: "anna"},
		totp,
		&AddPasskey{Name: me, Passkey: SamplePasskey(me)},
		&RemoveFactor{Name: me, Factor: FactorTOTP},
	}
}

// consoleOnly is the command that no leader accepts. A node's console, which sends it, is outside the promise.
const consoleOnly = "cluster.force"
