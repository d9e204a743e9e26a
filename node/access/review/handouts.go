package review

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// EndsWithRequest returns the invitations, enrollment codes, open exports and other requests that would end if a request were carried out
// now. It names only those that the reader's view of the state has.
func EndsWithRequest(view *state.State, a model.Approval, now time.Time) []Consequence {
	cmd := commands.Requested(a)
	if cmd == nil {
		return nil
	}

	p, err := fsm.PreviewOf(view.Whole(), cmd, a.Asker, []string{a.Node}, nil, now)
	if err != nil { // an action that is refused ends nothing
		return nil
	}

	p.Before = view
	p.After.Approvals = cow.Without(p.After.Approvals, a.ID)
	c := comparison{Preview: p, now: now}
	c.listLapses()
	return c.review.Consequences
}

// listLapses names the invitations, enrollment codes, open exports and requests that end with the action. Taking somebody's right to one
// needs a confirmation. A request that ends with its object or its policy has nothing left to do, so it needs none.
func (c *comparison) listLapses() {
	visible := rules.Handouts(c.Before, c.now)
	for _, l := range fsm.Lapses(c.Before.Whole(), c.After, c.now) {
		if !slices.ContainsFunc(visible, func(h rules.Handout) bool { return h.Kind == l.Kind && h.ID == l.ID }) {
			continue
		}
		if l.Kind == model.PendingRequests && c.After.Approvals[l.ID].Running != "" { // it no longer waits
			continue
		}

		if l.RightEnded {
			c.add(Final, c.handoutName(l.Handout), "It ends, because %s loses the right to it. Giving the right back does not renew it.", l.Author.Name)
		} else {
			c.add(Next, c.handoutName(l.Handout), "It ends, because %s.", l.Why)
		}
	}
}

// handoutName returns the subject of a consequence for a handout.
func (c *comparison) handoutName(h rules.Handout) string {
	switch h.Kind {
	case model.Invitations:
		return "Invitation " + h.ID[:8] + " for " + cmp.Or(c.Before.Invites[h.ID].Node, "any node")
	case model.EnrollmentCodes:
		return "Enrollment code of client " + h.ID
	case model.ExportsOfKeys:
		e := c.Before.Exports[h.ID]
		return "Export from slot " + e.Slot + " to " + e.Recipient
	}
	return "Request " + h.ID + " (" + model.PlainAct(c.Before.Approvals[h.ID].Act) + ")"
}
