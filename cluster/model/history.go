package model

import "time"

// A Cause is a way in which a cluster loses a part of its history.
type Cause string

// The causes of a LostHistory.
const (
	LostInRestore  Cause = "restore"
	LostInRecovery Cause = "recovery" // a forced one
	LostInRollback Cause = "rollback"
	LostInRejoin   Cause = "rejoin" // a returning node has given up changes of its own
)

// A LostHistory records that changes were made, or may have been, which the cluster does not have. Package histories has the queries.
type LostHistory struct {
	Cause Cause     `json:"cause"`
	Time  time.Time `json:"time"`            // when the cluster learned of it
	Node  string    `json:"node,omitempty"`  // that has continued alone, or has returned
	After uint64    `json:"after,omitempty"` // the last audit entry before the lost ones; 0 if that is not known
	Since time.Time `json:"since,omitzero"`  // when the lost changes begin; zero if that is not known
}
