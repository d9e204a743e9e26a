package keypages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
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
		base.Get(paths.Keys, model.MayView, keysPage),
		base.Get("/inventory.csv", model.MayView, base.FileOf(api.DownloadInventoryCSV)),
		base.Get("/inventory.cdx.json", model.MayView, base.FileOf(api.DownloadInventoryCycloneDX)),
		base.Get("/coverage.csv", model.MayView, coverageCSV),
		base.Get("/coverage.json", model.MayView, coverageJSON),
		base.Get("/coverage/events", model.MayView, coverageEvents),

		base.Get("/coverage/:label/:fingerprint/destroy", model.MayView, destroyPage),
		base.Post("/coverage/:label/:fingerprint/destroy", model.MayManageKeys, base.WithObject(keyDetails, destroyKey)),

		base.Get("/coverage/vanished", model.MayView, vanishedPage),
		base.Post("/coverage/vanished", model.MayManageKeys, confirmLosses).Limit(base.MaxKeyList),
		base.Post("/coverage/:label/:fingerprint/restore", model.MaySynchronize, restoreAbsentKey),
		base.Post("/coverage/:label/:fingerprint/confirm-loss", model.MayManageKeys, confirmKeyLoss),
		base.Post("/coverage/:label/:fingerprint/withdraw-destruction", model.MayManageKeys, withdrawDestruction),

		base.Post("/coverage/accept", model.MayManageKeys, acceptKeys).Limit(base.MaxKeyList),
		base.Post("/coverage/:label/:fingerprint/accept", model.MayManageKeys, base.WithObject(keyDetails, acceptKey)),
		base.Post("/coverage/:label/:fingerprint/report-again", model.MayManageKeys, reportKeyAgain),

		base.Post("/coverage/:label/:fingerprint/purpose", model.MayManageKeys, base.WithObject(keyDetails, setKeyPurpose)),
		base.Get("/coverage/:label/:fingerprint/rename", model.MayManageKeys, renameKeyPage).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/rename", model.MayManageKeys, renameKey).Forwardable(),
		base.Get("/coverage/:label/:fingerprint", model.MayView, keyPage).Forwardable(),

		base.Get("/coverage/:label/:fingerprint/open-export", model.MayManageCodes, openExportPage),
		base.Post("/coverage/:label/:fingerprint/open-export", model.MayManageCodes, openExport),
		base.Post("/coverage/:label/:fingerprint/close-export", model.MayCloseExports, closeExport).Forwardable(),
		base.Get("/coverage/:label/:fingerprint/export", model.MayManageKeys, exportKeyPage).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/export", model.MayManageKeys, exportKey).Forwardable(),

		base.Get("/coverage/:label/:fingerprint/conflict/:other", model.MayView, conflictPage).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/conflict/:other/rename", model.MayManageKeys, renameConflicting).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/conflict/:other/remove", model.MayManageKeys, removeConflicting).
			Forwardable(),

		base.Get("/new-key", model.MayManageKeys, newKeyPage),
		base.Post("/new-key", model.MayManageKeys, createKey),
		base.Get("/slots/:label/new-key", model.MayManageKeys, newKeyPage).Forwardable(),
		base.Post("/slots/:label/new-key", model.MayManageKeys, createKey).Forwardable(),

		base.Get("/import-key", model.MayManageKeys, importKeyPage),
		base.Post("/import-key", model.MayManageKeys, importKey).Limit(base.MaxKeyList),
		base.Get("/slots/:label/import-key", model.MayManageKeys, importKeyPage).Forwardable(),
		base.Post("/slots/:label/import-key", model.MayManageKeys, importKey).Limit(base.MaxKeyList).Forwardable(),

		base.Get("/import-wrapped", model.MayManageKeys, importWrappedPage),
		base.Get("/slots/:label/import-wrapped", model.MayManageKeys, importWrappedPage).Forwardable(),
		base.Post("/slots/:label/import-wrapped", model.MayManageKeys, importWrapped).Limit(base.MaxKeyList).Forwardable(),
		base.Post("/slots/:label/import-keys", model.MayManageKeys, createImportKey).Forwardable(),
		base.Get("/slots/:label/import-keys/:fingerprint", model.MayManageKeys, downloadImportKey).Forwardable(),
		base.Post("/slots/:label/end-import", model.MayManageKeys, destroyImportKeys).Forwardable(),

		base.Get("/cluster/stolen", model.MayView, compromisedKeysPage),
		base.Get("/cluster/stolen.csv", model.MayView, compromisedKeysCSV),
		base.Post("/cluster/stolen", model.MayManageNodes, resolveCompromised),
	}
}

func syncRoutes() []base.Route {
	return []base.Route{
		base.Get("/slots/:label/sync", model.MayView, slotSyncPage),
		base.Post("/slots/:label/sync", model.MayManageSlots, setSlotSync),
		base.Get("/sync", model.MayView, syncPage).Forwardable(),
		base.Get("/sync/packages", model.MayView, base.WithList("/sync/packages", packagesPage)).Forwardable(),
		base.Get("/sync/packages.csv", model.MayView, packagesCSV).Forwardable(),
		base.Post("/sync/packages", model.MaySynchronize, createPackage).Forwardable(),
		base.Post("/sync/certificates", model.MaySynchronize, createCertificatePackage).Forwardable(),
		base.Post("/sync/uploads", model.MaySynchronize, uploadFile).Limit(base.MaxUpload).Forwardable(),

		base.Get("/sync/packages/:digest", model.MayView, packagePage).Forwardable(),
		base.Get("/sync/packages/:digest/file", model.MaySynchronize, base.FileOf(api.DownloadPackage)).Forwardable(),
		base.Head("/sync/packages/:digest/file", model.MaySynchronize, base.FileOf(api.HeadPackage)),
		base.Post("/sync/packages/:digest/import", model.MaySynchronize, importPackage).Selectable("Import package").Performs("sync.import"),
		base.Get("/sync/receipts/:package/:node/jws", model.MayView, base.FileOf(api.DownloadReceipt)),

		base.Get("/sync/packages/:digest/receivers", model.MayView, receiversPage),
		base.Get("/sync/receipts/:package/:node", model.MayView, receiptPage),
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
