package words

import (
	"strings"

	"github.com/keyferry/keyferry/cluster"
)

// The audit trail in words: what was done, and by whom.

// actWords are the acts of the audit trail in words. The object follows in a column of its own.
var actWords = map[string]string{
	"cluster.create":      "Cluster created",
	"cluster.force":       "Node forced to continue without a majority",
	"cluster.restore":     "Cluster restored from a backup",
	"restore.dismiss":     "Item of the restore checklist dismissed",
	"restore.finish":      "Restore checklist finished",
	"backup.code":         "Recovery code created or confirmed",
	"backup.card":         "Smart card for backups registered, or given to another person",
	"backup.card-gone":    "Smart card for backups removed",
	"backup.cards":        "Smart cards chosen that open the keys in backups",
	"backup.plan":         "Schedule of backups changed",
	"certificate.keep":    "Certificate or request kept",
	"backup.keys":         "Keys in backups reported",
	"backup.report":       "Backups reported",
	"backup.create":       "Backup created",
	"backup.test":         "Destination for backups tested",
	"invite.add":          "Invitation created",
	"invite.remove":       "Invitation withdrawn",
	"node.admit":          "Node admitted",
	"node.set":            "Description of a node changed",
	"node.identity":       "Identity of a node replaced",
	"node.connect":        "Node connected",
	"identity.renew":      "Identity certificate of a node renewed",
	"identity.request":    "Certificate requested for a new identity key",
	"identity.rekey":      "New identity key for a node",
	"node.stolen":         "Node declared stolen",
	"stolen.settle":       "Key of a stolen node resolved",
	"node.retire":         "Old identity key of a node retired",
	"owner.make":          "Owner key created",
	"owner.replace":       "Replacement of the owner started",
	"owner.certified":     "Node certified by the next owner",
	"owner.replaced":      "Owner of the cluster replaced",
	"node.vote":           "Vote of a node changed",
	"node.vote-moved":     "Vote of an offline node moved to another",
	"node.forged":         "Command not sent by the named node",
	"node.remove":         "Node removed",
	"lease.take":          "Editing of cluster settings started",
	"lease.take-over":     "Editing of cluster settings taken over",
	"lease.extend":        "Editing time for cluster settings extended",
	"lease.release":       "Editing of cluster settings canceled",
	"settings.set":        "Cluster settings changed",
	"trust.set":           "Trust between nodes changed",
	"seat.put":            "Token of a slot recorded",
	"seat.report":         "State of a slot changed",
	"seat.remove":         "Slot removed from a node",
	"seat.leave":          "Node left a slot",
	"seat.admit":          "Node admitted to a slot",
	"seat.level":          "Security level of a token set",
	"slot.forget":         "Guards of removed tokens forgotten",
	"slot.partition":      "Allowed uses and accounts of a slot set",
	"keys.report":         "Keys reported",
	"data.report":         "Data objects reported",
	"package.record":      "Package recorded",
	"receipt.bring":       "Receipt uploaded",
	"package.receipt":     "Receipt recorded",
	"policy.set":          "Policy set",
	"policy.remove":       "Policy removed",
	"approval.request":    "Approval requested",
	"approval.approve":    "Request approved",
	"approval.reject":     "Request rejected",
	"approval.withdraw":   "Request withdrawn",
	"account.put":         "Account created or changed",
	"account.password":    "Own password changed",
	"account.reset":       "Temporary password set",
	"account.remove":      "Account removed",
	"app.put":             "Application added or changed",
	"app.remove":          "Application removed",
	"app.run":             "Application restarted",
	"app.turn":            "Turn to restart an application requested",
	"app.restart":         "Application restart requested",
	"app.deliver":         "Code delivered to an application",
	"signing.add":         "Signing client added",
	"signing.change":      "Signing client changed",
	"signing.resume":      "Signing client resumed",
	"signing.revoke":      "Signing client revoked",
	"signing.code":        "New enrollment code for a client",
	"signing.enroll":      "Machine of a client enrolled",
	"signing.renew":       "Certificate of a client renewed",
	"signing.contacts":    "Logins of a client",
	"signing.report":      "Keys used by a program",
	"act.end":             "Result of an action recorded",
	"act.record":          "Action of a node recorded",
	"audit.sign":          "Audit log signed",
	"note":                "Event of a node recorded",
	"module.reload":       "Module restarted",
	"module.register":     "Module registered",
	"module.change":       "Module changed",
	"module.remove":       "Module removed",
	"slot.create":         "Slot created",
	"slot.activate":       "Slot activated",
	"slot.deactivate":     "Slot deactivated",
	"slot.change-code":    "Code of a slot changed",
	"slot.share":          "Shared code set on a token",
	"slot.prepare":        "Current code entered for custodians",
	"custodian.card":      "Custodian’s smart card registered",
	"custodian.card-gone": "Custodian’s smart card removed",
	"custodian.hand-over": "Hand-over of a smart card",
	"custody.ask-card":    "Smart card asked for shares",
	"card.answer":         "Smart card used in a node’s reader",
	"card.pin":            "PIN of a smart card changed",
	"custodian.put":       "Custodian passphrase set",
	"custody.put":         "Custodians of a slot set",
	"custody.remove":      "Custodians of a slot removed",
	"custody.request":     "Change requested from custodians",
	"share.entered":       "Share entered",
	"share.refused":       "Share, passphrase or card refused",
	"share.expired":       "Shares expired",
	"slot.set-mode":       "Mode of a slot changed",
	"sync.build":          "Package created",
	"sync.import":         "Package imported",
	"package.refused":     "Package refused",
	"audit.export":        "Audit log exported",
	"audit.differs":       "Audit log differs from the signed one",
	"cluster.stay":        "Node continues although it was left behind",
	"syslog.gap":          "Entries deleted before they were sent to syslog",
	"session.forward":     "Sent a form through another node",
	"session.begin":       "Logged in",
	"session.end":         "Session ended",
	"session.refused":     "Login refused",
	"account.locked":      "Account locked",
	"slot.code-differs":   "Code of a token changed by another program",
	"node.configure":      "Configuration reloaded",
	"node.protect":        "Protection of stored codes changed",
	"notices.record":      "Notifications recorded",
	"notification.test":   "Test message sent",
	"node.unseal":         "Node key unsealed",
	"slot.rotate":         "Generated code replaced",
	"slot.try-code":       "Stored code checked",
	"slot.test":           "HSM tested again",
	"slot.rotation":       "Schedule for replacing codes set",
	"slot.sync":           "Key synchronization changed",
	"sync.release":        "Keys released",
	"keys.restore":        "Removed keys restored",
	"backup.restore":      "Keys restored from a backup",
	"backup.open":         "Keys in a backup opened",
	"backup.ask-cards":    "Smart cards asked to open a backup",
	"backup.read-card":    "Answer of a smart card read",
	"backup.drill":        "Drill: keys of a backup verified",
	"backup.drilled":      "Result of a drill recorded",
	"key.deleted":         "Key deleted by another program",
	"key.follow":          "Deletion carried out on other nodes",
	"key.postponed":       "Deletion postponed",
	"keys.keep":           "Deleted keys kept",
	"deletions.confirm":   "Deletions confirmed",
	"key.accept":          "Key accepted as staying in its HSM",
	"key.report-again":    "Key reported as missing again",
	"key.destroy":         "Destruction of a key ordered",
	"key.destroyed":       "Key destroyed on a node as ordered",
	"key.abandon":         "Key destroyed because it was not copied in time",
	"key.create":          "Key created",
	"key.try-management":  "Management key checked",
	"key.import":          "Private key imported from a file",
	"key.rename":          "Key renamed on a node",

	"certificate.issue":   "Certificate created",
	"certificate.request": "Certificate requested",
	"certificate.import":  "Certificate imported",
	"certificate.change":  "Certificate stored or removed by a client",
	"certs.obey":          "Certificates changed on a node as ordered",
	"certificate.order":   "Change of a certificate ordered",
	"certificate.report":  "Change of a certificate reported",

	"key.remove-here":  "Key removed from a node",
	"key.destroy-here": "Key destroyed on a node",
	"key.seal":         "Key sealed on a node",
	"data.take":        "Data objects copied from another node",
	"certs.take":       "Certificates without a key copied from another node",

	"package.undelivered": "Package not accepted",

	"account.lock":         "Account locked",
	"api-token.create":     "API token created",
	"api-token.revoke":     "API token revoked",
	"account.unlock":       "Account unlocked",
	"account.end-sessions": "All sessions ended",
	"factor.totp":          "One-time passwords set up",
	"factor.passkey":       "Passkey added",
	"factor.certificate":   "Certificate registered",
	"factor.remove":        "Login method removed",
	"factor.used":          "Login method used",

	"escrow.create":      "Master escrow key created",
	"escrow.master":      "Master escrow key registered",
	"escrow.activate":    "Active master escrow key changed",
	"escrow.master-gone": "Master escrow key removed from the list",
	"escrow.default":     "Default escrow slot set",
	"escrow.take":        "Existing key taken into escrow",
	"escrow.put":         "Key taken into escrow",
	"escrow.verify":      "Copy in escrow checked",
	"escrow.drop":        "Key removed from escrow",
	"escrow.recover":     "Key recovered from escrow",
}

func ActWord(act string) string {
	if w, ok := actWords[act]; ok {
		return w
	}
	return act
}

// actorWord is who acted.
func actorWord(a cluster.Actor) string {
	switch a.Kind {
	case cluster.ByConsole:
		return a.Name + " (console)"
	case cluster.ByClient:
		return a.Name + " (PKCS#11 client)"
	case cluster.ByNode:
		return a.Name + " (automatic)"
	}
	return a.Name + a.Via()
}

// ByWord is the same for where the trail is only a text: "account/alice".
func ByWord(by string) string {
	kind, name, found := strings.Cut(by, "/")
	if !found {
		return by
	}
	return actorWord(cluster.Actor{Kind: kind, Name: name})
}
