// This file shows the progress of the creation of a slot and of its HSM test, which can take minutes.

package slotpages

import (
	"context"

	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// detach runs work for a form. If that takes long, it returns the ID of the job that continues, so work must not use c. A script
// that posts the form always waits for the result.
func detach(c *base.Call, work func(context.Context) error) (job string, err error) {
	ctx := c.Request().Context()
	if !c.Review.Wanted && !c.Review.Further {
		return "", work(ctx)
	}
	return c.Member.Jobs.Detach(ctx, base.BriefJob, work)
}

// createOrDetach creates a slot like detach. A form for several nodes waits, because each builds on what the one before has created. Its
// page of results shows the progress; see base.Route.Lengthy.
func createOrDetach(c *base.Call, r slots.Request) (job string, err error) {
	member := c.Member
	caller := c.Caller()
	create := func(ctx context.Context) error { return member.CreateSlot(ctx, caller, r) }
	if len(c.Review.Nodes) > 1 {
		return "", create(c.Request().Context())
	}
	return detach(c, create)
}

// showJob leads to a job that continues on a slot. A form for selected nodes cannot lead to a page of each, so it says where they are.
func showJob(c *base.Call, job, label, what string) error {
	if len(c.Review.Nodes) == 0 {
		return c.SeeOther(paths.Job(job))
	}

	next := paths.Slot(label)
	if _, exists := c.Member.State().Slots[label]; !exists {
		next = "/slots"
	}
	return c.Done(next, continuesNote(what, c.Member.Name()))
}

// continuesNote ends its first sentence with the node, so that the notes of several nodes merge, and do not follow "Done on".
func continuesNote(what, node string) string {
	return what + " continues on " + node + ". Follow it there under “Jobs”."
}

// findRunningTest notes the job in which this node tests the HSM of the slot.
func (v *slotData) findRunningTest(c *base.Call) {
	if job, running := c.Member.Jobs.Running("test", "slot/"+v.Label); running {
		v.Testing = &job
	}
}
