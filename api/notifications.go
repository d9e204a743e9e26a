package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/notify"
)

// GetNotifications returns the recipients of all nodes with their deliveries and failures, and the
// notifications that are open.
var GetNotifications = declare[notify.Overview](Spec{
	Name: "GetNotifications", Summary: "Get recipients and open notifications",
	Method: get, Path: "/notifications", May: model.MayView, Reach: Network,
}, None{})

// TestNotifications sends a test message. This node sends it if it has the recipient; otherwise another
// node does. The call succeeds even if a delivery fails, so check delivered in each result.
var TestNotifications = declare[[]notify.TestResult](Spec{
	Name: "TestNotifications", Summary: "Send a test message",
	Method: post, Path: "/notifications/test", May: model.MayManageNodes, Reach: Network,
}, TestNotificationsRequest{Recipient: "on-call"})

// TestNotificationsRequest is the request of TestNotifications.
type TestNotificationsRequest struct {
	Recipient string `json:"recipient,omitzero"` // The name of a recipient. The default is all.
}
