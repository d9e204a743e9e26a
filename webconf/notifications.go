package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/notify"
	"github.com/keyferry/keyferry/webconf/paths"
)

const testNotificationsPath = paths.Notifications + "/test"

func notificationRoutes() []route {
	return []route{
		getRoute(paths.Notifications, cluster.MayView, notificationsPage),
		postRoute(testNotificationsPath, cluster.MayManageNodes, testNotifications),
	}
}

type notificationsView struct {
	notify.Overview
	More  int // notices that are not listed
	Tests []notify.TestResult

	added map[string]cluster.Recipient
}

// Added reports whether a person has added a recipient, so that it can be changed.
func (v notificationsView) Added(name string) bool { return v.added[name].Name != "" }

const maxNotices = 100

func notificationsPageOf(o notify.Overview, added map[string]cluster.Recipient, tests []notify.TestResult) page {
	more := max(0, len(o.Notices)-maxNotices)
	o.Notices = o.Notices[more:]
	return page{Name: "notifications", Title: "Notifications", Nav: paths.Notifications, Live: true, Data: notificationsView{o, more, tests, added}}
}

func notificationsPage(c *call) error {
	return c.show(notificationsPageOf(shown(c, c.srv.node.Reporter().Overview(c.Request().Context())), c.m.State().Recipients, nil))
}

func testNotifications(c *call) error {
	c.patience(uploadTime)
	tests, err := c.m.TestNotifications(c.Request().Context(), c.actor, c.readForm("test").text("recipient"))
	if err != nil {
		return err
	}
	return c.show(notificationsPageOf(c.srv.node.Reporter().Overview(c.Request().Context()), c.m.State().Recipients, tests))
}
