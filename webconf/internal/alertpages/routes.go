package alertpages

import (
	"html/template"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the overview, alerts, jobs and notifications.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/", fsm.MayView, overviewPage),
		base.Post("/first-steps", fsm.MayView, dismissSteps),
		base.Get(paths.Alerts, fsm.MayView, alertsPage),
		base.Get("/jobs", fsm.MayView, base.WithList("/jobs", jobsPage)).Forwardable(),
		base.Get("/jobs/:id", fsm.MayView, jobPage).Forwardable(),
		base.Get(paths.Notifications, fsm.MayView, notificationsPage),
		base.Post(testNotificationsPath, fsm.MayManageNodes, testNotifications),

		base.Get(NewRecipientPath, fsm.MayManageNodes, newRecipientPage),
		base.Post(NewRecipientPath, fsm.MayManageNodes, saveRecipient),
		base.Get(recipientRoute, fsm.MayManageNodes, base.WithObject(findRecipient, changeRecipientPage)),
		base.Post(recipientRoute, fsm.MayManageNodes, saveRecipient),
		base.Get(recipientRoute+"/remove", fsm.MayManageNodes, base.WithObject(findRecipient, removeRecipientPage)),
		base.Post(recipientRoute+"/remove", fsm.MayManageNodes, removeRecipient),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"jobOutcome":  jobOutcome,
		"openingMark": openingMark,
	}
}
