package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

func listWatchedCRLs(c *call, _ api.None) ([]issuing.WatchedStatus, error) {
	s := c.situation()
	return issuing.WatchedStatuses(s.State, "", s.Now), nil
}

func watchCRL(c *call, q api.WatchCRLRequest) (issuing.WatchedStatus, error) {
	return c.m.CRLs.Watch(c.ctx, c.caller(), q.Slot, q.Watching)
}

func unwatchCRL(c *call, q api.UnwatchCRLRequest) (api.None, error) {
	return api.None{}, c.m.CRLs.Unwatch(c.ctx, c.caller(), q.Slot, q.Issuer)
}
