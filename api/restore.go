package api

import (
	"io"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/slots"
)

// OpenBackup opens a backup with the recovery code and compares its keys with the tokens of this
// node. No token changes until RestoreBackupKeys. The backup stays open on this node for an hour, for
// this caller only, and replaces the one that the caller has opened before. A slot that is closed,
// or for which the caller lacks the permission, has a "problem".
//
// With "stored" set to "uploaded", it opens the backup from which this node has restored the cluster.
var OpenBackup = declare[restore.Opened](Spec{
	Name: "OpenBackup", Summary: "Open a backup to restore keys",
	Method: post, Path: "/backups/keys", May: model.MaySynchronize, Reach: Network, MaxBody: MaxBackup,
}, exampleBackupForm)

// GetOpenedBackup returns a backup that the caller has opened, with the job or the request for
// approval of each key that was chosen.
var GetOpenedBackup = declare[restore.Opened](Spec{
	Name: "GetOpenedBackup", Summary: "Get an opened backup",
	Method: get, Path: "/backups/keys/:id", May: model.MaySynchronize, Reach: Network,
}, exampleOpenedBackup)

// OpenedBackupRef names a backup that the caller has opened.
type OpenedBackupRef struct {
	ID string `path:"id" json:"-"` // The ID from OpenBackup.
}

// AnswerBackupCard gives the answer of a smart card to an opened backup whose keys are protected by
// cards. Repeat it with other cards until "missing" in "cards" is 0.
var AnswerBackupCard = declare[restore.Opened](Spec{
	Name: "AnswerBackupCard", Summary: "Give a smart card's answer to an opened backup",
	Method: post, Path: "/backups/keys/:id/card", May: model.MaySynchronize, Reach: Network,
}, AnswerCardRequest{ID: exampleOpenedBackup.ID, CardAnswer: exampleCardAnswer})

// AnswerCardRequest is the request of AnswerBackupCard and AnswerDrillCard.
type AnswerCardRequest struct {
	ID string `path:"id" json:"-"` // The ID of the opened backup or of the waiting drill.
	CardAnswer
}

// RestoreBackupKeys starts to import keys from an opened backup into the tokens of this node, and
// returns the jobs. Nothing is overwritten. If no keys are named, slots with a problem are skipped.
//
// If a slot waits for approval or fails, the response is an error, although the imports into other
// slots have started. GetOpenedBackup then has their jobs, and the same request continues later.
var RestoreBackupKeys = declare[[]acts.Job](Spec{
	Name: "RestoreBackupKeys", Summary: "Restore keys from an opened backup",
	Method: post, Path: "/backups/keys/:id", May: model.MaySynchronize, Reach: Network, MaxBody: MaxKeyList,
	Risky: []string{"keys restore", "backup restore"},
}, RestoreBackupKeysRequest{OpenedBackupRef: exampleOpenedBackup, Keys: []string{"root-ca"}})

// PreviewBackupKeys returns an opened backup with "selected" set for the keys that RestoreBackupKeys
// would import, or the error with which it would refuse the same request. It changes no token, and
// asks for no cards and no approval.
var PreviewBackupKeys = declare[restore.Opened](Spec{
	Name: "PreviewBackupKeys", Summary: "Preview the restore of keys",
	Method: post, Path: "/backups/keys/:id/preview", May: model.MaySynchronize, Reach: Network, MaxBody: MaxKeyList,
}, RestoreBackupKeysRequest{OpenedBackupRef: exampleOpenedBackup, Keys: []string{"root-ca"}})

// RestoreBackupKeysRequest is the request of RestoreBackupKeys and PreviewBackupKeys.
type RestoreBackupKeysRequest struct {
	OpenedBackupRef
	// The fingerprints, labels or IDs of keys. The default is all that the tokens lack, except those
	// that were deleted or destroyed, or are outdated.
	Keys         []string `json:"keys,omitzero"`
	Deleted      bool     `json:"deleted,omitzero"`       // If no keys are named, include those that were deleted on this node.
	Destroyed    bool     `json:"destroyed,omitzero"`     // Must be true to restore keys that were destroyed on every node.
	Outdated     bool     `json:"outdated,omitzero"`      // If no keys are named, include those that the lost cluster had with later names or certificates.
	OtherCluster bool     `json:"other_cluster,omitzero"` // Must be true if the backup is of another cluster.
	IgnoredID    string   `json:"id,omitzero"`            // Accepted for compatibility, and ignored.
}

// RestoreCode takes the authentication code of one slot from a backup of this node, after the node's
// data has returned to a snapshot. Name exactly one slot. The code is tried once, and stored if the
// token accepts it. A slot that was shared waits for its custodians instead.
var RestoreCode = declare[slots.View](Spec{
	Name: "RestoreCode", Summary: "Restore a slot's authentication code from a backup",
	Method: post, Path: "/backups/slot-code", May: model.MayManageCodes, Reach: Network, MaxBody: MaxBackup,
}, BackupForm{Code: exampleBackupForm.Code, Stored: exampleBackupForm.Stored, Slots: []string{"payments"}})

// RestoreCluster restores the cluster from the first file in the plan of UnlockRestore, with this node as its only member.
// The accounts of users who do not take part are disabled, clients are closed, and API
// tokens end. ContinueRestore then restores the slots and keys.
var RestoreCluster = declare[ClusterName](Spec{
	Name: "RestoreCluster", Summary: "Restore a lost cluster",
	Method: post, Path: "/restore", May: model.MayCreateCluster, Always: true,
}, RestoreClusterRequest{RecoveryCode: exampleRecoveryCode, People: []restore.Credentials{{Name: "anna", Password: "example-password"}}})

// RestoreClusterRequest is the request of RestoreCluster.
type RestoreClusterRequest struct {
	RecoveryCode
	// The accounts that take part, with their passwords at the time of the backup. At least one must
	// be a security officer, and policies can require more.
	People []restore.Credentials `json:"people"`
	// Restore a rehearsal, which runs beside the real cluster and has no effect outside its own machines.
	Rehearsal bool `json:"rehearsal,omitzero"`
}

// AddRestoreFile gives the node a backup for the restore of a lost cluster. The node verifies it as far
// as it can without the recovery code, and keeps it until the restore is finished.
var AddRestoreFile = declare[restoreflow.File](Spec{
	Name: "AddRestoreFile", Summary: "Add a backup to the restore of a cluster",
	Method: post, Path: "/restore/files", May: model.MayCreateCluster, Always: true, MaxBody: MaxBackup,
}, AddRestoreFileRequest{})

// AddRestoreFileRequest is the request of AddRestoreFile.
type AddRestoreFileRequest struct {
	Name string    `query:"name" json:"-"`                    // The name or path of the file, which the plan then shows.
	File io.Reader `body:"application/octet-stream" json:"-"` // The backup.
}

// DiscardRestoreFiles removes those backups from a node that has not restored the cluster yet.
var DiscardRestoreFiles = declare[None](Spec{
	Name: "DiscardRestoreFiles", Summary: "Remove the backups of a restore",
	Method: del, Path: "/restore/files", May: model.MayCreateCluster, Always: true,
}, None{})

// UnlockRestore gives the node a recovery code, which it keeps in memory for at most two hours. A node
// without a cluster then has a plan, and RestoreCluster restores the first file of that plan.
var UnlockRestore = declare[restoreflow.View](Spec{
	Name: "UnlockRestore", Summary: "Enter a recovery code for a restore",
	Method: post, Path: "/restore/code", May: model.MayCreateCluster, Always: true,
}, exampleRecoveryCode)

// ChooseHistory names the history to restore, if the plan lists several. It needs the recovery code
// first, and lasts as long as that.
var ChooseHistory = declare[restoreflow.View](Spec{
	Name: "ChooseHistory", Summary: "Choose the history that a restore continues",
	Method: post, Path: "/restore/history", May: model.MayCreateCluster, Always: true,
}, ChooseHistoryRequest{History: "3fa9c210"})

// ChooseHistoryRequest names a history.
type ChooseHistoryRequest struct {
	History string `json:"history"` // its ID in the plan, or the name of the backup to restore; required
}

// GetRestore returns how far the restore of a cluster has come on this node, and in "nodes" on the others.
// The error is not_found if the node is in a cluster without an open restore.
var GetRestore = declare[restoreflow.View](Spec{
	Name: "GetRestore", Summary: "Get the progress of a restore",
	Method: get, Path: "/restore/progress", May: model.MayCreateCluster, Always: true,
}, None{})

// ContinueRestore lets a node of a restored cluster create its tokens, join key domains and import keys
// in the background. Steps that have failed are tried once more. With "others", it does the same for
// the nodes named there, and keeps the codes until those have joined and have their keys.
var ContinueRestore = declare[restoreflow.View](Spec{
	Name: "ContinueRestore", Summary: "Restore the slots and keys of this node",
	Method: post, Path: "/restore/progress", May: model.MayManageSlots,
}, restoreflow.Answers{Module: "softhsm"})

// StopRestore makes the node forget the codes of a restore, and start no further step. It keeps the files.
// The other nodes of the same flow stop too: within two minutes, if they cannot be reached.
var StopRestore = declare[None](Spec{
	Name: "StopRestore", Summary: "Stop a restore, and forget its codes",
	Method: del, Path: "/restore/progress", May: model.MayCreateCluster, Always: true,
}, None{})

// GetChecklist returns the remaining tasks after the last restore, forced recovery or rollback. The
// error is not_found if there was none.
var GetChecklist = declare[checklist.List](Spec{
	Name: "GetChecklist", Summary: "Get the checklist of a restore",
	Method: get, Path: "/backups/checklist", May: model.MayView, Reach: Network,
}, None{})

// DismissChecklistItem ends an open item without doing it, and records the reason in the audit log.
// The items are modules, slots, keys, accounts, clients, nodes, owner, backup, changes, cards and people. For the item keys,
// name the keys or their slot; it stays open while other keys are missing.
var DismissChecklistItem = declare[checklist.List](Spec{
	Name: "DismissChecklistItem", Summary: "Dismiss an item of the checklist",
	Method: post, Path: "/backups/checklist/dismiss", May: model.MayManageBackups, Reach: Network, MaxBody: MaxKeyList,
	Risky: []string{"backup checklist dismiss"},
}, checklist.Dismissal{Item: model.ItemNodes, Reason: "Two nodes are enough."})

var exampleOpenedBackup = OpenedBackupRef{ID: "p3v6n2c7r5t4w2ybk7m2q4xw6b"}
