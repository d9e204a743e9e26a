package alertpages

import (
	"html/template"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/paths"
)

// Routes returns the routes of the overview, alerts, jobs and notifications.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/", cluster.MayView, overviewPage),
		base.Post("/first-steps", cluster.MayView, dismissSteps),
		base.Get(paths.Alerts, cluster.MayView, alertsPage),
		base.Get("/jobs", cluster.MayView, base.WithList("/jobs", jobsPage)).Forwardable(),
		base.Get("/jobs/:id", cluster.MayView, jobPage).Forwardable(),
		base.Get(paths.Notifications, cluster.MayView, notificationsPage),
		base.Post(testNotificationsPath, cluster.MayManageNodes, testNotifications),

		base.Get(NewRecipientPath, cluster.MayManageNodes, newRecipientPage),
		base.Post(NewRecipientPath, cluster.MayManageNodes, saveRecipient),
		base.Get(recipientRoute, cluster.MayManageNodes, base.WithObject(findRecipient, changeRecipientPage)),
		base.Post(recipientRoute, cluster.MayManageNodes, saveRecipient),
		base.Get(recipientRoute+"/remove", cluster.MayManageNodes, base.WithObject(findRecipient, removeRecipientPage)),
		base.Post(recipientRoute+"/remove", cluster.MayManageNodes, removeRecipient),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"jobOutcome":  jobOutcome,
		"openingMark": openingMark,
	}
}
