package words

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
)

// PolicyWord names an action that a policy or a request can cover.
func PolicyWord(act string) string {
	if w, ok := policyWords[act]; ok {
		return w
	}
	if name := model.PlainAct(act); name != act {
		return name
	}
	return ActWord(act)
}

// RequestWord is PolicyWord for one request. A link falls under the policy on temporary passwords, but is not called one.
func RequestWord(act string, byLink bool) string {
	if byLink {
		return "Create link for the company login"
	}
	return PolicyWord(act)
}

// ReviewWord is RequestWord for a review. A new key needs approval only for its escrow, but has a review for other reasons too.
func ReviewWord(act string, byLink bool) string {
	switch act {
	case "key.create":
		return "Create key"
	case "key.import":
		return "Import key"
	}
	return RequestWord(act, byLink)
}

// policyWords holds the display names of the actions that need approval by the policies on other actions. Buttons use them, too.
var policyWords = map[string]string{
	"certificate.import":   "Import certificate for another purpose",
	"api-token.create":     "Create API token",
	"signing.change":       "Change client",
	"signing.code":         "Create enrollment code or PIN",
	"signing.resume":       "Open client",
	"signing.open":         "Open client",
	"crl.set":              "Change settings of a CRL",
	"crl.sign":             "Sign CRL",
	"crl.import":           "Import CRL",
	"crl.watch":            "Watch the CRL of an issuer",
	"crl.unwatch":          "Stop watching a CRL",
	"crl.confirm":          "Confirm that no later CRL exists",
	"provider.set":         "Set identity provider",
	"provider.remove":      "Remove identity provider",
	"risk.accept":          "Accept risk",
	"policy.remove":        "Remove policy",
	"policy.adopt-set":     "Switch on a set of policies",
	"policy.leave-set":     "Switch off a set of policies",
	"deletions.confirm":    "Delete keys on the other nodes now",
	"destruction.withdraw": "Withdraw the order to destroy a key",
	"destructions.forget":  "Forget old orders to destroy keys",
	"keys.confirm-loss":    "Confirm the loss of keys",
	"escrow.create":        "Create master escrow key",
	"escrow.default":       "Choose the slot for escrow",
	"escrow.drop":          "Remove key from escrow",
	"escrow.take":          "Keep key in escrow",
	"key.create":           "Create key with escrow",
	"key.export":           "Export key",
	"key.import":           "Import key with escrow",
	"key.purpose":          "Change the purpose of a key",
	"key.rename":           "Rename key",
	"backup.card":          "Give smart card to another person",
	"domain.create":        "Give a slot a key domain",
	"domain.join":          "Let a token join a key domain",
	"domain.replace":       "Replace a key domain",
	"domain.relock":        "Let the current recovery code open a key domain or SO PINs",
	"domain.spare":         "Create spare code of a key domain",
	"domain.remove-spare":  "Remove spare code of a key domain",
	"slot.wrapping-key":    "Choose the wrapping key of a slot",
	"slot.isolate":         "Isolate a slot, or end that",
	"slot.forget":          "Forget removed tokens of a slot",
}

// officersDecide describes the changes that widen access and need a security officer, by the action of their policy.
var officersDecide = map[string]string{
	"slot.set-mode":  "who gets the authentication code of a token",
	"custody.put":    "who the custodians are",
	"seat.level":     "whether keys may be on a token of a lower security level",
	"slot.partition": "what keys may be used for, and by which accounts",
	"account.put":    "which people work with keys",
	"export.open":    "which other systems get keys",
	"backup.code":    "together who gets a new recovery code, unless the current one is entered",
	"backup.cards":   "together whose smart cards open the keys in backups",
}

func requiredApprovers(r model.Requirement) string {
	who := fmt.Sprintf("%s by the role %s", Plural(r.Needs, "approval"), RoleWord(r.Role))
	if r.Slot != "" {
		who = fmt.Sprintf("%s by the own officers of slot %s", Plural(r.Needs, "approval"), r.Slot)
	}
	if r.Signed {
		who += ", signed with a passkey"
	}
	return who
}

// Requirement says why a request needs approval, and by whom.
func Requirement(r model.Requirement) string {
	who := requiredApprovers(r)
	if r.Act == model.ActTokenRequest {
		return who + ", even without a policy: an API token cannot do this alone. Its owner can approve, too."
	}
	if !r.Officer {
		return fmt.Sprintf("%s, under the policy on “%s”.", who, PolicyWord(r.Act))
	}

	what, known := officersDecide[r.Act]
	if !known {
		what = "who can obtain keys"
	}
	return fmt.Sprintf("%s, even without a policy: security officers decide %s.", who, what)
}

// Right describes a permission. It also completes the sentence "you need the role ... to".
func Right(p model.Permission) string { return rights[p] }

var rights = map[model.Permission]string{
	model.MayView:           "View everything",
	model.MayManageAccounts: "Manage accounts, roles and temporary passwords",
	model.MayManageNodes:    "Invite and remove nodes",
	model.MayManageTrust:    "Change trust between nodes",
	model.MayManageCodes:    "Change who holds the authentication code of a slot, or forget its removed tokens",
	model.MayManageSlots:    "Create slots and change their authentication codes",
	model.MayActivate:       "Activate and deactivate slots",
	model.MayManageKeys:     "Create, import, export, rename, remove and destroy keys",
	model.MaySynchronize:    "Release keys and create or import packages",
	model.MayManageApps:     "Add, change and remove applications",
	model.MayRestartApps:    "Restart applications",
	model.MayManagePolicies: "Set approval policies, and accept risks",
	model.MayApprove:        "Approve requests (each policy names a role)",
	model.MayTendCodes:      "Check stored codes and replace generated codes",
	model.MayExportAudit:    "Export the audit log",
	model.MayManageBackups:  "Create the recovery code and schedule backups",
	model.MayMakeBackups:    "Create and download backups",
	model.MayDrill:          "Run drills of backups, with the recovery code",
	model.MayManageEscrow:   "Create master escrow keys, and remove keys from escrow",
	model.MayRecover:        "Recover keys from escrow, with the approval of others",
	model.MayCloseExports:   "Close an export of keys",
	model.MayWithdraw:       "Withdraw own requests for approval",
	model.MayKeepAccount:    "Change own password and login methods, and create API tokens",
	model.MayRevokeTokens:   "Revoke own API tokens",
}
