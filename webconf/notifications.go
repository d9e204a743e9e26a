package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/notify"
	"github.com/keyferry/keyferry/webconf/paths"
)

const testNotificationsPath = paths.Notifications + "/test"

func notificationRoutes() []route {
	return []route{
		{get, paths.Notifications, cluster.MayView, notificationsPage, none},
		{post, testNotificationsPath, cluster.MayManageNodes, testNotifications, small},
	}
}

type notificationsView struct {
	notify.Overview
	More  int // notices that are not listed
	Tests []notify.TestResult
}

const maxNotices = 100

func notificationsPageOf(o notify.Overview, tests []notify.TestResult) page {
	more := max(0, len(o.Notices)-maxNotices)
	o.Notices = o.Notices[more:]
	return page{Name: "notifications", Title: "Notifications", Nav: paths.Notifications, Live: true, Data: notificationsView{o, more, tests}}
}

func notificationsPage(c *call) error {
	return c.show(notificationsPageOf(shown(c, c.srv.node.Reporter().Overview(c.Request().Context())), nil))
}

func testNotifications(c *call) error {
	c.patience(uploadTime)
	tests, err := c.m.TestNotifications(c.Request().Context(), c.actor, c.readForm("test").text("recipient"))
	if err != nil {
		return err
	}
	return c.show(notificationsPageOf(c.srv.node.Reporter().Overview(c.Request().Context()), tests))
}
