package review

import "github.com/keyferry/keyferry/internal/text"

// listLastOfficers warns when the policy of a slot is left without a spare officer. Nobody else may replace the officers, because that would
// be a way around the policy, so the time to appoint one is now.
func (c *comparison) listLastOfficers() {
	tight := map[string][]string{} // acts by slot
	for _, p := range c.After.AllPolicies() {
		spare := c.After.CouldApprove(p) - p.Needs + 1 // the requester can be a security officer, and then all officers can approve
		if p.Slot == "" || spare > 0 {
			continue
		}

		was, existed := c.Before.Policy(p.Slot, p.Act)
		if !existed || spare < c.Before.CouldApprove(was)-was.Needs+1 {
			tight[p.Slot] = append(tight[p.Slot], p.Act)
		}
	}

	for _, label := range sorted(tight) {
		subject := policySubject(tight[label][0], " in slot "+label)
		if more := len(tight[label]) - 1; more > 0 {
			subject += ", and " + text.Plural(more, "other")
		}
		c.add(Final, subject, "The slot has no spare officer for it, so appoint one soon. "+
			"If too few of its officers are left for good, only a restore of the cluster frees the slot.")
	}
}
