package api

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots/apps"
)

// ListApplications returns the programs that use slots, ordered by name.
var ListApplications = declare[[]model.App](Spec{
	Name: "ListApplications", Summary: "List applications",
	Method: get, Path: "/applications", May: model.MayView, Reach: Network,
}, Page{})

// GetApplication returns an application with its state on each node.
var GetApplication = declare[GetApplicationResponse](Spec{
	Name: "GetApplication", Summary: "Get an application",
	Method: get, Path: "/applications/:name", May: model.MayView, Reach: Network,
}, exampleApplication)

// GetApplicationResponse is the response of GetApplication.
type GetApplicationResponse struct {
	model.App
	States map[string]ApplicationState `json:"states"`          // By the name of the node.
	Files  []apps.CodeFile             `json:"files,omitempty"` // The files with its codes on this node.
}

// An ApplicationState says why an application has not been restarted on a node yet.
type ApplicationState struct {
	Waits string    `json:"waits_for,omitempty" isolation:"message"` // The condition that the restart is waiting for.
	Again time.Time `json:"again,omitzero"`                          // When a failed restart is repeated. It is known only for this node.
	Hold  apps.Hold `json:"postponed,omitzero"`                      // Why a restart that is due is postponed.

	NoCode string `json:"lacks_code,omitempty" isolation:"message"` // Why it gets no authentication code for a slot, and what to do.
}

// PutApplication adds an application, or changes it. Fields that are left out stay as they are. With a version, it does so only if the
// application still has that version. The fields runs and turns are ignored.
var PutApplication = declare[model.App](Spec{
	Name: "PutApplication", Summary: "Add or change an application",
	Method: put, Path: "/applications/:name", May: model.MayManageApps, Reach: Network,
	Risky: []string{"applications create"},
}, PutApplicationRequest{
	ApplicationRef: exampleApplication,
	App:            model.App{Slots: []string{"payments"}, Nodes: []string{}, Restart: model.Restart{Kind: model.RestartSystemd, Target: "nginx.service"}},
})

// PutApplicationRequest is the request of PutApplication.
type PutApplicationRequest struct {
	ApplicationRef
	model.App
	Name *string `json:"name,omitzero"` // If present, it must be the name in the path.

	After *[]string `json:"after,omitzero"` // The applications that must be running before it is restarted.

	OnlyNew bool `json:"only_new,omitzero"` // Whether the call fails if the application exists. By default it is changed.

	// If false, the application also gets a generated code with which it can take CA keys, because the slot has no key domain.
	// By default, that is refused.
	WithDomain *bool `json:"domain,omitzero"`
}

// RemoveApplication removes an application from Keyferry. The program itself is not changed. The nodes replace the
// generated codes that it has got, and the call waits a few seconds for that.
var RemoveApplication = declare[RemoveApplicationResponse](Spec{
	Name: "RemoveApplication", Summary: "Remove an application",
	Method: del, Path: "/applications/:name", May: model.MayManageApps, Reach: Network,
	Risky: []string{"applications remove"},
}, exampleApplication)

// RemoveApplicationResponse is the response of RemoveApplication.
type RemoveApplicationResponse struct {
	Known []state.FormerApp `json:"known_codes"` // The tokens whose authentication code the application still knows.
}

// RestartApplication restarts an application on this node now, without waiting for its slots or for other
// nodes. That can take minutes. If the restart was tried and has failed, the status is 200 and ok is false.
var RestartApplication = declare[acts.RestartResult](Spec{
	Name: "RestartApplication", Summary: "Restart an application on this node",
	Method: post, Path: "/applications/:name/restart", May: model.MayRestartApps, Reach: Network,
}, exampleApplication)

// ApplicationRef names an application.
type ApplicationRef struct {
	Application string `path:"name" json:"-"` // The name of the application.
}

var exampleApplication = ApplicationRef{Application: "nginx"}
