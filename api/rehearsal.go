package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/rehearse"
)

// ChooseRehearsal says whether a node without a cluster plans a rehearsal or a real restore. Call it
// before UnlockRestore: the plan of a real restore asks the old nodes whether they still run.
var ChooseRehearsal = declare[None](Spec{
	Name: "ChooseRehearsal", Summary: "Choose between a rehearsal and a real restore",
	Method: post, Path: "/restore/rehearsal", May: model.MayCreateCluster, Always: true,
}, ChooseRehearsalRequest{Rehearsal: true})

// ChooseRehearsalRequest is the request of ChooseRehearsal.
type ChooseRehearsalRequest struct {
	Rehearsal bool `json:"rehearsal"` // Whether the plan is for a rehearsal. RestoreCluster then needs "rehearsal" too.
}

// GetRehearsal returns for each key of the real cluster whether the rehearsal has restored it, and how
// to erase the rehearsal from this node. The error is not_found in a real cluster.
var GetRehearsal = declare[rehearse.Result](Spec{
	Name: "GetRehearsal", Summary: "Get the result of a rehearsal",
	Method: get, Path: "/restore/rehearsal", May: model.MayView, Reach: Network,
}, None{})
