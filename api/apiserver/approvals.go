package apiserver

import (
	"cmp"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/status/readiness"
)

func approvalRoutes() []route {
	return []route{
		handle(api.ListApprovals, listApprovals),
		handle(api.GetApproval, getApproval),
		handle(api.WithdrawApproval, withdrawApproval),
		handle(api.ListPolicies, listPolicies),
		handle(api.SetPolicy, setPolicy),
		handle(api.RemovePolicy, removePolicy),
		handle(api.ListPolicySets, listPolicySets),
		handle(api.AdoptPolicySet, adoptPolicySet),
		handle(api.LeavePolicySet, leavePolicySet),
		handle(api.ListSlotPolicySets, listSlotPolicySets),
		handle(api.AdoptSlotPolicySet, adoptSlotPolicySet),
		handle(api.LeaveSlotPolicySet, leaveSlotPolicySet),
	}
}

func listApprovals(c *call, p api.Page) ([]approvals.View, error) {
	return paginate(c, p, c.m.Approvals.List(c.actor), func(v approvals.View) string { return v.ID })
}

func getApproval(c *call, q api.ApprovalRef) (approvals.View, error) {
	v, err := c.m.Approvals.Get(c.actor, q.ID)
	if err == nil && !v.Mine {
		err = c.authorize(model.MayView, model.AnySlot) // an API token for one client sees only its own requests
	}
	return readiness.ForApprovers(v), err
}

func withdrawApproval(c *call, q api.ApprovalRef) (approvals.View, error) {
	if err := c.m.Approvals.Withdraw(c.ctx, c.caller(), q.ID); err != nil {
		return approvals.View{}, err
	}
	return getApproval(c, q)
}

func listPolicies(c *call, _ api.None) ([]approvals.PolicyView, error) {
	return c.m.Approvals.Policies(), nil
}

func setPolicy(c *call, q api.SetPolicyRequest) ([]approvals.PolicyView, error) {
	old := c.m.State().Policies[q.Act]
	role := cmp.Or(q.Role, old.Role, model.SecurityOfficer)
	policy := &commands.SetPolicy{Act: q.Act, Needs: q.Needs, Role: role, Replaces: q.Version, Signed: old.Signed}
	setIfGiven(&policy.Signed, q.Signed)
	if err := c.m.Approvals.PutPolicy(c.ctx, c.caller(), policy); err != nil {
		return nil, err
	}
	return c.m.Approvals.Policies(), nil
}

func removePolicy(c *call, q api.PolicyRef) (api.None, error) {
	return api.None{}, c.m.Approvals.RemovePolicy(c.ctx, c.caller(), q.Act, nil)
}
