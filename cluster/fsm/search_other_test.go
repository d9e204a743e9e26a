//go:build !race

package fsm_test

import (
	"cmp"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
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
					return t.act(t.members()[0], commands.BeginAct{Act: name, Slot: ca, Permission: group.may, Kinds: model.ListOf(model.UseOther)}, func() {})
				})
			}
		}
	}},
}

var otherActs = []struct {
	may   model.Permission
	names string
}{
	{model.MayManageKeys, "key.create key.import key.try-management"}, // of other keys: nobody has the guarded ones in a file
	{model.MayManageKeys, "key.freeze key.describe key.restrict"},     // they change no name
	{model.MayManageKeys, "certificate.change"},                       // it changes no purpose
	{model.MayManageKeys, "crl.sign crl.import"},                      // a list gives nobody a signature of their choice
	{model.MayManageSlots, "module.register module.change module.remove module.reload slot.test"},
	{model.MayManageSlots, "domain.create domain.join domain.replace domain.relock"}, // the search lets each token's code take its keys anyway
	{model.MayManageSlots, "domain.spare domain.remove-spare"},                       // likewise
	{model.MayActivate, "slot.activate slot.deactivate slot.prepare node.unseal"},    // the search takes every slot to be open
	{model.MayTendCodes, "slot.try-code"},
	{model.MayManageCodes, "custody.request node.protect"},
	{model.MaySynchronize, "key.destroy-here key.seal key.protect key.freeze-here key.change-here data.take certs.take certs.obey"},
	{model.MayRestartApps, "app.restart app.deliver"},
	{model.MayMakeBackups, "backup.create backup.test audit.prune"}, // settle creates backups
	{model.MayDrill, "backup.drill backup.ask-cards backup.read-card"},
	{model.MayManageNodes, "identity.request identity.rekey identity.renew identity.code owner.make node.configure notification.test"},
	{model.MayManageNodes, "identity.revive identity.sign node.locate audit.import audit.accept-gap"},
	{model.MayManageNodes, "cluster.rejoin"}, // it needs two histories, and the search has one
	{model.MayManageNodes, "cluster.leave"},  // only a cluster without keys ends that way
	{model.MayExportAudit, "audit.export"},
	{model.MayActivate, "ceremony.attend"},
	{model.MayKeepAccount, "session.end card.answer card.pin custody.ask-card"},
}

func otherCommands(w *world) []commands.Command {
	me := w.logins[0]
	key := []string{prints[root]}
	identity := fixedIdentity("next")
	list := model.CRLRef{Slot: ca, Key: prints[root]}
	totp := SampleTOTP()
	totp.Name = me
	split, _ := w.s.Slots[ca].Newest()
	return []commands.Command{
		&commands.CreateCluster{ID: "c2", Name: "Other", Owner: identity.Raw, Node: fixedNode("node1")},
		&commands.RemoveInvite{Hash: strings.Repeat("0", 64)},
		&commands.ReplaceIdentity{Identity: identity.Raw, Key: model.KeyHash(identity)},
		&commands.ReplaceOwner{Owner: fixedIdentity("next owner").Raw},
		&commands.SetVote{Node: nodes[node2]},
		&commands.SettleStolen{Record: fixedNode(nodes[node2]).Key, Key: prints[root] + " " + ca},
		&commands.TakeLease{ID: "lease"},
		&commands.TakeOverLease{ID: "lease-2", From: "lease", Holder: account(me)},
		&commands.ExtendLease{ID: "lease"},
		&commands.ReleaseLease{ID: "lease"},
		&commands.SetSettings{Lease: "lease", ClockLimit: 60, SessionIdle: 30, PackageLife: 48},
		&commands.SetRotation{Slot: ca, Days: 1},
		&commands.AcceptKey{Slot: ca, Key: prints[root], Label: "root", Reason: "on purpose"},
		&commands.ReportKeyAgain{Slot: ca, Key: prints[root]},
		&commands.SetCRL{Of: list, Settings: model.CRLSettings{On: true, Days: 1, Automatic: true}, Issuer: "name", PublicKey: []byte{1}},
		&commands.RevokeCertificate{Of: list, Entry: model.Revocation{Serial: "1f"}},
		&commands.ConfirmCRL{Of: list},
		&commands.WatchCRL{Slot: ca, Issuer: model.CRLIssuer{Fingerprint: "issuer", Digest: "name", PublicKey: []byte{1}}},
		&commands.UnwatchCRL{Slot: ca, Issuer: "issuer"},
		&commands.AcceptRisk{Risk: commands.Risk{Item: "hardware", Slot: ca}, Facts: []string{"software"}, Reason: "on purpose"},
		&commands.WithdrawRisk{Risk: commands.Risk{Item: "hardware", Slot: ca}},
		&commands.KeepKeys{Slot: ca, Keys: key},
		&commands.ConfirmDeletions{Slot: ca, Keys: key},
		&commands.ConfirmLoss{Slot: ca, Keys: key, Reason: "not needed"},
		&commands.WithdrawDestruction{Slot: ca, Key: prints[root]},
		&commands.ForgetDestroyed{Before: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)},
		&commands.BringReceipt{Package: "package", Slot: ca, Receipt: model.Receipt{Node: nodes[node2], Imported: 1}},
		&commands.RemoveSplit{Slot: ca, Split: cmp.Or(split.ID, "none")},
		&commands.CarrySeat{Slot: ca, Serial: "none"}, // no page or operation sends it, only the daemon
		&commands.RemoveApp{Name: "app"},
		&commands.ReopenClient{Name: "tls", Slot: ca},
		&commands.SetBackupPlan{Every: 12},
		&commands.SetDestination{Destination: model.Destination{Name: "nas", Address: "/mnt/nas"}}, // backups say nothing without the recovery code
		&commands.RemoveDestination{Name: "nas"},
		&commands.CarryBackup{SHA256: strings.Repeat("ab", 32), Name: "root.tar", Place: "safe"},
		&commands.ForgetCarried{SHA256: strings.Repeat("ab", 32), Name: "root.tar"},
		&commands.SetRecipient{Recipient: model.Recipient{Name: "chat", Kind: "slack", Address: "https://chat.example.com", Severity: "warn"}},
		&commands.RemoveRecipient{Name: "chat"},
		&commands.PutBackupCard{Point: SampleCard(1), Holder: me},
		&commands.RemoveBackupCard{Point: SampleCard(1)},
		&commands.ProtectBackups{Need: 1, Cards: [][]byte{SampleCard(1)}, Lock: []byte("lock")}, // cards open nothing without the recovery code
		&commands.AddCustodianCard{Account: me, Point: SampleCard(2)},
		&commands.RemoveCustodianCard{Account: me, Point: SampleCard(2)},
		&commands.HandOverCard{Point: SampleCard(2), Account: me}, // the shares of others stay on cards that the coalition does not have
		&commands.DismissItem{Item: "slots", Reason: "not needed"},
		&commands.ActivateMaster{Key: prints[master]},
		&commands.Reject{ID: "request"},
		&commands.Withdraw{ID: "request"},
		&commands.UnlockAccount{Name: "anna"},
		&commands.EndSessions{Name: "anna"},
		totp,
		&commands.AddPasskey{Name: me, Passkey: SamplePasskey(me)},
		&commands.RemoveFactor{Name: me, Factor: model.FactorTOTP},
	}
}

// consoleOnly is the command that no leader accepts. A node's console, which sends it, is outside the promise.
const consoleOnly = "cluster.force"
