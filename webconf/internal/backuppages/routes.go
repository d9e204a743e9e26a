package backuppages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of backups, their destinations, restores and escrow.
func Routes() []base.Route {
	return slices.Concat(backupRoutes(), escrowRoutes(), restoreRoutes(), destinationRoutes())
}

func backupRoutes() []base.Route {
	return []base.Route{
		base.Get("/backups", fsm.MayView, backupsPage),
		base.Post("/backups", fsm.MayMakeBackups, createBackup).Selectable("Back up now"),
		base.Post("/backups/file", fsm.MayMakeBackups, base.FileOf(api.DownloadBackup)).Forwardable(),
		base.Post("/backups/plan", fsm.MayManageBackups, planBackups),
		base.Get("/backups/code", fsm.MayManageBackups, recoveryCodePage),
		base.Post("/backups/code", fsm.MayManageBackups, newRecoveryCode).Prepares(),
		base.Post("/backups/code/confirm", fsm.MayManageBackups, confirmRecoveryCode),
		base.Get("/backups/accounts", fsm.MayView, disabledAccountsPage),
		base.Post("/backups/accounts", fsm.MayManageAccounts, enableAccounts).
			Unreviewed("it enables several accounts with the roles that they had before the restore, which its page lists"),

		base.Get("/backups/sheet", fsm.MayView, sheetPage),

		base.Get(base.ChangeCodePath, fsm.MayView, changePage),
		base.Post(base.ChangeCodePath, fsm.MayMakeBackups, submitChange).
			Unreviewed("it finishes a change that has been reviewed, with one ceremony for each key domain"),
		base.Get(changeCardsPath+":id", fsm.MayMakeBackups, changeCardsPage),
		base.Post(changeCardsPath+":id", fsm.MayMakeBackups, submitChangeCard),

		base.Get(paths.Drills, fsm.MayView, drillPage).Forwardable(),
		base.Post(paths.Drills, fsm.MayDrill, startDrill).Limit(base.MaxBackup).Forwardable(),
		base.Get(DrillCardsPath+":id", fsm.MayDrill, drillCardsPage).Forwardable(),
		base.Post(DrillCardsPath+":id", fsm.MayDrill, submitDrillCard).Forwardable(),
		base.Get(paths.Drills+"/:id", fsm.MayView, drillResultPage),
		base.Get(paths.Drills+"/:id/jws", fsm.MayView, base.FileOf(api.DownloadDrill)),
		base.Post(paths.Drills+"/:id", fsm.MayManageBackups, carryBackup),
		base.Post("/backups/carried/:sha256/remove", fsm.MayManageBackups, forgetCarried),
	}
}

func escrowRoutes() []base.Route {
	return []base.Route{
		base.Get(paths.Escrow, fsm.MayView, escrowPage),
		base.Post(paths.Escrow+"/slot", fsm.MayManageEscrow, chooseEscrowSlot),
		base.Post(paths.Escrow+"/master-keys", fsm.MayManageEscrow, createMaster).Forwardable(),
		base.Post(paths.Escrow+"/master-keys/activate", fsm.MayManageEscrow, activateMaster),
		base.Post(paths.Escrow+"/master-keys/remove", fsm.MayManageEscrow, removeMaster),
		base.Post("/coverage/:label/:fingerprint/escrow", fsm.MayManageKeys, escrowKey).Forwardable(),
		base.Get(paths.Escrow+"/keys/:fingerprint", fsm.MayView, escrowedPage),
		base.Post(paths.Escrow+"/keys/:fingerprint/recover", fsm.MayRecover, recoverKey).Forwardable(),
		base.Post(paths.Escrow+"/keys/:fingerprint/remove", fsm.MayManageEscrow, dropEscrowedKey),
	}
}

func restoreRoutes() []base.Route {
	return []base.Route{
		base.Get("/slots/:label/restore-code", fsm.MayManageCodes, restoreCodePage).Forwardable(),
		base.Post("/slots/:label/restore-code", fsm.MayManageCodes, restoreCode).Limit(base.MaxBackup).Forwardable(),

		base.Get(base.RestoreKeysPath, fsm.MaySynchronize, restoreKeysPage).Forwardable(),
		base.Post(base.RestoreKeysPath, fsm.MaySynchronize, openBackupKeys).Limit(base.MaxBackup).Forwardable(),
		base.Get(base.RestoreKeysPath+"/:id", fsm.MaySynchronize, openedBackupPage).Forwardable(),
		base.Post(base.RestoreKeysPath+"/:id", fsm.MaySynchronize, restoreBackupKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post(base.RestoreKeysPath+"/:id/card", fsm.MaySynchronize, submitRestoreCard).Forwardable(),

		base.Get(base.RestoreFlowPath, fsm.MayView, func(c *base.Call) error { return showFlow(c, nil) }).Forwardable(),
		base.Post(base.RestoreFlowPath, fsm.MayManageSlots, continueFlow).Limit(base.MaxKeyList).Forwardable(),
		base.Post(base.RestoreFlowPath+"/files", fsm.MayManageSlots, func(c *base.Call) error { return addBackups(c, base.RestoreFlowPath, showFlow) }).
			Limit(base.MaxBackup).
			Forwardable(),
		base.Post(base.RestoreFlowPath+"/card", fsm.MayManageSlots, submitFlowCard).Forwardable(),
		base.Post(base.RestoreFlowPath+"/stop", fsm.MayTendCodes, stopFlow).Forwardable(),
		base.Post(base.RestoreFlowPath+"/invitations", fsm.MayManageNodes, inviteLostNodes),
		base.Post(base.RestoreFlowPath+"/custodians", fsm.MayManageAccounts, enableCustodians).
			Unreviewed("it enables several custodians with the roles that they had before the restore"),

		base.Get(base.RehearsalPath, fsm.MayView, rehearsalPage),
		base.Get(paths.Checklist, fsm.MayView, checklistPage),
		base.Post(paths.Checklist, fsm.MayManageBackups, dismissItem).Limit(base.MaxKeyList),
	}
}

func destinationRoutes() []base.Route {
	return []base.Route{
		base.Post(testDestinationPath, fsm.MayMakeBackups, testDestination).Forwardable(),
		base.Get(paths.Destinations, fsm.MayView, destinationsPage),
		base.Post(destinationRoute+"/test", fsm.MayMakeBackups, checkDestination).Selectable("Test destination"),
		base.Get(NewDestinationPath, fsm.MayManageBackups, newDestinationPage),
		base.Post(NewDestinationPath, fsm.MayManageBackups, saveDestination),
		base.Get(destinationRoute, fsm.MayManageBackups, base.WithObject(findDestination, changeDestinationPage)),
		base.Post(destinationRoute, fsm.MayManageBackups, saveDestination),
		base.Get(destinationRoute+"/remove", fsm.MayManageBackups, base.WithObject(findDestination, removeDestinationPage)),
		base.Post(destinationRoute+"/remove", fsm.MayManageBackups, base.WithObject(findDestination, removeDestination)),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"backedUpMark": words.BackedUpMark,
		"backupAdvice": words.BackupAdvice,
		"backupCause":  words.BackupCause,
		"drillMark":    words.DrillMark,
		"drilledMark":  drilledKeyMark,
	}
}
