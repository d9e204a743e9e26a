package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/access/approvals"
)

func listPolicySets(c *call, _ api.None) ([]approvals.SetView, error) {
	return listSlotPolicySets(c, api.SlotRef{})
}

func adoptPolicySet(c *call, q api.AdoptPolicySetRequest) ([]approvals.SetView, error) {
	return adoptSlotPolicySet(c, api.AdoptSlotPolicySetRequest{AdoptPolicySetRequest: q})
}

func leavePolicySet(c *call, q api.PolicySetRef) (api.None, error) {
	return leaveSlotPolicySet(c, api.SlotPolicySetRef{PolicySetRef: q})
}

func listSlotPolicySets(c *call, q api.SlotRef) ([]approvals.SetView, error) {
	return approvals.Sets(c.m.State(), q.Slot), c.checkSlotFilter(q.Slot)
}

func adoptSlotPolicySet(c *call, q api.AdoptSlotPolicySetRequest) ([]approvals.SetView, error) {
	if err := c.m.Approvals.AdoptSet(c.ctx, c.caller(), q.Slot, q.Set, q.Signed); err != nil {
		return nil, err
	}
	return listSlotPolicySets(c, q.SlotRef)
}

func leaveSlotPolicySet(c *call, q api.SlotPolicySetRef) (api.None, error) {
	if err := c.checkSlotFilter(q.Slot); err != nil {
		return api.None{}, err
	}
	return api.None{}, c.m.Approvals.LeaveSet(c.ctx, c.caller(), q.Slot, q.Set)
}
