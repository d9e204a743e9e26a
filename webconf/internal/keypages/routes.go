package keypages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of keys, their coverage and their synchronization.
func Routes() []base.Route {
	return slices.Concat(keyRoutes(), syncRoutes())
}

func keyRoutes() []base.Route {
	return []base.Route{
		base.Get("/keys", cluster.MayView, allKeysPage),
		base.Get("/coverage", cluster.MayView, coveragePage),
		base.Get("/coverage.csv", cluster.MayView, coverageCSV),
		base.Get("/coverage.json", cluster.MayView, coverageJSON),
		base.Get("/coverage/events", cluster.MayView, coverageEvents),

		base.Get("/coverage/destroyed", cluster.MayView, base.WithList("/coverage/destroyed", destroyedPage)),
		base.Get("/coverage/:label/:fingerprint/destroy", cluster.MayView, destroyPage),
		base.Post("/coverage/:label/:fingerprint/destroy", cluster.MayManageKeys, base.WithObject(keyDetails, destroyKey)).
			Confirms(base.LossKinds...),

		base.Get("/coverage/vanished", cluster.MayView, vanishedPage),
		base.Post("/coverage/vanished", cluster.MayManageKeys, confirmLosses).Limit(base.MaxKeyList).Confirms(base.LossKinds...),
		base.Post("/coverage/:label/:fingerprint/restore", cluster.MaySynchronize, restoreAbsentKey),
		base.Post("/coverage/:label/:fingerprint/confirm-loss", cluster.MayManageKeys, confirmKeyLoss).Confirms(base.LossKinds...),
		base.Post("/coverage/:label/:fingerprint/withdraw-destruction", cluster.MayManageKeys, withdrawDestruction),

		base.Post("/coverage/accept", cluster.MayManageKeys, acceptKeys).Limit(base.MaxKeyList),
		base.Post("/coverage/:label/:fingerprint/accept", cluster.MayManageKeys, base.WithObject(keyDetails, acceptKey)),
		base.Post("/coverage/:label/:fingerprint/report-again", cluster.MayManageKeys, reportKeyAgain),

		base.Post("/coverage/:label/:fingerprint/purpose", cluster.MayManageKeys, base.WithObject(keyDetails, setKeyPurpose)),
		base.Get("/coverage/:label/:fingerprint/rename", cluster.MayManageKeys, renameKeyPage).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/rename", cluster.MayManageKeys, renameKey).Forwardable(),
		base.Get("/coverage/:label/:fingerprint", cluster.MayView, keyPage).Forwardable(),

		base.Get("/coverage/:label/:fingerprint/conflict/:other", cluster.MayView, conflictPage).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/conflict/:other/rename", cluster.MayManageKeys, renameConflicting).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/conflict/:other/remove", cluster.MayManageKeys, removeConflicting).
			Forwardable().
			Confirms(base.LossKinds...),

		base.Get("/new-key", cluster.MayManageKeys, newKeyPage),
		base.Post("/new-key", cluster.MayManageKeys, createKey),
		base.Get("/slots/:label/new-key", cluster.MayManageKeys, newKeyPage).Forwardable(),
		base.Post("/slots/:label/new-key", cluster.MayManageKeys, createKey).Forwardable(),

		base.Get("/import-key", cluster.MayManageKeys, importKeyPage),
		base.Post("/import-key", cluster.MayManageKeys, importKey).Limit(base.MaxKeyList),
		base.Get("/slots/:label/import-key", cluster.MayManageKeys, importKeyPage).Forwardable(),
		base.Post("/slots/:label/import-key", cluster.MayManageKeys, importKey).Limit(base.MaxKeyList).Forwardable(),

		base.Get("/cluster/stolen", cluster.MayView, compromisedKeysPage),
		base.Get("/cluster/stolen.csv", cluster.MayView, compromisedKeysCSV),
		base.Post("/cluster/stolen", cluster.MayManageNodes, resolveCompromised),
	}
}

func syncRoutes() []base.Route {
	return []base.Route{
		base.Get("/slots/:label/sync", cluster.MayView, slotSyncPage),
		base.Post("/slots/:label/sync", cluster.MayManageSlots, setSlotSync).Confirms(base.AllKinds...),
		base.Get("/sync", cluster.MayView, syncPage).Forwardable(),
		base.Get("/sync/packages", cluster.MayView, base.WithList("/sync/packages", packagesPage)).Forwardable(),
		base.Get("/sync/packages.csv", cluster.MayView, packagesCSV).Forwardable(),
		base.Post("/sync/packages", cluster.MaySynchronize, createPackage).Forwardable(),
		base.Post("/sync/certificates", cluster.MaySynchronize, createCertificatePackage).Forwardable(),
		base.Post("/sync/uploads", cluster.MaySynchronize, uploadFile).Limit(base.MaxUpload).Forwardable(),

		base.Get("/sync/packages/:digest", cluster.MayView, packagePage).Forwardable(),
		base.Get("/sync/packages/:digest/file", cluster.MaySynchronize, base.FileOf(api.DownloadPackage)).Forwardable(),
		base.Head("/sync/packages/:digest/file", cluster.MaySynchronize, base.FileOf(api.HeadPackage)),
		base.Post("/sync/packages/:digest/import", cluster.MaySynchronize, importPackage).Selectable("Import package"),
		base.Get("/sync/receipts/:package/:node/jws", cluster.MayView, base.FileOf(api.DownloadReceipt)),

		base.Get("/sync/packages/:digest/receivers", cluster.MayView, receiversPage),
		base.Get("/sync/receipts/:package/:node", cluster.MayView, receiptPage),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"sameToken": func(nodes []string) string { return words.Stopped(coverage.SameTokenWords(nodes)) },
		"travel":    newTravelChoice,
	}
}
