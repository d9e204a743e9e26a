package rules

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A rehearsal has the real keys, and its records are erased with it. So it does only what this file declares to be part of a restore, and a
// new command or act is refused there until it is added.

// ProtocolRehearsal is the first protocol in which CheckRehearsal decides when a command is applied.
const ProtocolRehearsal = 8

// partOfRestore has the names of the commands and acts that a rehearsal allows. None of them may have an effect outside its machines.
var partOfRestore = []string{
	// The audit log.
	"act.end", "act.record", "note", "notices.record", "audit.sign", "audit.import", "audit.accept-gap",

	// People come back, and log in.
	"account.put", "account.remove", "account.reset", "account.password", "account.key", "account.lock", "account.unlock",
	"account.end-sessions", "session.end",
	"factor.totp", "factor.passkey", "factor.certificate", "factor.remove", "factor.used", "api-token.create", "api-token.revoke",

	// They approve the steps, and replace a policy whose approvers are gone.
	"approval.approve", "approval.reject", "approval.withdraw", "policy.set", "policy.remove", "policy.adopt-set", "policy.leave-set",

	// Machines are set up and join. One whose attempt has failed leaves again.
	"node.configure", "node.protect", "node.unseal", "identity.code", "module.register", "module.change", "module.reload", "module.remove",
	"invite.add", "invite.remove", "node.admit", "node.set", "node.connect", "node.vote", "node.locate", "trust.set", "node.remove", "cluster.leave",

	// Slots get tokens with their protections, and are opened and closed.
	"slot.create", "slot.activate", "slot.deactivate", "slot.try-code", "slot.change-code", "slot.set-mode", "slot.test",
	"slot.partition", "slot.isolate", "slot.sync", "slot.wrapping-key",
	"seat.put", "seat.report", "seat.admit", "seat.level", "seat.leave", "seat.remove",
	"domain.join", "domain.relock", "domain.set", "domain.officers",

	// Custodians give their shares, and new ones replace those who are gone.
	"slot.prepare", "slot.share", "custody.request", "custody.put", "custody.remove", "custody.ask-card",
	"custodian.put", "custodian.card", "custodian.hand-over",

	// Backups are opened, and their keys and certificates restored. A key that is in the way gets another name.
	"backup.open", "backup.ask-cards", "backup.read-card", "card.answer", "backup.restore", "export.adopt",
	"certificate.import", "certificate.keep", "certificate.order", "key.rename",

	// The keys reach the other nodes.
	"keys.report", "data.report", "key.report-again", "sync.release", "keys.restore", "sync.build", "sync.import", "certs.take", "data.take",
	"package.record", "package.receipt", "package.undelivered", "receipt.bring",

	// The checklist is worked off. It asks about the keys that the lost cluster has destroyed or deleted.
	"restore.expect", "restore.dismiss", "key.destroy", "deletions.confirm", "keys.keep",

	// Nodes carry out the orders in the backup, on their own tokens.
	"key.seal", "key.protect", "key.destroy-here", "key.destroyed", "key.follow", "key.abandon", "key.end-import",
	"key.change-here", "key.freeze-here", "certs.obey", "certificate.report",

	// Nodes correct what the backup says about them.
	"backup.report", "backup.keys", "backup.rollback", "escrow.verify", "key.unmet", "import-key.report", "cluster.returned", "node.retire", "owner.certified",
	"signing.end-period", "signing.agent", "signing.contacts", "signing.copies", "signing.report", "signing.use",
}

// CheckRehearsal refuses, in a rehearsal, each command and act that is not part of a restore.
func CheckRehearsal(s *state.State, cmd commands.Command) error {
	if s.IsRehearsal() && !isPartOfRestore(s, cmd) {
		return model.Refuse("rehearsal")
	}
	return nil
}

func isPartOfRestore(s *state.State, cmd commands.Command) bool {
	if request, asks := cmd.(*commands.RequestApproval); asks {
		asked, err := request.Decode()
		return err == nil && isPartOfRestore(s, asked)
	}

	// A restore may confirm the recovery code. The paper with a new one could be mistaken for that of the real cluster.
	if code, sets := cmd.(*commands.SetRecoveryCode); sets {
		return bytes.Equal(code.Public, s.Backup.Code.Public)
	}
	return slices.Contains(partOfRestore, commands.ActName(cmd))
}
