package alertpages

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

const testNotificationsPath = paths.Notifications + "/test"

type notificationsView struct {
	notify.Overview
	More  int // notices that are not listed
	Tests []notify.TestResult

	added map[string]model.Recipient
}

// Added reports whether a person has added a recipient, so that it can be changed.
func (v notificationsView) Added(name string) bool { return v.added[name].Name != "" }

const maxNotices = 100

// NotificationsPageOf returns the list of recipients, with the results of a test if there was one.
func NotificationsPageOf(o notify.Overview, added map[string]model.Recipient, tests []notify.TestResult) base.Page {
	more := max(0, len(o.Notices)-maxNotices)
	o.Notices = o.Notices[more:]
	return base.Page{Name: "notifications", Title: "Notifications", Nav: paths.Notifications, Live: true, Data: notificationsView{o, more, tests, added}}
}

func notificationsPage(c *base.Call) error {
	return c.Show(NotificationsPageOf(base.Shown(c, c.Console.Node.Reporter().Overview(c.Request().Context())), c.Member.State().Recipients, nil))
}

func testNotifications(c *base.Call) error {
	c.ExtendDeadline(base.UploadTime)
	tests, err := c.Member.TestNotifications(c.Request().Context(), c.Caller(), c.ReadForm("test").Text("recipient"))
	if err != nil {
		return err
	}
	return c.Show(NotificationsPageOf(c.Console.Node.Reporter().Overview(c.Request().Context()), c.Member.State().Recipients, tests))
}
