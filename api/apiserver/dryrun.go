package apiserver

import (
	"net/http"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/node/access/review"
)

// gate returns the gate for a call. The node must be a member.
func (c *call) gate() review.Gate {
	return review.Gate{Node: c.m.Name(), Others: c.http.QueryParams()[api.AlsoOnParam], Peers: c.m.Peers, Log: c.m}
}

// dryRun returns a route that runs the handler of r up to its first command.
func (r route) dryRun() route {
	return route{r.op, func(c *call) error {
		if c.m == nil {
			return c.notMember
		}

		gate := c.gate()
		for _, node := range gate.Others {
			if _, member := c.m.State().Nodes[node]; !member && node != "" {
				return httperr.NotFound("%s names a node that is not in this cluster", api.AlsoOnParam)
			}
		}

		gate.DryRun = true
		c.asked = gate.Guard(c.asked)
		c.dryRun = true
		return r.serve(c)
	}}
}

// reviewed returns a route that holds a call to the review which it names, if it names one.
func (r route) reviewed() route {
	return route{r.op, func(c *call) error {
		seen := c.http.QueryParam(api.ReviewedParam)
		if seen == "" || c.m == nil {
			return r.serve(c)
		}

		gate := c.gate()
		gate.Seen = seen
		c.asked = gate.Guard(c.asked)

		err := r.serve(c)
		if _, stopped := review.Of(err); stopped {
			return httperr.New(http.StatusConflict, api.Unreviewed, "nothing was done, because the consequences have changed since the dry run")
		}
		return err
	}}
}

// dryRunResult turns the error of a handler into the response of a dry run. Without an error, there was nothing to do.
func dryRunResult(err error) (review.Review, error) {
	if r, stopped := review.Of(err); stopped {
		return r, nil
	}
	return review.Review{Consequences: []review.Consequence{}}, err
}
