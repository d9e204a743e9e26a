package keypages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of keys, their coverage and their synchronization.
func Routes() []base.Route {
	return slices.Concat(keyRoutes(), syncRoutes())
}

func keyRoutes() []base.Route {
	return []base.Route{
		base.Get(paths.Keys, fsm.MayView, keysPage),
		base.Get("/inventory.csv", fsm.MayView, base.FileOf(api.DownloadInventoryCSV)),
		base.Get("/inventory.cdx.json", fsm.MayView, base.FileOf(api.DownloadInventoryCycloneDX)),
		base.Get("/coverage.csv", fsm.MayView, coverageCSV),
		base.Get("/coverage.json", fsm.MayView, coverageJSON),
		base.Get("/coverage/events", fsm.MayView, coverageEvents),

		base.Get("/coverage/:label/:fingerprint/destroy", fsm.MayView, destroyPage),
		base.Post("/coverage/:label/:fingerprint/destroy", fsm.MayManageKeys, base.WithObject(keyDetails, destroyKey)),

		base.Get("/coverage/vanished", fsm.MayView, vanishedPage),
		base.Post("/coverage/vanished", fsm.MayManageKeys, confirmLosses).Limit(base.MaxKeyList),
		base.Post("/coverage/:label/:fingerprint/restore", fsm.MaySynchronize, restoreAbsentKey),
		base.Post("/coverage/:label/:fingerprint/confirm-loss", fsm.MayManageKeys, confirmKeyLoss),
		base.Post("/coverage/:label/:fingerprint/withdraw-destruction", fsm.MayManageKeys, withdrawDestruction),

		base.Post("/coverage/accept", fsm.MayManageKeys, acceptKeys).Limit(base.MaxKeyList),
		base.Post("/coverage/:label/:fingerprint/accept", fsm.MayManageKeys, base.WithObject(keyDetails, acceptKey)),
		base.Post("/coverage/:label/:fingerprint/report-again", fsm.MayManageKeys, reportKeyAgain),

		base.Post("/coverage/:label/:fingerprint/purpose", fsm.MayManageKeys, base.WithObject(keyDetails, setKeyPurpose)),
		base.Get("/coverage/:label/:fingerprint/rename", fsm.MayManageKeys, renameKeyPage).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/rename", fsm.MayManageKeys, renameKey).Forwardable(),
		base.Get("/coverage/:label/:fingerprint", fsm.MayView, keyPage).Forwardable(),

		base.Get("/coverage/:label/:fingerprint/open-export", fsm.MayManageCodes, openExportPage),
		base.Post("/coverage/:label/:fingerprint/open-export", fsm.MayManageCodes, openExport),
		base.Post("/coverage/:label/:fingerprint/close-export", fsm.MayCloseExports, closeExport).Forwardable(),
		base.Get("/coverage/:label/:fingerprint/export", fsm.MayManageKeys, exportKeyPage).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/export", fsm.MayManageKeys, exportKey).Forwardable(),

		base.Get("/coverage/:label/:fingerprint/conflict/:other", fsm.MayView, conflictPage).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/conflict/:other/rename", fsm.MayManageKeys, renameConflicting).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/conflict/:other/remove", fsm.MayManageKeys, removeConflicting).
			Forwardable(),

		base.Get("/new-key", fsm.MayManageKeys, newKeyPage),
		base.Post("/new-key", fsm.MayManageKeys, createKey),
		base.Get("/slots/:label/new-key", fsm.MayManageKeys, newKeyPage).Forwardable(),
		base.Post("/slots/:label/new-key", fsm.MayManageKeys, createKey).Forwardable(),

		base.Get("/import-key", fsm.MayManageKeys, importKeyPage),
		base.Post("/import-key", fsm.MayManageKeys, importKey).Limit(base.MaxKeyList),
		base.Get("/slots/:label/import-key", fsm.MayManageKeys, importKeyPage).Forwardable(),
		base.Post("/slots/:label/import-key", fsm.MayManageKeys, importKey).Limit(base.MaxKeyList).Forwardable(),

		base.Get("/import-wrapped", fsm.MayManageKeys, importWrappedPage),
		base.Get("/slots/:label/import-wrapped", fsm.MayManageKeys, importWrappedPage).Forwardable(),
		base.Post("/slots/:label/import-wrapped", fsm.MayManageKeys, importWrapped).Limit(base.MaxKeyList).Forwardable(),
		base.Post("/slots/:label/import-keys", fsm.MayManageKeys, createImportKey).Forwardable(),
		base.Get("/slots/:label/import-keys/:fingerprint", fsm.MayManageKeys, downloadImportKey).Forwardable(),
		base.Post("/slots/:label/end-import", fsm.MayManageKeys, destroyImportKeys).Forwardable(),

		base.Get("/cluster/stolen", fsm.MayView, compromisedKeysPage),
		base.Get("/cluster/stolen.csv", fsm.MayView, compromisedKeysCSV),
		base.Post("/cluster/stolen", fsm.MayManageNodes, resolveCompromised),
	}
}

func syncRoutes() []base.Route {
	return []base.Route{
		base.Get("/slots/:label/sync", fsm.MayView, slotSyncPage),
		base.Post("/slots/:label/sync", fsm.MayManageSlots, setSlotSync),
		base.Get("/sync", fsm.MayView, syncPage).Forwardable(),
		base.Get("/sync/packages", fsm.MayView, base.WithList("/sync/packages", packagesPage)).Forwardable(),
		base.Get("/sync/packages.csv", fsm.MayView, packagesCSV).Forwardable(),
		base.Post("/sync/packages", fsm.MaySynchronize, createPackage).Forwardable(),
		base.Post("/sync/certificates", fsm.MaySynchronize, createCertificatePackage).Forwardable(),
		base.Post("/sync/uploads", fsm.MaySynchronize, uploadFile).Limit(base.MaxUpload).Forwardable(),

		base.Get("/sync/packages/:digest", fsm.MayView, packagePage).Forwardable(),
		base.Get("/sync/packages/:digest/file", fsm.MaySynchronize, base.FileOf(api.DownloadPackage)).Forwardable(),
		base.Head("/sync/packages/:digest/file", fsm.MaySynchronize, base.FileOf(api.HeadPackage)),
		base.Post("/sync/packages/:digest/import", fsm.MaySynchronize, importPackage).Selectable("Import package"),
		base.Get("/sync/receipts/:package/:node/jws", fsm.MayView, base.FileOf(api.DownloadReceipt)),

		base.Get("/sync/packages/:digest/receivers", fsm.MayView, receiversPage),
		base.Get("/sync/receipts/:package/:node", fsm.MayView, receiptPage),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"sameToken":        func(nodes []string) string { return words.Stopped(coverage.SameTokenWords(nodes)) },
		"strayCertificate": words.StrayCertificate,
		"travel":           newTravelChoice,
	}
}
