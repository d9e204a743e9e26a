package webconf

import "github.com/keyferry/keyferry/node/recovery"

// comparePage shows what only this node has, if its data differs from that of others.
func comparePage(c *call) error {
	split, err := c.m.Divergence.Split(c.Request().Context(), c.actor)
	if err != nil {
		return err
	}
	return c.show(newComparePage(split))
}

func newComparePage(split *recovery.Split) page {
	return page{Name: "divergence", Title: "Differences between nodes", Nav: "/cluster", Data: split}
}
