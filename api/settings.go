package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/members/settings"
)

// GetSettings returns the settings that apply to all nodes, and the lease of the person who is changing them.
var GetSettings = declare[settings.View](Spec{
	Name: "GetSettings", Summary: "Get the settings of the cluster",
	Method: get, Path: "/cluster/settings", May: model.MayView, Reach: Network,
}, None{})

// ChangeSettings changes the named settings and leaves the others. Only the holder of a lease can
// change settings. Without a lease in the request, one is taken for this change alone. In both cases
// the lease ends.
var ChangeSettings = declare[settings.View](Spec{
	Name: "ChangeSettings", Summary: "Change settings of the cluster",
	Method: put, Path: "/cluster/settings", May: model.MayManageNodes, Reach: Network,
	Risky: []string{"cluster settings"},
}, ChangeSettingsRequest{Values: map[string]string{"session_idle": "20m"}})

// ChangeSettingsRequest is the request of ChangeSettings.
type ChangeSettingsRequest struct {
	// The new values by key: clock_limit (1s to 5m), session_idle (1m to 8h), package_life (1h to
	// 2160h), notice (a line above the login form), require_passkey (yes or no) or offline (yes or no).
	// An empty value restores the default.
	Values   map[string]string `json:"values"`
	TakeOver bool              `json:"take_over,omitzero"` // End the lease of another user. Not allowed with lease.
	Lease    string            `json:"lease,omitzero"`     // The ID of your lease, from TakeSettingsLease.
	Version  *uint64           `json:"version,omitzero"`   // The version of the settings that you have read. Required with lease.
}

// TakeSettingsLease reserves the settings for the caller for five minutes.
var TakeSettingsLease = declare[settings.View](Spec{
	Name: "TakeSettingsLease", Summary: "Begin to change the settings",
	Method: post, Path: "/cluster/settings/lease", May: model.MayManageNodes, Reach: Network,
}, TakeSettingsLeaseRequest{})

// TakeSettingsLeaseRequest is the request of TakeSettingsLease.
type TakeSettingsLeaseRequest struct {
	// The ID of another user's lease, to end it. They can then no longer save their changes.
	TakeOver string `json:"take_over,omitzero"`
}

// ExtendSettingsLease makes the caller's lease last five minutes from now.
var ExtendSettingsLease = declare[settings.View](Spec{
	Name: "ExtendSettingsLease", Summary: "Extend a lease on the settings",
	Method: post, Path: "/cluster/settings/lease/extend", May: model.MayManageNodes, Reach: Network,
}, exampleLease)

// ReleaseSettingsLease ends the caller's lease without a change.
var ReleaseSettingsLease = declare[settings.View](Spec{
	Name: "ReleaseSettingsLease", Summary: "End a lease on the settings",
	Method: post, Path: "/cluster/settings/lease/release", May: model.MayManageNodes, Reach: Network,
}, exampleLease)

// LeaseRef names a lease on the settings.
type LeaseRef struct {
	Lease string `json:"lease"` // The ID of the lease.
}

var exampleLease = LeaseRef{Lease: "k7m2q4xw6b3d5hzat2v7c4nr6e"}
