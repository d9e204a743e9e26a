package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// ListWaitingKeys returns the keys that wait for a decision, by slot: those to be released, those
// that were removed on some nodes, and those that are about to be deleted on all.
var ListWaitingKeys = declare[[]keysync.Waiting](Spec{
	Name: "ListWaitingKeys", Summary: "List keys that wait for a decision",
	Method: get, Path: "/sync/waiting", May: model.MayView, Reach: Network,
}, ListWaitingKeysRequest{Slot: "payments"})

// ListWaitingKeysRequest is the request of ListWaitingKeys.
type ListWaitingKeysRequest struct {
	Slot string `query:"slot" json:"-"` // Only keys of the slot with this label.
}

// ReleaseKeys allows waiting keys to be copied to other nodes. Give either keys or all.
var ReleaseKeys = declare[keysync.Decided](Spec{
	Name: "ReleaseKeys", Summary: "Release keys, so that they are copied",
	Method: post, Path: "/sync/release", May: model.MaySynchronize, Reach: Network, MaxBody: MaxKeyList,
	Risky: []string{"sync release"},
}, exampleKeyChoice)

// RestoreRemovedKeys allows keys to be copied back to nodes where they were removed. In slots that are
// synchronized by package file, the next package can include them. Give either keys or all.
var RestoreRemovedKeys = declare[keysync.Decided](Spec{
	Name: "RestoreRemovedKeys", Summary: "Restore keys on nodes where they were removed",
	Method: post, Path: "/sync/restore", May: model.MaySynchronize, Reach: Network, MaxBody: MaxKeyList,
	Risky: []string{"keys restore"},
}, exampleKeyChoice)

// KeepKeys stops the other nodes from deleting keys that a program has deleted on one. The keys are
// copied back to that node, unless that needs approval. Give either keys or all.
var KeepKeys = declare[keysync.Decided](Spec{
	Name: "KeepKeys", Summary: "Keep keys that were deleted on one node",
	Method: post, Path: "/sync/keep", May: model.MaySynchronize, Reach: Network, MaxBody: MaxKeyList,
}, exampleKeyChoice)

// FollowDeletions makes all nodes delete keys that a program has deleted on one, without the delay
// in the synchronization settings of the slot. Give either keys or all.
var FollowDeletions = declare[keysync.Decided](Spec{
	Name: "FollowDeletions", Summary: "Delete keys on all nodes that were deleted on one",
	Method: post, Path: "/sync/follow", May: model.MayManageKeys, Reach: Network, MaxBody: MaxKeyList,
	Risky: []string{"sync follow"},
}, exampleKeyChoice)

var exampleKeyChoice = keysync.Choice{Slot: "payments", Keys: []string{"root-ca"}}
