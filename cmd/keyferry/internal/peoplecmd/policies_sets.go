// This file lets "policies set" and "policies remove" take a set of policies in the place of an action.

package peoplecmd

import (
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func namesSet(args []string) bool {
	_, err := model.PolicySetNamed(args[0])
	return err == nil
}

// orOfSet makes a command run ofSet instead if its argument names a set.
func orOfSet(c *cobra.Command, ofSet base.RunFunc) *cobra.Command {
	ofAction := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if namesSet(args) {
			return ofSet(c, args)
		}
		return ofAction(c, args)
	}
	return c
}

// actionOrSet checks the argument of "policies set": an action needs --needs, and a set has fixed approvals.
func actionOrSet(c *cobra.Command, args []string) error {
	if err := cobra.ExactArgs(1)(c, args); err != nil {
		return err
	}

	if !namesSet(args) {
		if !isAction(args[0]) && !c.Flags().Changed("needs") {
			return fmt.Errorf("there is no set or action %q: name a set, such as %s, or an action with --needs. %s", args[0], model.TwoPerson, seeActions)
		}
		if !c.Flags().Changed("needs") {
			return fmt.Errorf("the flag --needs is required for an action; a whole set, such as %s, needs none", model.TwoPerson)
		}
		return nil
	}

	for _, flag := range []string{"needs", "role"} {
		if c.Flags().Changed(flag) {
			return fmt.Errorf("--%s is for one action: switch the set on without it, and then make single policies stricter", flag)
		}
	}
	return nil
}

// adoptSet changes nothing if the set is in force, so it is the same with and without --if-not-exists.
func adoptSet(a *base.App, slot *api.SlotRef, signed *bool) base.RunFunc {
	return func(c *cobra.Command, args []string) (err error) {
		if c.Flags().Changed("signed") && !*signed {
			return errors.New("switching a set on never weakens a policy: to stop requiring passkeys, switch the set off, and then on again")
		}

		var sets []approvals.SetView
		q := api.AdoptPolicySetRequest{PolicySetRef: api.PolicySetRef{Set: args[0]}, Signed: *signed}
		if c.Flags().Changed("slot") {
			sets, err = api.AdoptSlotPolicySet.Call(c.Context(), a.Client(), api.AdoptSlotPolicySetRequest{SlotRef: *slot, AdoptPolicySetRequest: q})
		} else {
			sets, err = api.AdoptPolicySet.Call(c.Context(), a.Client(), q)
		}
		return a.Show(sets, err, func(row func(...any)) { setSummary(approvals.Nearest(sets), row) })
	}
}

func leaveSet(a *base.App, slot *api.SlotRef) base.RunFunc {
	return a.Saying("The set {} is switched off.", func(c *cobra.Command, args []string) (err error) {
		ref := api.PolicySetRef{Set: args[0]}
		if c.Flags().Changed("slot") {
			_, err = api.LeaveSlotPolicySet.Call(c.Context(), a.Client(), api.SlotPolicySetRef{SlotRef: *slot, PolicySetRef: ref})
		} else {
			_, err = api.LeavePolicySet.Call(c.Context(), a.Client(), ref)
		}
		return a.Show(api.None{}, err, func(func(...any)) {})
	})
}

// setSummary says which set is in force, and what differs from it.
func setSummary(set approvals.SetView, row func(...any)) {
	where, flag, who := "", "", "a security officer"
	if set.Slot != "" {
		where = " in slot " + set.Slot
		flag = " --slot " + set.Slot
		who = "one of the slot's own officers"
	}

	if set.Signed {
		who += ", signed with a passkey"
	}

	switch {
	case set.InForce:
		row(fmt.Sprintf("The set %s is in force%s: %s.", set.Name, where, set.Title))
		row(fmt.Sprintf("Its %d actions need the approval of %s.", len(set.Actions), who))
	case set.Partial():
		row(fmt.Sprintf("The set %s is incomplete%s. \"keyferry policies set %s%s\" completes it.", set.Name, where, set.Name, flag))
	default:
		row(fmt.Sprintf("No set is in force%s. \"keyferry policies set %s%s\" switches on the two-person rule.", where, set.Name, flag))
	}

	for _, sentence := range words.SetDifferences(set) {
		base.PrintParagraph("", sentence, row)
	}
}
