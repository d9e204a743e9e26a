package backuppages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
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
		base.Get("/backups", model.MayView, backupsPage),
		base.Post("/backups", model.MayMakeBackups, createBackup).Selectable("Back up now").Performs("backup.create"),
		base.Post("/backups/file", model.MayMakeBackups, base.FileOf(api.DownloadBackup)).Forwardable(),
		base.Post("/backups/plan", model.MayManageBackups, planBackups),
		base.Get("/backups/code", model.MayManageBackups, recoveryCodePage),
		base.Post("/backups/code", model.MayManageBackups, newRecoveryCode).Prepares(),
		base.Post("/backups/code/confirm", model.MayManageBackups, confirmRecoveryCode),
		base.Get("/backups/accounts", model.MayView, disabledAccountsPage),
		base.Post("/backups/accounts", model.MayManageAccounts, enableAccounts).
			Unreviewed("it enables several accounts with the roles that they had before the restore, which its page lists"),

		base.Get("/backups/sheet", model.MayView, sheetPage),

		base.Get(base.ChangeCodePath, model.MayView, changePage),
		base.Post(base.ChangeCodePath, model.MayMakeBackups, submitChange).
			Unreviewed("it finishes a change that has been reviewed, with one ceremony for each key domain"),
		base.Get(changeCardsPath+":id", model.MayMakeBackups, changeCardsPage),
		base.Post(changeCardsPath+":id", model.MayMakeBackups, submitChangeCard),

		base.Get(paths.Drills, model.MayView, drillPage).Forwardable(),
		base.Post(paths.Drills, model.MayDrill, startDrill).Limit(base.MaxBackup).Forwardable(),
		base.Get(DrillCardsPath+":id", model.MayDrill, drillCardsPage).Forwardable(),
		base.Post(DrillCardsPath+":id", model.MayDrill, submitDrillCard).Forwardable(),
		base.Get(paths.Drills+"/:id", model.MayView, drillResultPage),
		base.Get(paths.Drills+"/:id/jws", model.MayView, base.FileOf(api.DownloadDrill)),
		base.Post(paths.Drills+"/:id", model.MayManageBackups, carryBackup),
		base.Post("/backups/carried/:sha256/remove", model.MayManageBackups, forgetCarried),
	}
}

func escrowRoutes() []base.Route {
	return []base.Route{
		base.Get(paths.Escrow, model.MayView, escrowPage),
		base.Post(paths.Escrow+"/slot", model.MayManageEscrow, chooseEscrowSlot),
		base.Post(paths.Escrow+"/master-keys", model.MayManageEscrow, createMaster).Forwardable(),
		base.Post(paths.Escrow+"/master-keys/activate", model.MayManageEscrow, activateMaster),
		base.Post(paths.Escrow+"/master-keys/remove", model.MayManageEscrow, removeMaster),
		base.Post("/coverage/:label/:fingerprint/escrow", model.MayManageKeys, escrowKey).Forwardable(),
		base.Get(paths.Escrow+"/keys/:fingerprint", model.MayView, escrowedPage),
		base.Post(paths.Escrow+"/keys/:fingerprint/recover", model.MayRecover, recoverKey).Forwardable(),
		base.Post(paths.Escrow+"/keys/:fingerprint/remove", model.MayManageEscrow, dropEscrowedKey),
	}
}

func restoreRoutes() []base.Route {
	return []base.Route{
		base.Get("/slots/:label/restore-code", model.MayManageCodes, restoreCodePage).Forwardable(),
		base.Post("/slots/:label/restore-code", model.MayManageCodes, restoreCode).Limit(base.MaxBackup).Forwardable(),

		base.Get(base.RestoreKeysPath, model.MaySynchronize, restoreKeysPage).Forwardable(),
		base.Post(base.RestoreKeysPath, model.MaySynchronize, openBackupKeys).Limit(base.MaxBackup).Forwardable(),
		base.Get(base.RestoreKeysPath+"/:id", model.MaySynchronize, openedBackupPage).Forwardable(),
		base.Post(base.RestoreKeysPath+"/:id", model.MaySynchronize, restoreBackupKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post(base.RestoreKeysPath+"/:id/card", model.MaySynchronize, submitRestoreCard).Forwardable(),

		base.Get(base.RestoreFlowPath, model.MayView, func(c *base.Call) error { return showFlow(c, nil) }).Forwardable(),
		base.Post(base.RestoreFlowPath, model.MayManageSlots, continueFlow).Limit(base.MaxKeyList).Forwardable(),
		base.Post(base.RestoreFlowPath+"/files", model.MayManageSlots, func(c *base.Call) error { return addBackups(c, base.RestoreFlowPath, showFlow) }).
			Limit(base.MaxBackup).
			Forwardable(),
		base.Post(base.RestoreFlowPath+"/card", model.MayManageSlots, submitFlowCard).Forwardable(),
		base.Post(base.RestoreFlowPath+"/stop", model.MayTendCodes, stopFlow).Forwardable(),
		base.Post(base.RestoreFlowPath+"/invitations", model.MayManageNodes, inviteLostNodes),
		base.Post(base.RestoreFlowPath+"/custodians", model.MayManageAccounts, enableCustodians).
			Unreviewed("it enables several custodians with the roles that they had before the restore"),

		base.Get(base.RehearsalPath, model.MayView, rehearsalPage),
		base.Get(paths.Checklist, model.MayView, checklistPage),
		base.Post(paths.Checklist, model.MayManageBackups, dismissItem).Limit(base.MaxKeyList),
	}
}

func destinationRoutes() []base.Route {
	return []base.Route{
		base.Post(testDestinationPath, model.MayMakeBackups, testDestination).Forwardable(),
		base.Get(paths.Destinations, model.MayView, destinationsPage),
		base.Post(destinationRoute+"/test", model.MayMakeBackups, checkDestination).Selectable("Test destination").Performs("backup.test"),
		base.Get(NewDestinationPath, model.MayManageBackups, newDestinationPage),
		base.Post(NewDestinationPath, model.MayManageBackups, saveDestination),
		base.Get(destinationRoute, model.MayManageBackups, base.WithObject(findDestination, changeDestinationPage)),
		base.Post(destinationRoute, model.MayManageBackups, saveDestination),
		base.Get(destinationRoute+"/remove", model.MayManageBackups, base.WithObject(findDestination, removeDestinationPage)),
		base.Post(destinationRoute+"/remove", model.MayManageBackups, base.WithObject(findDestination, removeDestination)),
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
