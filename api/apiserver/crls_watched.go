package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/keys/crlwatch"
)

func listWatchedCRLs(c *call, q api.ListWatchedCRLsRequest) ([]crlwatch.Status, error) {
	if err := c.checkSlotFilter(q.Slot); err != nil {
		return nil, err
	}

	s := c.situation()
	return crlwatch.Statuses(s.State, q.Slot, s.Now), nil
}

func watchCRL(c *call, q api.WatchCRLRequest) (crlwatch.Status, error) {
	return c.m.CRLWatch.Watch(c.ctx, c.caller(), q.Slot, q.Source)
}

func unwatchCRL(c *call, q api.UnwatchCRLRequest) (api.None, error) {
	return api.None{}, c.m.CRLWatch.Unwatch(c.ctx, c.caller(), q.Slot, q.Issuer)
}
