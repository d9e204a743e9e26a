package clientpages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/review"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of applications and signing clients.
func Routes() []base.Route {
	return slices.Concat(applicationRoutes(), signingRoutes())
}

func applicationRoutes() []base.Route {
	return []base.Route{
		base.Get("/applications", cluster.MayView, programsPage),
		base.Get(base.ConnectPath, cluster.MayView, connectPage),
		base.Get(SigningPath, cluster.MayView, programsPage),

		base.Get("/new-application", cluster.MayManageApps, newApplicationPage),
		base.Post("/new-application", cluster.MayManageApps, newApplication),
		base.Get("/applications/:name", cluster.MayView, base.WithObject(findApplication, applicationPage)).Forwardable(),
		base.Get("/applications/:name/edit", cluster.MayManageApps, base.WithObject(findApplication, editApplicationPage)),
		base.Post("/applications/:name", cluster.MayManageApps, base.WithObject(findApplication, changeApplication)).Forwardable(),
		base.Get("/applications/:name/remove", cluster.MayManageApps, base.WithObject(findApplication, removeApplicationPage)),
		base.Post("/applications/:name/remove", cluster.MayManageApps, base.WithObject(findApplication, removeApplication)).
			Forwardable().
			Confirms(base.AllKinds...),
		base.Post("/applications/:name/restart", cluster.MayRestartApps, base.WithObject(findApplication, restartApplication)).
			Forwardable(),
	}
}

func signingRoutes() []base.Route {
	return []base.Route{
		base.Get("/new-signing-client", cluster.MayManageKeys, newClientPage),
		base.Post(SigningPath, cluster.MayManageKeys, addSigningClient),
		base.Get(SigningPath+"/:name/edit", cluster.MayManageKeys, base.WithObject(managedClient, editClientPage)),
		base.Post(SigningPath+"/:name/edit", cluster.MayManageKeys, changeSigningClient),

		base.Get(SigningPath+"/:name", cluster.MayView, signingClientPage),
		base.Get(SigningPath+"/:name/revoke", cluster.MayManageKeys, base.WithObject(managedClient, revokeClientPage)),
		base.Post(SigningPath+"/resume", cluster.MayManageKeys, resumeSigningClient),
		base.Post(SigningPath+"/revoke", cluster.MayManageKeys, revokeSigningClient).Confirms(base.AllKinds...),

		base.Get(SigningPath+"/:name/code", cluster.MayManageKeys, newCodePage),
		base.Post(SigningPath+"/:name/code", cluster.MayManageKeys, createClientCode).Confirms(review.Access),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"restartReason": words.RestartReason,
		"runMark":       RunMark,
	}
}
