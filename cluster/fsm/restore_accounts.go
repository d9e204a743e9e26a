package fsm

import (
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A restore disables the accounts of all who do not take part, and enabling an approver needs approval. If too few people take part, the
// restore can therefore never be finished. This file finds the required participants by simulating the steps after a restore, with the
// same rules that will decide those steps.

// Restorers finds who has to take part besides the accounts in open, which take part already.
func Restorers(s *state.State, open []string) model.Restorers {
	able := slices.DeleteFunc(cow.SortedKeys(s.Accounts), func(name string) bool { return !s.CanHelpRestore(name) || slices.Contains(open, name) })
	beyond := blockedSteps(s, slices.Concat(open, able))
	r := model.Restorers{Needed: slices.Clone(able)}
	for _, b := range beyond {
		r.Beyond = append(r.Beyond, b.String())
	}

	// Leave out one account at a time, as long as a security officer remains and no further step is blocked.
	for _, name := range slices.Backward(able) {
		fewer := slices.DeleteFunc(slices.Clone(r.Needed), func(n string) bool { return n == name })
		if with := slices.Concat(open, fewer); slices.ContainsFunc(with, s.IsOfficer) && len(blockedSteps(s, with)) <= len(beyond) {
			r.Needed = fewer
		}
	}

	for _, name := range able {
		replaces := func(needed string) bool {
			return slices.ContainsFunc(s.Accounts[needed].Roles, func(g model.RoleGrant) bool { return s.IsDecidingRole(g.Role) && s.Accounts[name].Has(g.Role) })
		}
		if !slices.Contains(r.Needed, name) && slices.ContainsFunc(r.Needed, replaces) {
			r.Instead = append(r.Instead, name)
		}
	}

	return r
}

// RestoreObstacles returns why the people with accounts in s could not restore its accounts, slots and keys, even if all took part.
func RestoreObstacles(s *state.State) (list []string) {
	if !slices.ContainsFunc(s.Holders(model.SecurityOfficer), s.CanHelpRestore) {
		leftOut := rules.WhoIsLeftOut(s, model.Policy{Role: model.SecurityOfficer})
		return []string{"a restore needs the password of a security officer, and none has chosen one" + leftOut}
	}
	for _, b := range blockedForAll(s) {
		if !b.Later {
			list = append(list, b.String()+rules.WhoIsLeftOut(s, b.Policy))
		}
	}
	return list
}

// blockedForAll is blockedSteps for a restore in which all take part who can.
func blockedForAll(s *state.State) []model.BlockedStep {
	return blockedSteps(s, slices.DeleteFunc(cow.SortedKeys(s.Accounts), func(name string) bool { return !s.CanHelpRestore(name) }))
}

// CheckRestorers refuses a restore by the accounts in open if one of them is unknown or disabled, if none is a security officer, or if
// more people are needed to finish the restore.
func CheckRestorers(s *state.State, open []string) error {
	for _, name := range open {
		switch a, there := s.Accounts[name]; {
		case !there:
			return model.Errorf(model.NotFound, "there is no account %q in the backup", name)
		case a.IsCompany():
			return model.Errorf(model.Denied, "the account %q uses the company login, and a restore takes passwords", name)
		case a.Disabled:
			return model.Errorf(model.Denied, "the account %q was disabled when the backup was created", name)
		}
	}

	if !slices.ContainsFunc(open, func(name string) bool { return slices.Contains(s.Holders(model.SecurityOfficer), name) }) {
		return model.Errorf(model.Denied, "it takes the password of a security officer to restore: nobody else could enable the other accounts")
	}

	r := Restorers(s, open)
	if len(r.Needed) == 0 {
		return nil
	}

	stuck := blockedSteps(s, open)
	first := stuck[max(0, slices.IndexFunc(stuck, func(b model.BlockedStep) bool { return !slices.Contains(r.Beyond, b.String()) }))]
	instead := ""
	if len(r.Instead) > 0 {
		instead = " (others with the same role: " + strings.Join(r.Instead, ", ") + ")"
	}
	return model.Errorf(model.Denied, "more people have to restore together: add %s%s. Otherwise the restore could not be finished, since %s",
		strings.Join(r.Needed, ", "), instead, first)
}

// blockedSteps returns the steps that stay impossible after a restore by the accounts in open, who enable every account that they can.
func blockedSteps(s *state.State, open []string) (stuck []model.BlockedStep) {
	if len(s.AllPolicies()) == 0 {
		return nil
	}

	trial := *s
	trial.Nodes = map[string]model.Node{state.SimulatedNode: {Name: state.SimulatedNode, Protocol: model.Protocol, Joined: time.Unix(1, 0)}}
	trial.Keys = nil
	trial.Slots = map[string]model.Slot{}
	for label, slot := range s.Slots {
		slot.Removed = model.RemovedParts{} // vacancies decide about the first tokens
		trial.Slots[label] = slot.Vacated(func(string) bool { return true })
	}

	var local, company []string
	for _, name := range disableAccounts(&trial, open) {
		if !s.Accounts[name].IsCompany() {
			local = append(local, name)
		} else if s.HasDecidingRole(name) {
			company = append(company, name)
		}
	}

	for _, name := range open {
		enableAccount(&trial, s.Accounts[name])
	}

	stuck = enableAccounts(&trial, s, local)
	for _, step := range trial.RestoreSteps() {
		if b, is := stepBlocked(&trial, step); is {
			stuck = append(stuck, b)
		}
	}
	return append(stuck, enableAccounts(&trial, s, company)...) // last, because the other steps must not need the provider
}

// enableAccounts enables in trial as many of some accounts of s as it can, and returns the steps for the others.
func enableAccounts(trial, s *state.State, closed []string) (stuck []model.BlockedStep) {
	// An enabled account may be able to approve enabling another one, so repeat until no more can be enabled.
	for before := -1; len(closed) != before; {
		before = len(closed)
		stuck = nil
		closed = slices.DeleteFunc(closed, func(name string) bool {
			a := s.Accounts[name]
			put := &commands.PutAccount{Name: name, FullName: a.FullName, Roles: a.Roles}
			if b, is := stepBlocked(trial, state.RestoreStep{What: "enabling the account " + name, Cmd: put}); is {
				stuck = append(stuck, b)
				return false
			}
			enableAccount(trial, a)
			return true
		})
	}
	return stuck
}

// enableAccount assumes that the account's owner chooses a password that nobody else knows.
func enableAccount(trial *state.State, a model.Account) {
	a.MustChange = false
	a.Given = model.Given{}
	trial.Accounts[a.Name] = a
}

// RootCanEnable reports whether enough people can log in to approve that root on a node enables an account.
func RootCanEnable(s *state.State, node, name string) bool {
	a := s.Accounts[name]
	put := &commands.PutAccount{Name: name, FullName: a.FullName, Roles: a.Roles}
	_, blocked := stepBlockedFor(s, state.RestoreStep{Cmd: put}, node, []model.Actor{rootAsker})
	return !blocked
}

// DisabledApprovers returns the accounts that a restore has disabled, and that could give a request the approvals for which too few people
// can log in.
func DisabledApprovers(s *state.State, a model.Approval) (names []string) {
	for _, p := range policiesOfRequest(s, a) {
		canApprove := func(account model.Account) bool {
			return s.EligibleUnder(account, a, p) && (!p.Signed || account.CanSignApprovals())
		}
		able := slices.DeleteFunc(cow.SortedKeys(s.Accounts), func(name string) bool { return !canApprove(s.Accounts[name]) })
		if len(able) >= a.Needs(p) {
			continue
		}

		for _, name := range s.StillClosed() {
			account := s.Accounts[name]
			account.Disabled = false
			if canApprove(account) {
				names = append(names, name)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// rootAsker has every right, but needs one more approval than an account.
var rootAsker = model.Actor{Kind: model.ByConsole, Name: "root"}

// stepBlocked reports whether a step lacks approvals for every possible requester, even if all who can log in approve.
func stepBlocked(s *state.State, step state.RestoreStep) (model.BlockedStep, bool) {
	askers := []model.Actor{rootAsker}
	for _, name := range cow.SortedKeys(s.Accounts) {
		if !s.Accounts[name].Disabled {
			askers = append(askers, model.Actor{Kind: model.ByAccount, Name: name})
		}
	}
	return stepBlockedFor(s, step, state.SimulatedNode, askers)
}

// stepBlockedFor is stepBlocked for some requesters on a node.
func stepBlockedFor(s *state.State, step state.RestoreStep, node string, askers []model.Actor) (model.BlockedStep, bool) {
	var votes []model.Vote
	for _, name := range cow.SortedKeys(s.Accounts) {
		a := s.Accounts[name]
		if a.Disabled {
			continue
		}
		v := model.Vote{Account: name, Since: a.Created, Node: node, Joined: s.Nodes[node].Joined}
		if a.CanSignApprovals() {
			v.Signature = new(model.Signature)
		}
		votes = append(votes, v)
	}

	_, onHSM := step.Cmd.(*commands.BeginAct)
	b := model.BlockedStep{What: step.What, Later: !onHSM}
	for _, asker := range askers {
		if state.Authorize(s, asker, node, rules.Permission(step.Cmd), rules.SlotOf(step.Cmd)) != nil {
			continue
		}
		request := model.Approval{Asker: asker, Node: node, Slot: rules.SlotOf(step.Cmd), Votes: votes}
		policies := policiesOn(s, step.Cmd, model.Meta{Node: node, Actor: asker})
		at := slices.IndexFunc(policies, func(p model.Policy) bool { return s.MissingVotes(request, []model.Policy{p}) > 0 })
		if at < 0 {
			return model.BlockedStep{}, false
		}
		b.Policy = policies[at]
	}

	return b, true
}
