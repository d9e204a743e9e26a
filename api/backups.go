package api

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/recovery/change"
	"github.com/keyferry/keyferry/node/recovery/sheet"
)

// GetBackupStatus returns the schedule, the last backups of all nodes, the smart cards and the
// drills, and summarizes which keys the stored backups restore.
var GetBackupStatus = declare[backups.View](Spec{
	Name: "GetBackupStatus", Summary: "Get the state of the cluster's backups",
	Method: get, Path: "/backups", May: model.MayView, Reach: Network,
}, None{})

// GetRecoverySheet returns what people need to restore the cluster after the loss of all nodes. It
// has no secrets, and only the slots that the caller sees. Keep a copy outside the cluster, and
// replace it when the edition changes.
var GetRecoverySheet = declare[sheet.Sheet](Spec{
	Name: "GetRecoverySheet", Summary: "Get the recovery sheet",
	Method: get, Path: "/backups/sheet", May: model.MayView, Reach: Network,
}, None{})

// CreateBackup creates a backup of this node, and responds once it is stored in the node's
// destinations and has been read back. The cluster needs a recovery code first. If a destination
// fails, the error names it. A stored backup can still be insufficient: check "lacks" and "unrestorable".
var CreateBackup = declare[backups.NodeView](Spec{
	Name: "CreateBackup", Summary: "Create and store a backup",
	Method: post, Path: "/backups", May: model.MayMakeBackups, Reach: Network, Lenient: true,
	Risky: []string{"backup create"},
}, None{})

// DownloadBackup creates a backup of this node and sends it. Only the recovery code opens it. A
// download counts only after AddCarriedBackup. Discard a file that is shorter than Content-Length.
// If the file lacks keys of this node, or cannot be restored, the header Keyferry-Incomplete is "true".
var DownloadBackup = declare[File](Spec{
	Name: "DownloadBackup", Summary: "Create and download a backup",
	Method: post, Path: "/backups/file", May: model.MayMakeBackups, Reach: Network, Lenient: true,
	Produces: "application/x-tar",
}, None{})

// CompareBackup says whether an earlier backup of this cluster has keys that this node no longer has.
// It needs only values from that backup's manifest. Use it before a download replaces that file.
var CompareBackup = declare[CompareBackupResponse](Spec{
	Name: "CompareBackup", Summary: "Compare an earlier backup with this node",
	Method: post, Path: "/backups/file/compare", May: model.MayMakeBackups, Reach: Network,
}, CompareBackupRequest{Node: "node1", Created: time.Date(2026, 12, 18, 0, 7, 0, 0, time.UTC), Keys: map[string]int{"ca": 2}})

// CompareBackupRequest is the request of CompareBackup.
type CompareBackupRequest struct {
	Node      string         `json:"node"`                // The node that created the backup.
	Created   time.Time      `json:"created"`             // When it did so.
	AuditSeq  uint64         `json:"audit_seq,omitzero"`  // The number of the last audit entry in the backup.
	AuditHash string         `json:"audit_hash,omitzero"` // The hash of that entry.
	Keys      map[string]int `json:"keys"`                // The number of keys in the backup, by slot.
}

// CompareBackupResponse is the response of CompareBackup.
type CompareBackupResponse struct {
	Slots []string `json:"slots,omitzero"` // The slots in which this node may lack keys of the backup.
}

// ListBackupFiles returns the backups in the destinations of this node, including those of other
// nodes. A destination that cannot be listed is an item with an error and an empty file name.
var ListBackupFiles = declare[[]backups.Stored](Spec{
	Name: "ListBackupFiles", Summary: "List stored backups",
	Method: get, Path: "/backups/files", May: model.MayMakeBackups, Reach: Network,
}, Page{})

// ListBackupCoverage returns for each key the best stored or carried backup that restores it, or
// the reason why there is none.
var ListBackupCoverage = declare[[]catalog.Key](Spec{
	Name: "ListBackupCoverage", Summary: "List keys with their backups",
	Method: get, Path: "/backups/coverage", May: model.MayView, Reach: Network,
}, ListBackupCoverageRequest{Slot: "payments"})

// ListBackupCoverageRequest is the request of ListBackupCoverage.
type ListBackupCoverageRequest struct {
	Slot string `query:"slot" json:"-"` // The label of a slot. The default is all slots.
	Page
}

// SetBackupPlan sets when nodes create backups. Each node adds a few minutes, so that they do not
// all write at the same time. Fields that are left out stay as they are.
var SetBackupPlan = declare[backups.View](Spec{
	Name: "SetBackupPlan", Summary: "Set the schedule of backups",
	Method: put, Path: "/backups/plan", May: model.MayManageBackups, Reach: Network,
}, SetBackupPlanRequest{Every: new(12), At: new(1)})

// SetBackupPlanRequest is the request of SetBackupPlan.
type SetBackupPlanRequest struct {
	Every *int `json:"every,omitzero"` // The hours between two backups, from 1 to 168.
	At    *int `json:"at,omitzero"`    // The hour of the day in UTC from which they are counted, from 0 to 23.
}

// TestDestinations writes a small file to destinations of this node, reads it back and deletes it.
// A destination that fails is not an error: check "good" in each result.
var TestDestinations = declare[[]backups.Trial](Spec{
	Name: "TestDestinations", Summary: "Test backup destinations",
	Method: post, Path: "/backups/test", May: model.MayMakeBackups, Reach: Network,
}, TestDestinationsRequest{Target: "nas"})

// TestDestinationsRequest is the request of TestDestinations.
type TestDestinationsRequest struct {
	Target string `json:"target,omitzero"` // The name of a destination. The default is all.
}

// CreateRecoveryCode returns a new recovery code, once. It takes effect only if the same caller
// sends it to ConfirmRecoveryCode on this node within 30 minutes.
var CreateRecoveryCode = declare[NewRecoveryCode](Spec{
	Name: "CreateRecoveryCode", Summary: "Create a recovery code",
	Method: post, Path: "/backups/code", May: model.MayManageBackups,
	Risky: []string{"backup code"},
}, CreateRecoveryCodeRequest{})

// CreateRecoveryCodeRequest is the request of CreateRecoveryCode.
type CreateRecoveryCodeRequest struct {
	// Must be true if the cluster already has a recovery code. Older backups still need the old one.
	Replace bool `json:"replace,omitzero"`
}

// A RecoveryCode opens the backups of a cluster.
type RecoveryCode struct {
	Code string `json:"code"` // The recovery code, as it is written on paper.
}

// A NewRecoveryCode is a recovery code that has yet to be confirmed.
type NewRecoveryCode struct {
	RecoveryCode
	// The spare code, which relocks key domains if the recovery code is lost. It opens no backup. Missing if backups need smart cards.
	Spare string `json:"spare_code,omitzero"`
	// Whether the confirmation needs "current_code", or else the approval of another security officer.
	AsksCurrent bool `json:"asks_current,omitzero"`
}

// ConfirmRecoveryCode makes the code from CreateRecoveryCode the recovery code of the cluster. It
// also accepts the current code, which must be entered again after the owner was replaced.
var ConfirmRecoveryCode = declare[backups.View](Spec{
	Name: "ConfirmRecoveryCode", Summary: "Confirm the recovery code",
	Method: put, Path: "/backups/code", May: model.MayManageBackups,
	Risky: []string{"backup code"},
}, ConfirmRecoveryCodeRequest{RecoveryCode: exampleRecoveryCode})

// ConfirmRecoveryCodeRequest is the request of ConfirmRecoveryCode.
type ConfirmRecoveryCodeRequest struct {
	RecoveryCode
	// The recovery code that is replaced. Without it, another security officer must approve, if the cluster has two.
	Current string `json:"current_code,omitzero"`

	Again bool `json:"again,omitzero"` // Accept only the current code, and discard an unconfirmed new one.

	Discard bool `json:"discard,omitzero"` // Confirm nothing, and only discard an unconfirmed new code.
}

var (
	exampleRecoveryCode = RecoveryCode{Code: "example-code"}
	exampleBackupForm   = BackupForm{Code: []byte("example-code"), Stored: "nas/keyferry-pki-node1-20261218T020000Z.tar"}
)

// GetBackupChange says what is left of the last change of the recovery code or the smart cards, whether the
// earlier ones may be destroyed, and what another change would need.
var GetBackupChange = declare[change.Plan](Spec{
	Name: "GetBackupChange", Summary: "Get the progress of a change of the recovery code or cards",
	Method: get, Path: "/backups/change", May: model.MayView, Reach: Network,
}, None{})

// ContinueBackupChange relocks each key domain and SO PIN, which needs the permission to manage its slot, and creates a backup.
// Codes are in base64. If the response has "cards", give their answers to AnswerBackupCard, and repeat the request.
var ContinueBackupChange = declare[change.Plan](Spec{
	Name: "ContinueBackupChange", Summary: "Relock all key domains and SO PINs, and create a backup",
	Method: post, Path: "/backups/change", May: model.MayMakeBackups, Reach: Network,
}, change.Codes{})
