package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/notify"
)

func notificationRoutes() []route {
	return []route{
		handle(api.GetNotifications, getNotifications),
		handle(api.TestNotifications, testNotifications),
	}
}

func getNotifications(c *call, _ api.None) (notify.Overview, error) {
	return c.cfg.Node.Reporter().Overview(c.ctx), nil
}

func testNotifications(c *call, q api.TestNotificationsRequest) ([]notify.TestResult, error) {
	c.extendDeadline(httpserve.TransferTimeout) // recipients can be slow
	return c.m.TestNotifications(c.ctx, c.caller(), q.Recipient)
}
