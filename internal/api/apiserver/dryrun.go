package apiserver

import (
	"github.com/keyferry/keyferry/internal/access/review"
	"github.com/keyferry/keyferry/internal/api"
)

// dryRun returns a route that runs the handler of r up to its first command.
func (r route) dryRun() route {
	return route{r.op, func(c *call) error {
		gate := review.Gate{Node: c.m.Name(), Others: c.http.QueryParams()[api.AlsoOnParam], Peers: c.m.Peers, Log: c.m, DryRun: true}
		c.ctx = gate.Guard(c.ctx)
		c.dryRun = true
		return r.serve(c)
	}}
}

// dryRunResult turns the error of a handler into the response of a dry run. Without an error, there was nothing to do.
func dryRunResult(err error) (review.Review, error) {
	if r, stopped := review.Of(err); stopped {
		return r, nil
	}
	return review.Review{Consequences: []review.Consequence{}}, err
}
