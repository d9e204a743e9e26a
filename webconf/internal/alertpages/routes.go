package alertpages

import (
	"html/template"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the overview, alerts, jobs and notifications.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/", model.MayView, overviewPage),
		base.Get(paths.Readiness, model.MayView, readinessPage),
		base.Get(paths.Readiness+"/:item/accept", model.MayManagePolicies, acceptRiskPage),
		base.Post(paths.Readiness+"/:item/accept", model.MayManagePolicies, acceptRisk),
		base.Post(paths.Readiness+"/:item/withdraw", model.MayManagePolicies, withdrawRisk),
		base.Get(paths.Alerts, model.MayView, alertsPage),
		base.Get("/jobs", model.MayView, base.WithList("/jobs", jobsPage)).Forwardable(),
		base.Get("/jobs/:id", model.MayView, jobPage).Forwardable(),
		base.Get(paths.Notifications, model.MayView, notificationsPage),
		base.Post(testNotificationsPath, model.MayManageNodes, testNotifications),

		base.Get(NewRecipientPath, model.MayManageNodes, newRecipientPage),
		base.Post(NewRecipientPath, model.MayManageNodes, saveRecipient),
		base.Get(recipientRoute, model.MayManageNodes, base.WithObject(findRecipient, changeRecipientPage)),
		base.Post(recipientRoute, model.MayManageNodes, saveRecipient),
		base.Get(recipientRoute+"/remove", model.MayManageNodes, base.WithObject(findRecipient, removeRecipientPage)),
		base.Post(recipientRoute+"/remove", model.MayManageNodes, removeRecipient),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"jobOutcome":  jobOutcome,
		"openingMark": openingMark,
		"passages":    passages,
	}
}
