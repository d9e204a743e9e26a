package words

import "github.com/keyferry/keyferry/cluster"

// PolicyWord names an act that a policy or a request can be about.
func PolicyWord(act string) string {
	if w, ok := policyWords[act]; ok {
		return w
	}
	for _, p := range cluster.PolicyActs() {
		if p.Act == act {
			return p.Words
		}
	}
	return ActWord(act)
}

// policyWords are the actions that a policy can be about as pages name them. They are on buttons, too.
var policyWords = map[string]string{
	"certificate.import": "Import certificate for another purpose",
	"api-token.create":   "Create API token",
	"signing.change":     "Change signing client",
	"signing.code":       "Create enrollment code",
	"signing.resume":     "Resume signing client",
	"slot.create":        "Create slot",
	"seat.admit":         "Admit node to a guarded slot",
	"seat.level":         "Set security level of a token",
	"slot.partition":     "Set allowed uses and accounts of a slot",
	"certificate.issue":  "Create certificate",
	"signing.add":        "Add signing client",
	"sync.build":         "Create package",
	"slot.sync":          "Change key synchronization of a slot",
	"sync.release":       "Release keys",
	"keys.restore":       "Restore removed keys on a node",
	"backup.restore":     "Restore keys from a backup",
	"escrow.recover":     "Recover key from escrow",
	"backup.cards":       "Choose smart cards for backups",
	"backup.code":        "Create or replace recovery code",
	"key.remove-here":    "Remove key from one node",
	"key.destroy":        "Destroy key on every node",
	"slot.set-mode":      "Change mode of a slot",
	"slot.change-code":   "Change code of a slot",
	"slot.rotate":        "Replace generated code now",
	"slot.rotation":      "Change schedule for replacing codes",
	"node.protect":       "Change protection of stored codes",
	"seat.remove":        "Remove slot from a node",
	"custody.put":        "Set custodians of a slot",
	"custody.request":    "Replace custodians or leave shared mode",
	"custody.remove":     "Remove custodians of a slot",
	"trust.set":          "Change trust between nodes",
	"invite.add":         "Invite node",
	"node.remove":        "Remove node",
	"node.identity":      "Replace identity of a node",
	"owner.replace":      "Replace owner of the cluster",
	"account.put":        "Create, change or disable account",
	"account.reset":      "Set temporary password",
	"account.remove":     "Remove account",
	"factor.certificate": "Register certificate for an account",
	"factor.passkey":     "Add passkey to an account",
	"app.put":            "Add or change application",
	"app.remove":         "Remove application",
	"policy.set":         "Set or remove policy",
	"policy.remove":      "Remove policy",

	// These need approval by the policies on other actions.
	"deletions.confirm": "Delete keys on the other nodes now",
	"escrow.create":     "Create master escrow key",
	"escrow.default":    "Choose the slot for escrow",
	"escrow.drop":       "Remove key from escrow",
	"escrow.take":       "Keep key in escrow",
	"key.create":        "Create key with escrow",
	"key.import":        "Import key with escrow",
	"key.rename":        "Rename key",
	"backup.card":       "Give smart card to another person",
	"slot.forget":       "Forget removed tokens of a slot",
}
