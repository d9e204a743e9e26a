package backuppages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/review"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/paths"
)

// Routes returns the routes of backups, their destinations, restores and escrow.
func Routes() []base.Route {
	return slices.Concat(backupRoutes(), escrowRoutes(), restoreRoutes(), destinationRoutes())
}

func backupRoutes() []base.Route {
	return []base.Route{
		base.Get("/backups", cluster.MayView, backupsPage),
		base.Post("/backups", cluster.MayMakeBackups, createBackup).Selectable("Back up now"),
		base.Post("/backups/file", cluster.MayMakeBackups, base.FileOf(api.DownloadBackup)).Forwardable(),
		base.Post("/backups/plan", cluster.MayManageBackups, planBackups),
		base.Get("/backups/code", cluster.MayManageBackups, recoveryCodePage),
		base.Post("/backups/code", cluster.MayManageBackups, newRecoveryCode),
		base.Post("/backups/code/confirm", cluster.MayManageBackups, confirmRecoveryCode).Confirms(review.Access),
		base.Get("/backups/accounts", cluster.MayView, disabledAccountsPage),
		base.Post("/backups/accounts", cluster.MayManageAccounts, enableAccounts).Confirms(base.AllKinds...),

		base.Get("/backups/sheet", cluster.MayView, sheetPage),

		base.Get(base.ChangeCodePath, cluster.MayView, changePage),
		base.Post(base.ChangeCodePath, cluster.MayMakeBackups, submitChange).Confirms(base.AllKinds...),
		base.Get(changeCardsPath+":id", cluster.MayMakeBackups, changeCardsPage),
		base.Post(changeCardsPath+":id", cluster.MayMakeBackups, submitChangeCard),

		base.Get(paths.Drills, cluster.MayView, drillPage).Forwardable(),
		base.Post(paths.Drills, cluster.MayDrill, startDrill).Limit(base.MaxBackup).Forwardable(),
		base.Get(DrillCardsPath+":id", cluster.MayDrill, drillCardsPage).Forwardable(),
		base.Post(DrillCardsPath+":id", cluster.MayDrill, submitDrillCard).Forwardable(),
		base.Get(paths.Drills+"/:id", cluster.MayView, drillResultPage),
		base.Get(paths.Drills+"/:id/jws", cluster.MayView, base.FileOf(api.DownloadDrill)),
	}
}

func escrowRoutes() []base.Route {
	return []base.Route{
		base.Get(paths.Escrow, cluster.MayView, escrowPage),
		base.Post(paths.Escrow+"/slot", cluster.MayManageEscrow, chooseEscrowSlot),
		base.Post(paths.Escrow+"/master-keys", cluster.MayManageEscrow, createMaster).Forwardable(),
		base.Post(paths.Escrow+"/master-keys/activate", cluster.MayManageEscrow, activateMaster),
		base.Post(paths.Escrow+"/master-keys/remove", cluster.MayManageEscrow, removeMaster),
		base.Post("/coverage/:label/:fingerprint/escrow", cluster.MayManageKeys, escrowKey).Forwardable(),
		base.Get(paths.Escrow+"/keys/:fingerprint", cluster.MayView, escrowedPage),
		base.Post(paths.Escrow+"/keys/:fingerprint/recover", cluster.MayRecover, recoverKey).Forwardable(),
		base.Post(paths.Escrow+"/keys/:fingerprint/remove", cluster.MayManageEscrow, dropEscrowedKey).Confirms(base.LossKinds...),
	}
}

func restoreRoutes() []base.Route {
	return []base.Route{
		base.Get("/slots/:label/restore-code", cluster.MayManageCodes, restoreCodePage).Forwardable(),
		base.Post("/slots/:label/restore-code", cluster.MayManageCodes, restoreCode).Limit(base.MaxBackup).Forwardable(),

		base.Get(base.RestoreKeysPath, cluster.MaySynchronize, restoreKeysPage).Forwardable(),
		base.Post(base.RestoreKeysPath, cluster.MaySynchronize, openBackupKeys).Limit(base.MaxBackup).Forwardable(),
		base.Get(base.RestoreKeysPath+"/:id", cluster.MaySynchronize, openedBackupPage).Forwardable(),
		base.Post(base.RestoreKeysPath+"/:id", cluster.MaySynchronize, restoreBackupKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post(base.RestoreKeysPath+"/:id/card", cluster.MaySynchronize, submitRestoreCard).Forwardable(),

		base.Get(base.RestoreFlowPath, cluster.MayView, func(c *base.Call) error { return showFlow(c, nil) }).Forwardable(),
		base.Post(base.RestoreFlowPath, cluster.MayManageSlots, continueFlow).Limit(base.MaxKeyList).Forwardable(),
		base.Post(base.RestoreFlowPath+"/files", cluster.MayManageSlots, func(c *base.Call) error { return addBackups(c, base.RestoreFlowPath, showFlow) }).
			Limit(base.MaxBackup).
			Forwardable(),
		base.Post(base.RestoreFlowPath+"/card", cluster.MayManageSlots, submitFlowCard).Forwardable(),
		base.Post(base.RestoreFlowPath+"/stop", cluster.MayTendCodes, stopFlow).Forwardable(),

		base.Get(paths.Checklist, cluster.MayView, checklistPage),
		base.Post(paths.Checklist, cluster.MayManageBackups, dismissItem).Limit(base.MaxKeyList),
	}
}

func destinationRoutes() []base.Route {
	return []base.Route{
		base.Post(testDestinationPath, cluster.MayMakeBackups, testDestination).Forwardable(),
		base.Get(paths.Destinations, cluster.MayView, destinationsPage),
		base.Post(destinationRoute+"/test", cluster.MayMakeBackups, checkDestination).Selectable("Test destination"),
		base.Get(NewDestinationPath, cluster.MayManageBackups, newDestinationPage),
		base.Post(NewDestinationPath, cluster.MayManageBackups, saveDestination),
		base.Get(destinationRoute, cluster.MayManageBackups, base.WithObject(findDestination, changeDestinationPage)),
		base.Post(destinationRoute, cluster.MayManageBackups, saveDestination),
		base.Get(destinationRoute+"/remove", cluster.MayManageBackups, base.WithObject(findDestination, removeDestinationPage)),
		base.Post(destinationRoute+"/remove", cluster.MayManageBackups, base.WithObject(findDestination, removeDestination)).
			Confirms(base.LossKinds...),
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
