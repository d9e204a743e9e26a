package commands

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// ActReturned is the kind of ReportReturn.
const ActReturned = "cluster.returned"

// ReportReturn is the report of a returning node that has given up changes which the cluster lacks.
type ReportReturn struct {
	After uint64    `json:"after,omitempty"` // see model.LostHistory
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until"` // the time of the last audit entry that the node has given up
}

func (c *ReportReturn) Kind() string               { return ActReturned }
func (c *ReportReturn) Describe() (string, string) { return "cluster", "" }

func (c *ReportReturn) Validate() error {
	return model.Check(model.CheckInstant("time of the last common entry", c.Since), model.CheckTime("time of the last lost entry", c.Until))
}
