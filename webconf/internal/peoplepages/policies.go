package peoplepages

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

func policiesPage(c *base.Call) error { return showPolicies(c, nil) }

func showPolicies(c *base.Call, f *base.Form) error {
	s := c.Member.State()
	page := base.Page{Name: "policies", Title: "Policies", Nav: "/policies", Live: true, Form: f}
	label := c.QueryParam("slot")
	if label != "" {
		if _, there := s.Slots[label]; !there {
			return httperr.NotFound("there is no slot %q in this cluster", label)
		}
		page.Title = "Policies of slot " + label
	}

	page.Data = NewPoliciesView(s, approvals.AllPolicies(s), label)
	return c.Show(page)
}

// policyValues fills the form with the policy on an act, or with the defaults. Without a slot, the policy is the cluster's.
func policyValues(s *state.State, slot, act string) *base.Form {
	p, _ := s.Policy(slot, act)
	f := base.NewForm("policy", map[string]string{"slot": slot, "act": act,
		"needs": strconv.Itoa(max(p.Needs, 1)), "role": cmp.Or(p.Role, model.SecurityOfficer)})
	if p.Signed {
		f.Values.Set("signed", "yes")
	}
	return f
}

func policyPage(c *base.Call) error {
	return showPolicy(c, policyValues(c.Member.State(), c.QueryParam("slot"), c.QueryParam("act")))
}

// showPolicy shows the form that changes the policy on the act in f, or else the one that adds a policy.
func showPolicy(c *base.Call, f *base.Form) error {
	act := base.Input{Name: "act", Label: "Action", Type: "select"}
	s := c.Member.State()
	slot := f.Value("slot")
	acts := model.PolicyActs()
	if slot != "" {
		if _, there := s.Slots[slot]; !there {
			return httperr.NotFound("there is no slot %q in this cluster", slot)
		}
		acts = model.SlotPolicyActs()
	}

	for _, a := range acts {
		if _, set := s.Policy(slot, a.Act); !set {
			act.Choices = append(act.Choices, base.Choice{Value: a.Act, Words: words.PolicyWord(a.Act)})
		}
	}

	slices.SortFunc(act.Choices, func(a, b base.Choice) int { return cmp.Compare(a.Words, b.Words) })
	role := base.Input{Name: "role", Label: "Approver role", Type: "select"}
	for _, r := range model.Approvers() {
		role.Choices = append(role.Choices, base.Choice{Value: r, Words: words.RoleWord(r)})
	}

	d := base.Dialog{Title: "Add policy", Nav: "/policies", Guide: "people-and-approvals#before-you-set-a-policy", Action: "/policies", Button: "Set policy",
		Warning: "The policy applies to everybody, including you and root on a node. " +
			"Keep at least one more approver than it requires, because requesters cannot approve their own requests.",
		Fields: []base.Input{act, {Name: "needs", Label: "Number of approvers", Hint: "In addition to the requester.", Type: "number", Min: 1, Max: 10}, role,
			{Name: "signed", Label: "Require approvals signed with passkeys, so that a compromised node cannot forge them", Type: "checkbox"}}}

	if slot != "" {
		d.Title = "Add policy for slot " + slot
		d.Guide = "restrict-a-slot#give-a-slot-its-own-policies"
		d.Hidden = []base.Given{{Name: "slot", Value: slot}}
		// Drop the field for the role: the approvers of a slot's policy are always its crypto officers.
		d.Fields = slices.Delete(d.Fields, 2, 3)
		d.Text = []string{"It adds to the policies of the cluster. The slot’s own officers approve: the crypto officers whose role names the slot. " +
			"Changing or removing the policy, or giving somebody that role, then needs their approval too."}
	}

	if p, set := s.Policy(slot, f.Text("act")); set {
		d.Title = "Edit policy: " + policyTitle(p.Slot, p.Act)
		d.Fields = d.Fields[1:] // the action of an existing policy cannot be changed
		d.Hidden = append(d.Hidden, base.Given{Name: "act", Value: p.Act},
			base.Given{Name: "version-" + p.Act, Value: cmp.Or(f.Value("version-"+p.Act), base.VersionText(p.Version))})
	}
	return c.Show(d.Page(f))
}

// policyTitle names the action of a policy, and its slot if it has one.
func policyTitle(slot, act string) string {
	if slot == "" {
		return words.PolicyWord(act)
	}
	return words.PolicyWord(act) + " (slot " + slot + ")"
}

func removePolicyPage(c *base.Call) error {
	p, set := c.Member.State().Policy(c.QueryParam("slot"), c.QueryParam("act"))
	if !set {
		return c.SeeOther("/policies")
	}

	who := "the role " + words.RoleWord(p.Role)
	if p.Slot != "" {
		who = "the slot’s own officers"
	}

	return c.Show(base.Dialog{Title: "Remove policy: " + policyTitle(p.Slot, p.Act), Nav: "/policies", Action: "/policies/remove",
		Button: "Remove policy", Danger: true,
		Text: []string{fmt.Sprintf("Removing the policy needs %s by %s.",
			words.Plural(p.Needs, "approval"), who)},
		Hidden: []base.Given{{Name: "slot", Value: p.Slot}, {Name: "act", Value: p.Act},
			{Name: "version", Value: base.VersionText(p.Version)}}}.Page(base.NewForm("remove", nil)))
}

func setPolicy(c *base.Call) error {
	f := c.ReadForm("policy")
	needs, err := strconv.Atoi(f.Text("needs"))
	if err != nil {
		f.Fail("needs", "Enter how many people must approve: a number from 1 to 10.")
		return showPolicy(c, f)
	}

	act := f.Text("act")
	saw, err := f.Version("version-" + act)
	if err != nil {
		return err
	}
	if saw == nil {
		saw = new(uint64) // the page showed no policy on it
	}

	policy := &commands.SetPolicy{Act: act, Needs: needs, Role: f.Text("role"), Replaces: saw, Signed: f.Value("signed") == "yes"}
	if policy.Slot = f.Value("slot"); policy.Slot != "" {
		policy.Role = model.CryptoOfficer
	}

	if err := c.Member.Approvals.PutPolicy(c.Request().Context(), c.Caller(), policy); f.Outdated(err) {
		f.Values = policyValues(c.Member.State(), policy.Slot, act).Values
		return showPolicy(c, f)
	} else if err != nil {
		return c.ShowAgain(f, "needs", err, showPolicy)
	}
	return c.Done("/policies", fmt.Sprintf("This action now needs approval: %s.", policyTitle(policy.Slot, act)))
}

func removePolicy(c *base.Call) error {
	f := c.ReadForm("remove")
	act := f.Text("act")
	saw, err := f.Version("version")
	if err != nil {
		return err
	}

	slot := f.Value("slot")
	if _, err := c.Member.Cluster.Apply(c.Request().Context(), &commands.RemovePolicy{Slot: slot, Act: act, Replaces: saw}, c.Caller()); err != nil {
		return c.ShowAgain(f, "", err, showPolicies)
	}
	if slot != "" {
		return c.Done("/policies", fmt.Sprintf("The policy has been removed: %s.", policyTitle(slot, act)))
	}
	return c.Done("/policies", fmt.Sprintf("This action no longer needs approval: %s.", base.PolicyWord(act)))
}
