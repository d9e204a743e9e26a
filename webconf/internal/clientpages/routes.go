package clientpages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of applications and signing clients.
func Routes() []base.Route {
	return slices.Concat(applicationRoutes(), signingRoutes())
}

func applicationRoutes() []base.Route {
	return []base.Route{
		base.Get("/applications", fsm.MayView, programsPage),
		base.Get(base.ConnectPath, fsm.MayView, connectPage),
		base.Get(SigningPath, fsm.MayView, programsPage),

		base.Get("/new-application", fsm.MayManageApps, newApplicationPage),
		base.Post("/new-application", fsm.MayManageApps, newApplication),
		base.Get("/applications/:name", fsm.MayView, base.WithObject(findApplication, applicationPage)).Forwardable(),
		base.Get("/applications/:name/edit", fsm.MayManageApps, base.WithObject(findApplication, editApplicationPage)),
		base.Post("/applications/:name", fsm.MayManageApps, base.WithObject(findApplication, changeApplication)).Forwardable(),
		base.Get("/applications/:name/remove", fsm.MayManageApps, base.WithObject(findApplication, removeApplicationPage)),
		base.Post("/applications/:name/remove", fsm.MayManageApps, base.WithObject(findApplication, removeApplication)).
			Forwardable(),
		base.Post("/applications/:name/restart", fsm.MayRestartApps, base.WithObject(findApplication, restartApplication)).
			Forwardable(),
	}
}

func signingRoutes() []base.Route {
	return []base.Route{
		base.Get("/new-signing-client", fsm.MayManageKeys, newClientPage),
		base.Post(SigningPath, fsm.MayManageKeys, addSigningClient),
		base.Get(SigningPath+"/:name/edit", fsm.MayManageKeys, base.WithObject(managedClient, editClientPage)),
		base.Post(SigningPath+"/:name/edit", fsm.MayManageKeys, changeSigningClient),

		base.Get(SigningPath+"/:name", fsm.MayView, signingClientPage),
		base.Get(SigningPath+"/:name/revoke", fsm.MayManageKeys, base.WithObject(managedClient, revokeClientPage)),
		base.Get(SigningPath+"/:name/open", fsm.MayManageKeys, openClientPage),
		base.Post(SigningPath+"/:name/open", fsm.MayManageKeys, openSigningClient),
		base.Post(SigningPath+"/:name/close", fsm.MayManageKeys, base.WithObject(managedClient, closeSigningClient)),
		base.Post(SigningPath+"/resume", fsm.MayManageKeys, resumeSigningClient),
		base.Post(SigningPath+"/revoke", fsm.MayManageKeys, revokeSigningClient),

		base.Get(SigningPath+"/:name/code", fsm.MayManageKeys, newCodePage),
		base.Post(SigningPath+"/:name/code", fsm.MayManageKeys, createClientCode),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"noNodeModule":  func() string { return words.NoNodeModule },
		"pinReaders":    fsm.PINReaders,
		"restartReason": words.RestartReason,
		"runMark":       RunMark,
	}
}
