package api

import (
	"encoding/json"
	"errors"
	"io"

	"github.com/keyferry/keyferry/node/base/acts"
)

// None is the request of an operation that takes nothing, and the response 204 No Content.
type None struct{}

// A File is a download. The caller closes it.
type File struct {
	Name string // suggested by the node
	io.ReadCloser
}

// A StartedJob is a job in a response with the status 202. Poll it with GetJob, on the node that has answered.
type StartedJob struct {
	acts.Job
}

// StartedJobID returns the ID of the job.
func (j StartedJob) StartedJobID() string { return j.ID }

// A JobStarter is a response that is or embeds a StartedJob.
type JobStarter interface{ StartedJobID() string }

// Pending is part of a response that shows a secret once, even if the action still needs approval.
// The status is then 202 Accepted.
type Pending struct {
	Waits    string `json:"waits,omitempty"`    // The approvals that are required. Until they are given, the secret does not work.
	Approval string `json:"approval,omitempty"` // The ID of the request for approval.
}

// PendingApproval returns the ID of the request for approval, or "" if the action is complete.
func (p Pending) PendingApproval() string { return p.Approval }

// An Approvable is a response that embeds Pending.
type Approvable interface{ PendingApproval() string }

// Page is part of a request for a list that can be long.
type Page struct {
	// The maximum number of items to return, up to 1000. If there are more, the Link header has the address of
	// the next page. Without a limit, the whole list is returned.
	Limit uint64 `query:"limit" json:"-"`
	// Where to continue. Take it from the Link header.
	After string `query:"after" json:"-"`
}

// SlotRef names a slot.
type SlotRef struct {
	Slot string `path:"slot" json:"-"` // The label of the slot.
}

// KeyRef names a key.
type KeyRef struct {
	Slot string `path:"slot" json:"-"` // The label of the slot.
	Key  string `path:"key" json:"-"`  // The fingerprint, label or ID of the key.
}

// NodeRef names a node.
type NodeRef struct {
	Node string `path:"node" json:"-"` // The name of the node.
}

// Either is a response whose type depends on the request. The server sets one field. The client
// reads the response as each type that it fits, and the caller uses the one that it asked for.
type Either[X, Y any] struct {
	First  *X
	Second *Y
}

// MarshalJSON implements json.Marshaler.
func (e Either[X, Y]) MarshalJSON() ([]byte, error) {
	if e.First != nil {
		return json.Marshal(e.First)
	}
	return json.Marshal(e.Second)
}

// UnmarshalJSON implements json.Unmarshaler.
func (e *Either[X, Y]) UnmarshalJSON(b []byte) error {
	e.First = new(X)
	e.Second = new(Y)
	first := json.Unmarshal(b, e.First)
	second := json.Unmarshal(b, e.Second)
	if first != nil && second != nil {
		return errors.Join(first, second)
	}
	return nil
}

// The objects of the examples.
var (
	exampleSlot = SlotRef{Slot: "payments"}
	exampleKey  = KeyRef{Slot: "payments", Key: "root-ca"}
	exampleNode = NodeRef{Node: "node2"}
)
