package clientpages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of applications and signing clients.
func Routes() []base.Route {
	return slices.Concat(applicationRoutes(), signingRoutes())
}

func applicationRoutes() []base.Route {
	return []base.Route{
		base.Get("/applications", model.MayView, programsPage),
		base.Get(base.ConnectPath, model.MayView, connectPage),
		base.Get(SigningPath, model.MayView, programsPage),

		base.Get("/new-application", model.MayManageApps, newApplicationPage),
		base.Post("/new-application", model.MayManageApps, newApplication),
		base.Get("/applications/:name", model.MayView, base.WithObject(findApplication, applicationPage)).Forwardable(),
		base.Get("/applications/:name/edit", model.MayManageApps, base.WithObject(findApplication, editApplicationPage)),
		base.Post("/applications/:name", model.MayManageApps, base.WithObject(findApplication, changeApplication)).Forwardable(),
		base.Get("/applications/:name/remove", model.MayManageApps, base.WithObject(findApplication, removeApplicationPage)),
		base.Post("/applications/:name/remove", model.MayManageApps, base.WithObject(findApplication, removeApplication)).
			Forwardable(),
		base.Post("/applications/:name/restart", model.MayRestartApps, base.WithObject(findApplication, restartApplication)).
			Forwardable(),
	}
}

func signingRoutes() []base.Route {
	return []base.Route{
		base.Get("/new-signing-client", model.MayManageKeys, newClientPage),
		base.Post(SigningPath, model.MayManageKeys, addSigningClient),
		base.Get(SigningPath+"/:name/edit", model.MayManageKeys, base.WithObject(managedClient, editClientPage)),
		base.Post(SigningPath+"/:name/edit", model.MayManageKeys, changeSigningClient),

		base.Get(SigningPath+"/:name", model.MayView, signingClientPage),
		base.Get(SigningPath+"/:name/revoke", model.MayManageKeys, base.WithObject(managedClient, revokeClientPage)),
		base.Get(SigningPath+"/:name/open", model.MayManageKeys, openClientPage),
		base.Post(SigningPath+"/:name/open", model.MayManageKeys, openSigningClient),
		base.Post(SigningPath+"/:name/close", model.MayManageKeys, base.WithObject(managedClient, closeSigningClient)),
		base.Post(SigningPath+"/resume", model.MayManageKeys, resumeSigningClient),
		base.Post(SigningPath+"/revoke", model.MayManageKeys, revokeSigningClient),

		base.Get(SigningPath+"/:name/code", model.MayManageKeys, newCodePage),
		base.Post(SigningPath+"/:name/code", model.MayManageKeys, createClientCode),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"noNodeModule":  func() string { return words.NoNodeModule },
		"pinReaders":    model.PINReaders,
		"restartReason": words.RestartReason,
		"runMark":       RunMark,
	}
}
