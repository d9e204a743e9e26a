package words

import "github.com/keyferry/keyferry/cluster"

// Right describes a permission. It also completes the sentence "you need the role ... to".
func Right(p cluster.Permission) string { return rights[p] }

var rights = map[cluster.Permission]string{
	cluster.MayView:           "View everything",
	cluster.MayManageAccounts: "Manage accounts, roles and temporary passwords",
	cluster.MayManageNodes:    "Invite and remove nodes",
	cluster.MayManageTrust:    "Change trust between nodes",
	cluster.MayManageCodes:    "Change who holds the code of a slot, or forget its removed tokens",
	cluster.MayManageSlots:    "Create slots and change their codes",
	cluster.MayActivate:       "Open and close slots",
	cluster.MayManageKeys:     "Rename, remove and destroy keys",
	cluster.MaySynchronize:    "Release keys and create or import packages",
	cluster.MayManageApps:     "Add, change and remove applications",
	cluster.MayRestartApps:    "Restart applications",
	cluster.MayManagePolicies: "Set approval policies",
	cluster.MayApprove:        "Approve requests (each policy names a role)",
	cluster.MayTendCodes:      "Check stored codes and replace generated codes",
	cluster.MayExportAudit:    "Export the audit log",
	cluster.MayManageBackups:  "Create the recovery code and schedule backups",
	cluster.MayMakeBackups:    "Create and download backups",
	cluster.MayDrill:          "Run drills of backups, with the recovery code",
	cluster.MayManageEscrow:   "Create master escrow keys, and remove keys from escrow",
	cluster.MayRecover:        "Recover keys from escrow, with the approval of others",
	cluster.MayWithdraw:       "Withdraw own requests for approval",
	cluster.MayKeepAccount:    "Change own password and login methods, and create API tokens",
	cluster.MayRevokeTokens:   "Revoke own API tokens",
}
