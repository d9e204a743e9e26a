package nodepages

import (
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A LeaveView is the data of the page on which the only node of a cluster leaves it.
type LeaveView struct {
	Node, Cluster string
	Obstacle      string // why the node cannot leave; empty if it can
	Slots         bool   // the node has some
	Done          bool
}

// leavePage offers the only node of a cluster without keys to leave it.
func leavePage(c *base.Call) error { return showLeave(c, base.NewForm("leave", nil)) }

func showLeave(c *base.Call, f *base.Form) error {
	v := LeaveView{Node: c.Member.Name(), Cluster: c.Member.State().Cluster.Name, Slots: len(c.Member.Slots.Here()) > 0}
	if err := c.Member.CheckDissolve(c.Request().Context()); acts.IsRefusal(err) {
		v.Obstacle = err.Error()
	} else if err != nil {
		return err
	}
	return c.Show(base.Page{Name: "leave", Title: "Leave the cluster", Nav: "/cluster", Guide: "set-up-a-cluster#undo-a-new-cluster", Form: f, Data: v})
}

// leaveCluster answers with a page instead of a redirect, because the console starts again with another certificate.
func leaveCluster(c *base.Call) error {
	v := LeaveView{Node: c.Member.Name(), Cluster: c.Member.State().Cluster.Name, Done: true}
	return c.ConfirmByName("leave", v.Cluster, "Type %s to confirm.", showLeave, func(*base.Form) error {
		if err := c.Member.Dissolve(c.Request().Context(), c.Actor); err != nil {
			return err
		}
		return c.Show(base.Page{Name: "leave", Title: v.Node + " has left its cluster", Nav: "/cluster", Data: v})
	})
}
