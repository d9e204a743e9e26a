package nodepages

import (
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A LeaveView is the data of the page on which the only node of a cluster leaves it.
type LeaveView struct {
	Node, Cluster string
	Obstacle      string // why the node cannot leave; empty if it can
	Done          bool
}

// leavePage offers the only node of a cluster without keys to leave it.
func leavePage(c *base.Call) error { return showLeave(c, base.NewForm("leave", nil)) }

func showLeave(c *base.Call, f *base.Form) error {
	v := LeaveView{Node: c.Member.Name(), Cluster: c.Member.State().Cluster.Name}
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
	f := c.ReadForm("leave")
	if f.Text("name") != v.Cluster { // a script gets no review
		f.Fail("", "The form must have the name of the cluster: %s.", v.Cluster)
		return showLeave(c, f)
	}

	if err := c.Member.Dissolve(c.Request().Context(), c.Caller()); err != nil {
		return c.ShowAgain(f, "", err, showLeave)
	}
	return c.Show(base.Page{Name: "leave", Title: v.Node + " has left its cluster", Nav: "/cluster", Data: v})
}
