package webconf

import (
	"fmt"
	"strconv"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/approvals"
)

type policiesView struct {
	Policies []approvals.PolicyView
	Acts     []cluster.PolicyAct
	Roles    []string
	Act      string // chosen in the form
	Role     string
}

func policiesPage(c *call) error {
	return showPolicies(c, newForm("policy", map[string]string{"needs": "1", "role": cluster.SecurityOfficer}))
}

func showPolicies(c *call, f *form) error {
	return c.show(page{Name: "policies", Title: "Approval policies", Nav: "/policies", Form: f,
		Data: newPoliciesView(c.m.Approvals.Policies(), f)})
}

func newPoliciesView(list []approvals.PolicyView, f *form) policiesView {
	return policiesView{Policies: list, Acts: cluster.PolicyActs(), Roles: cluster.Approvers(), Act: f.Value("act"), Role: f.Value("role")}
}

func setPolicy(c *call) error {
	f := c.readForm("policy")
	needs, err := strconv.Atoi(f.text("needs"))
	if err != nil {
		f.fail("needs", "Enter how many people must approve: a number from 1 to 10.")
		return showPolicies(c, f)
	}
	act := f.text("act")
	saw, err := f.version("version-" + act)
	if err != nil {
		return err
	}
	if saw == nil {
		saw = new(uint64) // the page showed no policy on it
	}
	policy := &cluster.SetPolicy{Act: act, Needs: needs, Role: f.text("role"), Replaces: saw, Signed: f.Value("signed") == "yes"}
	if err := c.m.Approvals.PutPolicy(c.Request().Context(), c.actor, policy); f.outdated(err) {
		return showPolicies(c, f)
	} else if err != nil {
		return c.again(f, "needs", err, showPolicies)
	}
	return c.done("/policies", fmt.Sprintf("This action now needs approval: %s.", PolicyWord(act)))
}

func removePolicy(c *call) error {
	f := c.readForm("remove")
	act := f.text("act")
	saw, err := f.version("version")
	if err != nil {
		return err
	}
	if err := c.m.Approvals.RemovePolicy(c.Request().Context(), c.actor, act, saw); err != nil {
		return c.again(f, "", err, showPolicies)
	}
	return c.done("/policies", fmt.Sprintf("This action no longer needs approval: %s.", PolicyWord(act)))
}
