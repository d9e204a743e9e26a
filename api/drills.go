package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/syncpkg"
)

// StartDrill verifies that the keys in a backup can be restored, without restoring them. This node's
// token in each slot unwraps the keys and signs with them. Where it cannot, the admin token stands in,
// which "tokens" in the result says. The job's object is "drill/" and the ID for
// GetDrill. If smart cards protect the keys, no job starts yet: see AnswerDrillCard.
var StartDrill = declare[StartDrillResponse](Spec{
	Name: "StartDrill", Summary: "Start a restore drill",
	Method: post, Path: "/backups/drills", May: model.MayDrill, Reach: Network, MaxBody: MaxBackup,
}, exampleBackupForm)

// StartDrillResponse is the response of StartDrill.
type StartDrillResponse struct {
	StartedJob
	// The request to the smart cards, if the drill waits for them. The job's fields are then empty.
	Waits *restore.Opened `json:"waits,omitempty"`
}

// AnswerDrillCard gives the answer of a smart card to a drill that the same caller has started on
// this node in the last hour. The last answer that is needed starts the job, whose ID is then in "drill".
var AnswerDrillCard = declare[restore.Opened](Spec{
	Name: "AnswerDrillCard", Summary: "Give a smart card's answer to a drill",
	Method: post, Path: "/backups/drills/cards/:id", May: model.MayDrill, Reach: Network,
}, AnswerCardRequest{ID: exampleDrill.ID, CardAnswer: exampleCardAnswer})

// GetDrill returns the result of a drill for each key, after verifying its signature. The node that
// ran the drill must be reachable. It keeps its last 10 results.
var GetDrill = declare[syncpkg.Drill](Spec{
	Name: "GetDrill", Summary: "Get the result of a drill",
	Method: get, Path: "/backups/drills/:id", May: model.MayView, Reach: Network,
}, exampleDrill)

// DownloadDrill sends the result of a drill as a JWS, signed by the node that ran it.
var DownloadDrill = declare[File](Spec{
	Name: "DownloadDrill", Summary: "Download the signed result of a drill",
	Method: get, Path: "/backups/drills/:id/jws", May: model.MayView, Reach: Network,
	Produces: "application/jose",
}, exampleDrill)

// DrillRef names a drill.
type DrillRef struct {
	ID string `path:"id" json:"-"` // The ID of the drill, as in GetBackupStatus.
}

var exampleDrill = DrillRef{ID: "20261218T090000Z-k7m2q4xw"}
