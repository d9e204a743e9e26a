package webconf

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/approvals"
)

func policiesPage(c *call) error { return showPolicies(c, nil) }

func showPolicies(c *call, f *form) error {
	return c.show(page{Name: "policies", Title: "Policies", Nav: "/policies", Live: true, Form: f, Data: approvals.AllPolicies(c.m.State())})
}

// policyValues fills the form with the policy on an act, or with the defaults. Without a slot, the policy is the cluster's.
func policyValues(s *cluster.State, slot, act string) *form {
	p, _ := s.Policy(slot, act)
	f := newForm("policy", map[string]string{"slot": slot, "act": act,
		"needs": strconv.Itoa(max(p.Needs, 1)), "role": cmp.Or(p.Role, cluster.SecurityOfficer)})
	if p.Signed {
		f.Values.Set("signed", "yes")
	}
	return f
}

func policyPage(c *call) error {
	return showPolicy(c, policyValues(c.m.State(), c.QueryParam("slot"), c.QueryParam("act")))
}

// showPolicy shows the form that changes the policy on the act in f, or else the one that adds a policy.
func showPolicy(c *call, f *form) error {
	act := input{Name: "act", Label: "Action", Type: "select"}
	s, slot, acts := c.m.State(), f.Value("slot"), cluster.PolicyActs()
	if slot != "" {
		if _, there := s.Slots[slot]; !there {
			return httperr.NotFound("there is no slot %q in this cluster", slot)
		}
		acts = cluster.SlotPolicyActs()
	}
	for _, a := range acts {
		if _, set := s.Policy(slot, a.Act); !set {
			act.Choices = append(act.Choices, choice{Value: a.Act, Words: words.PolicyWord(a.Act)})
		}
	}
	slices.SortFunc(act.Choices, func(a, b choice) int { return cmp.Compare(a.Words, b.Words) })
	role := input{Name: "role", Label: "Approver role", Type: "select"}
	for _, r := range cluster.Approvers() {
		role.Choices = append(role.Choices, choice{Value: r, Words: words.RoleWord(r)})
	}
	d := dialog{Title: "Add policy", Nav: "/policies", Guide: "people-and-approvals#before-you-set-a-policy", Action: "/policies", Button: "Set policy",
		Warning: "The policy applies to everybody, including you and root on a node. " +
			"Keep at least one more approver than it requires, because requesters cannot approve their own requests.",
		Fields: []input{act, {Name: "needs", Label: "Number of approvers", Hint: "In addition to the requester.", Type: "number", Min: 1, Max: 10}, role,
			{Name: "signed", Label: "Require approvals signed with passkeys, so that a compromised node cannot forge them", Type: "checkbox"}}}
	if slot != "" {
		d.Title, d.Guide, d.Hidden, d.Fields = "Add policy for slot "+slot, "restrict-a-slot#give-a-slot-its-own-policies", []given{{"slot", slot}},
			slices.Delete(d.Fields, 2, 3)
		d.Text = []string{"It adds to the policies of the cluster. The slot’s own officers approve: the crypto officers whose role names the slot. " +
			"Changing or removing the policy, or giving somebody that role, then needs their approval too."}
	}
	if p, set := s.Policy(slot, f.text("act")); set {
		d.Title, d.Fields = "Edit policy: "+policyTitle(p.Slot, p.Act), d.Fields[1:]
		d.Hidden = append(d.Hidden, given{"act", p.Act}, given{"version-" + p.Act, cmp.Or(f.Value("version-"+p.Act), versionText(p.Version))})
	}
	return c.show(d.page(f))
}

// policyTitle names the action of a policy, and its slot if it has one.
func policyTitle(slot, act string) string {
	if slot == "" {
		return words.PolicyWord(act)
	}
	return words.PolicyWord(act) + " (slot " + slot + ")"
}

func removePolicyPage(c *call) error {
	p, set := c.m.State().Policy(c.QueryParam("slot"), c.QueryParam("act"))
	if !set {
		return c.redirect("/policies")
	}
	who := "the role " + words.RoleWord(p.Role)
	if p.Slot != "" {
		who = "the slot’s own officers"
	}
	return c.show(dialog{Title: "Remove policy: " + policyTitle(p.Slot, p.Act), Nav: "/policies", Action: "/policies/remove",
		Button: "Remove policy", Danger: true,
		Text: []string{fmt.Sprintf("The action then needs no approval, unless another policy covers it. Removing the policy needs %s by %s.",
			words.Plural(p.Needs, "approval"), who)},
		Hidden: []given{{"slot", p.Slot}, {"act", p.Act}, {"version", versionText(p.Version)}}}.page(newForm("remove", nil)))
}

func setPolicy(c *call) error {
	f := c.readForm("policy")
	needs, err := strconv.Atoi(f.text("needs"))
	if err != nil {
		f.fail("needs", "Enter how many people must approve: a number from 1 to 10.")
		return showPolicy(c, f)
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
	if policy.Slot = f.Value("slot"); policy.Slot != "" {
		policy.Role = cluster.CryptoOfficer
	}
	if err := c.m.Approvals.PutPolicy(c.Request().Context(), c.actor, policy); f.outdated(err) {
		f.Values = policyValues(c.m.State(), policy.Slot, act).Values
		return showPolicy(c, f)
	} else if err != nil {
		return c.again(f, "needs", err, showPolicy)
	}
	return c.done("/policies", fmt.Sprintf("This action now needs approval: %s.", policyTitle(policy.Slot, act)))
}

func removePolicy(c *call) error {
	f := c.readForm("remove")
	act := f.text("act")
	saw, err := f.version("version")
	if err != nil {
		return err
	}
	slot := f.Value("slot")
	if _, err := c.m.Cluster.Apply(c.Request().Context(), &cluster.RemovePolicy{Slot: slot, Act: act, Replaces: saw}, c.actor); err != nil {
		return c.again(f, "", err, showPolicies)
	}
	if slot != "" {
		return c.done("/policies", fmt.Sprintf("The policy has been removed: %s.", policyTitle(slot, act)))
	}
	return c.done("/policies", fmt.Sprintf("This action no longer needs approval: %s.", PolicyWord(act)))
}
