package readiness

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// The form and the command that switch on the two-person rule.
const (
	adoptRule = "/policies/adopt?set=" + model.TwoPerson
	setRule   = "keyferry policies set " + model.TwoPerson
)

// officers returns the enabled accounts of security officers, by name.
func (s *survey) officers() (list []model.Account) {
	for _, name := range slices.Sorted(maps.Keys(s.State.Accounts)) {
		if a := s.State.Accounts[name]; a.Has(model.SecurityOfficer) && !a.Disabled {
			list = append(list, a)
		}
	}
	return list
}

// secondOfficer counts only officers who have logged in and chosen a password. Until then, the person who created the account can use it.
func (s *survey) secondOfficer() finding {
	const alone = "fewer than two security officers have their own password"
	all := s.officers()
	own := slices.DeleteFunc(slices.Clone(all), func(a model.Account) bool { return a.MustChange })

	switch {
	case len(all) < 2:
		return lacks(alone, addOfficer(fmt.Sprintf("The cluster has %d so far.", len(all))))
	case len(own) < 2:
		return lacks(alone, Advice{Detail: firstLogins(all), Action: "Show people", Path: "/people"})
	case s.lacksLocalOfficer():
		return closed(fmt.Sprintf("There are %d. The two-person rule needs two with a local account.", len(own)))
	}
	return closed(fmt.Sprintf("There are %d.", len(own)))
}

// firstLogins says what the officers who have not yet taken over their accounts have to do.
func firstLogins(officers []model.Account) string {
	var sentences []string
	for _, a := range officers {
		switch {
		case a.MustChange && a.IsCompany():
			sentences = append(sentences, a.Name+" still has to use their link.")
		case a.MustChange:
			sentences = append(sentences, a.Name+" still has to log in and choose a password.")
		}
	}
	return strings.Join(sentences, " ")
}

// lacksLocalOfficer reports whether there are company officers, and too few others for a restore under the two-person rule.
func (s *survey) lacksLocalOfficer() bool {
	local := slices.DeleteFunc(s.officers(), func(a model.Account) bool { return a.IsCompany() || a.MustChange })
	return len(local) < 2 && slices.ContainsFunc(s.officers(), model.Account.IsCompany)
}

func addOfficer(detail string) Advice {
	return Advice{Detail: detail, Action: "Add person", Path: "/new-person?role=" + model.SecurityOfficer,
		Command: "keyferry people create NAME --role " + model.SecurityOfficer}
}

func (s *survey) secondFactor() finding {
	all := s.officers()
	if len(all) == 0 {
		return lacks("there is no security officer", addOfficer("It needs a security officer first."))
	}

	var facts []fact
	for _, a := range all {
		if !a.IsCompany() && !s.hasSecondFactor(a) { // a company account has no password, and needs its passkey to act as an officer
			facts = append(facts, fact{name: a.Name, id: a.Name + " (created " + instant(a.Created) + ") needs only a password"})
		}
	}

	return among(facts, "Every security officer has one.", func(open []fact) Advice {
		return Advice{Detail: "A password alone is enough for " + namesOf(open) + ". Each sets up authenticator codes under “Your account”. " +
			"A passkey does not close this item, unless the cluster requires passkeys at login.",
			Action: "Set up authenticator codes", Path: "/account/totp"}
	})
}

// hasSecondFactor counts a passkey or certificate only where the cluster requires one, because the password alone would still log in.
func (s *survey) hasSecondFactor(a model.Account) bool {
	isValid := func(c model.ClientCertificate) bool { return s.Now.Before(c.NotAfter) }
	hasKey := len(a.Passkeys) > 0 || slices.ContainsFunc(a.Certificates, isValid)
	return len(a.TOTP.Sealed) > 0 || (hasKey && s.State.Settings.RequirePasskey)
}

func (s *survey) twoPersonRule() finding {
	var facts []fact
	for _, act := range model.KeyActs {
		if !s.State.CoveredAct(act) {
			facts = append(facts, fact{id: act + " has no policy"})
		}
	}

	return among(facts, "It is in force.", s.explainRule)
}

// explainRule offers passkeys with the rule as soon as that is possible, because requiring them later needs an approval.
func (s *survey) explainRule(open []fact) Advice {
	tip := " If two security officers add passkeys first, one step closes this item and the next."
	if s.IsOfflineMachine() {
		tip = ""
	}

	missing := fmt.Sprintf("There is no policy on %d of its %d actions.", len(open), len(model.KeyActs))
	switch ready, _ := state.SetApprovers(s.State, ""); {
	case s.lacksLocalOfficer():
		return addOfficer("It needs two security officers with a local account and their own password first, because company accounts take no part in a restore.")
	case len(ready) < 2:
		return Advice{Detail: "It needs a second security officer first." + tip, Action: "Show policies", Path: "/policies", Command: setRule}
	case s.canRequirePasskeys() && !s.IsOfflineMachine():
		return Advice{Detail: missing + " With passkeys, the rule closes this item and the next in one step.",
			Action: "Require two people, with passkeys", Path: adoptRule + "&signed=yes", Posts: true, Command: setRule + " --signed"}
	}
	return Advice{Detail: missing + tip, Action: "Require two people", Path: adoptRule, Posts: true, Command: setRule}
}

// canRequirePasskeys counts only local accounts, because a restore needs their approvals.
func (s *survey) canRequirePasskeys() bool {
	equipped := slices.DeleteFunc(s.officers(), func(a model.Account) bool { return len(a.Passkeys) == 0 || a.IsCompany() })
	return len(equipped) >= 2
}

// passkeys is about the policies of the two-person rule, including those that are still missing.
func (s *survey) passkeys() finding {
	var facts []fact
	for _, act := range model.KeyActs {
		if p, _ := s.State.Policy("", act); !p.Signed {
			facts = append(facts, fact{id: act + " needs no passkey"})
		}
	}

	return among(facts, "The two-person rule requires them.", func([]fact) Advice {
		if !s.canRequirePasskeys() && slices.ContainsFunc(s.officers(), model.Account.IsCompany) {
			return Advice{Detail: "Two security officers with a local account each need a passkey first.", Action: "Add passkey", Path: "/account"}
		}
		if !s.canRequirePasskeys() {
			return Advice{Detail: "Two security officers each need a passkey first.", Action: "Add passkey", Path: "/account"}
		}
		return Advice{Detail: "A password is enough to approve.", Action: "Require passkeys", Path: adoptRule + "&signed=yes", Posts: true,
			Command: setRule + " --signed"}
	})
}
