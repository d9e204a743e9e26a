package nodepages

import (
	"github.com/keyferry/keyferry/node/recovery"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// comparePage shows what only this node has, if its data differs from that of others.
func comparePage(c *base.Call) error {
	split, err := c.Member.Divergence.Split(c.Request().Context(), c.Actor)
	if err != nil {
		return err
	}
	return c.Show(NewComparePage(split))
}

// NewComparePage returns the page that compares the nodes after their histories have diverged.
func NewComparePage(split *recovery.Split) base.Page {
	return base.Page{Name: "divergence", Title: "Differences between nodes", Nav: "/cluster", Data: split}
}
